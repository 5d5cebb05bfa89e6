package objects

import (
	"context"
	"fmt"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/minio/minio-go/v7/pkg/credentials"
)

// These are what the sources of an aws.Config may know. The library leaves it to each client to ask them.
type (
	endpointSource interface {
		GetServiceBaseEndpoint(ctx context.Context, service string) (string, bool, error)
	}
	fipsSource interface {
		GetUseFIPSEndpoint(ctx context.Context) (aws.FIPSEndpointState, bool, error)
	}
	dualStackSource interface {
		GetUseDualStackEndpoint(ctx context.Context) (aws.DualStackEndpointState, bool, error)
	}
)

// settingOf returns the value that the first source has, or the zero value.
func settingOf[Source, Value any](config *aws.Config, get func(Source) (Value, bool, error)) (none Value) {
	for _, source := range config.ConfigSources {
		if s, mayKnow := source.(Source); mayKnow {
			if value, isSet, err := get(s); isSet && err == nil {
				return value
			}
		}
	}
	return none
}

// endpointOf returns the endpoint of S3 that AWS's variables and files ask for, or "".
func endpointOf(ctx context.Context, config *aws.Config, region string) string {
	ofS3 := settingOf(config, func(s endpointSource) (string, bool, error) { return s.GetServiceBaseEndpoint(ctx, "S3") })
	fips := settingOf(config, func(s fipsSource) (aws.FIPSEndpointState, bool, error) { return s.GetUseFIPSEndpoint(ctx) })

	switch {
	case ofS3 != "":
		return ofS3
	case config.BaseEndpoint != nil:
		return *config.BaseEndpoint
	case fips == aws.FIPSEndpointStateEnabled:
		return "https://s3-fips." + region + ".amazonaws.com"
	}
	return ""
}

// awsChain passes on the credentials that AWS's library finds. That caches them, and renews them in time.
type awsChain struct {
	provider aws.CredentialsProvider
	advice   string // follows the error if it finds none; may be empty
	isAsked  bool
	last     aws.Credentials
}

// IsExpired reports whether the library has to be asked again.
func (c *awsChain) IsExpired() bool {
	const margin = time.Minute
	return !c.isAsked || c.last.CanExpire && time.Until(c.last.Expires) < margin
}

// Retrieve asks the library.
func (c *awsChain) Retrieve() (credentials.Value, error) { return c.RetrieveWithCredContext(nil) }

// RetrieveWithCredContext asks the library.
func (c *awsChain) RetrieveWithCredContext(*credentials.CredContext) (credentials.Value, error) {
	const timeout = 30 * time.Second
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()

	// The client asks before their time if the store has called the credentials expired.
	if cache, isCache := c.provider.(*aws.CredentialsCache); isCache && !c.IsExpired() {
		cache.Invalidate()
	}

	found, err := c.provider.Retrieve(ctx)
	c.last, c.isAsked = found, err == nil
	if err != nil && c.advice != "" {
		err = fmt.Errorf("%w. %s", err, c.advice)
	}
	return credentials.Value{
		AccessKeyID:     found.AccessKeyID,
		SecretAccessKey: found.SecretAccessKey,
		SessionToken:    found.SessionToken,
		SignerType:      credentials.SignatureV4,
	}, err
}
