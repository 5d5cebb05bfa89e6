package files

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/internal/wait"
)

// Before a table is loaded, one pass over its files finds its columns, and another checks its key. For a large table each takes
// almost as long as the load. The changes of other tables must not wait for that, so a pass runs in a goroutine of its own. The task
// waits for it only briefly, and otherwise asks again later. A pass touches nothing but its files and its own result.

const (
	maxPasses    = 2
	passPatience = 200 * time.Millisecond
)

// passes runs the passes of one connection.
type passes struct {
	ctx     context.Context
	cancel  context.CancelFunc
	running sync.WaitGroup
	turns   chan struct{}

	mayOutlast bool // whether the task goes on while a pass runs
}

func newPasses(ctx context.Context) *passes {
	p := &passes{turns: make(chan struct{}, maxPasses)}
	p.ctx, p.cancel = context.WithCancel(ctx)
	return p
}

func (p *passes) close() {
	p.cancel()
	p.running.Wait()
}

// pass is some work on the files of a table. Its zero value has not begun.
type pass struct {
	of   *passes
	done chan struct{}
	err  error
}

// run begins a pass unless it is under way. It returns cdc.ErrNotReady until the pass has ended, and then the result of its work,
// after which it can begin again.
func (p *passes) run(state *pass, work func(context.Context) error) error {
	if state.of != p { // otherwise it has ended with an earlier connection, if it has begun at all
		p.begin(state, work)
	}
	if !wait.IsClosed(state.done) {
		return cdc.ErrNotReady
	}

	state.of = nil
	return errors.Join(p.ctx.Err(), state.err)
}

func (p *passes) begin(state *pass, work func(context.Context) error) {
	*state = pass{of: p, done: make(chan struct{})}
	hasTurn := len(p.turns) < maxPasses

	p.running.Go(func() {
		defer close(state.done)
		select {
		case p.turns <- struct{}{}:
			state.err = work(p.ctx)
			<-p.turns
		case <-p.ctx.Done():
		}
	})

	switch {
	case !p.mayOutlast:
		<-state.done
	case hasTurn:
		select {
		case <-state.done:
		case <-time.After(passPatience):
		}
	}
}
