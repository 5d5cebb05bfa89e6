package sink

import (
	"context"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/internal/pipeline/sink/rowbuffer"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// A source sends the rows of a load through the table's topic if one of the pipeline's plugins can't load ranges, and with
// "topics: debezium". Such a load is a LoadBegin, any number of blocks among the table's changes, and a LoadEnd.

func (ld *loader) beginBlocks(ctx context.Context, r *streamformat.Record) error {
	next, err := ld.prepareLoad(ctx, r)
	if err != nil {
		return err
	}

	next.BeginLoad(r)
	if !ld.loadsInPlace() {
		return ld.schema.createOrStage(ctx, next, r)
	}

	next.MayOverlap = true
	ld.table.state = next
	return ld.writer.markGap(r)
}

// takeBlock adds the rows of a block, unless its definition ends the load.
func (ld *loader) takeBlock(ctx context.Context, r *streamformat.Record) error {
	// The block may have rows that earlier blocks in the buffer have too. Those are written first, so that the newer rows
	// replace them.
	if r.MayOverlap && ld.table.state.Mode != replica.History && ld.writer.buffer.HasLoadedRows() {
		if err := ld.writer.flush(ctx); err != nil {
			return err
		}
	}
	if err := ld.schema.follow(ctx, r); err != nil || !ld.table.state.IsApplying() {
		return err
	}
	return ld.writer.fill(r, (*rowbuffer.Builder).AddBlock)
}

// endBlocks ends a load. In the mode soft_delete it marks the rows that the load has not sent as deleted.
func (ld *loader) endBlocks(ctx context.Context, r *streamformat.Record) error {
	if err := ld.schema.follow(ctx, r); err != nil {
		return err
	}
	if ld.table.state.Staged != nil || ld.table.state.MayOverlap || ld.writer.buffer != nil && ld.writer.buffer.Spool != nil {
		if err := ld.writer.flushRows(ctx); err != nil {
			return err
		}
	}

	switch next := ld.table.state; {
	case !next.IsApplying():
		return nil
	case next.Mode == replica.SoftDelete && next.MayOverlap && next.Staged == nil:
		next.EndLoad()
		return ld.table.sweep(ctx, next, next.Generation)
	}
	return ld.finishLoad(ctx)
}
