package elasticsearch

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/elastic/elastic-transport-go/v8/elastictransport"
	"github.com/elastic/go-elasticsearch/v8/esapi"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/httpclient"
)

// These limit the size of an answer, in bytes.
const (
	maxShortReply = 4 << 20  // about the server, or the names of indices
	maxIndexReply = 16 << 20 // with mappings
)

// maxBulkReply returns how many bytes the answer to a bulk request can need. Each item may have its id and an error, which may
// quote the document again in its cause.
func maxBulkReply(items, bodyBytes int) int { return 1<<20 + items<<10 + 2*bodyBytes }

// client sends requests to the servers in turn, and leaves out for a while those that do not answer. It never sends a
// request twice by itself. It is safe for concurrent use.
type client struct {
	http      *http.Transport
	transport *elastictransport.Client
}

func newClient(set *settings) (*client, error) {
	tlsConfig, err := tlsConfig(set)
	if err != nil {
		return nil, err
	}

	httpTransport := httpclient.NewTransport(tlsConfig, set.DialTimeout)
	httpTransport.DialContext = dialBulk(httpTransport.DialContext)
	httpTransport.Proxy = http.ProxyURL(set.proxy)
	httpTransport.MaxIdleConnsPerHost = int(set.InFlight) + 1
	httpTransport.IdleConnTimeout = set.IdleTime
	httpTransport.DisableCompression = !set.Compression

	transport, err := elastictransport.New(elastictransport.Config{ //nolint:staticcheck // its successor takes the same
		UserAgent:           "penstock-elasticsearch/" + Version,
		URLs:                set.urls,
		Username:            set.Username,
		Password:            string(set.Password),
		APIKey:              string(set.APIKey),
		ServiceToken:        string(set.BearerToken),
		DisableRetry:        true,
		CompressRequestBody: set.Compression,
		Transport:           httpTransport,
	})
	if err != nil {
		return nil, connectapi.ConfigError("connection.url", fmt.Errorf("making a client for %s: %w", set.hosts(), err))
	}
	return &client{http: httpTransport, transport: transport}, nil
}

func (c *client) close() { c.http.CloseIdleConnections() }

// do sends one request, and returns the status and the whole answer. An error means that there was no whole answer.
func (c *client) do(ctx context.Context, timeout time.Duration, maxReply int, request esapi.Request) (int, []byte, error) {
	bounded := httpclient.Client{Timeout: timeout, MaxBodyBytes: maxReply}
	response, err := bounded.Call(ctx, func(ctx context.Context) (*http.Response, error) {
		r, err := request.Do(ctx, c.transport)
		if err != nil {
			return nil, err
		}
		return &http.Response{StatusCode: r.StatusCode, Header: r.Header, Body: r.Body}, nil
	})
	if err != nil {
		return 0, nil, err
	}
	return response.StatusCode, response.Body, nil
}

// bulkReplyParts are the parts of the answer to a bulk request that are read.
var bulkReplyParts = []string{"errors", "items.*.status", "items.*._id", "items.*.error"}

func (c *client) bulk(ctx context.Context, timeout time.Duration, body []byte, items int) (int, []byte, error) {
	return c.do(ctx, timeout, maxBulkReply(items, len(body)), esapi.BulkRequest{
		Body:       bytes.NewReader(body),
		FilterPath: bulkReplyParts,
		Header:     http.Header{"Content-Type": {"application/x-ndjson"}},
	})
}
