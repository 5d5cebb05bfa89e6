package sqltarget

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/jdbc/internal/batches"
	"github.com/penstockio/penstock/connectors/jdbc/internal/catalog"
	"github.com/penstockio/penstock/connectors/jdbc/internal/cells"
	"github.com/penstockio/penstock/connectors/jdbc/internal/lockstep"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/store"
	"github.com/penstockio/penstock/connectors/jdbc/internal/statements"
)

// Each column outside the key allows null, so an upsert of some columns is a patch.
var verbs = map[replica.Op]statements.Verb{
	replica.Append: statements.Insert,
	replica.Upsert: statements.Upsert,
	replica.Patch:  statements.Upsert,
	replica.Delete: statements.Remove,

	replica.DeleteEqual: statements.RemoveEqual,
}

func (r *Target) Write(ctx context.Context, s *replica.Step, all []*replica.Batch) error {
	if err := r.ensureKeyFor(ctx, s, all); err != nil {
		return err
	}

	err := r.write(ctx, s, all)
	if !r.IsKeyTooLong(s.Table, err) {
		return r.full.UnlessViolation(s.Table, r.full.UnlessUncomputable(ctx, s.Table, err))
	}
	if err := r.HashKey(ctx, s.Table); err != nil {
		return err
	}
	return r.write(ctx, s, all)
}

func (r *Target) write(ctx context.Context, s *replica.Step, all []*replica.Batch) error {
	err := r.InTransaction(ctx, func(tx *batches.Transaction) error {
		if err := r.StoreState(ctx, tx, s); err != nil {
			return err
		}
		return r.writeBatches(ctx, tx, s.Table, all)
	})
	return r.ExplainLock(ctx, s.Table, store.ToWrite, err)
}

func (r *Target) writeBatch(ctx context.Context, tx *batches.Transaction, t *replica.Table, b *replica.Batch) error {
	if b.Op == replica.Delete && lacksColumn(t, b.Columns[0]) {
		return nil
	}
	l, err := r.layoutOf(ctx, tx, t, b)
	if err != nil {
		return err
	}

	if slices.ContainsFunc(l.Shape.Columns, func(c *cells.Column) bool { return c.Labels != nil }) { // a user may have added one
		if err := readLabels(ctx, tx, l.Shape.Table); err != nil {
			return err
		}
	}

	if r.DB.Dialect.IsMySQL() && b.Op == replica.Upsert && len(b.Rows) > batches.MaxMySQLRows {
		return r.upsertManyInMySQL(ctx, tx, t, l, b)
	}
	return r.writeRows(ctx, tx, l, b)
}

func (r *Target) writeRows(ctx context.Context, tx *batches.Transaction, l *batches.Layout, b *replica.Batch) (err error) {
	encoded := r.takeBatch()
	defer r.batches.Put(encoded)

	if b.Op != replica.Append && len(b.Rows) > 0 { // a garbage collection may have emptied the pool
		const extraBytesPerCell = 6 // for its length, and for numbers of a fixed size
		encoded.Reset()
		encoded.Grow(len(b.Rows), len(b.Rows[0])+extraBytesPerCell*len(b.Columns))
	}

	for rows := rowsOf(b); rows.hasMore() && err == nil; {
		encoded.Reset()
		if err = encodeMore(ctx, encoded, l, rows); err == nil {
			err = runBatch(ctx, tx, encoded)
		}
	}
	return err
}

func (r *Target) layoutsOf(ctx context.Context, tx *batches.Transaction, t *replica.Table) (*store.Layouts, error) {
	const maxLayouts = 256
	name := r.NameOf(t)
	known := r.Cache.Layouts.Get(name)
	if known == nil || known.Of != t || len(known.BySchema) > maxLayouts {
		target, err := r.describeForRows(ctx, tx, t)
		if err != nil {
			return nil, err
		}
		known = &store.Layouts{Of: t, Table: target, BySchema: map[*connectapi.Schema]*batches.Layout{}}
		if known.HasUniqueIndex, err = r.hasUniqueIndex(ctx, tx, name); err != nil {
			return nil, err
		}
		r.Cache.Layouts.Set(name, known)
	}
	return known, nil
}

