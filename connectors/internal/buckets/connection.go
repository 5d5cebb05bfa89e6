package buckets

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/minio/minio-go/v7/pkg/encrypt"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/httpclient"
	"github.com/penstockio/penstock/internal/objstore"
	"github.com/penstockio/penstock/internal/objstore/azure"
	"github.com/penstockio/penstock/internal/objstore/gcs"
	"github.com/penstockio/penstock/internal/objstore/s3"
	"github.com/penstockio/penstock/internal/settingname"
)

// Options describe a connection.
type Options struct {
	Location    objstore.Location
	LocationKey string

	S3       s3.Options // without a transport
	S3Keys   Keys
	S3Rights string // that the connector needs, such as s3:GetObject

	Config
	KeyPrefix string // of the settings of Config
	GCSToken  string // an access token that a catalog has given out

	Transport http.RoundTripper // nil: one of its own
}

// Keys name the settings of a store, for errors.
type Keys struct {
	Endpoint, Credentials string

	// These are only of S3.
	Role               string
	Encryption, KMSKey string // empty for a connector that does not write
}

// ParseEncryption is [s3.ParseEncryption] with a ConfigError.
func (k Keys) ParseEncryption(kind, kmsKey string) (encrypt.ServerSide, error) {
	encryption, err := s3.ParseEncryption(kind, kmsKey)
	switch {
	case errors.Is(err, s3.ErrUnusedKMSKey):
		return nil, connectapi.ConfigErrorf(k.KMSKey, "needs %saws:kms", settingname.Assignment(k.Encryption))
	case err != nil:
		return nil, connectapi.ConfigError(k.Encryption, err)
	}
	return encryption, nil
}

// Connection is a bucket with its settings.
type Connection struct {
	objstore.Bucket
	Location objstore.Location
	Keys     Keys
	S3       *s3.Bucket // nil in other clouds
	Stalls   *httpclient.StallWatch

	locationKey, rights string
}

// Open returns a connection, or a ConfigError. It sends no request.
func Open(o Options) (_ *Connection, err error) {
	c := &Connection{Location: o.Location, Stalls: &httpclient.StallWatch{Next: o.Transport}, locationKey: o.LocationKey}
	if o.Transport == nil {
		c.Stalls.Next = objstore.NewTransport()
	}

	switch o.Location.Cloud {
	case objstore.GCS:
		err = c.openGCS(o)
	case objstore.Azure:
		err = c.openAzure(o)
	default:
		err = c.openS3(o)
	}
	if err != nil {
		return nil, err
	}
	return c, nil
}

func (c *Connection) openS3(o Options) (err error) {
	c.Keys, c.rights = o.S3Keys, "do "+o.S3Rights
	if role := o.S3.Role; role.ARN != "" {
		c.Keys.Credentials = c.Keys.Role
		if u, ok := objstore.ParseEndpoint(role.STSEndpoint); role.STSEndpoint != "" && (!ok || u.Path != "") {
			return connectapi.ConfigErrorf("aws.sts.config.endpoint", "%q is not http(s)://host:port", role.STSEndpoint)
		}
	}

	o.S3.Transport = c.Stalls
	o.S3.EncryptionSettings = s3.EncryptionSettings{Kind: settingname.Of(c.Keys.Encryption), KMSKey: settingname.Of(c.Keys.KMSKey)}
	c.S3, err = s3.New(o.Location.Bucket, o.S3)
	switch c.Bucket = c.S3; {
	case errors.Is(err, s3.ErrEndpoint):
		return connectapi.ConfigErrorf(c.Keys.Endpoint, "it is not http(s)://host:port")
	case err != nil:
		return connectapi.ConfigError(o.LocationKey, err)
	}
	return nil
}

func (c *Connection) openGCS(o Options) (err error) {
	c.Keys = Keys{Endpoint: o.KeyPrefix + "gcs.endpoint", Credentials: o.KeyPrefix + "gcs.credentials.path"}
	c.rights = "use objects, as with the role Storage Object User"
	if o.GCSKey != "" {
		c.Keys.Credentials = o.KeyPrefix + "gcs.credentials.json"
	}
	if o.GCSKey != "" && o.GCSKeyFile != "" || o.GCSIsAnonymous && (o.GCSKey != "" || o.GCSKeyFile != "") {
		return connectapi.ConfigErrorf(c.Keys.Credentials,
			"set only one of gcs.credentials.json, gcs.credentials.path and %s", settingname.Of("gcs.anonymous"))
	}

	c.Bucket, err = gcs.New(o.Location.Bucket, gcs.Options{
		Endpoint:    o.GCSEndpoint,
		Key:         []byte(o.GCSKey),
		KeyFile:     o.GCSKeyFile,
		Token:       o.GCSToken,
		IsAnonymous: o.GCSIsAnonymous,
		Transport:   c.Stalls,
	})
	if err != nil {
		return connectapi.ConfigError(c.Keys.Endpoint, err)
	}
	return nil
}

