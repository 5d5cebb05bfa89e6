package s3client

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/httpclient"
	"github.com/penstockio/penstock/internal/s3auth"
)

// Options describe a connection. Those that end with Key, but for the credentials, name settings for errors.
type Options struct {
	Endpoint, EndpointKey    string // empty: Amazon S3
	Region                   string // empty: it is asked for
	PathStyle, UsesDualStack bool

	AccessKey string // empty: the machine's credentials
	SecretKey connectapi.Password
	Role      Role

	BucketKey string
	Rights    string // that the connector needs, such as s3:GetObject
}

// Role is a role to assume, unless its ARN is empty.
type Role struct {
	ARN, Key    string
	Session     string
	ExternalID  connectapi.Password
	Seconds     int
	STSEndpoint string
}

// Connection is a client with its credentials.
type Connection struct {
	Client      *minio.Client
	Credentials *credentials.Credentials
	Stalls      *httpclient.StallWatch

	options Options
	machine *s3auth.Machine
}

// New returns a connection, also with an error. It sends no request.
func New(o Options) (*Connection, error) {
	c := &Connection{Stalls: &httpclient.StallWatch{}, options: o, machine: s3auth.NewMachine()}
	credentialsErr := c.findCredentials()
	return c, errors.Join(credentialsErr, c.makeClient())
}

func (c *Connection) findCredentials() error {
	if c.options.Role.ARN == "" {
		c.Credentials = c.machine.Credentials(c.options.AccessKey, string(c.options.SecretKey))
		return nil
	}

	r, err := newRole(c.options, c.machine)
	if err == nil {
		c.Credentials = credentials.New(r)
	}
	return err
}

func (c *Connection) makeClient() error {
	o, host := c.options, "s3.amazonaws.com"
	options := &minio.Options{Creds: c.Credentials, Secure: true, Region: o.Region, BucketLookup: minio.BucketLookupAuto}

	if o.Endpoint != "" {
		u, ok := s3auth.ParseEndpoint(o.Endpoint)
		if !ok {
			return connectapi.ConfigErrorf(o.EndpointKey, "%q is not http(s)://host:port", o.Endpoint)
		}

		host, options.Secure, options.BucketLookup = u.Host, u.Scheme == "https", minio.BucketLookupDNS
		if o.PathStyle {
			options.BucketLookup = minio.BucketLookupPath
		}
	}

	transport, err := minio.DefaultTransport(options.Secure)
	if err == nil {
		c.Stalls.Next, options.Transport = transport, c.Stalls
		c.Client, err = minio.New(host, options)
	}
	if err != nil {
		return connectapi.ConfigErrorf(o.BucketKey, "making a client of %s: %w", host, err)
	}
	c.Client.SetS3EnableDualstack(o.UsesDualStack)
	return nil
}

// CheckBucket returns a ConfigError unless a bucket can be reached.
func (c *Connection) CheckBucket(ctx context.Context, bucket string) error {
	host := c.Client.EndpointURL().Host

	exists, err := c.Client.BucketExists(ctx, bucket)
	if err != nil {
		return connectapi.ConfigErrorf(c.KeyAtFault(err), "asking %s for bucket %s: %w", host, bucket, c.machine.Explain(err))
	}
	if !exists {
		return connectapi.ConfigErrorf(c.options.BucketKey, "there is no bucket %s at %s", bucket, host)
	}
	return nil
}

// KeyAtFault returns the key of the configuration that most likely has caused an error of a request.
func (c *Connection) KeyAtFault(err error) string {
	if refused, isOfRole := errors.AsType[*roleError](err); isOfRole {
		return refused.key
	}

	switch minio.ToErrorResponse(err).StatusCode {
	case http.StatusForbidden, http.StatusUnauthorized:
		if role := c.options.Role; role.ARN != "" {
			return role.Key
		}
		return "aws.access.key.id"
	case http.StatusBadRequest, http.StatusMovedPermanently:
		return c.options.BucketKey
	}
	return c.options.EndpointKey
}

// Classify turns the error of a request into fs.ErrExist for a failed precondition or into fs.ErrNotExist, or marks it as
// retriable if it may go away.
func (c *Connection) Classify(err error) error {
	if err == nil || errors.Is(err, context.Canceled) {
		return err
	}
	if refused, isOfRole := errors.AsType[*roleError](err); isOfRole && refused.isFinal {
		return connectapi.ConfigError(refused.key, err)
	}

	answer, _ := errors.AsType[minio.ErrorResponse](err)
	switch status := answer.StatusCode; {
	case status == http.StatusPreconditionFailed || answer.Code == "PreconditionFailed":
		return fs.ErrExist
	case answer.Code == "NoSuchKey":
		return fs.ErrNotExist
	case status == http.StatusNotImplemented:
		return fmt.Errorf("the store does not support the request: %w", err)
	case status == 0, // no answer came
		status == http.StatusTooManyRequests,
		status == http.StatusRequestTimeout,
		answer.Code == "RequestTimeout", // S3 gives it the status 400
		status == http.StatusConflict,
		status >= http.StatusInternalServerError:
		return connectapi.Retry(err, 0)
	case answer.Code == "ExpiredToken":
		c.Credentials.Expire() // by our clock, the session may not be over yet
		return connectapi.Retry(err, 0)
	case status == http.StatusForbidden, status == http.StatusUnauthorized:
		key := c.KeyAtFault(answer)
		return connectapi.ConfigErrorf(key, "%w; check %s, and that it may do %s", c.machine.Explain(err), key, c.options.Rights)
	}
	return err
}
