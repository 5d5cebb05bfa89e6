package sink

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
	"github.com/penstockio/penstock/connectors/jdbc/sink/internal/batches"
	"github.com/penstockio/penstock/connectors/jdbc/sink/internal/catalog"
	"github.com/penstockio/penstock/connectors/jdbc/sink/internal/cells"
)

// readCollation is called before a transaction that defines columns.
func (r *replicaTarget) readCollation(ctx context.Context) (err error) {
	if r.collation == "" {
		r.collation, err = catalog.KeyCollation(ctx, r.db)
	}
	return r.explain(err)
}

// defineColumn returns the name and the type of a column.
func (r *replicaTarget) defineColumn(t *replica.Table, c *replica.Column) string {
	const maxMySQLKeyBytes, maxFixedBytes, bytesPerCharacter = 3072, 32, 4
	declaration := c.Native
	if c.Native == cells.KeyText || c.Native == cells.KeyBytes {
		room, sharers := maxMySQLKeyBytes, 0
		for _, i := range t.Key {
			if native := t.Columns[i].Native; native == cells.KeyText || native == cells.KeyBytes {
				sharers++
			} else {
				room -= maxFixedBytes
			}
		}

		declaration = fmt.Sprintf("%s(%d)", c.Native, room/sharers)
		if c.Native == cells.KeyText {
			declaration = fmt.Sprintf("%s(%d) %s COLLATE %s", c.Native, room/sharers/bytesPerCharacter, cells.KeyCharacterSet, r.collation)
		}
	}

	if c.IsKey {
		declaration += " NOT NULL"
	}
	return r.db.Dialect.Quote(c.Name) + " " + declaration
}

func (r *replicaTarget) primaryKey(t *replica.Table) string {
	var names []string
	for _, i := range t.Key {
		names = append(names, r.db.Dialect.Quote(t.Columns[i].Name))
	}
	return "PRIMARY KEY (" + strings.Join(names, ", ") + ")"
}

// createTable returns the statements that create a table with its index.
func (r *replicaTarget) createTable(t *replica.Table) []string {
	var parts []string
	for i := range t.Columns {
		parts = append(parts, r.defineColumn(t, &t.Columns[i]))
	}
	parts = append(parts, r.primaryKey(t))

	hash, options := t.ColumnWith(replica.RoleHash), ""
	if r.db.Dialect.IsMySQL() {
		if options = mySQLTableOptions; hash != nil {
			parts, hash = append(parts, "KEY "+ownPrefix+"hash ("+r.db.Dialect.Quote(hash.Name)+")"), nil
		}
	}

	statements := []string{"CREATE TABLE " + r.quoted(t) + " (" + strings.Join(parts, ", ") + ")" + options}
	if hash != nil {
		statements = append(statements, r.createHashIndex(t))
	}
	return statements
}

// createHashIndex returns a statement for PostgreSQL or SQLite, whose indexes need names that no other in the namespace has.
func (r *replicaTarget) createHashIndex(t *replica.Table) string {
	column := r.db.Dialect.Quote(t.ColumnWith(replica.RoleHash).Name)
	return "CREATE INDEX " + ownPrefix + strings.ToLower(rand.Text()) + " ON " + r.quoted(t) + " (" + column + ")"
}

func (r *replicaTarget) Create(ctx context.Context, s *replica.Step) error {
	if err := r.readCollation(ctx); err != nil {
		return err
	}
	return r.inTransaction(ctx, func(tx *batches.Transaction) error {
		if err := r.prepareNamespace(ctx, tx, s.Table.Name); err != nil {
			return err
		}
		if err := r.storeState(ctx, tx, s.Table.Name, s.State); err != nil {
			return err
		}
		return tx.ExecAll(ctx, r.createTable(s.Table)...)
	})
}

func (r *replicaTarget) Stage(ctx context.Context, s *replica.Step) error {
	if err := r.readCollation(ctx); err != nil {
		return err
	}
	return r.define(ctx, s, func(tx *batches.Transaction) error {
		return tx.ExecAll(ctx, slices.Insert(r.createTable(s.Table), 0, "DROP TABLE IF EXISTS "+r.quoted(s.Table))...)
	})
}