func (c *Connection) openAzure(o Options) (err error) {
	c.Keys = Keys{Endpoint: o.KeyPrefix + "azure.endpoint", Credentials: o.KeyPrefix + "azure.account.key"}
	c.rights = "use blobs, as with the role Storage Blob Data Contributor"
	if o.AzureToken != "" {
		c.Keys.Credentials = o.KeyPrefix + "azure.sas.token"
	}
	if o.AzureKey != "" && o.AzureToken != "" {
		return connectapi.ConfigErrorf(c.Keys.Credentials, "set azure.account.key or azure.sas.token, not both")
	}

	c.Bucket, err = azure.New(o.Location, azure.Options{
		Endpoint:   o.AzureEndpoint,
		AccountKey: string(o.AzureKey),
		SASToken:   string(o.AzureToken),
		Transport:  c.Stalls,
	})
	switch {
	case errors.Is(err, azure.ErrAccountKey):
		return connectapi.ConfigError(c.Keys.Credentials, err)
	case err != nil:
		return connectapi.ConfigError(c.Keys.Endpoint, err)
	}
	return nil
}

// CheckBucket returns a ConfigError unless the bucket can be reached.
func (c *Connection) CheckBucket(ctx context.Context) error {
	bucket := c.Location.Bucket
	if c.S3 == nil { // the other clouds give users of objects no privilege to look at the bucket
		return c.CheckListing(ctx, c.Location.Prefix())
	}

	exists, err := c.S3.Exists(ctx)
	if err != nil {
		return connectapi.ConfigErrorf(c.KeyAtFault(err), "asking %s for bucket %s: %w", c.S3.Host(), bucket, err)
	}
	if !exists {
		return connectapi.ConfigErrorf(c.locationKey, "there is no bucket %s at %s", bucket, c.S3.Host())
	}
	return nil
}

// CheckListing returns a ConfigError unless the objects with a prefix can be listed.
func (c *Connection) CheckListing(ctx context.Context, prefix string) error {
	for _, err := range c.List(ctx, objstore.Query{Prefix: prefix, PageSize: 1}) {
		if errors.Is(err, objstore.ErrNoBucket) {
			return connectapi.ConfigErrorf(c.locationKey, "there is no bucket %s", c.Location.Bucket)
		} else if err != nil {
			return connectapi.ConfigErrorf(c.KeyAtFault(err), "listing bucket %s: %w", c.Location.Bucket, c.WithRemedy(err))
		}
		break
	}
	return nil
}

// KeyAtFault returns the setting that most likely has caused the error of a request.
func (c *Connection) KeyAtFault(err error) string {
	_, isOfRole := errors.AsType[*s3.RoleError](err)
	refusal, _ := errors.AsType[*objstore.Error](err)
	status := cmp.Or(refusal, &objstore.Error{}).Status

	switch {
	case isOfRole, errors.Is(err, objstore.ErrDenied):
		return c.Keys.Credentials
	case status == http.StatusBadRequest, status == http.StatusMovedPermanently, errors.Is(err, objstore.ErrNoBucket):
		return c.locationKey
	}
	return c.Keys.Endpoint
}

// WithRemedy adds to a refusal what the user should check.
func (c *Connection) WithRemedy(err error) error {
	if _, isOfRole := errors.AsType[*s3.RoleError](err); isOfRole || !errors.Is(err, objstore.ErrDenied) {
		return err
	}
	return fmt.Errorf("%w; check %s, and that it may %s", err, settingname.Of(c.Keys.Credentials), c.rights)
}

// Classify marks the error of a request as retriable if it may go away, and as one of the configuration if it is a refusal.
func (c *Connection) Classify(err error) error {
	switch {
	case errors.Is(err, objstore.ErrUnavailable):
		return connectapi.Retry(err, 0)
	case errors.Is(err, objstore.ErrDenied):
		return connectapi.ConfigError(c.Keys.Credentials, c.WithRemedy(err))
	case errors.Is(err, objstore.ErrUnsupported):
		return fmt.Errorf("the store does not support the request: %w", err)
	}
	return err
}
