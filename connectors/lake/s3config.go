package lake

import (
	"cmp"
	"encoding/base64"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/encrypt"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/httpclient"
)

var cannedACLs = []string{
	"private", "public-read", "public-read-write", "authenticated-read", "aws-exec-read", "log-delivery-write",
	"bucket-owner-read", "bucket-owner-full-control",
}

func newS3Store(c *Config, l location) (*s3Store, error) {
	creds, credsErr := c.credentials()
	stalls := &httpclient.StallWatch{}
	client, clientErr := newS3Client(c, l, creds, stalls)
	encryption, encryptionErr := c.serverSideEncryption()

	var aclErr error
	if c.ACL != "" && !slices.Contains(cannedACLs, c.ACL) {
		aclErr = connectapi.ConfigErrorf("s3.acl.canned", "%q is none of %s", c.ACL, strings.Join(cannedACLs, ", "))
	}

	s := &s3Store{cfg: c, client: client, credentials: creds, location: l, encryption: encryption, stalls: stalls}
	return s, errors.Join(credsErr, clientErr, encryptionErr, aclErr)
}

// reportStallsTo has report called while a request stands still, and with "" when it moves again.
func (s *s3Store) reportStallsTo(report func(waitingFor string)) {
	s.stalls.Report = func(request string) {
		if request != "" {
			request = "the store to answer " + request
		}
		report(request)
	}
}

// endpoint returns the address of the store, which is empty for Amazon S3, and the key that has it.
func (c *Config) endpoint() (key, address string) {
	if c.StoreURL == "" && c.AivenEndpoint != "" {
		return "aws.s3.endpoint", c.AivenEndpoint
	}
	return "store.url", c.StoreURL
}

// region returns the region of the bucket, or "" if it has to be asked for.
func (c *Config) region() string {
	return cmp.Or(c.Region, c.AivenRegion)
}

func newS3Client(
	c *Config, l location, creds *credentials.Credentials, stalls *httpclient.StallWatch,
) (*minio.Client, error) {
	host := "s3.amazonaws.com"
	options := &minio.Options{Creds: creds, Secure: true, Region: c.region(), BucketLookup: minio.BucketLookupAuto}

	if key, address := c.endpoint(); address != "" {
		u, err := url.Parse(address)
		if err != nil || !isBareHTTPAddress(u) {
			return nil, connectapi.ConfigErrorf(key, "%q is not http(s)://host:port", address)
		}

		host, options.Secure, options.BucketLookup = u.Host, u.Scheme == "https", minio.BucketLookupDNS
		if c.PathStyle {
			options.BucketLookup = minio.BucketLookupPath
		}
	}

	transport, err := minio.DefaultTransport(options.Secure)
	if err != nil {
		return nil, connectapi.ConfigErrorf(l.key, "making a client of %s: %w", host, err)
	}
	stalls.Next, options.Transport = transport, stalls

	client, err := minio.New(host, options)
	if err != nil {
		return nil, connectapi.ConfigErrorf(l.key, "making a client of %s: %w", host, err)
	}
	return client, nil
}

func isBareHTTPAddress(u *url.URL) bool {
	isHTTP := u.Scheme == "http" || u.Scheme == "https"
	hasPath := u.Path != "" && u.Path != "/"
	return isHTTP && u.Host != "" && !hasPath
}

func (c *Config) checkCredentials() error {
	if (c.AccessKey == "") != (c.SecretKey == "") {
		return connectapi.ConfigErrorf("aws.secret.access.key",
			"and aws.access.key.id go together: set both or neither")
	}
	if (c.AivenAccessKey == "") != (c.AivenSecretKey == "") {
		return connectapi.ConfigErrorf("s3.credentials.provider.secret_access_key",
			"and s3.credentials.provider.access_key_id go together: set both or neither")
	}
	return nil
}

// credentials returns what requests to the store are signed with.
func (c *Config) credentials() (*credentials.Credentials, error) {
	if _, arn := c.roleARN(); arn == "" {
		return c.ownCredentials(), nil
	}

	r, err := newRole(c)
	if err != nil {
		return nil, err
	}
	return credentials.New(r), nil
}

// ownCredentials returns the credentials that the connector has without assuming a role.
func (c *Config) ownCredentials() *credentials.Credentials {
	switch {
	case c.AccessKey != "":
		return credentials.NewStaticV4(c.AccessKey, string(c.SecretKey), "")
	case c.AivenAccessKey != "":
		return credentials.NewStaticV4(c.AivenAccessKey, string(c.AivenSecretKey), "")
	}

	return credentials.NewChainCredentials([]credentials.Provider{
		&credentials.EnvAWS{},
		&credentials.FileAWSCredentials{},
		&credentials.IAM{Client: &http.Client{Timeout: s3CheckTimeout}},
	})
}

// serverSideEncryption returns the encryption to ask for, or nil. A key that would not be used is an error, because the
// user would rely on it.
func (c *Config) serverSideEncryption() (encrypt.ServerSide, error) {
	isKMS, isAES := strings.EqualFold(c.Encryption, "aws:kms"), strings.EqualFold(c.Encryption, "AES256")

	switch {
	case c.Encryption != "" && !isKMS && !isAES:
		return nil, connectapi.ConfigErrorf("s3.ssea.name", "%q is neither AES256 nor aws:kms", c.Encryption)
	case c.KMSKey != "" && !isKMS:
		return nil, connectapi.ConfigErrorf("s3.sse.kms.key.id", "needs s3.ssea.name=aws:kms")
	case c.CustomerKey != "" && !isAES:
		return nil, connectapi.ConfigErrorf("s3.sse.customer.key", "needs s3.ssea.name=AES256")
	case c.CustomerKey != "":
		key, err := base64.StdEncoding.DecodeString(string(c.CustomerKey))
		if err != nil || len(key) != 32 {
			return nil, connectapi.ConfigErrorf("s3.sse.customer.key", "is not 32 bytes in base64")
		}
		return encrypt.NewSSEC(key)
	case isKMS:
		return encrypt.NewSSEKMS(c.KMSKey, nil)
	case isAES:
		return encrypt.NewSSE(), nil
	}
	return nil, nil
}
