package rest

import (
	"context"
	"errors"
	"net/http"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/internal/pipeline/features"
	"github.com/penstockio/penstock/rest/api"
)

// rebalanceMessage begins the answer to a call that can't be completed because of a rebalance. Clients of Kafka Connect
// know the text, and try again.
const rebalanceMessage = "Cannot complete request because of a conflicting operation (e.g. worker rebalance)"

// statuses has the HTTP status for each kind of error of a worker.
var statuses = map[errs.Kind]int{
	errs.Invalid:       http.StatusBadRequest,
	errs.NotFound:      http.StatusNotFound,
	errs.AlreadyExists: http.StatusConflict,
	errs.Rebalancing:   http.StatusConflict,
	errs.Forbidden:     http.StatusForbidden,
	errs.NotReady:      http.StatusServiceUnavailable,
	errs.Failed:        http.StatusInternalServerError,
}

// toAPIError returns the answer for an error of this package or of a worker.
func toAPIError(err error) *api.Error {
	var answer *api.Error
	var ofWorker *errs.Error
	var refusals features.Findings
	switch {
	case errors.As(err, &answer):
		return answer
	case errors.As(err, &refusals):
		return &api.Error{ErrorCode: http.StatusBadRequest, Message: err.Error(), Path: refusals[0].Path, Remedy: refusals[0].Remedy}
	case errors.Is(err, access.ErrDenied):
		return api.Errorf(http.StatusForbidden, "%v", err)
	case errors.Is(err, access.ErrInvalid):
		return api.Errorf(http.StatusBadRequest, "%v", err)
	case errors.Is(err, access.ErrNotFound):
		return api.Errorf(http.StatusNotFound, "%v", err)
	case errors.Is(err, access.ErrExists), errors.Is(err, access.ErrOpen):
		return api.Errorf(http.StatusConflict, "%v", err)
	case errors.As(err, &ofWorker) && ofWorker.Kind == errs.Rebalancing:
		return rebalancingError(ofWorker)
	case errors.As(err, &ofWorker):
		return api.Errorf(statuses[ofWorker.Kind], "%s", ofWorker.Message)
	case errors.Is(err, context.DeadlineExceeded):
		return api.Errorf(http.StatusInternalServerError,
			"Request timed out. The operation may still take effect. It was: %v", err)
	}
	return api.Errorf(http.StatusInternalServerError, "%v", err)
}

func rebalancingError(cause error) *api.Error {
	return api.Errorf(http.StatusConflict, "%s: %v", rebalanceMessage, cause)
}
