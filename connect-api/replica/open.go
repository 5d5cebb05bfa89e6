package replica

import (
	"context"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/sinkhook"
)

// Open returns a sink task that keeps replicas in a target, and closes that with itself. ctx is that of connectapi.Sink.Open.
//
// The program must import package serve or replicatest, which bring the engine with them. Each plugin imports serve.
func Open(ctx context.Context, host connectapi.SinkContext, cfg Config, target Target) (connectapi.SinkTask, error) {
	return linkedEngine().Open(ctx, host, cfg, target)
}

// NewSession returns a session for [connectapi.Sink.OpenScanner], which closes the target with itself. If the target is a
// [Scanner], the worker can verify its tables in the session. If it is a [Loader], the worker can write ranges.
func NewSession(cfg Config, target Target) connectapi.Scanner {
	return linkedEngine().NewSession(cfg, target)
}

type engine interface {
	Open(context.Context, connectapi.SinkContext, Config, Target) (connectapi.SinkTask, error)
	NewSession(Config, Target) connectapi.Scanner
}

func linkedEngine() engine {
	e, isLinked := sinkhook.Engine.(engine)
	if !isLinked {
		panic(`replica: the program lacks the engine; add import _ "github.com/penstockio/penstock/connect-api/serve"`)
	}
	return e
}