func (r *Target) layoutOf(ctx context.Context, tx *batches.Transaction, t *replica.Table, b *replica.Batch) (*batches.Layout, error) {
	known, err := r.layoutsOf(ctx, tx, t)
	if err != nil {
		return nil, err
	}
	if l := known.BySchema[b.Schema]; l != nil {
		return l, nil
	}

	l, err := r.newLayout(known.Table, b)
	if err == nil {
		known.BySchema[b.Schema] = l
	}
	return l, err
}

func (r *Target) newLayout(target *catalog.Table, b *replica.Batch) (*batches.Layout, error) {
	var key, others []cells.Field
	for i, c := range b.Columns {
		isOmitted := c.Role == replica.RoleID && r.IsCopy && target.Columns[c.Name] == nil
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
			if err := r.checkConversion(c, b.Columns[f.Index]); err != nil {
				return nil, err
			}
			encoders = append(encoders, cells.NewEncoder(r.DB, f, c))
		}
	}
	return new(batches.NewLayout(target, encoders, len(key))), nil
}

// describeForRows describes the table that the rows of a replica are written to.
func (r *Target) describeForRows(ctx context.Context, tx *batches.Transaction, t *replica.Table) (*catalog.Table, error) {
	target, err := r.Describe(ctx, tx, r.NameOf(t))
	if err != nil {
		return nil, err
	}
	r.markChosenTypes(target, t)
	target.IsWayBack = t.IsFallback && !t.IsStaged
	for _, c := range target.Columns {
		c.HasFullSchema, c.HasRawCells = hasSourceTypes(t), r.AddsRows()
		c.ReplacesNull = (t.IsPrepared || t.IsFull) && r.IsMySQLTimestamp(c) && !c.IsNullable
	}
	if hasSourceTypes(t) && r.DB.Dialect.IsMySQL() {
		return target, r.readCollations(ctx, tx, target)
	}
	if hasChosenTypes(t) && r.DB.Dialect == sqldb.PostgreSQL {
		if err := readLabels(ctx, tx, target); err != nil {
			return nil, err
		}
	}
	if !t.IsFull || r.DB.Dialect != sqldb.PostgreSQL {
		return target, nil
	}

	const enumsQuery = "SELECT attname FROM pg_attribute JOIN pg_type t ON t.oid = atttypid WHERE attrelid = $1::regclass AND typtype = 'e'"
	enums, err := sqldb.Texts(ctx, tx, enumsQuery, r.Quoted(t))
	for _, c := range target.Columns {
		c.IsEnum = slices.ContainsFunc(enums, func(row []string) bool { return row[0] == c.Name })
	}
	return target, err
}

// encodeMore adds as many rows to a batch as it takes.
func encodeMore(ctx context.Context, into *batches.Batch, usual *batches.Layout, b *rowSource) error {
	return encodeUpTo(ctx, into, usual, b, math.MaxInt)
}

// encodeUpTo is like encodeMore with a limit for the changes in the batch.
func encodeUpTo(ctx context.Context, into *batches.Batch, usual *batches.Layout, b *rowSource, maxChanges int) error {
	statement := statements.Statement{Verb: verbs[b.Op], Shape: usual.Shape}
	if first := usual.Shape.Columns[0]; b.Op == replica.Patch && (first.IsPrepared || first.HasFullSchema) {
		// An upsert would be refused for the columns that allow no null.
		statement.Verb = statements.Patch
	}

	mayCopy := b.Op == replica.Append && !lockstep.IsMember(ctx) || usual.Shape.Table.AllowsBulk
	var vectors *batches.Vectors
	if mayCopy && b.vectors != nil && usual.TakesLoaded() {
		vectors = usual.PlanVectors(b.vectors)
	}

	for b.hasMore() && !into.IsFull() && len(into.Changes) < maxChanges {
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

// runBatch writes the rows from encodeMore.
func runBatch(ctx context.Context, tx *batches.Transaction, b *batches.Batch) error {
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
				return b.Patch(ctx, tx, first.Shape, changes[:alike])
			}
			_, err := b.Run(ctx, tx, first.Statement, changes[:alike])
			return err
		})
		if err != nil {
			return err
		}
		changes = changes[alike:]
	}
	return nil
}

