package plans

import (
	"context"
	"slices"
	"time"
)

// Pinger is a source or a target whose server is reached over a network.
type Pinger interface {
	// Ping waits for the server's response to a trivial request.
	Ping(ctx context.Context) error
}

// MeasureRoundTrip returns the shortest of a few round trips to a system, or 0 if that is no [Pinger] or fails.
func MeasureRoundTrip(ctx context.Context, system any) time.Duration {
	pinger, canPing := system.(Pinger)
	if !canPing {
		return 0
	}

	var times [3]time.Duration
	for i := range times {
		began := time.Now()
		if pinger.Ping(ctx) != nil {
			return 0
		}
		times[i] = time.Since(began)
	}
	return slices.Min(times[:])
}
