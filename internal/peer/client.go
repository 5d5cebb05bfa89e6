package peer

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/internal/localuser"
	"github.com/penstockio/penstock/rest/api"
)

// maxResponseSize bounds what is read of a response.
const maxResponseSize = 1 << 20

// Client calls other workers. It is safe for concurrent use.
type Client struct {
	http *http.Client
}

// NewClient returns a client. Only connecting has a timeout; calls end with their contexts.
func NewClient(tlsConfig TLSConfig) *Client {
	return &Client{&http.Client{Transport: localuser.Transport{Transport: NewTransport(tlsConfig)}}}
}

// TLSConfig returns the configuration for a new connection to a worker that is advertised with https. It is a function,
// since certificates and authorities change while a worker runs. Without one, the system's authorities are trusted.
type TLSConfig func() *tls.Config

// NewTransport returns the transport for calls to other workers.
func NewTransport(tlsConfig TLSConfig) *http.Transport {
	dialer := &net.Dialer{Timeout: 5 * time.Second}
	return &http.Transport{
		DialContext: dialer.DialContext,
		DialTLSContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			secure := tls.Dialer{NetDialer: dialer}
			if tlsConfig != nil {
				secure.Config = tlsConfig()
			}
			return secure.DialContext(ctx, network, address)
		},
		MaxIdleConnsPerHost: 16,
		IdleConnTimeout:     30 * time.Second,
	}
}

// Close closes idle connections.
func (c *Client) Close() { c.http.CloseIdleConnections() }

// Signer signs calls with a session key.
type Signer struct {
	Signing
	Key Key
}

// PutTasks hands the task configurations of a connector to the leader, who writes them. The error is of kind
// [errs.NotFound] if the leader knows no such connector.
func (c *Client) PutTasks(
	ctx context.Context, leaderURL string, signer Signer, connector string, tasks []map[string]string,
) error {
	body, err := json.Marshal(tasks)
	if err != nil {
		return fmt.Errorf("encoding the tasks of connector %s: %w", connector, err)
	}

	address := strings.TrimSuffix(leaderURL, "/") + "/connectors/" + url.PathEscape(connector) + "/tasks"
	response, err := c.post(ctx, address, signer, body)
	if err != nil {
		return fmt.Errorf("handing the tasks of connector %s to the leader: %w", connector, err)
	}
	defer response.Body.Close()
	if err := responseError(response); err != nil {
		return fmt.Errorf("handing the tasks of connector %s to the leader at %s: %w", connector, leaderURL, err)
	}
	return nil
}

// LoadMessage is the body of a call to the scheduler of a pipeline's loads, and of its response.
type LoadMessage struct {
	PipelineID string `json:"pipeline_id,omitempty"` // since the signature covers only the body
	Message    []byte `json:"message"`
	Server     string `json:"server,omitempty"` // if the pipeline has several
}

// CallScheduler sends a message about the loads of a pipeline to the worker that runs its source, and returns the response.
func (c *Client) CallScheduler(ctx context.Context, workerURL string, signer Signer, pipeline string, m LoadMessage) ([]byte, error) {
	const maxPlanSize = 64 << 20 // a table may be merged from thousands

	body, _ := json.Marshal(m) // texts always can be
	response, err := c.post(ctx, strings.TrimSuffix(workerURL, "/")+"/pipelines/"+url.PathEscape(pipeline)+"/loads", signer, body)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, cmp.Or(responseError(response), fmt.Errorf("it responded with %s", response.Status))
	}

	var result LoadMessage
	err = json.NewDecoder(io.LimitReader(response.Body, maxPlanSize)).Decode(&result)
	return result.Message, err
}

func (c *Client) post(ctx context.Context, address string, signer Signer, body []byte) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, address, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}

	request.Header.Set("Content-Type", "application/json")
	signer.Sign(signer.Key, request.Header, body)
	signer.Key.SignForwarded(request, body, Self, time.Now())
	return c.http.Do(request)
}

// responseError returns the error in a response, or nil if the call succeeded.
func responseError(response *http.Response) error {
	body, err := io.ReadAll(io.LimitReader(response.Body, maxResponseSize))
	if err != nil {
		return err
	}
	if response.StatusCode < 300 {
		return nil
	}

	var answer api.Error
	if json.Unmarshal(body, &answer) != nil || answer.Message == "" {
		answer.Message = fmt.Sprintf("it responded with %s: %.300s", response.Status, body)
	}
	if response.StatusCode == http.StatusNotFound {
		return errs.Errorf(errs.NotFound, "%s", answer.Message)
	}
	return errors.New(answer.Message)
}
