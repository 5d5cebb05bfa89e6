package searchtarget

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/elastic/go-elasticsearch/v8/esapi"
	"github.com/tidwall/gjson"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/httpclient"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
	"github.com/penstockio/penstock/connectors/internal/inflight"
)

// maxReply bounds a response, in bytes. The largest is a page of documents.
const maxReply = 256 << 20

var (
	errNoIndex  = fmt.Errorf("somebody has deleted its index or alias: %w", replica.ErrNeedsLoad)
	errNotFound = errors.New("not found")
	errExists   = errors.New("it exists already")
)

// invalidError is that of a request which the server will never accept as it is.
type invalidError struct{ error }

// noShardError is that of a request for a shard that has not started.
type noShardError struct{ error }

// call sends a request once, and decodes the response into result unless that is nil.
func (t *Target) call(ctx context.Context, doing string, request esapi.Request, result any) error {
	ctx, cancel := inflight.WithGrace(ctx)
	defer cancel()

	status, reply, err := t.client.Do(ctx, t.client.ReadTimeout, maxReply, request)
	switch {
	case err != nil:
		return t.unanswered(doing, err)
	case status >= http.StatusMultipleChoices:
		return t.refused(doing, status, cluster.ErrorOf(reply))
	case result == nil:
		return nil
	}

	if parsed, isLazy := result.(*gjson.Result); isLazy && gjson.ValidBytes(reply) {
		*parsed = gjson.ParseBytes(reply)
		return nil
	}
	if err := json.Unmarshal(reply, result); err != nil {
		return fmt.Errorf("%s: %w", doing, err)
	}
	return nil
}

// unanswered returns the error for a request without a whole response.
func (t *Target) unanswered(doing string, err error) error {
	switch {
	case errors.Is(err, httpclient.ErrTooLarge):
		return fmt.Errorf("%s: %w", doing, err)
	case cluster.IsPermanent(err):
		return t.client.ConnectionProblem(err)
	}
	return connectapi.Retry(fmt.Errorf("%s: Elasticsearch at %s cannot be reached: %w", doing, t.client.Hosts(), err), 0)
}

// refused returns the error for a response, in the terms of [replica.Target].
func (t *Target) refused(doing string, status int, cause cluster.Cause) error {
	err := t.describe(doing, status, cause)
	switch verdict := cluster.JudgeStatus(status, cause.Type); {
	case verdict == cluster.WaitLong:
		return &replica.BlockedError{Err: fmt.Errorf("%w. Open the index, remove its block, or free disk space", err)}
	case cause.Type == "no_shard_available_action_exception", cause.Type == "illegal_index_shard_state_exception":
		return connectapi.Retry(noShardError{err}, 0)
	case verdict == cluster.Wait:
		return connectapi.Retry(err, 0)
	case strings.Contains(cause.Reason, "shards open"):
		return &replica.BlockedError{Err: fmt.Errorf("%w. Each table needs an index, and another during a resync. "+
			"Raise cluster.max_shards_per_node, add a node, or delete indices", err)}
	case strings.Contains(cause.Reason, "creates data streams only"):
		return &replica.BlockedError{Err: fmt.Errorf("%w. A table can't be a data stream. "+
			`Give it another name with "to" in its rule, or narrow the template's index_patterns`, err)}
	case cause.Type == cluster.TypeNoIndex:
		return fmt.Errorf("%s: %w", doing, errNoIndex)
	case cause.Type == "resource_already_exists_exception":
		return fmt.Errorf("%s: %w", doing, errExists)
	case status == http.StatusNotFound && cause.Type == "":
		return fmt.Errorf("%s: %w", doing, errNotFound)
	case status == http.StatusBadRequest:
		return invalidError{err}
	case status == http.StatusConflict:
		return fmt.Errorf("%s: %w", doing, replica.ErrConflict)
	case status == http.StatusForbidden && cause.Type == "" && t.client.AWS.UsesIAM():
		return t.client.Refusal(status, err.Error())
	case status == http.StatusForbidden:
		return fmt.Errorf("%w. Grant the privileges manage, read and write on the indices of the table, and on %s", err, StateIndex)
	case status == http.StatusUnauthorized, status == http.StatusProxyAuthRequired:
		return t.client.Refusal(status, err.Error())
	}
	return err
}

func (t *Target) describe(doing string, status int, cause cluster.Cause) error {
	text := fmt.Sprint("status ", status)
	if cause.Type != "" || cause.Reason != "" {
		text += ", " + t.client.Redact(cause.String())
	}
	return fmt.Errorf("%s at %s: %s", doing, t.client.Hosts(), text)
}
