package s3

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/penstockio/penstock/internal/grants"
)

func TestTheRequestsOfATenantWithoutAKeyAreAnonymous(t *testing.T) {
	for _, name := range append([]string{"AWS_ACCESS_KEY_ID", "AWS_ACCESS_KEY", "AWS_PROFILE", "AWS_EC2_METADATA_DISABLED"}, roleVariables...) {
		t.Setenv(name, "")
	}
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", os.DevNull)
	t.Setenv(grants.DeniedVariable, string(grants.CloudIdentity))
	m := &machine{role: &credentials.Static{Value: credentials.Value{AccessKeyID: "of-the-worker", SecretAccessKey: "secret"}}}

	value, err := m.Retrieve()

	if err != nil || !value.SignerType.IsAnonymous() {
		t.Errorf("got %v and the error %v", value.SignerType, err)
	}
	if got := m.explain(errors.New("denied")).Error(); !strings.Contains(got, "add cloud-identity to tenant.grants") {
		t.Errorf("a refusal is explained as %s", got)
	}
}
