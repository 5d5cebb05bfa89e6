package sink

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
	"github.com/penstockio/penstock/connectors/jdbc/sink/internal/cells"
)

// replicaLayouts are the layouts of the batches of one table.
type replicaLayouts struct {
	of       *replica.Table
	table    *knownTable
	bySchema map[*connectapi.Schema]*layout
}

// Each column outside the key allows null, so an upsert of some columns is a patch.
var replicaVerbs = map[replica.Op]verb{replica.Append: insert, replica.Upsert: upsert, replica.Patch: upsert, replica.Delete: remove}

func (r *replicaTarget) Write(ctx context.Context, s *replica.Step, batches []*replica.Batch) error {
	return r.inTransaction(ctx, func(tx *transaction) error {
		if err := r.storeState(ctx, tx, s.Table.Name, s.State); err != nil {
			return err
		}
		for _, b := range batches {
			l, err := r.layoutOf(ctx, tx, s.Table, b)
			if err != nil {
				return err
			}
			for rows := b.Rows; len(rows) > 0 && err == nil; {
				rows, err = r.writeSome(ctx, tx, l, b, rows)
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
}

func (r *replicaTarget) layoutOf(ctx context.Context, tx *transaction, t *replica.Table, b *replica.Batch) (*layout, error) {
	const maxLayouts = 256
	name := r.nameOf(t)
	known := r.layouts[name]
	if known == nil || known.of != t || len(known.bySchema) > maxLayouts {
		target, err := r.describe(ctx, tx, name)
		if err != nil {
			return nil, err
		}
		known = &replicaLayouts{of: t, table: target, bySchema: map[*connectapi.Schema]*layout{}}
		r.layouts[name] = known
	}
	if l := known.bySchema[b.Schema]; l != nil {
		return l, nil
	}

	var key, others []cells.Field
	for i, c := range b.Columns {
		f := cells.NewField(c.Name, c.Type.Schema)
		if f.Index, f.IsKey = i, c.IsKey; c.IsKey {
			key = append(key, f)
		} else {
			others = append(others, f)
		}
	}

	l := &layout{}
	var columns []*cells.Column
	for _, f := range slices.Concat(key, others) {
		c := known.table.columns[f.Name]
		if c == nil {
			return nil, fmt.Errorf("%w: somebody has removed its column %s", replica.ErrNeedsLoad, f.Name)
		}
		columns, l.encoders = append(columns, c), append(l.encoders, cells.NewEncoder(r.db, f, c))
	}
	l.shape, l.binaryEncoders = known.table.shapeOf(columns, len(key)), binaryEncodersOf(l)
	known.bySchema[b.Schema] = l
	return l, nil
}

func (r *replicaTarget) describe(ctx context.Context, tx *transaction, name sqldb.TableName) (*knownTable, error) {
	description, err := r.db.Describe(ctx, tx, name)
	if err != nil {
		return nil, err
	}
	if description == nil {
		return nil, fmt.Errorf("%w: somebody has dropped it", replica.ErrNeedsLoad)
	}

	d := r.db.Dialect
	target := &knownTable{
		name: name, description: description, columns: map[string]*cells.Column{}, shapes: map[string]*shape{}, allowsCopy: d == sqldb.PostgreSQL,
	}
	for _, c := range description.Columns {
		target.columns[c.Name] = cells.NewColumn(d, c)
	}
	if d.IsMySQL() {
		err = tx.QueryRowContext(ctx, "SELECT @@max_allowed_packet - 1024").Scan(&target.maxRowBytes)
	}
	return target, err
}

// writeSome writes as many rows as one batch of cells takes, and returns the rest.
func (r *replicaTarget) writeSome(ctx context.Context, tx *transaction, l *layout, b *replica.Batch, rows [][]byte) ([][]byte, error) {
	t := r.rows
	t.batch.reset()
	for ; len(rows) > 0 && len(t.batch.data) < maxBatchBytes; rows = rows[1:] {
		var err error
		if t.values, err = appendValues(t.values[:0], connectapi.NewValue(b.Schema, rows[0]), true); err != nil {
			return nil, err
		}

		t.batch.changes = append(t.batch.changes, change{statement: statement{replicaVerbs[b.Op], l.shape}})
		c := &t.batch.changes[len(t.batch.changes)-1]
		if err := t.encode(c, l, &event{Change: &table.Change{}}); err != nil {
			return nil, table.Reject(err)
		}
	}

	byShape := map[*shape][]*change{} // some rows may need text where the others are binary
	for _, c := range t.batch.writableFrom(0) {
		byShape[c.shape] = append(byShape[c.shape], c)
	}
	for _, changes := range byShape {
		if _, err := t.run(ctx, tx, changes[0].statement, changes); err != nil {
			return nil, err
		}
	}
	return rows, nil
}

func (r *replicaTarget) Truncate(ctx context.Context, s *replica.Step) error {
	return r.define(ctx, s, func(tx *transaction) error {
		if r.db.Dialect == sqldb.SQLite {
			return tx.exec(ctx, "DELETE FROM "+r.quoted(s.Table))
		}
		return tx.exec(ctx, "TRUNCATE "+r.quoted(s.Table))
	})
}

func (r *replicaTarget) Sweep(ctx context.Context, s *replica.Step, generation int64) error {
	quote := r.db.Dialect.Quote
	deleted, of := quote(s.Table.ColumnWith(replica.RoleDeleted).Name), quote(s.Table.ColumnWith(replica.RoleGeneration).Name)
	return r.inTransaction(ctx, func(tx *transaction) error {
		if err := r.storeState(ctx, tx, s.Table.Name, s.State); err != nil {
			return err
		}
		return tx.exec(ctx, fmt.Sprintf("UPDATE %s SET %s = TRUE WHERE %s <> %d AND NOT %[2]s", r.quoted(s.Table), deleted, of, generation))
	})
}

func (r *replicaTarget) Find(ctx context.Context, t *replica.Table, wanted map[string]int) (map[string][]int64, error) {
	const hashesPerQuery = 500
	d, found := r.db.Dialect, map[string][]int64{}
	hash := d.Quote(t.ColumnWith(replica.RoleHash).Name)
	query := fmt.Sprintf("SELECT %s, %s FROM %s WHERE ", hash, d.Quote(t.ColumnWith(replica.RoleID).Name), r.quoted(t))
	if deleted := t.ColumnWith(replica.RoleDeleted); deleted != nil {
		query += "NOT " + d.Quote(deleted.Name) + " AND "
	}

	for hashes := range slices.Chunk(slices.Collect(maps.Keys(wanted)), hashesPerQuery) {
		params, args := make([]string, len(hashes)), make([]any, len(hashes))
		for i := range hashes {
			params[i], args[i] = d.Param(i+1), hashes[i]
		}
		if err := r.findSome(ctx, query+hash+" IN ("+strings.Join(params, ", ")+")", args, wanted, found); err != nil {
			return nil, r.explain(err)
		}
	}
	return found, nil
}

func (r *replicaTarget) findSome(ctx context.Context, query string, args []any, wanted map[string]int, found map[string][]int64) error {
	rows, err := r.db.QueryContext(ctx, query, args...)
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
