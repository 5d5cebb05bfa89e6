package cloud

import (
	"cmp"
	"encoding/base64"
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/encrypt"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/buckets"
	"github.com/penstockio/penstock/connectors/lake/internal/config"
	"github.com/penstockio/penstock/internal/objstore/s3"
)

var cannedACLs = []string{
	"private", "public-read", "public-read-write", "authenticated-read", "aws-exec-read", "log-delivery-write",
	"bucket-owner-read", "bucket-owner-full-control",
}

// New returns the store for a bucket. It connects to nothing.
func New(c *config.Settings, l config.Destination) (*Store, error) {
	return NewWithTransport(c, l, nil)
}

// NewWithTransport is like [New] for a store that sends its requests through a transport, unless that is nil.
func NewWithTransport(c *config.Settings, l config.Destination, transport http.RoundTripper) (*Store, error) {
	options := optionsOf(c, l)
	options.Transport = transport
	var encryptionErr error
	options.S3.Encryption, encryptionErr = serverSideEncryption(c, options.S3Keys)
	connection, connectionErr := buckets.Open(options)

	var roleErr, aclErr error
	if c.ConfluentRoleARN != "" && c.ConfluentRoleARN != options.S3.Role.ARN {
		roleErr = connectapi.ConfigErrorf(options.S3Keys.Role,
			"and s3.credentials.provider.sts.role.arn name different roles: take one away")
	}
	if c.ACL != "" && !slices.Contains(cannedACLs, c.ACL) {
		aclErr = connectapi.ConfigErrorf("s3.acl.canned", "%q is none of %s", c.ACL, strings.Join(cannedACLs, ", "))
	}

	s := &Store{Connection: connection, cfg: c, locationKey: l.Key}
	return s, errors.Join(roleErr, connectionErr, encryptionErr, aclErr)
}

func optionsOf(c *config.Settings, l config.Destination) buckets.Options {
	o := buckets.Options{
		Location:    l.Location,
		LocationKey: l.Key,
		Config:      c.CloudConfig,
		S3Keys:      buckets.Keys{Credentials: "aws.access.key.id", Encryption: "s3.ssea.name", KMSKey: "s3.sse.kms.key.id"},
		S3Rights:    "s3:PutObject, s3:GetObject and s3:ListBucket",
		S3: s3.Options{
			Region:        c.BucketRegion(),
			Addressing:    minio.BucketLookupDNS,
			UsesDualStack: c.UsesDualStack,
			AccessKey:     cmp.Or(c.AccessKey, c.AivenAccessKey),
			SecretKey:     string(cmp.Or(c.SecretKey, c.AivenSecretKey)),
			ACL:           c.ACL,
			Role: s3.Role{
				Session:     cmp.Or(c.RoleSession, c.ConfluentSession),
				ExternalID:  string(cmp.Or(c.RoleExternalID, c.ConfluentExternalID)),
				Seconds:     c.RoleSeconds,
				STSEndpoint: c.STSEndpoint,
			},
		},
	}
	if c.PathStyle {
		o.S3.Addressing = minio.BucketLookupPath
	}
	o.S3Keys.Endpoint, o.S3.Endpoint = c.Endpoint()
	o.S3Keys.Role, o.S3.Role.ARN = c.Role()
	return o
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

// serverSideEncryption returns the encryption to ask for, or nil. A key that would not be used is an error, because the
// user would rely on it.
func serverSideEncryption(c *config.Settings, keys buckets.Keys) (encrypt.ServerSide, error) {
	encryption, err := keys.ParseEncryption(c.Encryption, c.KMSKey)
	switch {
	case err != nil || c.CustomerKey == "":
		return encryption, err
	case encryption == nil || encryption.Type() != encrypt.S3:
		return nil, connectapi.ConfigErrorf("s3.sse.customer.key", "needs s3.ssea.name=AES256")
	}

	key, err := base64.StdEncoding.DecodeString(string(c.CustomerKey))
	if err != nil || len(key) != 32 {
		return nil, connectapi.ConfigErrorf("s3.sse.customer.key", "is not 32 bytes in base64")
	}
	return encrypt.NewSSEC(key)
}
