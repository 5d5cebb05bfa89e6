// Package rowwriter encodes the rows of replicas and writes them: batches of changes (rows.go, unique.go), the ranges
// of loads (ranges.go), and loads through topics (spool.go). conversions.go matches columns with the types that users
// have chosen. A dialect builds its bulk loads from these parts.
package rowwriter

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/columns"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/catalog"
	"github.com/penstockio/penstock/connectors/sql/internal/cells"
	"github.com/penstockio/penstock/connectors/sql/internal/lockstep"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/dialect"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/fullschema"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/store"
	"github.com/penstockio/penstock/connectors/sql/internal/statements"
)

// Writer writes the rows of a store's tables.
type Writer struct {
	*store.Store
	Full      *fullschema.Manager
	TypeRules []tablestream.TypeRule

	batches  sync.Pool // of *batches.Batch, which only encode and write rows
	hasSpool atomic.Bool
}

// New returns the writer for a store. With hidesValues, its errors leave out the words of the database.
func New(s *store.Store, typeRules []tablestream.TypeRule, hidesValues bool) *Writer {
	w := &Writer{Store: s, Full: fullschema.NewManager(s), TypeRules: typeRules}
	w.batches.New = func() any {
		reader := table.NewReader(connectapi.RecordShape{}, table.ReaderOptions{})
		return batches.New(s.DB, batches.Options{Reader: reader, HidesValues: hidesValues})
	}
	return w
}

// TakeBatch returns a batch, which the caller may put back into the pool.
func (w *Writer) TakeBatch() *batches.Batch {
	b, _ := w.batches.Get().(*batches.Batch) // the pool has nothing else
	return b
}

// PutBatch returns a batch to the pool.
func (w *Writer) PutBatch(b *batches.Batch) { w.batches.Put(b) }

// Each column outside the key allows null, so an upsert of some columns is a patch.
var verbs = map[replica.Op]statements.Verb{
	replica.Append: statements.Insert,
	replica.Upsert: statements.Upsert,
	replica.Patch:  statements.Upsert,
	replica.Delete: statements.Remove,

	replica.DeleteEqual: statements.RemoveEqual,
}

// Write implements [replica.Target].
func (w *Writer) Write(ctx context.Context, s *replica.Step, all []*replica.Batch) error {
	if err := w.EnsureKeyFor(ctx, s, all); err != nil {
		return err
	}

	err := w.WriteOnce(ctx, s, all)
	if !w.Dialect.IsKeyTooLong(s.Table, err) {
		return w.Full.UnlessViolation(s.Table, w.Full.UnlessUncomputable(ctx, s.Table, err))
	}
	if err := w.Dialect.WidenKey(ctx, s.Table); err != nil {
		return err
	}
	return w.WriteOnce(ctx, s, all)
}

// WriteOnce stores the state of a step and its rows in one transaction. Unlike Write, it does not make room for rows.
func (w *Writer) WriteOnce(ctx context.Context, s *replica.Step, all []*replica.Batch) error {
	err := w.InTransaction(ctx, func(tx *batches.Transaction) error {
		if err := w.StoreState(ctx, tx, s); err != nil {
			return err
		}
		return w.WriteBatches(ctx, tx, s.Table, all)
	})
	return w.ExplainLock(ctx, s.Table, dialect.ToWrite, err)
}

// WriteBatch writes one batch in a transaction.
func (w *Writer) WriteBatch(ctx context.Context, tx *batches.Transaction, t *replica.Table, b *replica.Batch) error {
	if b.Op == replica.Delete && store.LacksColumn(t, b.Columns[0]) {
		return nil
	}
	l, err := w.layoutOf(ctx, tx, t, b)
	if err != nil {
		return err
	}
	return w.Dialect.WriteRows(ctx, tx, t, l, b)
}

// EncodeAndRun writes a batch with the statements of package batches.
func (w *Writer) EncodeAndRun(ctx context.Context, tx *batches.Transaction, l *batches.Layout, b *replica.Batch) error {
	return w.RunRows(ctx, tx, l, RowsOf(b))
}

