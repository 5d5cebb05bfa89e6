package doris

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/httpclient"
	"github.com/penstockio/penstock/connect-api/table"
)

// loadTimeout is a little more than the servers give a load by default.
const loadTimeout = 11 * time.Minute

// loader sends loads. It is not safe for concurrent use.
type loader struct {
	*settings
	transport *http.Transport
	server    int      // the index of the frontend that is used
	backend   *url.URL // that has responded to the last load
}

// loadResult is the response to a load.
type loadResult struct {
	Status             string
	ExistingJobStatus  string
	Message            string
	FirstErrorMsg      string
	ErrorURL           string
	NumberFilteredRows int64

	Msg string // in place of Message, if a frontend has refused the request
}

// load sends rows, and returns how many of them the server has left out because of max_filter_ratio. After an error that is
// marked with connectapi.Retry they may have been loaded. After one marked with table.Reject, none was.
func (l *loader) load(ctx context.Context, name tableName, label string, body []byte) (filtered int64, err error) {
	frontend := l.servers[l.server]
	response, err := l.put(ctx, frontend.JoinPath("api", url.PathEscape(name.database), url.PathEscape(name.table), "_stream_load"), label, body)
	if err == nil && (response.StatusCode >= http.StatusInternalServerError || response.StatusCode == http.StatusTooManyRequests) {
		err = connectapi.Retry(fmt.Errorf("%s responds with %d: %.300s", l.product, response.StatusCode, response.Body), response.RetryAfter())
	}
	if err != nil {
		l.server = (l.server + 1) % len(l.servers)
		return 0, err
	}

	var result loadResult
	switch isMalformed := json.Unmarshal(response.Body, &result) != nil; {
	case response.StatusCode == http.StatusUnauthorized, response.StatusCode == http.StatusForbidden:
		return 0, fmt.Errorf("%s refuses the user %s. Check its password, and its privilege to load the table", l.product, l.user)
	case isMalformed, response.StatusCode != http.StatusOK:
		return 0, fmt.Errorf("%s responds with %d and no result of a load. Check that this is the HTTP port of a frontend: %.300q",
			frontend.Host, response.StatusCode, response.Body)
	}

	err = l.errorOf(result, label)
	if table.IsRejection(err) && l.lacksPartition(ctx, result) {
		err = fmt.Errorf("the table has no partition for some rows. Add it, and the rows are loaded; see %.300s", result.ErrorURL)
	}
	return result.NumberFilteredRows, err
}

// noPartition matches what Doris and StarRocks say of a row that no partition takes.
var noPartition = regexp.MustCompile(`no partition for this tuple|The row is out of partition ranges`)

// lacksPartition reports whether a load has failed because of the table's partitions. The servers count such rows as bad ones,
// and most versions name the cause only in the error log of the backend.
func (l *loader) lacksPartition(ctx context.Context, r loadResult) bool {
	if noPartition.MatchString(r.Message + r.FirstErrorMsg) {
		return true
	}
	log, err := url.Parse(r.ErrorURL)
	if err != nil || !strings.HasPrefix(log.Path, "/api/") {
		return false
	}

	// The backend may name an address that only its own network knows, and no other host may get the password.
	response, err := l.get(ctx, &url.URL{Scheme: l.backend.Scheme, Host: l.backend.Host, Path: log.Path, RawQuery: log.RawQuery})
	return err == nil && noPartition.Match(response.Body)
}

func (l *loader) get(ctx context.Context, address *url.URL) (*httpclient.Response, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address.String(), nil)
	if err != nil {
		return nil, err
	}
	return l.do(request, httpclient.Client{Transport: l.transport, Timeout: time.Minute, MaxBodyBytes: 8 << 20})
}

func (l *loader) do(request *http.Request, client httpclient.Client) (*httpclient.Response, error) {
	request.SetBasicAuth(l.user, l.password)
	response, err := client.Do(request)
	if _, isUntrusted := errors.AsType[*tls.CertificateVerificationError](err); isUntrusted {
		return nil, connectapi.ConfigErrorf("tls.ca", "set tls.ca to the authority of the server's certificate: %w", err)
	} else if err != nil {
		return nil, connectapi.Retry(fmt.Errorf("reaching %s at %s: %w", l.product, request.URL.Host, err), 0)
	}
	return response, nil
}

func (l *loader) errorOf(r loadResult, label string) error {
	switch r.Status {
	case "Success", "Publish Timeout": // that is committed, and becomes visible later
		return nil
	case "Label Already Exists":
		if r.ExistingJobStatus == "FINISHED" {
			return nil
		}
		return connectapi.Retry(fmt.Errorf("an earlier attempt at the load %s has not ended", label), 0)
	}

	err := fmt.Errorf("%s refuses the load: %.600s", l.product, strings.TrimSpace(r.Message+" "+r.Msg))
	if r.ErrorURL != "" {
		err = fmt.Errorf("%w; see %.300s", err, r.ErrorURL)
	}
	if r.NumberFilteredRows > 0 || strings.Contains(r.Message, "DATA_QUALITY_ERROR") {
		return table.Reject(err)
	}
	return err
}

// put sends a load, and follows the redirection from a frontend to a backend, which needs the credentials too.
func (l *loader) put(ctx context.Context, address *url.URL, label string, body []byte) (*httpclient.Response, error) {
	const maxRequests = 3
	for range maxRequests {
		request, err := http.NewRequestWithContext(ctx, http.MethodPut, address.String(), bytes.NewReader(body))
		if err != nil {
			return nil, err
		}
		for name, value := range l.loadHeaders {
			request.Header[name] = []string{value}
		}
		request.Header["label"] = []string{label}
		request.Header.Set("Expect", "100-continue")

		response, err := l.do(request, httpclient.Client{Transport: l.transport, Timeout: loadTimeout, MaxBodyBytes: 1 << 20})
		if err != nil {
			return nil, err
		}
		if response.StatusCode != http.StatusTemporaryRedirect {
			l.backend = address
			return response, nil
		}

		next, err := address.Parse(response.Header.Get("Location")) // it may have the password, so no error repeats it
		if err != nil || next.Scheme != "https" && next.Scheme != address.Scheme {
			return nil, fmt.Errorf("%s redirects to a malformed address, or to one without TLS. Give the backends TLS too", address.Host)
		}
		address, next.User = next, nil
	}
	return nil, fmt.Errorf("%s redirects the load again and again. Check the proxy before it", l.product)
}
