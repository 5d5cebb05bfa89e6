package objects

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	awsconfig "github.com/aws/aws-sdk-go-v2/config"
	lru "github.com/hashicorp/golang-lru/v2"
	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/buckets"
	"github.com/penstockio/penstock/connectors/internal/filestore"
	"github.com/penstockio/penstock/internal/objstore"
	"github.com/penstockio/penstock/internal/objstore/s3"
	"github.com/penstockio/penstock/internal/objstore/traffic"
	"github.com/penstockio/penstock/internal/settingname"
)

// Properties say how buckets are reached. They have the names of Iceberg's properties, such as s3.endpoint, and those of
// [buckets.Config].
type Properties map[string]string

// isTrue reports whether a property is set to true.
func (p Properties) isTrue(name string) bool { return strings.EqualFold(p[name], "true") }

// Clients opens buckets. They share their connections and the credentials of the machine, since Iceberg's library asks for a
// bucket whenever it loads a table. It is safe for concurrent use.
type Clients struct {
	keyPrefix string
	opened    *lru.Cache[string, *buckets.Connection]
	traffic   traffic.Counter

	mu        sync.Mutex
	aws       *aws.Config // nil until it is needed
	transport *http.Transport
	counted   *traffic.Transport // sends through transport
}

// NewClients returns clients whose errors name the properties as settings with a prefix.
func NewClients(keyPrefix string) *Clients {
	const maxClients = 64                                         // a catalog may give out credentials for each table
	opened, _ := lru.New[string, *buckets.Connection](maxClients) // fails only for a size below 1
	return &Clients{keyPrefix: keyPrefix, opened: opened}
}

// Traffic returns the counter of the requests to all buckets.
func (c *Clients) Traffic() *traffic.Counter { return &c.traffic }

// Close closes idle connections.
func (c *Clients) Close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.transport != nil {
		c.transport.CloseIdleConnections()
	}
}

