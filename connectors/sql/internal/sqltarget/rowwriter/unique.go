package rowwriter

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/catalog"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/fullschema/ddl"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/store"
)

// A write has only the last version of each row. If two rows have swapped the value of a unique index, there is no order in which
// they can be updated. Such a write is undone, and made in another way: all its rows are deleted first, and then inserted. The
// values that a batch lacks, such as unchanged TOAST values, wait in a temporary table meanwhile.

func changesRows(b *replica.Batch) bool { return b.Op == replica.Upsert || b.Op == replica.Patch }

// WriteBatches applies the batches of one write.
func (w *Writer) WriteBatches(ctx context.Context, tx *batches.Transaction, t *replica.Table, all []*replica.Batch) error {
	writeInOrder := func() error {
		for _, b := range all {
			if err := w.WriteBatch(ctx, tx, t, b); err != nil {
				return err
			}
		}
		return nil
	}

	changed := 0
	for _, b := range all {
		if changesRows(b) {
			changed += len(b.Rows)
		}
	}

	// Rows are only deleted and inserted again in tables with the full schema, or to keep transactions whole. Any other
	// table may have a user's triggers, which those deletes would set off.
	if changed < 2 || t.IsPrepared && !t.IsFallback || !t.IsFull && !w.KeepsTransactions {
		return writeInOrder()
	}
	known, err := w.LayoutsOf(ctx, tx, t)
	if err != nil {
		return err
	}
	if !known.HasUniqueIndex {
		return writeInOrder()
	}

	cause, err := store.TrySavepoint(ctx, tx, writeInOrder)
	if cause == nil {
		return err
	}
	if w.Full.ViolatedKind(cause) != ddl.Unique || !w.mayReinsert(ctx, tx, t) {
		return cause
	}
	err = reinsertion{w, tx, t, known.Table}.run(ctx, all)
	if err != nil && w.Full.ViolatedKind(err) == "" && !store.IsTransient(ctx, err) { // such as the lack of a privilege for temporary tables
		return cause
	}
	return err
}

// mayReinsert reports whether rows can be deleted without setting off a cascade.
func (w *Writer) mayReinsert(ctx context.Context, tx *batches.Transaction, t *replica.Table) bool {
	if w.HasFullSchema && w.Dialect.SchemaServer().TurnsOffForeignKeys {
		return true
	}
	mayCascade, err := w.Dialect.MayCascade(ctx, tx, t)
	return err == nil && !mayCascade
}

// reinsertion writes batches by deleting and inserting their rows.
type reinsertion struct {
	*Writer
	tx      *batches.Transaction
	table   *replica.Table
	present *catalog.Table
}

func (w reinsertion) run(ctx context.Context, all []*replica.Batch) error {
	var inserts []func() error
	for i, b := range all {
		insert := func() error {
			return w.WriteBatch(ctx, w.tx, w.table, &replica.Batch{Op: replica.Append, Columns: b.Columns, Schema: b.Schema, Rows: b.Rows})
		}

		var err error
		switch {
		case b.Op == replica.Delete:
			err, insert = w.WriteBatch(ctx, w.tx, w.table, b), func() error { return nil }
		case changesRows(b) && len(w.lackedBy(b)) > 0:
			insert, err = w.save(ctx, i, b)
		}
		if err == nil && changesRows(b) {
			err = w.deleteRowsOf(ctx, b)
		}
		if err != nil {
			return err
		}
		inserts = append(inserts, insert)
	}

	for _, insert := range inserts {
		if err := insert(); err != nil {
			return err
		}
	}
	return nil
}

// lackedBy returns the columns of the table for which a batch has no values.
func (w reinsertion) lackedBy(b *replica.Batch) []string {
	return slices.DeleteFunc(store.WritableColumns(w.present.Description), func(name string) bool {
		return slices.ContainsFunc(b.Columns, func(c replica.Column) bool { return c.Name == name })
	})
}

// writeInto writes the rows of a batch with another operation, and perhaps into another table.
func (w reinsertion) writeInto(ctx context.Context, target *catalog.Table, b *replica.Batch, op replica.Op) error {
	other := replica.Batch{Op: op, Columns: b.Columns, Schema: b.Schema, Rows: b.Rows, ReplacesByKey: b.ReplacesByKey}
	l, err := w.NewLayout(target, &other)
	if err != nil {
		return err
	}
	return w.EncodeAndRun(ctx, w.tx, l, &other)
}

func (w reinsertion) deleteRowsOf(ctx context.Context, b *replica.Batch) error {
	return w.writeInto(ctx, w.present, b, replica.Delete)
}

// save completes the rows of a batch in a temporary table. It returns the function that inserts them.
func (w reinsertion) save(ctx context.Context, number int, b *replica.Batch) (insert func() error, _ error) {
	const isNew = store.OwnPrefix + "new"
	d, live, lacked := w.DB.Dialect, w.Quoted(w.table), w.lackedBy(b)
	own := slices.DeleteFunc(store.WritableColumns(w.present.Description), func(name string) bool { return slices.Contains(lacked, name) })
	var key, matches []string
	for _, i := range w.table.Key {
		name := d.Quote(w.table.Columns[i].Name)
		key, matches = append(key, name), append(matches, "t."+name+" = n."+name)
	}

	changes := w.temporaryTable(fmt.Sprint("changes_", number))
	saved := d.QuoteTable(w.temporaryTable(fmt.Sprint("saved_", number)).Name)
	name, drop := d.QuoteTable(changes.Name), w.Dialect.DropTemporary
	join := " LEFT JOIN " + live + " t ON " + strings.Join(matches, " AND ")

	err := w.tx.ExecAll(ctx, drop(name), drop(saved), "CREATE TEMPORARY TABLE "+name+" AS SELECT "+w.ListOf("", own)+" FROM "+live+" LIMIT 0")
	if err == nil {
		err = w.writeInto(ctx, changes, b, replica.Append)
	}
	if err == nil {
		err = w.tx.ExecAll(ctx, "CREATE TEMPORARY TABLE "+saved+" AS SELECT "+w.ListOf("n.", own)+", "+w.ListOf("t.", lacked)+
			", t."+key[0]+" IS NULL AS "+isNew+" FROM "+name+" n"+join)
	}

	// A new row gets the defaults of the user's columns. The others are named, since MariaDB refuses a statement that lacks a
	// NOT NULL column even if it inserts no row.
	all := slices.Concat(own, lacked)
	ofSource := slices.DeleteFunc(slices.Clone(all), func(name string) bool {
		return !slices.ContainsFunc(w.table.Columns, func(c replica.Column) bool { return c.Name == name })
	})
	insertWhere := func(columns []string, condition string) string {
		list := w.ListOf("", columns)
		return w.Dialect.InsertAll(live, list) + " SELECT " + list + " FROM " + saved + " WHERE " + condition
	}
	return func() error {
		return w.tx.ExecAll(ctx, insertWhere(all, "NOT "+isNew), insertWhere(ofSource, isNew), drop(name), drop(saved))
	}, err
}

// temporaryTable describes a table whose columns have the types of the replica's.
func (w reinsertion) temporaryTable(purpose string) *catalog.Table {
	t := catalog.NewTable(sqldb.TableName{Catalog: w.present.Name.Catalog, Table: store.OwnPrefix + purpose})
	t.Description, t.Columns = w.present.Description, w.present.Columns
	t.AllowsCopy, t.MaxRowBytes = w.present.AllowsCopy, w.present.MaxRowBytes
	return t
}
