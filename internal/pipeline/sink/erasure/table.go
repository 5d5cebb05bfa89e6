package erasure

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"strconv"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/columntypes"
	"github.com/penstockio/penstock/internal/pipeline/namestyle"
	"github.com/penstockio/penstock/internal/pipeline/requests/reads"
	"github.com/penstockio/penstock/internal/pipeline/sink/abilities"
	"github.com/penstockio/penstock/internal/pipeline/sink/shapes"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
)

// Table is a replica or an archive. It serves one call.
type Table struct {
	*replica.Table
	Target     *abilities.Target // must be a Scanner
	Shape      *shapes.Shape
	Casts      []*columntypes.Cast // for each column of the shape that has one
	Names      namestyle.Style
	Mode       string
	IsArchived bool  // no task writes it
	LastNumber int64 // of a history. The task may still be writing the rows after it

	// Server is set if only the rows of one of several servers count. The first column is then _shard.
	Server string
	Lacked []int // the columns that only other servers have

	scanned []replica.Column  // those of the table's key are first, in the order of the table
	filter  *tablescan.Filter // may leave out rows that are of no interest
}

// predicate reports whether a row with the scanned columns is selected.
type predicate func(*tablescan.Row) bool

// use adds a column to all scans, and returns its position in their rows.
func (t *Table) use(column int) int {
	if t.scanned == nil {
		for _, i := range slices.Sorted(slices.Values(t.Key)) {
			t.scanned = append(t.scanned, t.Columns[i])
		}
	}

	at := slices.IndexFunc(t.scanned, func(c replica.Column) bool { return c.ID == t.Columns[column].ID })
	if at < 0 {
		at, t.scanned = len(t.scanned), append(t.scanned, t.Columns[column])
	}
	return at
}

func (t *Table) useRole(role replica.Role) int { return t.use(t.indexOf(role)) }

func (t *Table) indexOf(role replica.Role) int {
	return slices.IndexFunc(t.Columns, func(c replica.Column) bool { return c.Role == role })
}

func (t *Table) useAll(columns []int) (positions []int) {
	for _, i := range columns {
		positions = append(positions, t.use(i))
	}
	return positions
}

// ownRows selects the rows that count.
func (t *Table) ownRows() predicate {
	if t.Server == "" {
		return func(*tablescan.Row) bool { return true }
	}
	shard, prefix := t.use(0), []byte(streamspec.ShardPrefix(t.Server))
	return func(row *tablescan.Row) bool { return bytes.HasPrefix(row.Text(shard), prefix) }
}

func (t *Table) scan(ctx context.Context, visit func(*tablescan.Row)) error {
	isOwn := t.ownRows()
	return t.Target.Scanner.Scan(ctx, t.Table, t.scanned, t.filter, func(row *tablescan.Row) error {
		if isOwn(row) {
			visit(row)
		}
		return nil
	})
}

// definition describes the scanned columns for package tablescan.
func (t *Table) definition() *tablestream.Definition {
	d := &tablestream.Definition{Name: t.Name}
	for i, c := range t.scanned {
		d.Columns = append(d.Columns, tablestream.Column{Name: c.Name, Schema: tablestream.Schema{Schema: c.Type.Schema}})
		if i < len(t.Key) {
			d.Key = append(d.Key, i)
		}
	}
	return d
}

// These are values of the column _op.
const opDelete, opTruncate = "d", "t"

// numberOf returns the _row_number of a row in a history, which is its key.
func numberOf(row *tablescan.Row) int64 {
	number, _ := strconv.ParseInt(string(row.Text(0)), 10, 64) // the sink has written a number there
	return number
}

func isTrue(text []byte) bool { return string(text) == "true" }

var errCannotRemove = errors.New("its kind of target can't remove past rows. Delete them yourself")

func (t *Table) canRemove() bool {
	return t.Target.Rewriter != nil || t.Target.Remover != nil
}

