package server

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"sync"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/httpclient"
)

// longTimeout bounds the statements that read or rewrite a whole table.
const longTimeout = 6 * time.Hour

// firstCurrentRelease is the first that has all that the sink uses. Older ones can only be appended to.
var firstCurrentRelease = []int{24, 3}

// currentSettings are those that only current releases know.
var currentSettings = map[string]string{
	"async_insert":                  "0",
	"wait_for_async_insert":         "1",
	"alter_sync":                    "1",
	"select_sequential_consistency": "1",
	"input_format_null_as_default":  "1",
}

// Options say how to reach a server.
type Options struct {
	URL            url.URL
	TLS            *tls.Config
	User, Password string
	Database       string
	Timeout        time.Duration     // of inserts and small queries; 0: ten minutes
	Settings       map[string]string // for each request
}

// Client sends statements. It is safe for concurrent use. Errors that may pass are marked with connectapi.Retry.
type Client struct {
	options   Options
	transport *http.Transport

	mu          sync.Mutex
	release     []int // the year and the month; nil until it is known
	lastVersion uint64
	engines     map[string]knownEngine // by table
}

// New returns a client, which connects when it is first used.
func New(options Options) *Client {
	options.Timeout = cmp.Or(options.Timeout, 10*time.Minute)
	transport := httpclient.NewTransport(options.TLS, 10*time.Second)
	transport.IdleConnTimeout = 2 * time.Second // some servers close an idle connection after three
	return &Client{options: options, transport: transport}
}

// Close closes the connections.
func (c *Client) Close() { c.transport.CloseIdleConnections() }

// Database returns the name of the database, without quotes.
func (c *Client) Database() string { return c.options.Database }

// Table returns the name of a table with its database, for SQL.
func (c *Client) Table(name string) string { return Quote(c.options.Database) + "." + Quote(name) }

// Check returns an error unless the user can log in, and the release is current or need not be.
func (c *Client) Check(ctx context.Context, needsCurrent bool) error {
	isCurrent, err := c.isCurrent(ctx)
	if err == nil && needsCurrent && !isCurrent {
		return connectapi.ConfigErrorf("hostname", "pipelines, debeziumCDCEnabled, auto.create and auto.evolve need ClickHouse "+
			"%d.%d or later. Upgrade the server, or only append to tables that exist", firstCurrentRelease[0], firstCurrentRelease[1])
	}
	return err
}

func (c *Client) isCurrent(ctx context.Context) (bool, error) {
	c.mu.Lock()
	release := c.release
	c.mu.Unlock()

	if release == nil {
		response, err := c.call(ctx, url.Values{}, []byte("SELECT version()"), c.options.Timeout)
		if err != nil {
			return false, err
		}
		release = make([]int, 2)
		if _, err := fmt.Sscanf(string(response), "%d.%d", &release[0], &release[1]); err != nil {
			return false, connectapi.ConfigErrorf("port", "%s is not the HTTP interface of ClickHouse", c.options.URL.Host)
		}

		c.mu.Lock()
		c.release = release
		c.mu.Unlock()
	}
	return slices.Compare(release, firstCurrentRelease) >= 0, nil
}

// settings returns the parameters of a request that suit the server's release.
func (c *Client) settings(ctx context.Context) (url.Values, error) {
	isCurrent, err := c.isCurrent(ctx)
	values := url.Values{"date_time_input_format": {"best_effort"}}
	if !isCurrent {
		values.Set("insert_deduplicate", "0")
		return values, err
	}

	for name, value := range currentSettings {
		values.Set(name, value)
	}
	values.Set("insert_deduplication_token", rand.Text()) // or a replicated table would drop rows that equal earlier ones
	return values, nil
}

// Exec runs a statement, which may take long.
func (c *Client) Exec(ctx context.Context, statement string) error {
	values, err := c.settings(ctx)
	if err != nil {
		return err
	}
	return c.exec(ctx, values, statement)
}

func (c *Client) exec(ctx context.Context, values url.Values, statement string) error {
	const usualMaxBytes = 256 << 10
	if len(statement) >= usualMaxBytes {
		values.Set("max_query_size", strconv.Itoa(len(statement)+1))
	}
	_, err := c.call(ctx, values, []byte(statement), longTimeout)
	return err
}