func (r *Target) Truncate(ctx context.Context, s *replica.Step) error {
	return r.Define(ctx, s, func(tx *batches.Transaction) error {
		switch r.DB.Dialect {
		case sqldb.PostgreSQL:
			return r.truncateInPostgreSQL(ctx, tx, s.Table)
		case sqldb.SQLite:
			return tx.ExecAll(ctx, "DELETE FROM "+r.Quoted(s.Table))
		}
		if store.SharedTransactionOf(ctx) != nil { // TRUNCATE would commit it
			return r.withoutForeignKeys(ctx, tx, "DELETE FROM "+r.Quoted(s.Table))
		}
		return r.withoutForeignKeys(ctx, tx, "TRUNCATE "+r.Quoted(s.Table))
	})
}

func (r *Target) Sweep(ctx context.Context, s *replica.Step, generation int64) error {
	quote, update := r.DB.Dialect.Quote, "UPDATE "+r.Quoted(s.Table)+" SET "
	var statements []string
	var stamp string
	for c, v := range s.Fills() {
		constant, isExact := catalog.Constant(r.DB, cells.Declare(r.DB.Dialect, c.Name, c.Native), v)
		if !isExact {
			return fmt.Errorf("column %s of the type %s can't hold the present time", c.Name, c.Native)
		}
		stamp = fmt.Sprintf(", %s = %s", quote(c.Name), constant)
		statements = append(statements, update+fmt.Sprintf("%s = %s WHERE %[1]s IS NULL", quote(c.Name), constant))
	}
	if deleted := s.Table.ColumnWith(replica.RoleDeleted); deleted != nil {
		statements = append(statements, update+fmt.Sprintf("%s = TRUE%s WHERE %s <> %d AND NOT %[1]s",
			quote(deleted.Name), stamp, quote(s.Table.ColumnWith(replica.RoleGeneration).Name), generation)+r.andInScope(s, ""))
	}

	return r.InTransaction(ctx, func(tx *batches.Transaction) error {
		if err := r.StoreState(ctx, tx, s); err != nil {
			return err
		}
		return tx.ExecAll(ctx, statements...)
	})
}

func (r *Target) Find(ctx context.Context, t *replica.Table, wanted map[string]int) (map[string][]int64, error) {
	const hashesPerQuery = 500
	d, found := r.DB.Dialect, map[string][]int64{}
	hash := d.Quote(t.ColumnWith(replica.RoleHash).Name)
	query := fmt.Sprintf("SELECT %s, %s FROM %s WHERE ", hash, d.Quote(t.ColumnWith(replica.RoleID).Name), r.Quoted(t))
	if deleted := t.ColumnWith(replica.RoleDeleted); deleted != nil {
		query += "NOT " + d.Quote(deleted.Name) + " AND "
	}

	for hashes := range slices.Chunk(slices.Sorted(maps.Keys(wanted)), hashesPerQuery) {
		params, args := make([]string, len(hashes)), make([]any, len(hashes))
		for i := range hashes {
			params[i], args[i] = d.Param(i+1), hashes[i]
		}
		if err := r.findSome(ctx, query+hash+" IN ("+strings.Join(params, ", ")+")", args, wanted, found); err != nil {
			return nil, r.Explain(err)
		}
	}
	return found, nil
}

func (r *Target) findSome(ctx context.Context, query string, args []any, wanted map[string]int, found map[string][]int64) error {
	rows, err := r.ReaderFor(ctx).QueryContext(ctx, query, args...)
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
