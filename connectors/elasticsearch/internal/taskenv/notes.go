package taskenv

import (
	"context"
	"time"

	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/mapping"
)

const (
	// noteTime limits how long documents wait for a note. The next check of the index tries again.
	noteTime = 5 * time.Second

	// CheckTime limits how long they wait for a look at an index, on which they do not depend.
	CheckTime = 2 * time.Second

	// noteAttempts is how often a note is written again that another task has overwritten.
	noteAttempts = 5
)

// ChangeNotes is cluster.Admin.ChangeNotes for notes that documents do not depend on. It takes little time.
func (e *Env) ChangeNotes(ctx context.Context, index string, change func(current cluster.Mappings) mapping.Mapping) error {
	ctx, cancel := context.WithTimeout(ctx, noteTime)
	defer cancel()
	return e.QuietAdmin.ChangeNotes(ctx, index, change)
}

// SettleNotes changes notes until change finds nothing to do, since another task may replace them at the same time.
func (e *Env) SettleNotes(ctx context.Context, index string, change func(current cluster.Mappings) mapping.Mapping) (err error) {
	isSettled := false
	for attempt := 0; attempt < noteAttempts && !isSettled && err == nil; attempt++ {
		err = e.Admin.ChangeNotes(ctx, index, func(current cluster.Mappings) mapping.Mapping {
			changed := change(current)
			isSettled = changed == nil
			return changed
		})
	}
	return err
}
