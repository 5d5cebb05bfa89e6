package meilisearch

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/httpclient"
	"github.com/penstockio/penstock/connect-api/tabletarget"
)

const (
	connectTimeout   = 10 * time.Second
	maxResponseBytes = 128 << 20 // more than the largest document that a server takes by default
	maxPollInterval  = 500 * time.Millisecond
)

// client sends requests to one server, and waits for their tasks.
type client struct {
	url       string
	apiKey    connectapi.Password
	transport *http.Transport
}

func newClient(cfg Config) (*client, error) {
	address, err := url.Parse(cfg.URL)
	isHTTP := err == nil && (address.Scheme == "http" || address.Scheme == "https")
	if !isHTTP || address.Host == "" || address.User != nil || address.RawQuery != "" {
		return nil, connectapi.ConfigErrorf("url", "write it as http://host:7700 or https://host, and put the key into api.key")
	}
	if strings.ContainsAny(string(cfg.APIKey), "\r\n") {
		return nil, connectapi.ConfigErrorf("api.key", "remove the line break from the key")
	}

	tlsConfig, err := cfg.TLSConfig()
	if err != nil {
		return nil, err
	}
	transport := httpclient.NewTransport(tlsConfig, connectTimeout)
	transport.MaxIdleConnsPerHost = concurrentReads
	return &client{url: strings.TrimRight(cfg.URL, "/"), apiKey: cfg.APIKey, transport: transport}, nil
}

func (c *client) close() { c.transport.CloseIdleConnections() }

func (c *client) get(ctx context.Context, path string, result any) error {
	return c.send(ctx, http.MethodGet, path, nil, result)
}

// write sends a request that becomes a task, and returns nil only if that task has succeeded. body may be nil.
func (c *client) write(ctx context.Context, method, path string, body any) error {
	var queued struct{ TaskUID *int64 }
	if err := c.send(ctx, method, path, body, &queued); err != nil {
		return err
	}
	if queued.TaskUID == nil {
		return fmt.Errorf("the response to %s %s names no task; check that the server is Meilisearch 1.x", method, path)
	}

	ended, err := c.awaitTask(ctx, *queued.TaskUID)
	switch {
	case err != nil:
		return err
	case ended.Status == "succeeded":
		return nil
	case ended.Error != nil && ended.Error.Code == "invalid_document_fields":
		return fmt.Errorf("task %d of Meilisearch has failed: %w. Let the documentTemplate of each embedder name only the table's "+
			"columns", ended.UID, ended.Error)
	case ended.Error != nil:
		return rejectIfPermanent(fmt.Errorf("task %d of Meilisearch has failed: %w", ended.UID, ended.Error))
	default:
		return fmt.Errorf("task %d of Meilisearch has ended with the status %q", ended.UID, ended.Status)
	}
}

type task struct {
	UID    int64
	Status string
	Error  *serverError
}

// awaitTask polls a task until it has ended. Only ctx limits the wait, since the server may be indexing for hours, and a
// repeated request would only join the end of its queue.
func (c *client) awaitTask(ctx context.Context, uid int64) (task, error) {
	for interval := 2 * time.Millisecond; ; interval = min(interval*5/4, maxPollInterval) {
		select {
		case <-ctx.Done():
			return task{}, fmt.Errorf("waiting for task %d of Meilisearch: %w", uid, ctx.Err())
		case <-time.After(interval):
		}

		var current task
		if err := c.get(ctx, fmt.Sprintf("/tasks/%d", uid), &current); err != nil {
			return task{}, err
		}
		if current.Status != "enqueued" && current.Status != "processing" {
			return current, nil
		}
	}
}

// awaitQueue waits for the tasks that are now queued for an index, whatever their results are.
func (c *client) awaitQueue(ctx context.Context, index string) error {
	var newest struct{ Results []task }
	err := c.get(ctx, "/tasks?statuses=enqueued,processing&limit=1&indexUids="+index, &newest)
	if err == nil && len(newest.Results) > 0 {
		_, err = c.awaitTask(ctx, newest.Results[0].UID)
	}
	return err
}

func (c *client) send(ctx context.Context, method, path string, body, result any) error {
	var payload bytes.Buffer
	if body != nil {
		encoder := json.NewEncoder(&payload)
		encoder.SetEscapeHTML(false)
		if err := encoder.Encode(body); err != nil {
			return tabletarget.Reject(fmt.Errorf("encoding the request %s %s: %w", method, path, err))
		}
	}
	request, err := http.NewRequestWithContext(ctx, method, c.url+path, &payload)
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", "application/json")
	if c.apiKey != "" {
		request.Header.Set("Authorization", "Bearer "+string(c.apiKey))
	}

	response, err := httpclient.Client{Transport: c.transport, MaxBodyBytes: maxResponseBytes}.Do(request)
	if _, isUntrusted := errors.AsType[*tls.CertificateVerificationError](err); isUntrusted {
		return connectapi.ConfigError("tls.ca", err)
	}
	if errors.Is(err, httpclient.ErrTooLarge) {
		return fmt.Errorf("reading %s: %w", path, err)
	}
	if err != nil {
		return connectapi.NotConnectedError(fmt.Errorf("calling Meilisearch: %w", err))
	}

	if err := errorOf(response, method+" "+request.URL.Path); err != nil {
		return err
	}
	if err := json.Unmarshal(response.Body, result); err != nil {
		return fmt.Errorf("decoding the response to %s %s: %w; check that the server is Meilisearch", method, path, err)
	}
	return nil
}