// remove removes the selected rows. In a lake it also removes the dead rows that are traces.
func (t *Table) remove(ctx context.Context, isSelected, isTrace predicate) error {
	passes := []predicate{isSelected}

	// In a history, the deletes and truncations are removed last (I2). After an interruption, a row would otherwise be left
	// without its delete, and look current.
	if t.Mode == replica.History {
		op := t.useRole(replica.RoleOp)
		passes = slices.Insert(passes, 0, func(row *tablescan.Row) bool {
			return string(row.Text(op)) != opDelete && string(row.Text(op)) != opTruncate && isSelected(row)
		})
	}

	for _, isSelected := range passes {
		err := errCannotRemove
		switch {
		case t.Target.Rewriter != nil:
			err = t.Target.Rewriter.RewriteWithout(ctx, t.selection(isSelected, isTrace))
		case t.Target.Remover != nil:
			err = t.removeByKeys(ctx, t.Target.Remover, isSelected)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (t *Table) selection(ofLiveRows, ofDeadRows predicate) *replica.Selection {
	return &replica.Selection{Table: t.Table, Columns: t.scanned, Selects: func(row *tablescan.Row, isDead bool) bool {
		if isDead {
			return ofDeadRows(row)
		}
		return ofLiveRows(row)
	}}
}

// maxKeysOfScan bounds the keys that wait for their removal. Not every target can be written during a scan.
const maxKeysOfScan = 1_000_000

func (t *Table) removeByKeys(ctx context.Context, target replica.Remover, isSelected predicate) error {
	for first := tablescan.Tuple(""); ; {
		keys, err := t.findKeys(ctx, t.filter, isSelected)
		if err != nil {
			return err
		}
		if slices.Contains(keys, first) {
			return errors.New("it still has rows that were deleted. Check its triggers and policies")
		}

		for some := range slices.Chunk(keys, reads.MaxValues) {
			removal, err := t.removalOf(some, isSelected)
			if err != nil {
				return err
			}
			if err := target.RemoveRows(ctx, removal); err != nil {
				return err
			}
		}
		if len(keys) < maxKeysOfScan {
			return nil
		}
		first = keys[0]
	}
}

// findKeys returns the keys of the first selected rows.
func (t *Table) findKeys(
	ctx context.Context, filter *tablescan.Filter, isSelected predicate,
) (keys []tablescan.Tuple, _ error) {
	key := t.definition().Key
	err := t.Target.Scanner.Scan(ctx, t.Table, t.scanned, filter, func(row *tablescan.Row) error {
		if len(keys) < maxKeysOfScan && filter.Accepts(row) && isSelected(row) {
			keys = append(keys, tablescan.Tuple(row.AppendKey(nil, key)))
		}
		return nil
	})
	return keys, err
}

func (t *Table) removalOf(keys []tablescan.Tuple, isSelected predicate) (r *replica.Removal, err error) {
	r = &replica.Removal{Table: t.Table}
	if !t.IsArchived {
		r.Mark = t.ColumnWith(replica.RoleDeleted)
	}

	r.Recheck = func(ctx context.Context) (*replica.Batch, error) {
		if r.Mark == nil {
			return r.Keys, nil
		}
		filter, err := tablescan.NewFilter(t.definition(), &tablescan.Match{Values: keys})
		if err != nil {
			return nil, err
		}
		left, err := t.findKeys(ctx, filter, isSelected)
		if err != nil {
			return nil, err
		}
		return t.batchOf(left)
	}

	r.Keys, err = t.batchOf(keys)
	return r, err
}

// batchOf returns the batch that deletes some keys.
func (t *Table) batchOf(keys []tablescan.Tuple) (b *replica.Batch, err error) {
	b = &replica.Batch{Op: replica.Delete, Columns: t.scanned[:len(t.Key)]}
	schema := connectapi.NewStruct("")
	for _, c := range b.Columns {
		schema.Field(c.Name, c.Type.Schema)
	}

	d := t.definition()
	for _, key := range keys {
		row, isValid := tablescan.EncodeKey(d, key)
		if !isValid {
			return nil, errors.New("a key of its type can't be written as it was read. Delete the past rows yourself")
		}
		b.Rows = append(b.Rows, row)
	}

	b.Schema, err = schema.Build()
	return b, err
}
