package cluster

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/elastic/go-elasticsearch/v8/esapi"

	"github.com/penstockio/penstock/connect-api/backoff"
	"github.com/penstockio/penstock/connect-api/httpclient"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/notes"
)

// Admin sends all requests but those that write documents. It is safe for concurrent use.
type Admin struct {
	*Client

	// OnWait is called with the reason while a request waits for the server, and with "" when it is answered. It may be nil.
	OnWait func(reason string)

	// OnAttempt is called before each attempt, and its result afterwards. It may be nil.
	OnAttempt func(doing string) (end func())

	Kept     *notes.Kept // gets the notes that are written; it may be nil
	MaxReply int         // limits the size of a response, in bytes; 0 stands for MaxIndexReply
}

func (a *Admin) reportWait(reason string) {
	if a.OnWait != nil {
		a.OnWait(reason)
	}
}

// Call sends a request, and decodes the answer into result unless that is nil. It waits for as long as the server is
// away or overloaded. newRequest is called for each attempt, because a body can be read only once.
func (a *Admin) Call(ctx context.Context, doing string, newRequest func() esapi.Request, result any) error {
	var delays backoff.Backoff
	failures := int32(0)
	for {
		status, reply, err := a.attempt(ctx, doing, newRequest())
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if errors.Is(err, httpclient.ErrTooLarge) {
			a.reportWait("")
			return fmt.Errorf("%s at %s: %w", doing, a.Hosts(), err)
		}
		if err != nil && IsPermanent(err) {
			return a.ConnectionProblem(err)
		}

		next, reason := Wait, fmt.Sprintf("Elasticsearch at %s, which cannot be reached: %v", a.Hosts(), err)
		if err == nil {
			next = JudgeStatus(status, ErrorOf(reply).Type)
			reason = fmt.Sprintf("%s at %s: %s", doing, a.Hosts(), a.StatusText(status, reply))
		}
		if next == Again {
			failures++
		}

		shouldRetry := next == Wait || next == WaitLong || next == Again && failures <= a.MaxRetries
		if !shouldRetry {
			a.reportWait("")
			return a.decode(doing, status, reply, result)
		}

		a.reportWait(reason)
		if err := a.Pause(ctx, &delays, next == WaitLong); err != nil {
			return err
		}
	}
}

func (a *Admin) attempt(ctx context.Context, doing string, request esapi.Request) (status int, reply []byte, err error) {
	if a.OnAttempt != nil {
		stop := a.OnAttempt(doing)
		defer stop()
	}
	return a.Do(ctx, a.ReadTimeout, cmp.Or(a.MaxReply, MaxIndexReply), request)
}

// decode reads an answer into result, or returns the error that it stands for.
func (a *Admin) decode(doing string, status int, reply []byte, result any) error {
	if status == http.StatusUnauthorized {
		return a.Refusal(status, a.StatusText(status, reply))
	}
	if status != http.StatusOK {
		text := fmt.Sprintf("%s at %s: %s", doing, a.Hosts(), a.StatusText(status, reply))
		return &statusError{status: status, kind: ErrorOf(reply).Type, text: text}
	}

	if result == nil {
		return nil
	}
	decoder := json.NewDecoder(bytes.NewReader(reply))
	decoder.UseNumber() // a mapping may hold large integers, and may be written back
	if err := decoder.Decode(result); err != nil {
		return fmt.Errorf("%s: %w", doing, err)
	}
	return nil
}

// JSONBody returns a value as the body of a request.
func JSONBody(value any) io.Reader {
	encoded, _ := json.Marshal(value) // only the default NaN fails, and the server then refuses the empty body
	return bytes.NewReader(encoded)
}

// InPath returns the name of an index for a request, which may have wildcards. Package esapi does not escape it.
func InPath(index string) []string {
	return []string{strings.ReplaceAll(url.PathEscape(index), "%2A", "*")}
}
