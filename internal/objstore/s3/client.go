package s3

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/encrypt"
	"github.com/minio/minio-go/v7/pkg/s3utils"
	"github.com/minio/minio-go/v7/pkg/signer"

	"github.com/penstockio/penstock/internal/objstore"
)

// Options say how a bucket is reached, and how its objects are stored.
type Options struct {
	Endpoint      string // empty: Amazon S3
	Region        string // empty: it is asked for
	Addressing    minio.BucketLookupType
	UsesDualStack bool // the host names of Amazon S3 are those that also have IPv6

	AccessKey, SecretKey string                   // empty: the machine's credentials
	Credentials          *credentials.Credentials // in the place of both, unless it is nil
	Role                 Role

	Transport http.RoundTripper
	Attempts  int // of a request that fails for a passing reason; 0: as many as the library makes

	// SendsChecksums has the store check each upload. Otherwise uploads get a checksum only once the bucket has asked for one,
	// as a bucket with Object Lock does.
	SendsChecksums bool

	Encryption         encrypt.ServerSide // may be nil
	EncryptionSettings EncryptionSettings // for the error of a denied upload; may be empty
	ACL                string             // a canned one, or empty
}

// Bucket implements [objstore.Bucket].
type Bucket struct {
	client      minio.Core
	name        string
	options     Options
	machine     *machine
	credentials *credentials.Credentials
	hasPath     bool // see pathTransport

	// A CRC-32C costs next to nothing. A store that does not know that checksum gets an MD5 instead.
	needsMD5 atomic.Bool
}

// ErrEndpoint is the error for an endpoint that is no address.
var ErrEndpoint = errors.New("the endpoint must be http(s)://host:port")

// New returns a bucket. It sends no request.
func New(name string, o Options) (*Bucket, error) {
	b := &Bucket{name: name, options: o, machine: &machine{region: o.Region}}
	switch {
	case o.Credentials != nil:
		b.credentials = o.Credentials
	case o.AccessKey != "":
		b.credentials = credentials.NewStaticV4(o.AccessKey, o.SecretKey, "")
	default:
		b.credentials = credentials.New(&provider{sdk: b.machine})
	}
	if o.Role.ARN != "" {
		b.credentials = credentials.New(&provider{sdk: &role{options: o, own: b.credentials}})
	}

	host := "s3.amazonaws.com"
	options := &minio.Options{Creds: b.credentials, Secure: true, Region: o.Region, Transport: o.Transport, MaxRetries: o.Attempts}
	if o.Endpoint != "" {
		u, ok := objstore.ParseEndpoint(o.Endpoint)
		if !ok {
			return nil, ErrEndpoint
		}
		host, options.Secure, options.BucketLookup = u.Host, u.Scheme == "https", o.Addressing
		if b.hasPath = u.Path != ""; b.hasPath {
			options.Region = cmp.Or(o.Region, "us-east-1")
			options.Transport = &pathTransport{bucket: b, path: u.Path, region: options.Region}
		}
	}

	var err error
	if b.client.Client, err = minio.New(host, options); err != nil {
		return nil, fmt.Errorf("making a client of %s: %w", host, err)
	}
	b.client.SetS3EnableDualstack(o.UsesDualStack)
	return b, nil
}

// Host returns the host and the port of the store.
func (b *Bucket) Host() string { return b.client.EndpointURL().Host }

// IsAmazon reports whether the store is Amazon S3. Others may ignore the conditions of writes.
func (b *Bucket) IsAmazon() bool { return s3utils.IsAmazonEndpoint(*b.client.EndpointURL()) }

// pathTransport serves a store whose endpoint has a path, which the library can't name. The signature covers the path, so each
// request is signed again.
type pathTransport struct {
	bucket       *Bucket
	path, region string
}

func (t *pathTransport) RoundTrip(request *http.Request) (*http.Response, error) {
	request = request.Clone(request.Context())
	request.URL.Path, request.URL.RawPath = t.path+request.URL.Path, ""
	request.URL.RawPath = s3utils.EncodePath(request.URL.Path)

	if strings.HasPrefix(request.Header.Get("Authorization"), "AWS4") {
		keys, err := t.bucket.credentials.GetWithContext(t.bucket.client.CredContext())
		if err != nil {
			return nil, err
		}
		request = signer.SignV4(*request, keys.AccessKeyID, keys.SecretAccessKey, keys.SessionToken, t.region)
	}
	return t.bucket.options.Transport.RoundTrip(request)
}
