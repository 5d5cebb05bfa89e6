package replica

import (
	"context"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/sink"
)

// Open returns a sink task that keeps replicas in a target, and closes that with itself. ctx is that of connectapi.Sink.Open.
func Open(ctx context.Context, host connectapi.SinkContext, cfg Config, target Target) (connectapi.SinkTask, error) {
	return sink.Open(ctx, host, cfg, target)
}

// NewSession returns a session for [connectapi.Sink.OpenScanner], which closes the target with itself. If the target is a
// [Scanner], the worker can verify its tables in the session. If it is a [Loader], the worker can write ranges.
func NewSession(cfg Config, target Target) connectapi.Scanner { return sink.NewSession(cfg, target) }

// NewScanner is [NewSession] for a target that can be read.
func NewScanner(cfg Config, target Scanner) connectapi.Scanner { return NewSession(cfg, target) }
