package elasticsearch

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"

	"github.com/elastic/go-elasticsearch/v8/esapi"

	"github.com/penstockio/penstock/connect-api/httpclient"
)

// admin sends all requests but those that write documents. It is safe for concurrent use.
type admin struct {
	set    *settings
	client *client

	// newPause returns the pauses between the attempts of a request.
	newPause func() pause

	// reportWait is called with the reason while a request waits for the server, and with "" when it is answered.
	reportWait func(reason string)

	// watchAnswer is called before each attempt, and its result afterwards. It may be nil.
	watchAnswer func(doing string) (stop func())

	// kept gets the notes that are written. It may be nil.
	kept *keptNotes

	// maxReply limits the size of an answer, in bytes. 0 stands for maxIndexReply.
	maxReply int
}

// statusError is the server's refusal of a request.
type statusError struct {
	status int
	kind   string // the type of Elasticsearch's exception
	text   string
}

func (e *statusError) Error() string { return e.text }

func hasStatus(err error, status int) bool {
	var refused *statusError
	return errors.As(err, &refused) && refused.status == status
}

// call sends a request, and decodes the answer into result unless that is nil. It waits for as long as the server is
// away or overloaded. newRequest is called for each attempt, because a body can be read only once.
func (a *admin) call(ctx context.Context, doing string, newRequest func() esapi.Request, result any) error {
	pause := a.newPause()
	failures := int32(0)
	for {
		status, reply, err := a.attempt(ctx, doing, newRequest())
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if errors.Is(err, httpclient.ErrTooLarge) {
			a.reportWait("")
			return fmt.Errorf("%s at %s: %w", doing, a.set.hosts(), err)
		}
		if err != nil && permanent(err) {
			return connectionProblem(a.set, err)
		}

		next, reason := wait, fmt.Sprintf("Elasticsearch at %s, which cannot be reached: %v", a.set.hosts(), err)
		if err == nil {
			next = judgeStatus(status, errorOf(reply).Type)
			reason = fmt.Sprintf("%s at %s: %s", doing, a.set.hosts(), a.set.redact(statusText(status, reply)))
		}
		if next == again {
			failures++
		}

		shouldRetry := next == wait || next == waitLong || next == again && failures <= a.set.MaxRetries
		if !shouldRetry {
			a.reportWait("")
			return a.decode(doing, status, reply, result)
		}

		a.reportWait(reason)
		if err := pause.wait(ctx, next == waitLong); err != nil {
			return err
		}
	}
}

func (a *admin) attempt(ctx context.Context, doing string, request esapi.Request) (status int, reply []byte, err error) {
	if a.watchAnswer != nil {
		stop := a.watchAnswer(doing)
		defer stop()
	}
	return a.client.do(ctx, a.set.ReadTimeout, cmp.Or(a.maxReply, maxIndexReply), request)
}

// decode reads an answer into result, or returns the error that it stands for.
func (a *admin) decode(doing string, status int, reply []byte, result any) error {
	if status == http.StatusUnauthorized {
		return refusal(a.set, status, a.set.redact(statusText(status, reply)))
	}
	if status != http.StatusOK {
		text := fmt.Sprintf("%s at %s: %s", doing, a.set.hosts(), a.set.redact(statusText(status, reply)))
		return &statusError{status: status, kind: errorOf(reply).Type, text: text}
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

// jsonBody returns a value as the body of a request.
func jsonBody(value any) io.Reader {
	encoded, _ := json.Marshal(value) // only the default NaN fails, and the server then refuses the empty body
	return bytes.NewReader(encoded)
}

// inPath returns the name of an index for a request. Package esapi does not escape it.
func inPath(index string) []string { return []string{url.PathEscape(index)} }

// indexMapping is the mapping of a name. An alias or a data stream may stand for several indices.
type indexMapping struct {
	byIndex map[string]mapping
	newest  mapping // of the index with the highest name, which is the one that is written after a rollover
}

func (a *admin) readMapping(ctx context.Context, index string) (indexMapping, error) {
	answer, err := a.readMappings(ctx, index)
	if errors.Is(err, httpclient.ErrTooLarge) {
		answer, err = a.readNewestMapping(ctx, index)
	}
	if err != nil {
		return indexMapping{}, err
	}

	result := indexMapping{byIndex: map[string]mapping{}}
	for _, name := range slices.Sorted(maps.Keys(answer)) {
		result.byIndex[name] = answer[name].Mappings
		result.newest = answer[name].Mappings
	}
	return result, nil
}

func (a *admin) readMappings(ctx context.Context, index string) (byIndex map[string]indexDefinition, err error) {
	request := func() esapi.Request { return esapi.IndicesGetMappingRequest{Index: inPath(index)} }
	err = a.call(ctx, "reading the mapping of index "+index, request, &byIndex)
	return byIndex, err
}

// readNewestMapping is like readMappings, but only the newest index has its mapping. A data stream may have hundreds.
func (a *admin) readNewestMapping(ctx context.Context, index string) (byIndex map[string]indexDefinition, err error) {
	err = a.call(ctx, "listing the indices of "+index, func() esapi.Request {
		return esapi.IndicesGetSettingsRequest{Index: inPath(index), Name: []string{"index.uuid"}}
	}, &byIndex)
	if err != nil || len(byIndex) == 0 {
		return byIndex, err
	}

	newest, err := a.readMappings(ctx, slices.Max(slices.Collect(maps.Keys(byIndex))))
	maps.Copy(byIndex, newest)
	return byIndex, err
}

// putMapping adds to the current mapping of an index. Of several indices, it only changes the one that is written.
func (a *admin) putMapping(ctx context.Context, index string, current indexMapping, added mapping) error {
	err := a.call(ctx, "changing the mapping of index "+index, func() esapi.Request {
		request := esapi.IndicesPutMappingRequest{Index: inPath(index), Body: jsonBody(added)}
		if len(current.byIndex) > 1 {
			request.WriteIndexOnly = esapi.BoolPtr(true)
		}
		return request
	}, nil)

	if err == nil && a.kept != nil && added["_meta"] != nil {
		a.kept.remember(index, current.newest, added)
	}
	return err
}

// createIndex creates an index with the settings and mappings in definition. It is no error if the index exists.
func (a *admin) createIndex(ctx context.Context, index string, definition indexDefinition) (isNew bool, err error) {
	err = a.call(ctx, "creating index "+index, func() esapi.Request {
		return esapi.IndicesCreateRequest{Index: url.PathEscape(index), Body: jsonBody(definition)}
	}, nil)

	if existsAlready(err) {
		return false, nil
	}
	return err == nil, err
}

// createDataStream creates a data stream from its index template. It is no error if the data stream exists.
func (a *admin) createDataStream(ctx context.Context, name string) error {
	err := a.call(ctx, "creating data stream "+name, func() esapi.Request {
		return esapi.IndicesCreateDataStreamRequest{Name: url.PathEscape(name)}
	}, nil)

	if err == nil || existsAlready(err) {
		return nil
	}
	return fmt.Errorf("%w; a data stream needs an index template that matches its name", err)
}

func existsAlready(err error) bool {
	var refused *statusError
	return errors.As(err, &refused) && refused.kind == "resource_already_exists_exception"
}