// Open returns the bucket of a location. It sends no request.
func (c *Clients) Open(ctx context.Context, l objstore.Location, p Properties) (filestore.Bucket, error) {
	o := c.optionsFor(l, p)
	key := fmt.Sprintf("%#v %q", o, []string{
		string(o.GCSKey), string(o.AzureKey), string(o.AzureToken), p["s3.session-token"], p["s3.sse.type"], p["s3.sse.key"],
	})
	if connection, isOpen := c.opened.Get(key); isOpen {
		return filestore.Bucket{Connection: connection, Folder: l}, nil
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	if l.Cloud == objstore.S3 {
		if err := c.addAWS(ctx, &o.S3, p); err != nil {
			return filestore.Bucket{}, err
		}
	}
	if c.transport == nil {
		transport, err := c.newTransport(p)
		if err != nil {
			return filestore.Bucket{}, err
		}
		c.transport = transport
	}
	if c.counted == nil {
		c.counted = traffic.NewTransport(c.transport, &c.traffic)
	}

	o.Transport = c.counted
	connection, err := buckets.Open(o)
	if err == nil {
		c.opened.Add(key, connection)
	}
	return filestore.Bucket{Connection: connection, Folder: l}, err
}

// optionsFor also reads the properties with which a REST catalog gives out credentials. Those count before a connector's own.
func (c *Clients) optionsFor(l objstore.Location, p Properties) buckets.Options {
	l.Path = ""
	o := buckets.Options{
		Location:  l,
		KeyPrefix: c.keyPrefix,
		S3Keys:    s3Keys(c.keyPrefix),
		S3Rights:  "s3:GetObject, s3:PutObject, s3:DeleteObject and s3:ListBucket",
		S3: s3.Options{
			Endpoint:       p["s3.endpoint"],
			Region:         cmp.Or(p["s3.region"], p["client.region"]),
			Addressing:     minio.BucketLookupPath,
			AccessKey:      p["s3.access-key-id"],
			SecretKey:      p["s3.secret-access-key"],
			SendsChecksums: true,
		},
		GCSToken: p["gcs.oauth2.token"],
		Config: buckets.Config{
			GCSEndpoint:    cmp.Or(p["gcs.endpoint"], p["gcs.service.host"]),
			GCSKey:         connectapi.Password(p["gcs.credentials.json"]),
			GCSKeyFile:     p["gcs.credentials.path"],
			GCSIsAnonymous: p.isTrue("gcs.anonymous"),
			AzureEndpoint:  p["azure.endpoint"],
			AzureKey:       connectapi.Password(cmp.Or(p["azure.account.key"], p["adls.auth.shared-key.account.key"])),
			AzureToken:     connectapi.Password(p["azure.sas.token"]),
		},
	}

	if p.isTrue("s3.force-virtual-addressing") {
		o.S3.Addressing = minio.BucketLookupDNS
	}
	for _, host := range []string{l.Account, l.Account + ".blob." + l.Domain, l.Account + ".dfs." + l.Domain} {
		if token := p["adls.sas-token."+host]; token != "" {
			o.AzureKey, o.AzureToken = "", connectapi.Password(token)
		}
	}
	return o
}

// addAWS completes the options of S3 from AWS's variables and files. The plugin has AWS's library for those, because it signs the
// requests to a catalog. That library also knows profiles with roles and single sign-on.
func (c *Clients) addAWS(ctx context.Context, o *s3.Options, p Properties) (err error) {
	if o.Encryption, err = p.encryption(); err != nil {
		return err
	}

	switch {
	case (o.AccessKey == "") != (o.SecretKey == ""):
		return connectapi.ConfigErrorf(c.keyPrefix+"s3.secret-access-key", "and %s go together: set both or neither",
			settingname.Of("s3.access-key-id"))
	case c.aws == nil:
		config, err := awsconfig.LoadDefaultConfig(ctx)
		if err != nil {
			return fmt.Errorf("reading the configuration of AWS: %w", err)
		}
		c.aws = &config
	}

	const usualAttempts = 3
	o.Attempts = cmp.Or(c.aws.RetryMaxAttempts, usualAttempts)
	o.Region = cmp.Or(o.Region, c.aws.Region)
	region := cmp.Or(o.Region, "us-east-1")
	o.Endpoint = cmp.Or(o.Endpoint, os.Getenv("AWS_S3_ENDPOINT"), endpointOf(ctx, c.aws, region))
	if o.Endpoint != "" { // Amazon S3 is asked for the region of the bucket, but not every other store can tell it
		o.Region = region
	}
	o.UsesDualStack = settingOf(c.aws, func(s dualStackSource) (aws.DualStackEndpointState, bool, error) {
		return s.GetUseDualStackEndpoint(ctx)
	}) == aws.DualStackEndpointStateEnabled

	// Remote signing is only an offer of the catalog. It matters only if there are no credentials to sign with.
	chain := &awsChain{provider: c.aws.Credentials}
	if p.isTrue("s3.remote-signing-enabled") {
		chain.advice = "The catalog offers remote signing instead of credentials, which is not supported. Let it give out " +
			"credentials, or set " + settingname.Of(c.keyPrefix+"s3.access-key-id") + " and " +
			settingname.Of(c.keyPrefix+"s3.secret-access-key")
	}
	o.Credentials = credentials.New(chain)
	if o.AccessKey != "" {
		o.Credentials = credentials.NewStaticV4(o.AccessKey, o.SecretKey, p["s3.session-token"])
	}
	return nil
}

// newTransport returns a transport with the certificates of AWS_CA_BUNDLE, and with Iceberg's properties for connections.
func (c *Clients) newTransport(p Properties) (*http.Transport, error) {
	transport := objstore.NewTransport()
	if c.aws != nil {
		if client, isBuildable := c.aws.HTTPClient.(*awshttp.BuildableClient); isBuildable {
			transport.TLSClientConfig = client.GetTransport().TLSClientConfig
		}
	}

	if text := p["s3.proxy-uri"]; text != "" {
		proxy, err := url.Parse(text)
		if err != nil {
			return nil, connectapi.ConfigErrorf(c.keyPrefix+"s3.proxy-uri", "it is no URL")
		}
		transport.Proxy = http.ProxyURL(proxy)
	}
	if text := p["s3.connect-timeout"]; text != "" {
		if _, err := strconv.ParseFloat(text, 64); err == nil {
			text += "s"
		}
		timeout, err := time.ParseDuration(text)
		if err != nil {
			return nil, connectapi.ConfigErrorf(c.keyPrefix+"s3.connect-timeout", "it is no number of seconds")
		}
		transport.DialContext = (&net.Dialer{Timeout: timeout}).DialContext
	}
	return transport, nil
}
