package files

import (
	"context"
	"errors"
	"sync"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/internal/wait"
)

// Before a table is loaded, one pass over its files finds its columns, and another checks its key. For a large table each takes
// almost as long as the load. The changes of other tables must not wait for that, so such a pass runs in a goroutine of its own, and
// the task asks for its result again later. A pass only reads its table, whose files and columns do not change meanwhile.

const (
	maxPasses = 2

	// A pass over a table that is smaller than both of these is made at once.
	minBackgroundBytes, minBackgroundFiles = 4 << 20, 100
)

// passes runs the passes of one connection.
type passes struct {
	ctx     context.Context
	cancel  context.CancelFunc
	running sync.WaitGroup
	turns   chan struct{}

	usesBackground bool // otherwise all passes are made at once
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

// pass is some work on the files of a table that has begun in the background.
type pass struct {
	owner  *passes
	cancel context.CancelFunc
	done   chan struct{}
	err    error
}

// run returns the result of some work on a table. For a large table it stores a pass in running, and returns sourcedb.ErrNotReady until
// that has ended.
func (p *passes) run(t *table, running **pass, work func(context.Context) error) error {
	if isUnderWay := *running != nil && (*running).owner == p; !isUnderWay { // that of an earlier connection was canceled
		if !p.usesBackground || t.isSmall() {
			return work(p.ctx)
		}
		*running = p.begin(work)
	}

	current := *running
	if !wait.IsClosed(current.done) {
		return sourcedb.ErrNotReady
	}
	*running = nil
	return errors.Join(p.ctx.Err(), current.err)
}

func (p *passes) begin(work func(context.Context) error) *pass {
	ctx, cancel := context.WithCancel(p.ctx)
	begun := &pass{owner: p, cancel: cancel, done: make(chan struct{})}

	p.running.Go(func() {
		defer close(begun.done)
		defer cancel()
		select {
		case p.turns <- struct{}{}:
			begun.err = work(ctx)
			<-p.turns
		case <-ctx.Done():
			begun.err = ctx.Err()
		}
	})
	return begun
}

func (t *table) isSmall() bool {
	var size int64
	for _, f := range t.files {
		size += f.Size
	}
	return size < minBackgroundBytes && len(t.files) < minBackgroundFiles
}

// use makes a version the present one of its table, and cancels the passes over the version before it.
func (t *tables) use(next *table) {
	if last := t.byID[next.id]; last != nil && last != next {
		for _, running := range []*pass{last.profilePass, last.keyPass} {
			if running != nil {
				running.cancel()
			}
		}
	}
	t.byID[next.id] = next
}
