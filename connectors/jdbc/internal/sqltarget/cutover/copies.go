package cutover

import (
	"context"

	"github.com/penstockio/penstock/connect-api/replica"
)

// EndCopy is like HandOver for the tables of a one-off copy. They get no marks, so that nothing of Penstock's stays.
func (f *Finisher) EndCopy(ctx context.Context, tables []*replica.Table) error {
	if err := f.release(ctx, tables); err != nil {
		return err
	}
	return f.Checkpoint(ctx)
}
