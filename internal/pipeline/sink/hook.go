package sink

import (
	"context"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/internal/pipeline/sinkhook"
)

func init() { sinkhook.Engine = hook{} }

// hook is what [replica.Open] and [replica.NewSession] call.
type hook struct{}

func (hook) Open(ctx context.Context, host connectapi.SinkContext, cfg replica.Config, target replica.Target) (connectapi.SinkTask, error) {
	return Open(ctx, host, cfg, target)
}

func (hook) NewSession(cfg replica.Config, target replica.Target) connectapi.Scanner {
	return NewSession(cfg, target)
}
