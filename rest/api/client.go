package api

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
)

// maxAnswerSize bounds how much of an answer a client reads.
const maxAnswerSize = 64 << 20

// Client calls the REST interface of a worker. If the worker answers with an error, the method returns it as an [*Error].
// A Client is safe for concurrent use.
type Client struct {
	Base string       // URL of the worker, such as http://127.0.0.1:8083
	HTTP *http.Client // nil: http.DefaultClient
}

// Create creates a connector.
func (c *Client) Create(ctx context.Context, request CreateRequest) (ConnectorInfo, error) {
	return call[ConnectorInfo](ctx, c, http.MethodPost, "/connectors", request)
}

// PutConfig replaces the configuration of a connector, or creates the connector.
func (c *Client) PutConfig(ctx context.Context, name string, config Config) (ConnectorInfo, error) {
	return call[ConnectorInfo](ctx, c, http.MethodPut, connectorPath(name)+"/config", config)
}

// PatchConfig changes some keys of a connector's configuration.
func (c *Client) PatchConfig(ctx context.Context, name string, patch Patch) (ConnectorInfo, error) {
	return call[ConnectorInfo](ctx, c, http.MethodPatch, connectorPath(name)+"/config", patch)
}

// Connectors returns the names of all connectors.
func (c *Client) Connectors(ctx context.Context) ([]string, error) {
	return call[[]string](ctx, c, http.MethodGet, "/connectors", nil)
}

// Status returns the states of a connector and its tasks.
func (c *Client) Status(ctx context.Context, name string) (StateInfo, error) {
	return call[StateInfo](ctx, c, http.MethodGet, connectorPath(name)+"/status", nil)
}

// Offsets returns the committed offsets of a connector.
func (c *Client) Offsets(ctx context.Context, name string) (OffsetsInfo, error) {
	return call[OffsetsInfo](ctx, c, http.MethodGet, connectorPath(name)+"/offsets", nil)
}

// Signal sends a signal to a connector. It returns when the signal is stored, not when it was carried out.
func (c *Client) Signal(ctx context.Context, name string, signal Signal) (SignalInfo, error) {
	return call[SignalInfo](ctx, c, http.MethodPost, connectorPath(name)+"/signals", signal)
}

// DeleteOptions are the options of the deletion of a connector.
type DeleteOptions struct {
	KeepResources bool // a source leaves what it has made in the other system, such as a replication slot
}

// DeleteResult is the answer to the deletion of a connector.
type DeleteResult struct {
	Warnings []string `json:"warnings"` // about what the connector leaves behind in the other system
}

// Delete deletes a connector. Its offsets stay.
func (c *Client) Delete(ctx context.Context, name string, options DeleteOptions) (DeleteResult, error) {
	path := connectorPath(name)
	if options.KeepResources {
		path += "?keep_resources=true"
	}
	return call[DeleteResult](ctx, c, http.MethodDelete, path, nil)
}

// Do makes any other call that concerns a connector, without a body. It ignores the body of the answer. action is what
// follows the connector's name in the path, such as "/pause".
func (c *Client) Do(ctx context.Context, method, name, action string) error {
	return c.do(ctx, method, connectorPath(name)+action, nil, nil)
}

// Health returns the health of the worker. If the worker is not healthy, it returns an error that says why.
func (c *Client) Health(ctx context.Context) (Health, error) {
	return call[Health](ctx, c, http.MethodGet, "/health", nil)
}

// Server returns the versions of the worker.
func (c *Client) Server(ctx context.Context) (ServerInfo, error) {
	return call[ServerInfo](ctx, c, http.MethodGet, "/", nil)
}

// Plugins returns all installed classes: connectors, converters, transforms and predicates.
func (c *Client) Plugins(ctx context.Context) ([]PluginInfo, error) {
	return call[[]PluginInfo](ctx, c, http.MethodGet, "/connector-plugins?connectorsOnly=false", nil)
}

