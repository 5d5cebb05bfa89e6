package s3

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/penstockio/penstock/internal/grants"
)

// inPod gives the process some profiles, and the role of a pod, whose key is of-machine.
func inPod(t *testing.T, profiles string) {
	agent := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, `{"AccessKeyId":"of-machine","SecretAccessKey":"s","Token":"t","Expiration":"2100-01-01T00:00:00Z"}`)
	}))
	t.Cleanup(agent.Close)

	file := filepath.Join(t.TempDir(), "config")
	if err := os.WriteFile(file, []byte(profiles), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"ACCESS_KEY_ID", "ACCESS_KEY", "PROFILE", "WEB_IDENTITY_TOKEN_FILE", "CONTAINER_CREDENTIALS_RELATIVE_URI"} {
		t.Setenv("AWS_"+name, "")
	}
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	t.Setenv("AWS_CONFIG_FILE", file)
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", file+".none")
	t.Setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", agent.URL)
}

func TestAProfileThatNamesAnIdentityIsNotReplacedByTheMachinesRole(t *testing.T) {
	inPod(t, `
[profile keys]
aws_access_key_id = of-profile
aws_secret_access_key = secret
[profile assumed]
role_arn = arn:aws:iam::123456789012:role/lake
source_profile = keys
[profile regional]
region = eu-west-1
[profile process]
credential_process = echo hunter2
`)
	sts := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, `<AssumeRoleResponse><AssumeRoleResult><Credentials><AccessKeyId>of-session</AccessKeyId>
			<SecretAccessKey>s</SecretAccessKey><SessionToken>t</SessionToken><Expiration>2100-01-01T00:00:00Z</Expiration>
			</Credentials></AssumeRoleResult></AssumeRoleResponse>`)
	}))
	defer sts.Close()
	t.Setenv("AWS_ENDPOINT_URL_STS", sts.URL)

	for profile, want := range map[string]string{
		"":         "of-machine",
		"regional": "of-machine",
		"keys":     "of-profile",
		"assumed":  "of-session",
		"process":  "the credential_process of the profile has failed",
		"misspelt": "misspelt. Check AWS_PROFILE",
	} {
		t.Setenv("AWS_PROFILE", profile)

		found, err := new(machine).Retrieve(t.Context())

		if got := fmt.Sprint(found.AccessKeyID, err); !strings.Contains(got, want) || strings.Contains(got, "hunter2") {
			t.Errorf("the profile %q yields %q, want %q", profile, got, want)
		}
	}
}

func TestATenantDoesNotGetTheRoleOfThePod(t *testing.T) {
	inPod(t, "")
	t.Setenv(grants.DeniedVariable, string(grants.CloudIdentity))

	found, err := new(machine).Retrieve(t.Context())

	if found.HasKeys() || !strings.Contains(fmt.Sprint(err), "add cloud-identity to tenant.grants") {
		t.Errorf("got the key %q and the error %v", found.AccessKeyID, err)
	}
}

func TestTheRequestsOfATenantWithoutAKeyAreAnonymous(t *testing.T) {
	inPod(t, "")
	t.Setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", "")
	t.Setenv(grants.DeniedVariable, string(grants.CloudIdentity))
	m := &machine{}

	value, err := (&provider{sdk: m}).Retrieve()

	if err != nil || !value.SignerType.IsAnonymous() {
		t.Errorf("got %v and the error %v", value.SignerType, err)
	}
	if got := m.explain(errors.New("denied")).Error(); !strings.Contains(got, "add cloud-identity to tenant.grants") {
		t.Errorf("a refusal is explained as %s", got)
	}
}

func TestRotatedKeysAreReadWithoutARestart(t *testing.T) {
	const profile = "[default]\naws_access_key_id = %s\naws_secret_access_key = secret\n"
	inPod(t, fmt.Sprintf(profile, "old"))

	synctest.Test(t, func(t *testing.T) {
		keys := credentials.New(&provider{sdk: &machine{}})
		before, _ := keys.GetWithContext(nil)

		err := os.WriteFile(os.Getenv("AWS_CONFIG_FILE"), fmt.Appendf(nil, profile, "new"), 0o600)
		time.Sleep(keysLifetime)

		if after, _ := keys.GetWithContext(nil); before.AccessKeyID != "old" || after.AccessKeyID != "new" {
			t.Errorf("the keys are %q, and then %q; writing the file gives %v", before.AccessKeyID, after.AccessKeyID, err)
		}
	})
}
