package service

import (
	"context"
	"fmt"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/control"
	"github.com/penstockio/penstock/internal/pipeline/requests"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/worker/topics"
)

// capabilitiesOfTarget returns what the sink of a target declares.
func (e *environment) capabilitiesOfTarget(p topics.Pipeline, target string) connectapi.Capabilities {
	if can := e.herder.Capabilities(p.Connectors[sinkOf(p.File.Name, target)]); can != nil {
		return *can
	}
	return connectapi.Capabilities{}
}

// askSource makes a request to the task of a job's source.
func askSource[Args, Result any](
	ctx context.Context, j *job, m requests.Method[Args, Result], args Args,
) (none Result, _ error) {
	session, err := j.local.OpenSource(ctx)
	if err != nil {
		return none, err
	}
	defer func() { _ = session.Close(context.WithoutCancel(ctx)) }() // it has nothing to store
	return m.Call(ctx, session, args)
}

// askTarget makes a request that can be repeated. It repeats it for some seconds, since the plugin or its server may
// be restarting.
func askTarget[Args, Result any](
	ctx context.Context, j *job, target string, m requests.Method[Args, Result], args Args,
) (Result, error) {
	ask := func() (none Result, _ error) {
		session, err := j.local.openSink(ctx, target)
		if err != nil {
			return none, err
		}
		defer func() { _ = session.Close(context.WithoutCancel(ctx)) }() // it has nothing to store
		return m.Call(ctx, session, args)
	}

	const maxAttempts = 4
	result, err := ask()
	for attempt := 1; err != nil && attempt < maxAttempts && wait.Sleep(ctx, time.Duration(attempt)*time.Second); attempt++ {
		result, err = ask()
	}
	if err != nil {
		return result, fmt.Errorf("in target %s: %w", target, err)
	}
	return result, nil
}

// awaitListing returns what the connectors report, once the source has listed its tables.
func (j *job) awaitListing(ctx context.Context) (control.Flow, error) {
	for {
		if flow, _ := j.local.Observe(); flow.Source.Tables != nil {
			return flow, nil
		}
		if !wait.Sleep(ctx, 100*time.Millisecond) {
			return control.Flow{}, fmt.Errorf("%w, and the source has not listed its tables", context.Cause(ctx))
		}
	}
}

// awaitBarrier returns when some tables have all that the source has committed by now.
func (j *job) awaitBarrier(ctx context.Context, goal control.Goal) error {
	const resendInterval = 30 * time.Second // a connector that restarts may miss a barrier
	const patience = 5 * time.Second        // a report may be from before a restart, and a failure may be a deadlock

	var sentAt time.Time
	for healthyAt := time.Now(); ; {
		now := time.Now()
		flow, _ := j.local.Observe()
		if now.Sub(sentAt) > resendInterval {
			_, signal := control.Request(control.State{}, flow, now)
			if err := j.local.pipelines.flows.signal(ctx, j.pipeline, signal); err != nil {
				return fmt.Errorf("sending a barrier: %w", err)
			}
			if sentAt = now; goal.Barrier == 0 {
				goal.Barrier = signal.Barrier
			}
		}

		behind, obstacles := goal.Check(flow)
		switch {
		case len(behind) == 0:
			return nil
		case len(obstacles) == 0:
			healthyAt = now
		case now.Sub(healthyAt) > patience:
			return fmt.Errorf("some tables are not streaming:\n%s", strings.Join(firstOf(obstacles), "\n"))
		}

		pause := 20*time.Millisecond + time.Duration(len(flow.Source.Tables))*100*time.Microsecond
		if !wait.Sleep(ctx, pause) {
			return fmt.Errorf("%w. These have not caught up: %s", context.Cause(ctx), listOf(behind))
		}
	}
}
