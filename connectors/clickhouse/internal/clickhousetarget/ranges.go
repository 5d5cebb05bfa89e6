package clickhousetarget

import (
	"context"
	"slices"

	"github.com/penstockio/penstock/connect-api/columns"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/clickhouse/internal/server"
)

// Each insert makes a part, and the server has to merge small parts at once, which costs it as much as the inserts. So an insert of
// a load spans several ranges, and has up to maxRangeInsertBytes.
const maxRangeInsertBytes = 32 << 20

// OpenRanges implements [replica.Loader].
func (t *Target) OpenRanges(_ context.Context, l *replica.Load) (replica.RangeWriter, error) {
	w := &rangeWriter{target: t, load: l}
	if l.Table.IsPrepared { // some of the types that a user may choose have another layout in a block
		return w, nil
	}
	return &blockRanges{w, newBlockWriter(l.Table.Columns)}, nil
}

// rangeWriter collects rows for an insert. Their version is from before a check of the load, and so is lower than that of any
// change in the replay. Even an insert that reaches the server late replaces no newer row.
type rangeWriter struct {
	target *Target
	load   *replica.Load

	// These are for the next insert.
	body    *[]byte // nil before its first row
	insert  server.Insert
	columns []replica.Column // with the types of the table
	version uint64
}

func (w *rangeWriter) Add(ctx context.Context, _ int64, b *replica.Batch) error {
	if w.body == nil {
		if err := w.begin(ctx, b); err != nil {
			return err
		}
		w.insert.Data = appendHeader(w.insert.Data, w.insert.Columns, w.insert.Types)
	}

	typed := *b
	typed.Columns = w.columns
	return w.add(ctx, func(data []byte) ([]byte, error) { return appendRows(data, &typed, rowEnd(w.version, b.Op)) })
}

// add calls a function that appends rows to the present insert, and sends that if it has become large.
func (w *rangeWriter) add(ctx context.Context, appendTo func(data []byte) ([]byte, error)) (err error) {
	if hasSeveralPieces := len(w.insert.Data) > 256<<10; hasSeveralPieces { // growing in steps would copy it again and again
		w.insert.Data = slices.Grow(w.insert.Data, max(maxRangeInsertBytes+2<<20-len(w.insert.Data), 0))
	}

	if w.insert.Data, err = appendTo(w.insert.Data); err != nil {
		return table.Reject(err)
	}
	if len(w.insert.Data) < maxRangeInsertBytes {
		return nil
	}
	return w.send(ctx)
}

// begin begins an insert with the columns of a batch.
func (w *rangeWriter) begin(ctx context.Context, b *replica.Batch) error {
	if w.load.Table.IsPrepared {
		typed, err := w.target.withPreparedTypes(ctx, w.load.Table, []*replica.Batch{b})
		if err != nil {
			return err
		}
		b = typed[0]
	}
	version, err := w.target.client.NextVersion(ctx)
	if err != nil {
		return err
	}

	w.body, w.insert, w.columns, w.version = w.target.takeBody(), newInsert(w.load.Table, b), b.Columns, version
	w.insert.Data = (*w.body)[:0]
	return nil
}

func (w *rangeWriter) send(ctx context.Context) error {
	if w.body == nil {
		return nil
	}
	defer w.Close()

	state, err := w.target.readState(ctx, w.load.Table.Name)
	if err != nil {
		return err
	}
	if !w.load.IsCurrent(state) {
		return replica.ErrLoadEnded
	}
	if err := w.target.send(ctx, w.insert, w.body); err != nil {
		return unlessChanged(err)
	}

	// In most loads, a key has two different rows only if the row has changed during the load. The replay of that change then
	// deletes the older row, so the lookup can be left out.
	if !w.load.MayOverlap && w.load.Table.ColumnWith(replica.RoleID) == nil {
		return nil
	}
	present, err := w.target.arrangementOf(ctx, w.load.Table)
	if err != nil {
		return err
	}
	return unlessChanged(w.target.retire(ctx, w.load.Table, present.sortingKey, w.version))
}

func (w *rangeWriter) EndRange(context.Context, int64) (wantsMore bool, err error) {
	return w.body != nil && len(w.insert.Data) < maxRangeInsertBytes/2, nil
}

func (w *rangeWriter) Commit(ctx context.Context) ([]byte, error) { return nil, w.send(ctx) }

func (w *rangeWriter) Close() { w.body, w.insert = nil, server.Insert{} }

// blockRanges is a rangeWriter that sends blocks; see native.go.
type blockRanges struct {
	*rangeWriter
	blocks *blockWriter
}

func (w *blockRanges) Add(ctx context.Context, _ int64, b *replica.Batch) error {
	return w.addBlock(ctx, func(data []byte) ([]byte, error) { return w.blocks.appendRows(data, b, w.version) })
}

// AddColumns implements [replica.ColumnWriter].
func (w *blockRanges) AddColumns(ctx context.Context, _ int64, b *columns.Batch) error {
	return w.addBlock(ctx, func(data []byte) ([]byte, error) { return w.blocks.appendVectors(data, b, w.version) })
}

func (w *blockRanges) addBlock(ctx context.Context, appendTo func(data []byte) ([]byte, error)) error {
	if w.body == nil {
		if err := w.begin(ctx, &replica.Batch{Columns: w.load.Table.Columns}); err != nil {
			return err
		}
		w.insert.Format = server.NativeFormat
	}
	return w.add(ctx, appendTo)
}
