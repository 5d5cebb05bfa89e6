package elasticsearch

import (
	"context"
	"time"

	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/mapping"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/notes"
)

const (
	// noteTime limits how long documents wait for a note. The next check of the index tries again.
	noteTime = 5 * time.Second

	// checkTime limits how long they wait for a look at an index, on which they do not depend.
	checkTime = 2 * time.Second

	// noteAttempts is how often a note is written again that another task has overwritten.
	noteAttempts = 5
)

// changeNotes is cluster.Admin.ChangeNotes for notes that documents do not depend on. It takes little time.
func (t *task) changeNotes(ctx context.Context, index string, change func(current cluster.Mappings) mapping.Mapping) error {
	ctx, cancel := context.WithTimeout(ctx, noteTime)
	defer cancel()
	return t.quietAdmin.ChangeNotes(ctx, index, change)
}

// settleNotes changes notes until change finds nothing to do, since another task may replace them at the same time.
func (t *task) settleNotes(ctx context.Context, index string, change func(current cluster.Mappings) mapping.Mapping) (err error) {
	isSettled := false
	for attempt := 0; attempt < noteAttempts && !isSettled && err == nil; attempt++ {
		err = t.admin.ChangeNotes(ctx, index, func(current cluster.Mappings) mapping.Mapping {
			changed := change(current)
			isSettled = changed == nil
			return changed
		})
	}
	return err
}

// restoreNotes writes the notes of an index again that were undone. After an error, the next call tries again.
func (t *task) restoreNotes(ctx context.Context, index string) {
	ctx, cancel := context.WithTimeout(ctx, checkTime)
	defer cancel()

	start := time.Now()
	current, err := t.quietAdmin.ReadMapping(ctx, index)
	if err == nil && t.keptNotes.Restored(index, current.Newest) != nil {
		err = t.putRestoredNotes(ctx, index)
	}
	if err == nil || ctx.Err() == nil { // a refusal stays
		t.keptNotes.Forget(index, start.Add(-notes.KeepTime))
	}
}

func (t *task) putRestoredNotes(ctx context.Context, index string) error {
	t.writeMu.Lock() // for other notes in the same mapping
	defer t.writeMu.Unlock()

	// An index that was replaced lacks the notes too. Then this forgets them.
	t.indices.recheck(ctx, index, t.indices.stateOf(index))

	return t.changeNotes(ctx, index, func(current cluster.Mappings) mapping.Mapping {
		return t.keptNotes.Restored(index, current.Newest)
	})
}

// restoreAllNotes is for a task that is about to stop. It takes little time even if the server is away.
func (t *task) restoreAllNotes(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, checkTime)
	defer cancel()

	for _, index := range t.keptNotes.Indices() {
		if ctx.Err() == nil {
			t.restoreNotes(ctx, index)
		}
	}
}
