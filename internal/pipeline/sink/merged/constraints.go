package merged

import (
	"context"

	"github.com/penstockio/penstock/internal/pipeline/spec/copies"
)

// keepConstraints gives the staging table of a copy the constraints of the table that it replaces. It is called just before
// the swap, since only then is it certain that no further server will add rows or columns.
func (t *sharedTable) keepConstraints(ctx context.Context, s *state) error {
	if t.cfg.Copy != copies.Finishes || t.real.Replacer == nil {
		return nil
	}
	staged, err := t.describe(s)
	if err != nil {
		return err
	}

	t.isDefining.Store(true)
	defer t.isDefining.Store(false)
	return t.real.Replacer.KeepConstraints(ctx, staged.Table)
}
