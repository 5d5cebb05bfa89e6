package indices

import (
	"context"
	"time"

	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/mapping"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/notes"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/taskenv"
)

// RestoreNotes writes the notes of an index again that were undone. After an error, the next call tries again. It
// takes the lock.
func (x *Manager) RestoreNotes(ctx context.Context, index string) {
	ctx, cancel := context.WithTimeout(ctx, taskenv.CheckTime)
	defer cancel()

	start := time.Now()
	current, err := x.env.QuietAdmin.ReadMapping(ctx, index)
	if err == nil && x.env.KeptNotes.Restored(index, current.Newest) != nil {
		err = x.putRestoredNotes(ctx, index)
	}
	if err == nil || ctx.Err() == nil { // a refusal stays
		x.env.KeptNotes.Forget(index, start.Add(-notes.KeepTime))
	}
}

func (x *Manager) putRestoredNotes(ctx context.Context, index string) error {
	x.parts.Lock.Lock() // for other notes in the same mapping
	defer x.parts.Lock.Unlock()

	// An index that was replaced lacks the notes too. Then this forgets them.
	x.recheck(ctx, index, x.stateOf(index))

	return x.env.ChangeNotes(ctx, index, func(current cluster.Mappings) mapping.Mapping {
		return x.env.KeptNotes.Restored(index, current.Newest)
	})
}

// RestoreAllNotes is for a task that is about to stop. It takes little time even if the server is away. It takes
// the lock.
func (x *Manager) RestoreAllNotes(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, taskenv.CheckTime)
	defer cancel()

	for _, index := range x.env.KeptNotes.Indices() {
		if ctx.Err() == nil {
			x.RestoreNotes(ctx, index)
		}
	}
}
