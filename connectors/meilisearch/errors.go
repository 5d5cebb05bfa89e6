package meilisearch

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/httpclient"
	"github.com/penstockio/penstock/connect-api/tabletarget"
)

// serverError is how Meilisearch describes the failure of a request or a task.
type serverError struct{ Code, Message string }

func (e *serverError) Error() string { return fmt.Sprintf("%s (%s)", e.Message, e.Code) }

// errorOf returns nil for a successful response, and otherwise an error that tells the engine how to go on.
func errorOf(response *httpclient.Response, request string) error {
	status, hasFailed := errors.AsType[*httpclient.StatusError](response.Err())
	if !hasFailed {
		return nil
	}
	if status.Code == http.StatusUnauthorized || status.Code == http.StatusForbidden {
		// The body is left out, since a proxy might quote the key.
		return connectapi.ConfigErrorf("api.key", "Meilisearch has refused %s; as the URL's password, give an API key "+
			"with the actions documents.*, indexes.*, settings.* and tasks.get on all indexes", request)
	}

	var cause error = status
	if described := new(serverError); json.Unmarshal(response.Body, described) == nil && described.Code != "" {
		cause = described
	}
	err := fmt.Errorf("sending %s to Meilisearch: %w", request, cause)
	if status.IsTransient() {
		return connectapi.Retry(err, status.RetryAfter)
	}
	return rejectIfPermanent(err)
}

func rejectIfPermanent(err error) error {
	if hasCode(err, "malformed_payload", "payload_too_large", "max_fields_limit_exceeded") {
		return tabletarget.Reject(err)
	}
	return err
}

func unlessMissing(err error) error {
	if hasCode(err, "index_not_found", "document_not_found") {
		return nil
	}
	return err
}

func hasCode(err error, codes ...string) bool {
	described, isDescribed := errors.AsType[*serverError](err)
	return isDescribed && slices.Contains(codes, described.Code)
}