// RunRows is like EncodeAndRun for the rows of a batch.
func (w *Writer) RunRows(ctx context.Context, tx *batches.Transaction, l *batches.Layout, rows *Rows) (err error) {
	encoded := w.TakeBatch()
	defer w.batches.Put(encoded)

	if b := rows.Batch; b.Op != replica.Append && len(b.Rows) > 0 { // the pool may have returned a new batch, which would otherwise grow in many steps
		const extraBytesPerCell = 6 // for its length, and for numbers of a fixed size
		encoded.Reset()
		encoded.Grow(len(b.Rows), len(b.Rows[0])+extraBytesPerCell*len(b.Columns))
	}

	for rows.HasMore() && err == nil {
		encoded.Reset()
		if err = EncodeMore(ctx, encoded, l, rows); err == nil {
			err = RunBatch(ctx, tx, encoded)
		}
	}
	return err
}

// LayoutsOf returns what is known about a table. It describes the table unless the cache has it.
func (w *Writer) LayoutsOf(ctx context.Context, tx *batches.Transaction, t *replica.Table) (*store.Layouts, error) {
	const maxLayouts = 256
	name := w.NameOf(t)
	known := w.Cache.Layouts.Get(name)
	if known == nil || known.Of != t || len(known.BySchema) > maxLayouts {
		target, err := w.DescribeRows(ctx, tx, t)
		if err != nil {
			return nil, err
		}
		known = &store.Layouts{Of: t, Table: target, BySchema: map[*connectapi.Schema]*batches.Layout{}}
		if known.HasUniqueIndex, err = w.Dialect.HasUniqueIndex(ctx, tx, name); err != nil {
			return nil, err
		}
		w.Cache.Layouts.Set(name, known)
	}
	return known, nil
}

func (w *Writer) layoutOf(ctx context.Context, tx *batches.Transaction, t *replica.Table, b *replica.Batch) (*batches.Layout, error) {
	known, err := w.LayoutsOf(ctx, tx, t)
	if err != nil {
		return nil, err
	}
	if l := known.BySchema[b.Schema]; l != nil {
		return l, nil
	}

	l, err := w.NewLayout(known.Table, b)
	if err == nil {
		known.BySchema[b.Schema] = l
	}
	return l, err
}

// NewLayout matches the columns of a batch with those of a table.
func (w *Writer) NewLayout(target *catalog.Table, b *replica.Batch) (*batches.Layout, error) {
	var key, others []cells.Field
	for i, c := range b.Columns {
		isOmitted := c.Role == replica.RoleID && w.IsCopy && target.Columns[c.Name] == nil
		if isOmitted || c.Role != "" && target.IsWayBack {
			continue
		}
		f := cells.NewField(c.Name, c.Type.Schema)
		if f.Index, f.IsKey = i, c.IsKey; c.IsKey {
			key = append(key, f)
		} else if b.Op != replica.Delete {
			others = append(others, f)
		}
	}

	var encoders []*cells.Encoder
	for _, f := range slices.Concat(key, others) {
		c := target.Columns[f.Name]
		if similar := target.Description.Column(f.Name); c == nil && similar != nil && target.Columns[similar.Name].IsPrepared {
			c = target.Columns[similar.Name]
		}

		switch {
		case c == nil:
			return nil, fmt.Errorf("%w: somebody has removed its column %s", replica.ErrNeedsLoad, f.Name)
		case !c.IsGenerated || !c.IsPrepared && !c.HasFullSchema:
			if err := w.checkConversion(c, b.Columns[f.Index]); err != nil {
				return nil, err
			}
			encoders = append(encoders, cells.NewEncoder(w.DB, f, c))
		}
	}
	return new(batches.NewLayout(target, encoders, len(key))), nil
}

// DescribeRows describes the table that the rows of a replica are written to.
func (w *Writer) DescribeRows(ctx context.Context, tx *batches.Transaction, t *replica.Table) (*catalog.Table, error) {
	target, err := w.Describe(ctx, tx, w.NameOf(t))
	if err != nil {
		return nil, err
	}
	w.noteChosenTypes(target, t)
	target.IsWayBack = t.IsFallback && !t.IsStaged
	for _, c := range target.Columns {
		c.HasFullSchema, c.HasRawCells = store.HasSourceTypes(t), w.AddsRows()
	}
	return target, w.Dialect.DescribeForRows(ctx, tx, t, target)
}

// EncodeMore adds as many rows to a batch as it takes.
func EncodeMore(ctx context.Context, into *batches.Batch, usual *batches.Layout, b *Rows) error {
	return EncodeUpTo(ctx, into, usual, b, math.MaxInt)
}

