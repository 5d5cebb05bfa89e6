package embedding

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/penstockio/penstock/connect-api/tablestream"
)

// maxModelBytes limits the vectors that wait in a task for all tables with the same models.
const maxModelBytes = 16 << 20

// room is the memory for the vectors of the tables that use the same models. Other models have their own, so that a slow model
// holds up none of their tables.
type room struct {
	models string
	bytes  *semaphore.Weighted
	wait   atomic.Pointer[modelWait] // what the tables in the room wait for, or nil
}

// roomFor returns the room for the models of a table.
func (p *Preparer) roomFor(d *tablestream.Definition) *room {
	var names []string
	for _, v := range d.Vectors {
		names = append(names, v.Model)
	}
	slices.Sort(names)
	models := strings.Join(slices.Compact(names), ", ")

	p.mu.Lock()
	defer p.mu.Unlock()
	if p.rooms[models] == nil {
		p.rooms[models] = &room{models: models, bytes: semaphore.NewWeighted(maxModelBytes)}
	}
	return p.rooms[models]
}

// fill runs a job as soon as there is room for its vectors. That room is free again when ctx ends.
func (r *room) fill(ctx context.Context, job filling, rows []*row, emit func([]*row) error) error {
	size, watch := int64(min(len(rows)*job.definition.VectorBytes(), maxModelBytes)), job.watch
	turn := &chunk{done: make(chan struct{})}
	go func() {
		defer close(turn.done)
		if r.bytes.Acquire(ctx, size) == nil {
			context.AfterFunc(ctx, func() { r.bytes.Release(size) })
		}
	}()

	// A table outside the room shows what those within it wait for.
	turn.wait.Store(&modelWait{Wait{Reason: "other tables use the memory for its vectors"}, r.models})
	job.watch = func(w modelWait, waited time.Duration) error {
		if within := r.wait.Load(); within != nil {
			w = *within
		}
		return watch(w, waited)
	}
	if err := job.await(ctx, turn); err != nil {
		return err
	}

	defer r.wait.Store(nil)
	job.watch = func(w modelWait, waited time.Duration) error {
		r.wait.Store(&w)
		return watch(w, waited)
	}
	return job.fill(ctx, rows, emit)
}