func (r *replicaTarget) Alter(ctx context.Context, s *replica.Step) error {
	if err := r.readCollation(ctx); err != nil {
		return err
	}

	d, alterations := r.db.Dialect, s.Alterations()
	return r.define(ctx, s, func(tx *batches.Transaction) error {
		if d.IsMySQL() {
			return tx.ExecAll(ctx, r.alterMySQL(s.Table, alterations))
		}

		alter := "ALTER TABLE " + r.quoted(s.Table) + " "
		var drops, others []string
		for _, a := range alterations {
			switch {
			case a.To == nil:
				drops = append(drops, alter+"DROP COLUMN "+d.Quote(a.From.Name))
			case a.From == nil:
				others = append(others, alter+"ADD COLUMN "+r.defineColumn(s.Table, a.To))
			case a.From.Native != a.To.Native && d == sqldb.SQLite:
				return fmt.Errorf("%w: SQLite can't change the type of column %s", replica.ErrNeedsLoad, a.To.Name)
			case a.From.Native != a.To.Native:
				name := d.Quote(a.To.Name)
				others = append(others, alter+"ALTER COLUMN "+name+" TYPE "+a.To.Native+" USING "+name+"::"+a.To.Native)
			}
		}
		return tx.ExecAll(ctx, slices.Concat(drops, r.renameColumns(s.Table, alterations), others)...)
	})
}

// alterMySQL returns one statement for all alterations, in which columns may swap their names.
func (r *replicaTarget) alterMySQL(t *replica.Table, alterations []replica.Alteration) string {
	var clauses []string
	for _, a := range alterations {
		switch {
		case a.To == nil:
			clauses = append(clauses, "DROP COLUMN "+r.db.Dialect.Quote(a.From.Name))
		case a.From == nil:
			clauses = append(clauses, "ADD COLUMN "+r.defineColumn(t, a.To))
		default:
			clauses = append(clauses, "CHANGE COLUMN "+r.db.Dialect.Quote(a.From.Name)+" "+r.defineColumn(t, a.To))
		}
	}
	return "ALTER TABLE " + r.quoted(t) + " " + strings.Join(clauses, ", ")
}

// renameColumns returns statements for PostgreSQL or SQLite. Each column first gets a name that is free.
func (r *replicaTarget) renameColumns(t *replica.Table, alterations []replica.Alteration) []string {
	quote, rename := r.db.Dialect.Quote, "ALTER TABLE "+r.quoted(t)+" RENAME COLUMN "
	var away, back []string
	for _, a := range alterations {
		if a.From != nil && a.To != nil && a.From.Name != a.To.Name {
			free := quote(ownPrefix + a.To.ID)
			away, back = append(away, rename+quote(a.From.Name)+" TO "+free), append(back, rename+free+" TO "+quote(a.To.Name))
		}
	}
	return append(away, back...)
}

func (r *replicaTarget) Rename(ctx context.Context, s *replica.Step) error {
	d, from, to := r.db.Dialect, s.From.Name, s.Table.Name
	statements := []string{"DROP TABLE IF EXISTS " + d.QuoteTable(r.ownName("new", from))}
	switch {
	case d.IsMySQL():
		statements = append(statements, "RENAME TABLE "+r.quoted(s.From)+" TO "+r.quoted(s.Table))
	case from.Namespace == to.Namespace:
		statements = append(statements, "ALTER TABLE "+r.quoted(s.From)+" RENAME TO "+d.Quote(to.Table))
	default: // either name may be taken in the other schema
		free := r.ownName("old", from)
		moved := sqldb.TableName{Schema: to.Namespace, Table: free.Table}
		statements = append(statements,
			"ALTER TABLE "+r.quoted(s.From)+" RENAME TO "+d.Quote(free.Table),
			"ALTER TABLE "+d.QuoteTable(free)+" SET SCHEMA "+d.Quote(to.Namespace),
			"ALTER TABLE "+d.QuoteTable(moved)+" RENAME TO "+d.Quote(to.Table))
	}

	clear(r.layouts)
	return r.inTransaction(ctx, func(tx *batches.Transaction) error {
		for _, step := range []func() error{
			func() error { return r.prepareNamespace(ctx, tx, to) },
			func() error { return r.checkRevision(ctx, tx, from, s.State) },
			func() error { return r.deleteState(ctx, tx, to) },
			func() error { return r.insertState(ctx, tx, to, s.State) },
			func() error { return tx.ExecAll(ctx, statements...) },
		} {
			if err := step(); err != nil {
				return err
			}
		}
		return r.deleteState(ctx, tx, from)
	})
}