// EncodeUpTo is like EncodeMore with a limit for the changes in the batch.
func EncodeUpTo(ctx context.Context, into *batches.Batch, usual *batches.Layout, b *Rows, maxChanges int) error {
	statement := statements.Statement{Verb: cmp.Or(b.Verb, verbs[b.Op]), Shape: usual.Shape, StandIns: b.StandIns}
	statement.HasExactKeys = !b.ReplacesByKey
	if first := usual.Shape.Columns[0]; b.Op == replica.Patch && (first.IsPrepared || first.HasFullSchema) {
		// The server checks the row that an upsert would insert, and refuses it if it lacks a column that allows no null.
		statement.Verb = statements.Patch
	}

	mayCopy := b.Op == replica.Append && !lockstep.IsMember(ctx) || usual.Shape.Table.AllowsBulk
	var vectors *batches.Vectors
	if mayCopy && b.vectors != nil && usual.TakesLoaded() {
		vectors = usual.PlanVectors(b.vectors)
	}

	for b.HasMore() && !into.IsFull() && len(into.Changes) < maxChanges {
		if vectors != nil && into.AddLoadedAt(vectors, b.next) {
			b.next++
			continue
		}

		values, originals, err := b.read()
		if err != nil {
			return err
		}

		l := usual
		if len(originals) > 0 {
			l = usual.WithOriginals(values, originals)
		}

		if mayCopy && into.AddLoaded(l, values) {
			continue
		}
		into.Changes = append(into.Changes, batches.Change{Statement: statement})
		if err := into.Encode(&into.Changes[len(into.Changes)-1], l, values, nil); err != nil {
			if !into.HidesValues {
				err = nameRow(err, b.Columns, values)
			}
			return table.Reject(err)
		}
	}
	return nil
}

// errMissingRows is the error of a statement with the verb Lock that has not found all its rows.
var errMissingRows = errors.New("the table lacks some of the rows")

// RunBatch writes the rows from EncodeMore.
func RunBatch(ctx context.Context, tx *batches.Transaction, b *batches.Batch) error {
	if err := b.CopyLoaded(ctx, tx); err != nil {
		return err
	}

	for changes := b.WritableFrom(0); len(changes) > 0; {
		first, alike := changes[0], 0
		for i, c := range changes { // some rows may need text where the others are binary
			if c.Shape == first.Shape {
				changes[alike], changes[i] = c, changes[alike]
				alike++
			}
		}

		err := tx.InModeFor(ctx, first.Shape, func() error {
			if first.Verb == statements.RemoveEqual {
				return deleteEqualRows(ctx, tx, b, changes[:alike])
			}
			if first.Verb == statements.Patch {
				return b.Patch(ctx, tx, first.Statement, changes[:alike])
			}
			found, err := b.Run(ctx, tx, first.Statement, changes[:alike])
			if err == nil && first.Verb == statements.Lock && found < int64(alike) {
				return errMissingRows
			}
			return err
		})
		if err != nil {
			return err
		}
		changes = changes[alike:]
	}
	return nil
}

// Sweep implements [replica.Target].
func (w *Writer) Sweep(ctx context.Context, s *replica.Step, generation int64) error {
	quote, update := w.Quote, "UPDATE "+w.Quoted(s.Table)+" SET "
	var statements []string
	var stamp string
	for c, v := range s.Fills() {
		constant, isExact := catalog.Constant(w.DB, cells.Declare(w.DB.Dialect, c.Name, c.Native), v)
		if !isExact {
			return fmt.Errorf("column %s of the type %s can't hold the present time", c.Name, c.Native)
		}
		stamp = fmt.Sprintf(", %s = %s", quote(c.Name), constant)
		statements = append(statements, update+fmt.Sprintf("%s = %s WHERE %[1]s IS NULL", quote(c.Name), constant))
	}
	if deleted := s.Table.ColumnWith(replica.RoleDeleted); deleted != nil {
		statements = append(statements, update+fmt.Sprintf("%s = TRUE%s WHERE %s <> %d AND NOT %[1]s",
			quote(deleted.Name), stamp, quote(s.Table.ColumnWith(replica.RoleGeneration).Name), generation)+w.AndInScope(s, ""))
	}

	return w.InTransaction(ctx, func(tx *batches.Transaction) error {
		if err := w.StoreState(ctx, tx, s); err != nil {
			return err
		}
		return tx.ExecAll(ctx, statements...)
	})
}

