package embedding

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"sync/atomic"
	"time"

	"github.com/penstockio/penstock/connect-api/httpclient"
	"github.com/penstockio/penstock/internal/wait"
)

// MaxDimensions limits the length of a vector. It is that of pgvector.
const MaxDimensions = 16_000

// Endpoint is a model at a server with OpenAI's embeddings API.
type Endpoint struct {
	URL, APIKey string
	Model       string
	Dimensions  int                   // that are asked for; 0: the model decides
	Allowlist   *httpclient.Allowlist // may be nil
	Hide        func(string) string   // removes the secrets from a text; may be nil
}

// Client sends requests to an [Endpoint]. It is safe for concurrent use.
type Client struct {
	endpoint  Endpoint
	url       string
	transport *http.Transport

	lacksBase64 atomic.Bool // the server has refused that format, which is a quarter of the size of numbers in JSON
}

// NewClient returns an error if the URL is malformed or not allowed. The error does not repeat the URL.
func NewClient(e Endpoint) (*Client, error) {
	u, err := url.Parse(e.URL)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" {
		return nil, errors.New("its url must begin with http:// or https:// and a host, as in https://api.openai.com/v1")
	}
	if e.Allowlist != nil {
		if err := e.Allowlist.CheckURL(e.URL); err != nil {
			return nil, err
		}
	}
	if !strings.HasSuffix(u.Path, "/embeddings") {
		u = u.JoinPath("embeddings")
	}

	const connectTimeout, idleConnections = 10 * time.Second, 256
	c := &Client{endpoint: e, url: u.String(), transport: httpclient.NewTransport(nil, connectTimeout)}
	c.transport.Proxy, c.transport.MaxIdleConnsPerHost = http.ProxyFromEnvironment, idleConnections
	e.Allowlist.Restrict(c.transport, connectTimeout)
	return c, nil
}

// Close closes the idle connections.
func (c *Client) Close() { c.transport.CloseIdleConnections() }

// batchResult is the response to a request for some texts.
type batchResult struct {
	vectors [][]byte // little-endian floats, in the order of the texts
	tokens  int
}

// statusError is a response that is no success. The server's message may quote a text, so Error leaves it out.
type statusError struct {
	*httpclient.StatusError
	message string
}

// tooLong matches the messages of servers that respond to a long text with the status 500.
var tooLong = regexp.MustCompile(`(?i)too (large|long)|context (length|size|window)`)

// tooManyTokens matches the message of a 429 for a request that alone is above the account's limit, so that waiting is useless.
var tooManyTokens = regexp.MustCompile(`(?i)request too large`)

// isServerError reports whether the response has the status 500.
func isServerError(err error) bool {
	status, isStatus := errors.AsType[*statusError](err)
	return isStatus && status.Code == http.StatusInternalServerError
}

// isRefusal reports whether the server may take other texts, or fewer.
func isRefusal(err error) bool {
	status, isStatus := errors.AsType[*statusError](err)
	if !isStatus {
		return false
	}

	switch status.Code {
	case http.StatusBadRequest, http.StatusRequestEntityTooLarge, http.StatusUnprocessableEntity:
		return true
	case http.StatusTooManyRequests:
		return tooManyTokens.MatchString(status.message)
	}
	return status.Code == http.StatusInternalServerError && tooLong.MatchString(status.message)
}

// Probe embeds a fixed text, and returns the length of its vector. Since the text is no secret, the error has the server's message.
func (c *Client) Probe(ctx context.Context) (dimensions int, err error) {
	texts := []string{"Penstock"}
	result, err := c.embed(ctx, texts)
	if isRefusal(err) && !c.lacksBase64.Load() {
		if result, err = c.send(ctx, texts, ""); err == nil {
			c.lacksBase64.Store(true)
		}
	}

	if status, isStatus := errors.AsType[*statusError](err); isStatus && status.message != "" {
		return 0, fmt.Errorf("%w: %.300s", err, c.hide(status.message))
	} else if err != nil {
		return 0, err
	}
	return len(result.vectors[0]) / 4, nil
}

// ProbePatiently is like Probe, but tries a few more times while the server responds that it is busy.
func (c *Client) ProbePatiently(ctx context.Context) (dimensions int, err error) {
	const attempts, maxPause = 4, 10 * time.Second
	backoff := wait.Backoff{First: 250 * time.Millisecond, Max: maxPause}
	for attempt := 1; ; attempt++ {
		dimensions, err = c.Probe(ctx)
		status, isStatus := errors.AsType[*statusError](err)
		isWorthRetrying := isStatus && status.IsTransient() && status.RetryAfter <= maxPause && attempt < attempts
		if !isWorthRetrying || !wait.Sleep(ctx, max(backoff.Next(), status.RetryAfter)) {
			return dimensions, err
		}
	}
}

