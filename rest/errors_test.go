package rest

import (
	"errors"
	"fmt"
	"testing"

	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/internal/pipeline/features"
	"github.com/penstockio/penstock/rest/api"
)

func TestErrorsBecomeStatuses(t *testing.T) {
	for _, test := range []struct {
		err  error
		want api.Error
	}{
		{features.Findings{{Path: "a", Cause: "b", Remedy: "C"}}, api.Error{ErrorCode: 400, Message: "b. C", Path: "a", Remedy: "C"}},
		{errs.Errorf(errs.Invalid, "why"), api.Error{ErrorCode: 400, Message: "why"}},
		{errs.Errorf(errs.NotFound, "why"), api.Error{ErrorCode: 404, Message: "why"}},
		{errs.Errorf(errs.AlreadyExists, "why"), api.Error{ErrorCode: 409, Message: "why"}},
		{errs.Errorf(errs.Rebalancing, "why"), api.Error{ErrorCode: 409, Message: rebalanceMessage + ": why"}},
		{errs.Errorf(errs.Forbidden, "why"), api.Error{ErrorCode: 403, Message: "why"}},
		{errs.Errorf(errs.NotReady, "why"), api.Error{ErrorCode: 503, Message: "why"}},
		{errs.Errorf(errs.Failed, "why"), api.Error{ErrorCode: 500, Message: "why"}},
		{errors.New("why"), api.Error{ErrorCode: 500, Message: "why"}},
		{fmt.Errorf("more: %w", errs.Errorf(errs.NotFound, "why")), api.Error{ErrorCode: 404, Message: "why"}},
	} {
		if got := *toAPIError(test.err); got != test.want {
			t.Errorf("%v: %+v, want %+v", test.err, got, test.want)
		}
	}
}
