// Package replicasink runs the pipeline engine on a [replica.Target].
//
// A sink returns the task of [Open] if replica.enabled is set, and the session of [NewSession] from its OpenScanner.
package replicasink

import (
	"context"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/internal/pipeline/sink"
)

// Open returns a sink task that keeps replicas in a target, and closes that with itself. ctx is that of connectapi.Sink.Open.
func Open(ctx context.Context, host connectapi.SinkContext, cfg replica.Config, target replica.Target) (connectapi.SinkTask, error) {
	return sink.Open(ctx, host, cfg, target)
}

// NewSession returns a session for [connectapi.Sink.OpenScanner], which closes the target with itself. If the target is a
// [replica.Scanner], the worker can verify its tables in the session. If it is a [replica.Loader], the worker can write ranges.
func NewSession(cfg replica.Config, target replica.Target) connectapi.Scanner {
	return sink.NewSession(cfg, target)
}