func (c *Client) hide(text string) string {
	if key := c.endpoint.APIKey; key != "" {
		text = strings.ReplaceAll(text, key, "[hidden]")
	}
	if c.endpoint.Hide != nil {
		text = c.endpoint.Hide(text)
	}
	return strings.Join(strings.Fields(strings.ToValidUTF8(text, "?")), " ")
}

func (c *Client) embed(ctx context.Context, texts []string) (batchResult, error) {
	if c.lacksBase64.Load() {
		return c.send(ctx, texts, "")
	}
	return c.send(ctx, texts, "base64")
}

func (c *Client) send(ctx context.Context, texts []string, format string) (batchResult, error) {
	body, _ := json.Marshal(struct { // texts and numbers always can be
		Model      string   `json:"model"`
		Input      []string `json:"input"`
		Format     string   `json:"encoding_format,omitempty"`
		Dimensions int      `json:"dimensions,omitempty"`
	}{c.endpoint.Model, texts, format, c.endpoint.Dimensions})

	request, err := http.NewRequestWithContext(ctx, http.MethodPost, c.url, bytes.NewReader(body))
	if err != nil {
		return batchResult{}, errors.New("its url is malformed")
	}
	request.Header.Set("Content-Type", "application/json")
	if key := strings.TrimSpace(c.endpoint.APIKey); key != "" {
		request.Header.Set("Authorization", "Bearer "+key)
	}

	const timeout, maxBodyBytes = 2 * time.Minute, 128 << 20
	response, err := httpclient.Client{Transport: c.transport, Timeout: timeout, MaxBodyBytes: maxBodyBytes}.Do(request)
	if err != nil {
		if withURL, hasURL := errors.AsType[*url.Error](err); hasURL {
			err = withURL.Err
		}
		return batchResult{}, errors.New(c.hide(err.Error()))
	}
	if status, isStatus := errors.AsType[*httpclient.StatusError](response.Err()); isStatus {
		return batchResult{}, &statusError{status, messageOf(response.Body)}
	}
	return c.parse(response.Body, len(texts))
}

// messageOf returns the message in the body of an error, or else the beginning of the body.
func messageOf(body []byte) string {
	var parsed struct{ Error struct{ Message string } }
	_ = json.Unmarshal(body, &parsed) // other servers have other forms
	return cmp.Or(parsed.Error.Message, string(body[:min(len(body), 4000)]))
}

func (c *Client) parse(body []byte, count int) (result batchResult, _ error) {
	var parsed struct {
		Data []struct {
			Index     *int
			Embedding json.RawMessage
		}
		Usage struct {
			Prompt int `json:"prompt_tokens"`
			Total  int `json:"total_tokens"`
		}
	}
	if json.Unmarshal(body, &parsed) != nil || len(parsed.Data) != count {
		return result, errors.New("the response does not have one embedding for each text. Check that url leads to a server " +
			"with OpenAI's embeddings API")
	}

	result.vectors, result.tokens = make([][]byte, count), max(cmp.Or(parsed.Usage.Prompt, parsed.Usage.Total), 0)
	for i, item := range parsed.Data {
		if item.Index != nil {
			i = *item.Index
		}
		if i < 0 || i >= count || result.vectors[i] != nil {
			return result, errors.New("the response has an index twice, or one of no text")
		}

		vector, err := decodeVector(item.Embedding)
		if wanted := c.endpoint.Dimensions; err == nil && wanted > 0 && len(vector) != 4*wanted {
			err = fmt.Errorf("the model has returned %d dimensions, and not %d. Remove dimensions if the model can't shorten "+
				"its vectors", len(vector)/4, wanted)
		}
		if err != nil {
			return result, err
		}
		result.vectors[i] = vector
	}
	return result, nil
}

// decodeVector reads a text in base64 or an array of numbers. It replaces -0 by 0.
func decodeVector(text []byte) (vector []byte, err error) {
	if encoded, isText := bytes.CutPrefix(text, []byte(`"`)); isText && bytes.IndexByte(text, '\\') < 0 {
		vector, err = base64.StdEncoding.AppendDecode(nil, encoded[:len(encoded)-1])
	} else if isText {
		err = json.Unmarshal(text, &vector)
	} else {
		var floats []float32
		if err = json.Unmarshal(text, &floats); err == nil {
			vector, err = binary.Append(nil, binary.LittleEndian, floats)
		}
	}
	if err != nil || len(vector) == 0 || len(vector)%4 != 0 || len(vector) > 4*MaxDimensions {
		return nil, fmt.Errorf("the response has an embedding that is no list of 1 to %d numbers", MaxDimensions)
	}

	for i := 0; i < len(vector); i += 4 {
		switch f := float64(math.Float32frombits(binary.LittleEndian.Uint32(vector[i:]))); {
		case f == 0:
			clear(vector[i : i+4])
		case math.IsNaN(f) || math.IsInf(f, 0):
			return nil, errors.New("the response has an embedding with NaN or infinity")
		}
	}
	return vector, nil
}
