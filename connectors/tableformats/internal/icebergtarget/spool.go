package icebergtarget

import (
	"context"
	"errors"

	"github.com/penstockio/penstock/connect-api/replica"
)

// spool writes the blocks of a load like its ranges.
type spool struct {
	*rangeWriter
	target  *Target
	receipt []byte // nil until the files are complete
}

// OpenSpool begins the data files of some blocks.
func (t *Target) OpenSpool(ctx context.Context, of *replica.Table) (replica.Spool, error) {
	w, err := t.openWriter(ctx, of)
	if err != nil {
		return nil, err
	}
	return &spool{rangeWriter: w, target: t}, nil
}

func (s *spool) Add(ctx context.Context, b *replica.Batch) error { return s.rangeWriter.Add(ctx, 0, b) }

func (s *spool) Commit(ctx context.Context, step *replica.Step) (err error) {
	if s.receipt == nil {
		if s.receipt, err = s.rangeWriter.Commit(ctx); err != nil {
			// The error loses its kind, so that the task does not repeat this call. The rows have to be written again,
			// whatever the cause is.
			return errors.New(err.Error())
		}
	}
	return s.target.CommitRanges(ctx, step, [][]byte{s.receipt}, false)
}
