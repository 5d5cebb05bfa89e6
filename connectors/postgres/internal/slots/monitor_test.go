package slots

import (
	"slices"
	"testing"
	"time"

	"github.com/penstockio/penstock/connectors/postgres/internal/pgoutput"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
)

func TestLossOfASlotIsForeseen(t *testing.T) {
	const limit, megabyte, never = 10_000 << 20, 1 << 20, -1

	// Each 10 seconds, the server writes and the connector confirms so many megabytes.
	simulate := func(count int, written, confirmed pgoutput.LSN) time.Duration {
		var checks []slotCheck
		for i := range pgoutput.LSN(count) {
			slot := &server.Slot{HasLimit: true, Restart: 1 + i*confirmed*megabyte, LogEnd: 1 + i*written*megabyte}
			slot.SafeBytes = limit - slot.RetainedBytes()
			checks = append(checks, slotCheck{time.Unix(10*int64(i), 0), slot})
		}
		if left := timeLeft(checks); left >= 0 {
			return left.Round(time.Second)
		}
		return never
	}

	got := []time.Duration{simulate(3, 100, 0), simulate(11, 100, 0), simulate(60, 100, 100), simulate(60, 100, 90), simulate(60, 200, 0)}

	if want := []time.Duration{never, 15 * time.Minute, never, 9410 * time.Second, 0}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