// Find implements [replica.Target].
func (w *Writer) Find(ctx context.Context, t *replica.Table, wanted map[string]int) (map[string][]int64, error) {
	const hashesPerQuery = 500
	d, found := w.DB.Dialect, map[string][]int64{}
	hash := d.Quote(t.ColumnWith(replica.RoleHash).Name)
	query := fmt.Sprintf("SELECT %s, %s FROM %s WHERE ", hash, d.Quote(t.ColumnWith(replica.RoleID).Name), w.Quoted(t))
	if deleted := t.ColumnWith(replica.RoleDeleted); deleted != nil {
		query += "NOT " + d.Quote(deleted.Name) + " AND "
	}

	for hashes := range slices.Chunk(slices.Sorted(maps.Keys(wanted)), hashesPerQuery) {
		params, args := make([]string, len(hashes)), make([]any, len(hashes))
		for i := range hashes {
			params[i], args[i] = d.Param(i+1), hashes[i]
		}
		if err := w.findSome(ctx, query+hash+" IN ("+strings.Join(params, ", ")+")", args, wanted, found); err != nil {
			return nil, w.Explain(err)
		}
	}
	return found, nil
}

func (w *Writer) findSome(ctx context.Context, query string, args []any, wanted map[string]int, found map[string][]int64) error {
	rows, err := w.ReaderFor(ctx).QueryContext(ctx, query, args...)
	if err != nil {
		return err
	}
	defer func() { _ = rows.Close() }()

	for rows.Next() {
		var hash string
		var id int64
		if err := rows.Scan(&hash, &id); err != nil {
			return err
		}
		if len(found[hash]) < wanted[hash] {
			found[hash] = append(found[hash], id)
		}
	}
	return rows.Err()
}

// Rows gives the values of one row after another, from the encoded rows of a batch or from vectors.
type Rows struct {
	*replica.Batch
	vectors *columns.Batch // if it is not nil, it stands for the batch's rows

	Verb     statements.Verb // unless it is zero, it counts in the place of the batch's Op
	StandIns *catalog.Shape  // see [statements.Statement]

	next, count int
	values      []connectapi.Value
	scratch     [][]byte // for each vector
}

// RowsOf returns the encoded rows of a batch.
func RowsOf(b *replica.Batch) *Rows { return &Rows{Batch: b, count: len(b.Rows)} }

// RowsIn returns the rows in the vectors of a load.
func RowsIn(l *replica.Load, vectors *columns.Batch) *Rows {
	b := &replica.Batch{Op: replica.Append, Columns: l.Table.Columns}
	if l.MayOverlap {
		b.Op = replica.Upsert
	}
	return &Rows{Batch: b, vectors: vectors, count: vectors.Rows, scratch: make([][]byte, len(b.Columns))}
}

// HasMore reports whether some rows have not been read.
func (s *Rows) HasMore() bool { return s.next < s.count }

// read returns the next row, which is valid until the next call.
func (s *Rows) read() ([]connectapi.Value, tablestream.Originals, error) {
	row := s.next
	s.next, s.values = row+1, s.values[:0]

	if s.vectors != nil {
		for i := range s.Columns {
			s.values = append(s.values, s.vectors.Vectors[i].ValueAt(row, s.Columns[i].Type.Schema, &s.scratch[i]))
		}
		return s.values, nil, nil
	}

	in := connectapi.NewReader(s.Rows[row])
	for _, f := range s.Schema.Fields() {
		s.values = append(s.values, in.Value(f.Schema))
	}
	return s.values, in.Rest(), in.Err()
}

// deleteEqualRows runs a statement with the verb RemoveEqual.
func deleteEqualRows(ctx context.Context, tx *batches.Transaction, b *batches.Batch, rows []*batches.Change) error {
	found, err := b.Run(ctx, tx, rows[0].Statement, rows)
	if err == nil && found < int64(len(rows)) {
		return fmt.Errorf("%w: the source has deleted a row that the target does not have", replica.ErrNeedsLoad)
	}
	return err
}

// EnsureKeyFor gives a table its primary key, unless a write only appends rows of a load.
func (w *Writer) EnsureKeyFor(ctx context.Context, s *replica.Step, all []*replica.Batch) error {
	isComplete := !s.IsLoading && !s.Table.IsStaged
	if isComplete || slices.ContainsFunc(all, func(b *replica.Batch) bool { return b.Op != replica.Append }) {
		return w.Dialect.EnsureKey(ctx, s.Table)
	}
	return nil
}
