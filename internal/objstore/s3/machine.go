package s3

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/penstockio/penstock/internal/grants"
)

// credentialsTimeout bounds a request for credentials.
const credentialsTimeout = 10 * time.Second

// roleVariables are set where a pod or a container has a role.
var roleVariables = []string{
	"AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", "AWS_CONTAINER_CREDENTIALS_FULL_URI",
}

// machine provides the credentials of this machine. They come from AWS's environment variables, its files, or the
// machine's role. Where there are none, requests are anonymous. Unlike the library's chain, it returns the error of a role
// or a profile that is known to exist.
type machine struct {
	role    credentials.Provider
	current credentials.Provider // that has given the last credentials; nil: none ever has

	whyAnonymous atomic.Pointer[string] // nil while requests are signed
}

// newMachine returns a provider that has not looked for credentials yet.
func newMachine() *machine {
	return &machine{role: &credentials.IAM{Client: &http.Client{Timeout: credentialsTimeout}}}
}

// IsExpired reports whether the credentials have to be retrieved again.
func (m *machine) IsExpired() bool { return m.current == nil || m.current.IsExpired() }

// Retrieve looks for credentials.
func (m *machine) Retrieve() (credentials.Value, error) {
	return m.RetrieveWithCredContext(nil)
}

// RetrieveWithCredContext looks for credentials.
func (m *machine) RetrieveWithCredContext(cc *credentials.CredContext) (credentials.Value, error) {
	hasRole := slices.ContainsFunc(roleVariables, func(name string) bool { return os.Getenv(name) != "" })
	files := &credentials.FileAWSCredentials{}
	providers := []credentials.Provider{&credentials.EnvAWS{}, files}
	refusal := grants.Require(grants.CloudIdentity, "") // a tenant can still read a public bucket
	if refusal == nil && (hasRole || !strings.EqualFold(os.Getenv("AWS_EC2_METADATA_DISABLED"), "true")) {
		providers = append(providers, m.role)
	}

	roleErr := cmp.Or(refusal, errors.New("there are none"))
	for _, provider := range providers {
		value, err := provider.RetrieveWithCredContext(cc)
		if value.AccessKeyID != "" {
			m.current = provider
			m.whyAnonymous.Store(nil)
			return value, nil
		}
		if provider == files {
			if err := checkProfile(err); err != nil {
				return credentials.Value{}, err
			}
		}
		if provider == m.role && err != nil {
			roleErr = err
		}
	}

	roleErr = fmt.Errorf("getting the credentials of the machine's role: %w", roleErr)
	if hasRole || m.current == m.role {
		return credentials.Value{}, roleErr
	}
	m.whyAnonymous.Store(new(roleErr.Error()))
	return credentials.Value{SignerType: credentials.SignatureAnonymous}, nil
}

// explain adds to a refusal that its request was anonymous, if that is so.
func (m *machine) explain(refusal error) error {
	why := m.whyAnonymous.Load()
	if why == nil {
		return refusal
	}
	return fmt.Errorf("%w (the request was anonymous, since no keys are set; %s)", refusal, *why)
}

// credentialsFor returns an access key with its secret, or those of the machine if the key is empty.
func (m *machine) credentialsFor(accessKey, secretKey string) *credentials.Credentials {
	if accessKey != "" {
		return credentials.NewStaticV4(accessKey, secretKey, "")
	}
	return credentials.New(m)
}