// PluginConfig returns the configuration keys of a class.
func (c *Client) PluginConfig(ctx context.Context, class string) ([]ConfigKey, error) {
	return call[[]ConfigKey](ctx, c, http.MethodGet, "/connector-plugins/"+url.PathEscape(class)+"/config", nil)
}

// Validate checks the configuration of a connector. What is wrong with its values is in the result, not in the error.
func (c *Client) Validate(ctx context.Context, config Config) (ConfigInfos, error) {
	path := "/connector-plugins/" + url.PathEscape(config["connector.class"]) + "/config/validate"
	return call[ConfigInfos](ctx, c, http.MethodPut, path, config)
}

// Connector returns the configuration of a connector.
func (c *Client) Connector(ctx context.Context, name string) (ConnectorInfo, error) {
	return call[ConnectorInfo](ctx, c, http.MethodGet, connectorPath(name), nil)
}

// Restart restarts a connector and its tasks.
func (c *Client) Restart(ctx context.Context, name string) error {
	return c.Do(ctx, http.MethodPost, name, "/restart?includeTasks=true")
}

// RestartFailed restarts those of a connector and its tasks that have failed.
func (c *Client) RestartFailed(ctx context.Context, name string) error {
	return c.Do(ctx, http.MethodPost, name, "/restart?includeTasks=true&onlyFailed=true")
}

// RestartTask restarts one task.
func (c *Client) RestartTask(ctx context.Context, id TaskID) error {
	return c.Do(ctx, http.MethodPost, id.Connector, "/tasks/"+strconv.Itoa(id.Task)+"/restart")
}

// ExpandedConnectors returns the configurations and states of all connectors, by their names. A connector that has no
// state yet may be missing.
func (c *Client) ExpandedConnectors(ctx context.Context) (map[string]Expanded, error) {
	return call[map[string]Expanded](ctx, c, http.MethodGet, "/connectors?expand=info&expand=status", nil)
}

func connectorPath(name string) string { return "/connectors/" + url.PathEscape(name) }

// typedBody is a body that is sent as JSON under another content type.
type typedBody struct {
	contentType string
	value       any
}

// do makes a call. in is its body, and the answer is decoded into out; both may be nil.
func (c *Client) do(ctx context.Context, method, path string, in, out any) error {
	contentType := "application/json"
	if typed, hasType := in.(typedBody); hasType {
		contentType, in = typed.contentType, typed.value
	}

	var requestBody io.Reader
	if in != nil {
		encoded, err := json.Marshal(in)
		if err != nil {
			return fmt.Errorf("encoding the request %s %s: %w", method, path, err)
		}
		requestBody = bytes.NewReader(encoded)
	}
	request, err := http.NewRequestWithContext(ctx, method, strings.TrimSuffix(c.Base, "/")+path, requestBody)
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", contentType)

	client := c.HTTP
	if client == nil {
		client = http.DefaultClient
	}
	response, err := client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, maxAnswerSize))
	if err != nil {
		return fmt.Errorf("reading the response to %s %s: %w", method, path, err)
	}

	if response.StatusCode >= 300 {
		apiError := &Error{ErrorCode: response.StatusCode}
		if json.Unmarshal(body, apiError) != nil || apiError.Message == "" {
			apiError.Message = fmt.Sprintf("%s %s responded with %s: %.300s", method, path, response.Status, body)
		}
		return apiError
	}
	if out == nil || len(body) == 0 {
		return nil
	}
	if err := json.Unmarshal(body, out); err != nil {
		return fmt.Errorf("decoding the response to %s %s: %w", method, path, err)
	}
	return nil
}

// Get makes a call for which there is no method, and decodes its answer into out. The path may have a query.
func (c *Client) Get(ctx context.Context, path string, out any) error {
	return c.do(ctx, http.MethodGet, path, nil, out)
}

// call is like [Client.do], and returns the decoded response.
func call[Out any](ctx context.Context, c *Client, method, path string, in any) (out Out, err error) {
	err = c.do(ctx, method, path, in, &out)
	return out, err
}
