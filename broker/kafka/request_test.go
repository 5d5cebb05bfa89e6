package kafka

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/semaphore"
)

// An OffsetFetch reserves memory for one group after the other. If it were answered although one of them got none, that
// group would seem to have no offsets.
func TestFailedReservationIsNotForgotten(t *testing.T) {
	c := &conn{
		responseShare: newBudget(responseMemory, connAllowance).newShare(ignoreMakeRoom),
		unreadBytes:   semaphore.NewWeighted(maxUnreadBytes),
	}
	r := &request{api: findAPI(kmsg.OffsetFetch), memory: &reservation{conn: c, ctx: t.Context()}}

	r.reserveResponse(maxResponseMemory + 1)

	if r.reserveResponse(1) || r.failure == nil {
		t.Error("the request would be answered")
	}
}
