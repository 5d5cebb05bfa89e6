package cluster

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/elastic/elastic-transport-go/v8/elastictransport"
	"github.com/elastic/go-elasticsearch/v8/esapi"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/backoff"
	"github.com/penstockio/penstock/connect-api/httpclient"
	"github.com/penstockio/penstock/connectors/internal/awsiam"
)

// Options say how to reach the servers. They follow the settings of the connector.
type Options struct {
	URLs        []*url.URL
	Proxy       *url.URL // nil if there is none
	TLS         *tls.Config
	UserAgent   string
	Compression bool
	Connections int // that are kept to each server

	Username                                     string
	Password, APIKey, BearerToken, ProxyPassword connectapi.Password
	AWS                                          awsiam.AuthConfig

	DialTimeout, ReadTimeout, IdleTime time.Duration

	MaxRetries  int32
	Backoff     time.Duration // the first pause between two attempts
	LongBackoff time.Duration // the first one if the server needs an operator
}

// Client sends requests to the servers in turn, and leaves out for a while those that do not answer. It is safe for
// concurrent use.
type Client struct {
	Options
	http      *http.Transport
	transport *elastictransport.Client
}

// NewClient returns a client. It makes no connection yet.
func NewClient(o Options) (*Client, error) {
	c := &Client{Options: o, http: httpclient.NewTransport(o.TLS, o.DialTimeout)}
	c.http.DialContext = dialBulk(c.http.DialContext)
	c.http.Proxy = http.ProxyURL(o.Proxy)
	c.http.MaxIdleConnsPerHost = max(o.Connections, 16) // a pipeline writes so many tables at once
	c.http.IdleConnTimeout = o.IdleTime
	c.http.DisableCompression = !o.Compression

	var sender http.RoundTripper = c.http
	if o.AWS.UsesIAM() {
		sender = o.AWS.SignSearchRequests(sender)
	}

	var err error
	c.transport, err = elastictransport.New(elastictransport.Config{ //nolint:staticcheck // its successor takes the same
		UserAgent:           o.UserAgent,
		URLs:                o.URLs,
		Username:            o.Username,
		Password:            string(o.Password),
		APIKey:              string(o.APIKey),
		ServiceToken:        string(o.BearerToken),
		DisableRetry:        true,
		CompressRequestBody: o.Compression,
		Transport:           sender,
	})
	if err != nil {
		return nil, connectapi.ConfigError("connection.url", fmt.Errorf("making a client for %s: %w", c.Hosts(), err))
	}
	return c, nil
}

// Close closes the connections that are not in use.
func (c *Client) Close() { c.http.CloseIdleConnections() }

// These limit the size of an answer, in bytes.
const (
	MaxShortReply = 4 << 20  // about the server, or the names of indices
	MaxIndexReply = 16 << 20 // with mappings
)

// Do sends one request, and returns the status and the whole answer. An error means that there was no whole answer.
func (c *Client) Do(ctx context.Context, timeout time.Duration, maxReply int, request esapi.Request) (int, []byte, error) {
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
	if isThrottled(response.StatusCode, response.Body) {
		return http.StatusTooManyRequests, response.Body, nil
	}
	return response.StatusCode, response.Body, nil
}

// isThrottled reports whether a 403 means what a 429 does. Amazon OpenSearch Service sends such a response when a request would
// need too much memory. An error of the server itself has a type, and may name an index with that word.
func isThrottled(status int, reply []byte) bool {
	return status == http.StatusForbidden && bytes.Contains(bytes.ToLower(reply), []byte("request throttled")) && ErrorOf(reply).Type == ""
}

// Pause waits between two attempts of a request. isLong says that the server needs an operator.
func (c *Client) Pause(ctx context.Context, delays *backoff.Backoff, isLong bool) error {
	if delays.First = c.Backoff; isLong {
		delays.First = max(c.Backoff, c.LongBackoff)
	}
	return delays.Wait(ctx)
}
