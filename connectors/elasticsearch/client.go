package elasticsearch

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/elastic/elastic-transport-go/v8/elastictransport"
	"github.com/elastic/go-elasticsearch/v8/esapi"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// These limit the size of an answer, in bytes.
const (
	maxShortReply = 4 << 20  // about the server, or the names of indices
	maxIndexReply = 16 << 20 // with mappings
)

// maxBulkReply returns how many bytes the answer to a bulk request can need. Each item may have its id and an error, which may
// quote the document again in its cause.
func maxBulkReply(items, bodyBytes int) int { return 1<<20 + items<<10 + 2*bodyBytes }

var errLongReply = errors.New("the answer is too long")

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

	httpTransport := &http.Transport{
		Proxy:                 http.ProxyURL(set.proxy),
		DialContext:           dialBulk(&net.Dialer{Timeout: set.DialTimeout, KeepAlive: 30 * time.Second}),
		TLSClientConfig:       tlsConfig,
		TLSHandshakeTimeout:   max(set.DialTimeout, 10*time.Second),
		MaxIdleConnsPerHost:   int(set.InFlight) + 1,
		IdleConnTimeout:       set.IdleTime,
		DisableCompression:    !set.Compression,
		ExpectContinueTimeout: time.Second,
		WriteBufferSize:       64 << 10,
		ReadBufferSize:        64 << 10,
	}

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
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, errTimeout)
	defer cancel()

	resp, err := request.Do(ctx, c.transport)
	if err != nil {
		return 0, nil, transportError(ctx, err)
	}
	defer resp.Body.Close()

	const maxTrustedLength = 1 << 20
	length, _ := strconv.Atoi(resp.Header.Get("Content-Length"))
	var buffer bytes.Buffer
	buffer.Grow(min(max(length, 0), maxTrustedLength) + bytes.MinRead)
	_, err = buffer.ReadFrom(io.LimitReader(resp.Body, int64(maxReply)+1))
	reply := buffer.Bytes()
	switch {
	case err != nil:
		return 0, nil, transportError(ctx, err)
	case len(reply) > maxReply:
		return 0, nil, fmt.Errorf("%w: it is larger than %d bytes", errLongReply, maxReply)
	}
	return resp.StatusCode, reply, nil
}

var errTimeout = errors.New("no answer in time")

// transportError returns the cause of a failed request without its URL, which may hold secrets.
func transportError(ctx context.Context, err error) error {
	if errors.Is(context.Cause(ctx), errTimeout) {
		return errTimeout
	}
	var u *url.Error
	if errors.As(err, &u) {
		err = u.Err
	}
	return err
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
