package awsiam

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// isolate leaves the SDK with only some variables, and a configuration file.
func isolate(t *testing.T, file string, variables ...string) {
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
		}
	}

	path := filepath.Join(t.TempDir(), "config")
	if err := os.WriteFile(path, []byte(file), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("AWS_CONFIG_FILE", path)
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", os.DevNull)
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	for _, variable := range variables {
		name, value, _ := strings.Cut(variable, "=")
		t.Setenv(name, value)
	}
	loaded.Clear()
}

func TestATokenIsForTheRegionOfTheDatabase(t *testing.T) {
	isolate(t, "", "AWS_ACCESS_KEY_ID=id", "AWS_SECRET_ACCESS_KEY=secret", "AWS_REGION=of-sdk-1")
	for _, c := range [][3]string{
		{"shop.abc.eu-west-1.rds.amazonaws.com:5432", "", "eu-west-1"},
		{"shop.cluster-ro-abc.us-gov-east-1.rds.amazonaws.com:3306", "", "us-gov-east-1"},
		{"shop.abc.rds.cn-north-1.amazonaws.com.cn:3306", "", "cn-north-1"},
		{"shop.abc.eu-west-1.rds.amazonaws.com:5432", "of-setting-1", "of-setting-1"},
		{"db:5432", "", "of-sdk-1"},
	} {
		token, err := AuthConfig{Auth: "aws-iam", AWSRegion: c[1]}.PasswordFor(t.Context(), c[0], "cdc", "")

		if err != nil || !strings.HasPrefix(token, c[0]) || !strings.Contains(token, "%2F"+c[2]+"%2Frds-db%2F") {
			t.Errorf("%s gets the token %s (%v), want one for %s", c[0], token, err, c[2])
		}
	}
}

func TestWhatIsMissingForATokenIsNamed(t *testing.T) {
	for _, c := range []struct{ file, region, want string }{
		{"", "", "Set auth.aws.region"},
		{"", "eu-west-1", "Give the machine a role"},
		{"[default]\ncredential_process = echo hunter2", "eu-west-1", "credential_process of the profile has failed"},
	} {
		isolate(t, c.file)

		_, err := AuthConfig{Auth: "aws-iam", AWSRegion: c.region}.PasswordFor(t.Context(), "db:5432", "cdc", "")

		if text := fmt.Sprint(err); !strings.Contains(text, c.want) || strings.Contains(text, "hunter2") {
			t.Errorf("got %s, want %s", text, c.want)
		}
	}
}

func TestTokensNeedAUserAndTLSAndNoPassword(t *testing.T) {
	for login, want := range map[Login]string{
		{User: "cdc"}:                    "<nil>",
		{}:                               "needs the name",
		{User: "cdc", Password: "p"}:     "remove the password",
		{User: "cdc", DisablesTLS: true}: "needs TLS",
	} {
		if err := (AuthConfig{Auth: "aws-iam"}).CheckAuth(login); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%+v gives %v, want %s", login, err, want)
		}
	}
}
