package s3

import (
	"encoding/base64"
	"errors"
	"net/url"
	"slices"
	"strings"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/encrypt"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/httpclient"
	"github.com/penstockio/penstock/connectors/lake/internal/config"
)

var cannedACLs = []string{
	"private", "public-read", "public-read-write", "authenticated-read", "aws-exec-read", "log-delivery-write",
	"bucket-owner-read", "bucket-owner-full-control",
}

// New returns the store for a bucket. It connects to nothing.
func New(c *config.Settings, l config.Destination) (*Store, error) {
	machine := newMachineCredentials()
	creds, credsErr := credentialsOf(c, machine)
	stalls := &httpclient.StallWatch{}
	client, clientErr := newClient(c, l, creds, stalls)
	encryption, encryptionErr := serverSideEncryption(c)

	var aclErr error
	if c.ACL != "" && !slices.Contains(cannedACLs, c.ACL) {
		aclErr = connectapi.ConfigErrorf("s3.acl.canned", "%q is none of %s", c.ACL, strings.Join(cannedACLs, ", "))
	}

	s := &Store{
		Client:      client,
		Credentials: creds,
		Stalls:      stalls,
		machine:     machine,
		cfg:         c,
		location:    l,
		encryption:  encryption,
	}
	return s, errors.Join(credsErr, clientErr, encryptionErr, aclErr)
}

// ReportStallsTo has report called while a request stands still, and with "" when it moves again.
func (s *Store) ReportStallsTo(report func(waitingFor string)) {
	s.Stalls.Report = func(request string) {
		if request != "" {
			request = "the store to respond to " + request
		}
		report(request)
	}
}

func newClient(
	c *config.Settings, l config.Destination, creds *credentials.Credentials, stalls *httpclient.StallWatch,
) (*minio.Client, error) {
	host := "s3.amazonaws.com"
	options := &minio.Options{Creds: creds, Secure: true, Region: c.BucketRegion(), BucketLookup: minio.BucketLookupAuto}

	if key, address := c.Endpoint(); address != "" {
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
		return nil, connectapi.ConfigErrorf(l.Key, "making a client of %s: %w", host, err)
	}
	stalls.Next, options.Transport = transport, stalls

	client, err := minio.New(host, options)
	if err != nil {
		return nil, connectapi.ConfigErrorf(l.Key, "making a client of %s: %w", host, err)
	}
	client.SetS3EnableDualstack(c.UsesDualStack)
	return client, nil
}

func isBareHTTPAddress(u *url.URL) bool {
	isHTTP := u.Scheme == "http" || u.Scheme == "https"
	hasPath := u.Path != "" && u.Path != "/"
	return isHTTP && u.Host != "" && !hasPath
}

// credentialsOf returns what requests to the store are signed with.
func credentialsOf(c *config.Settings, machine *machineCredentials) (*credentials.Credentials, error) {
	if _, arn := c.Role(); arn == "" {
		return ownCredentials(c, machine), nil
	}

	r, err := newRole(c, machine)
	if err != nil {
		return nil, err
	}
	return credentials.New(r), nil
}

// ownCredentials returns the credentials that the connector has without assuming a role.
func ownCredentials(c *config.Settings, machine *machineCredentials) *credentials.Credentials {
	switch {
	case c.AccessKey != "":
		return credentials.NewStaticV4(c.AccessKey, string(c.SecretKey), "")
	case c.AivenAccessKey != "":
		return credentials.NewStaticV4(c.AivenAccessKey, string(c.AivenSecretKey), "")
	}
	return credentials.New(machine)
}

// serverSideEncryption returns the encryption to ask for, or nil. A key that would not be used is an error, because the
// user would rely on it.
func serverSideEncryption(c *config.Settings) (encrypt.ServerSide, error) {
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