// Query returns the result of a small query. Its columns must be strings.
func (c *Client) Query(ctx context.Context, query string) ([][]string, error) {
	values, err := c.settings(ctx)
	if err != nil {
		return nil, err
	}
	values.Set("default_format", "JSONCompact")
	response, err := c.call(ctx, values, []byte(query), c.options.Timeout)
	if err != nil {
		return nil, err
	}

	var result struct{ Data [][]string }
	if err := json.Unmarshal(response, &result); err != nil {
		return nil, fmt.Errorf("reading the result of a query: %w", err)
	}
	return result.Data, nil
}

// Stream runs a query that may take long, and calls readRow for each row of its result in RowBinary.
func (c *Client) Stream(ctx context.Context, query string, readRow func(*bufio.Reader) error) error {
	ctx, cancel := context.WithTimeout(ctx, longTimeout)
	defer cancel()
	values, err := c.settings(ctx)
	if err != nil {
		return err
	}
	values.Set("default_format", "RowBinary")
	response, err := c.send(ctx, values, []byte(query))
	if err != nil {
		return c.connectionError(err)
	}
	defer response.Body.Close()

	if response.StatusCode != http.StatusOK {
		text, _ := io.ReadAll(io.LimitReader(response.Body, 64<<10))
		return errorOf(response.StatusCode, text)
	}
	for in := bufio.NewReaderSize(response.Body, 64<<10); ; {
		if _, err := in.Peek(1); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return c.connectionError(err)
		}
		if err := readRow(in); err != nil {
			return err
		}
	}
}

// Search reports whether the clauses of a query, which may take long, select any row.
func (c *Client) Search(ctx context.Context, clauses string) (isFound bool, err error) {
	err = c.Stream(ctx, "SELECT toUInt8(1) "+clauses+" LIMIT 1", func(in *bufio.Reader) error {
		isFound = true
		_, err := in.ReadByte()
		return err
	})
	return isFound, err
}

// ClockSQL is an expression for [Client.VersionAt].
const ClockSQL = "toString(toUnixTimestamp64Nano(now64(9)))"

// NextVersion returns a version for the rows of the next insert (I1).
func (c *Client) NextVersion(ctx context.Context) (uint64, error) {
	rows, err := c.Query(ctx, "SELECT "+ClockSQL)
	if err != nil || len(rows) == 0 {
		return 0, cmp.Or(err, errors.New("the server has not told its time"))
	}
	return c.VersionAt(rows[0][0])
}

// VersionAt is like NextVersion, for a caller that has just selected ClockSQL. Its results grow even if the clock is set back.
func (c *Client) VersionAt(clock string) (uint64, error) {
	now, err := strconv.ParseUint(clock, 10, 64)

	c.mu.Lock()
	defer c.mu.Unlock()
	c.lastVersion = max(c.lastVersion+1, now)
	return c.lastVersion, err
}

// call sends a request, and returns the body of its response.
func (c *Client) call(ctx context.Context, values url.Values, body []byte, timeout time.Duration) ([]byte, error) {
	response, err := httpclient.Client{Timeout: timeout}.Call(ctx, func(ctx context.Context) (*http.Response, error) {
		return c.send(ctx, values, body)
	})
	switch {
	case err != nil:
		return nil, c.connectionError(err)
	case response.StatusCode != http.StatusOK:
		return nil, errorOf(response.StatusCode, response.Body)
	}
	return response.Body, nil
}

func (c *Client) send(ctx context.Context, values url.Values, body []byte) (*http.Response, error) {
	for name, value := range c.options.Settings {
		if name != "wait_for_async_insert" { // an offset must not be committed before its rows are stored
			values.Set(name, value)
		}
	}
	values.Set("wait_end_of_query", "1") // I2

	address := c.options.URL
	address.RawQuery = values.Encode()
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, address.String(), bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.SetBasicAuth(c.options.User, c.options.Password)
	return c.transport.RoundTrip(request)
}
