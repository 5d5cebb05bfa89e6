package host

import (
	"context"
	"time"

	"github.com/hashicorp/go-plugin"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"
)

// watchHealth calls the plugin's health service again and again. That has two purposes:
//
//   - The plugin hears that this worker still has its tasks. See Options.MaxSilence.
//   - A process that runs but no longer answers is killed: it was stopped, hangs in the kernel, or its server is
//     deadlocked. Its streams would wait forever, and look like those of idle tasks.
//
// Any answer counts, even an error. A task that hangs while the server answers is not noticed here.
func (p *Process) watchHealth() {
	health := grpc_health_v1.NewHealthClient(p.conn)
	interval := p.opts.AnswerTimeout / 4
	if p.opts.MaxSilence > 0 {
		interval = min(interval, p.opts.MaxSilence/5)
	}
	ticker := time.NewTicker(interval)
	defer ticker.Stop()

	unanswered := 0
	for {
		select {
		case <-p.exited:
			return
		case <-p.stopping:
			return
		case <-ticker.C:
		}
		if p.opts.CheckLease != nil && p.opts.CheckLease() != nil {
			continue
		}

		// The timeout is divided between two calls. If this worker itself was suspended, the first one may
		// time out as soon as it goes on, but the second one is answered.
		ctx, cancel := context.WithTimeout(context.Background(), p.opts.AnswerTimeout/2)
		_, err := health.Check(ctx, &grpc_health_v1.HealthCheckRequest{Service: plugin.GRPCServiceName})
		cancel()
		if status.Code(err) != codes.DeadlineExceeded {
			unanswered = 0
			continue
		}

		if unanswered++; unanswered == 2 {
			p.isUnresponsive.Store(true)
			p.log().Error("the plugin's process does not respond any more and is killed",
				"pid", p.PID(), "after", p.opts.AnswerTimeout)
			p.killProcess()
			return
		}
	}
}
