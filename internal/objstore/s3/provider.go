package s3

import (
	"context"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/minio/minio-go/v7/pkg/credentials"
)

const (
	// credentialsTimeout bounds the search for credentials. A credential_process may wait for its user.
	credentialsTimeout = time.Minute

	// keysLifetime is how long credentials without an expiry are cached. Their file may get new keys at any time.
	keysLifetime = 10 * time.Second
)

// provider passes the credentials of AWS's SDK to minio-go, which caches them. Credentials without a key are anonymous.
type provider struct {
	sdk    aws.CredentialsProvider
	expiry credentials.Expiry
}

func (p *provider) IsExpired() bool { return p.expiry.IsExpired() }

func (p *provider) Retrieve() (credentials.Value, error) { return p.RetrieveWithCredContext(nil) }

func (p *provider) RetrieveWithCredContext(*credentials.CredContext) (credentials.Value, error) {
	ctx, cancel := context.WithTimeout(context.Background(), credentialsTimeout)
	defer cancel()
	found, err := p.sdk.Retrieve(ctx)
	if err != nil {
		return credentials.Value{}, err
	}

	if !found.CanExpire {
		found.Expires = time.Now().Add(keysLifetime)
	}
	p.expiry.SetExpiration(found.Expires, credentials.DefaultExpiryWindow)
	if !found.HasKeys() {
		return credentials.Value{SignerType: credentials.SignatureAnonymous}, nil
	}
	return credentials.Value{
		AccessKeyID:     found.AccessKeyID,
		SecretAccessKey: found.SecretAccessKey,
		SessionToken:    found.SessionToken,
		SignerType:      credentials.SignatureV4,
	}, nil
}
