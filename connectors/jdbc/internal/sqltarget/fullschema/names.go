package fullschema

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connectors/jdbc/internal/batches"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/fullschema/ddl"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/store"
)

// The copy of a table that the source has dropped stays in the target, with the names of its indexes and sequences. Other
// tables that want those names get them with a suffix. An application's migrations would stumble over both, so a cutover
// moves such copies away, and then removes the suffixes.

// DroppedPrefix begins the name of the schema that gets the copies of dropped tables in PostgreSQL. In other databases it
// begins their new names.
const DroppedPrefix = store.OwnPrefix + "dropped_"

// droppedName returns the name for a schema or a table. Later attempts are for names that an earlier cutover has used.
func droppedName(name string, attempt int) string {
	const maxBytes = 40
	name = DroppedPrefix + strings.ToValidUTF8(name[:min(len(name), maxBytes)], "")
	if attempt > 1 {
		return fmt.Sprint(name, "_", attempt)
	}
	return name
}

// RestoreNames moves the copies of dropped tables away, and gives the others the names that the source has. It returns
// what the server has refused.
func (m *Manager) RestoreNames(ctx context.Context, tables replica.OwnTables) (gaps []tablescan.SchemaGap, err error) {
	if m.DB.Dialect == sqldb.PostgreSQL {
		err = m.InDDLTransaction(ctx, func(tx *batches.Transaction) (err error) {
			gaps, err = m.RestoreNamesInPostgreSQL(ctx, tx, tables)
			return err
		})
		return gaps, err
	}

	for _, t := range tables.Dropped {
		if err := m.renameDropped(ctx, t); err != nil {
			return nil, fmt.Errorf("renaming the copy of the dropped table %s: %w", t.Name, err)
		}
	}
	if m.DB.Dialect != sqldb.SQLite { // the name of an index in MySQL only has to be unique within its table
		return nil, nil
	}

	for _, t := range tables.Current {
		r, err := m.openReconciler(ctx, t)
		if r != nil && r.record.Structure != nil && len(m.withSuffixes(t, r.record)) > 0 {
			_, err = r.reconcile(ctx, r.record.Structure)
		}
		if err != nil {
			return nil, fmt.Errorf("renaming the indexes of table %s: %w", t.Name, err)
		}
	}
	return nil, nil
}

// renameDropped is for MySQL and SQLite. SQLite can't rename indexes, so the table loses them there.
func (m *Manager) renameDropped(ctx context.Context, t *replica.Table) error {
	d := m.DB.Dialect
	r, err := m.openReconciler(ctx, t)
	if r != nil && d == sqldb.SQLite {
		err = r.drop(ctx, ddl.OfKind(r.record.Objects, ddl.Index, ddl.Unique))
	}
	if err != nil {
		return err
	}

	return m.InDDLTransaction(ctx, func(tx *batches.Transaction) error {
		for attempt := 1; ; attempt++ {
			name := m.SQLName(replica.Name{Namespace: t.Name.Namespace, Table: droppedName(t.Name.Table, attempt)})
			if other, err := m.DB.Describe(ctx, tx, name); err != nil {
				return err
			} else if other == nil {
				return tx.ExecAll(ctx, "ALTER TABLE "+m.Quoted(t)+" RENAME TO "+d.QuoteTable(name))
			}
		}
	})
}

// withSuffixes returns the objects of a table whose names were taken, each as it is and as it should be.
func (m *Manager) withSuffixes(t *replica.Table, record *Record) (pairs [][2]ddl.Object) {
	wanted := ddl.NewDesign(m.SchemaServer(), t, record.Structure, nil)
	for i, o := range ddl.NewDesign(m.SchemaServer(), t, record.Structure, sharedNames(wanted)).Objects {
		hasSharedName := o.Kind.IsIndex() || o.Kind == ddl.KeyName || o.Kind == ddl.Identity
		if hasSharedName && !o.Is(wanted.Objects[i]) && slices.ContainsFunc(record.Objects, o.Is) {
			pairs = append(pairs, [2]ddl.Object{o, wanted.Objects[i]})
		}
	}
	return pairs
}

// nameChange holds the statements that rename, move or reassign one object of a table.
type nameChange struct {
	table      replica.Name
	object     string
	statements []string
}

// RestoreNamesInPostgreSQL does the work of RestoreNames in a transaction, which a rehearsal rolls back.
func (m *Manager) RestoreNamesInPostgreSQL(
	ctx context.Context, tx *batches.Transaction, tables replica.OwnTables,
) (gaps []tablescan.SchemaGap, _ error) {
	records, err := m.ReadRecords(ctx, tx, tables.Current)
	if err != nil {
		return nil, err
	}

	var owners, renames []nameChange
	for i, t := range tables.Current {
		record := records[i]
		if !t.IsFull || record.Structure == nil {
			continue
		}

		for _, o := range ddl.OfKind(record.Objects, ddl.Sequence) {
			change := nameChange{t.Name, o.String(), []string{ddl.SetOwnerOfSequence(t.Name, o)}}
			if o.IsOwned {
				owners = append(owners, change)
			} else if len(tables.Dropped) > 0 { // it would move with a dropped table that has owned it
				owners = slices.Insert(owners, 0, change)
			}
		}
		for _, pair := range m.withSuffixes(t, record) {
			statement := ddl.RenameInPostgreSQL(t.Name, pair[0], pair[1])
			renames = append(renames, nameChange{t.Name, "the source's name for " + pair[0].String(), []string{statement}})
		}
	}

	moves, err := m.planMoves(ctx, tx, tables.Dropped)
	if err != nil {
		return nil, err
	}

	changes := slices.Concat(owners, moves, renames)
	statements := make([][]string, len(changes))
	for i, change := range changes {
		statements[i] = change.statements
	}

	causes, err := store.TryEach(ctx, tx, statements)
	for i, cause := range causes {
		if cause != nil {
			omission := refusal{object: changes[i].object, cause: cause}.omission()
			gaps = append(gaps, tablescan.SchemaGap{Table: changes[i].table, Omission: omission, IsRefused: true})
		}
	}
	return gaps, err
}

// planMoves returns the changes that move some tables with their partitions into new schemas.
func (m *Manager) planMoves(
	ctx context.Context, tx *batches.Transaction, dropped []*replica.Table,
) (moves []nameChange, _ error) {
	const movesQuery = `SELECT format('ALTER TABLE %s SET SCHEMA %I', oid::regclass, $2::text) FROM pg_class
		WHERE ` + isInTree

	rows, err := sqldb.Texts(ctx, tx, "SELECT nspname FROM pg_namespace WHERE starts_with(nspname, $1)", DroppedPrefix)
	if err != nil {
		return nil, err
	}
	taken := slices.Concat(rows...)

	for _, t := range dropped {
		schema := droppedName(t.Name.Namespace, 1)
		for attempt := 2; slices.Contains(taken, schema); attempt++ {
			schema = droppedName(t.Name.Namespace, attempt)
		}

		if rows, err = sqldb.Texts(ctx, tx, movesQuery, m.Quoted(t), schema); err != nil {
			return nil, err
		}
		statements := append([]string{ddl.CreateSchema(schema)}, slices.Concat(rows...)...)
		moves = append(moves, nameChange{t.Name, "its move into the schema " + schema, statements})
	}
	return moves, nil
}
