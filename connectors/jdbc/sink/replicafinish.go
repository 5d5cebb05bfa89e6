package sink

import (
	"context"
	"errors"
	"fmt"
	"math/big"
	"slices"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
	"github.com/penstockio/penstock/connectors/jdbc/sink/internal/batches"
	"github.com/penstockio/penstock/connectors/jdbc/sink/internal/fullschema"
)

// These are the last steps of tables with the full schema, when no more changes come. Each can be repeated.

// finishConstraints creates the objects that have waited for the end of the changes, and checks the rows against all
// constraints. Its error names those that the rows violate. What the target can't have at all is no error.
func (r *replicaTarget) finishConstraints(ctx context.Context, tables []*replica.Table) error {
	var all []*furnisher
	for _, t := range tables {
		if !t.IsFull {
			continue
		}
		f, err := r.newFurnisher(ctx, t)
		if err != nil {
			return err
		}
		if f.record.Structure == nil || !f.record.IsReady {
			return fmt.Errorf("table %s has not got its indexes and constraints yet. Let the pipeline catch up", t.Name)
		}

		f.isFinal = true
		if _, err := f.furnish(ctx, f.record.Structure); err != nil {
			return fmt.Errorf("completing the schema of table %s: %w", t.Name, err)
		}
		all = append(all, f)
	}

	var violations []error
	for _, f := range all {
		violated, err := f.findViolated(ctx)
		if err != nil {
			return fmt.Errorf("validating the constraints of table %s: %w", f.table.Name, err)
		}
		for _, object := range violated {
			violations = append(violations, fmt.Errorf("rows of table %s violate the %s", f.table.Name, object))
		}
	}
	if len(violations) > 0 {
		const maxNamed = 20
		advice := errors.New("run penstock verify, or correct the rows or drop the constraint in the source")
		return errors.Join(append(violations[:min(len(violations), maxNamed)], advice)...)
	}
	return nil
}

// findViolated creates the table's missing foreign keys, and returns the constraints that its rows violate. The server has checked
// all but the foreign keys with each write. A NOT NULL or a translated check that the rows do not allow is left out instead.
func (f *furnisher) findViolated(ctx context.Context) (violated []string, _ error) {
	d := f.db.Dialect
	if err := f.readCatalog(ctx); err != nil {
		return nil, err
	}
	before := f.present
	if _, err := f.link(ctx, nil); err != nil {
		return nil, err
	}

	isSameKind := d != sqldb.SQLite && (d == sqldb.PostgreSQL) == (f.record.Structure.Dialect == tablestream.PostgreSQL)
	for _, refused := range f.refusals {
		isExact := refused.kind == fullschema.Unique || refused.kind == fullschema.ForeignKey || refused.kind == fullschema.Check && isSameKind
		if isExact && refused.isOfRows() {
			violated = append(violated, refused.object)
		}
	}

	for _, key := range fullschema.OfKind(f.record.Objects, fullschema.ForeignKey) {
		wasValid, _ := before.of(key)
		isJustValidated := d == sqldb.PostgreSQL && wasValid != "true"
		isRefused := slices.ContainsFunc(f.refusals, func(r refusal) bool { return r.object == key.String() })
		if key.IsNotValid || isJustValidated || isRefused {
			continue
		}

		err := f.alone(ctx, func(tx *batches.Transaction) error {
			hasOrphans, err := hasRows(ctx, tx, fullschema.Orphans(d, f.table.Name, key))
			if hasOrphans {
				violated = append(violated, key.String())
			}
			return err
		})
		if err != nil {
			return nil, fmt.Errorf("checking the %s: %w", key, err)
		}
	}
	return violated, nil
}

// setSequences gives the sequences and counters of some tables the values that they have in the source.
func (r *replicaTarget) setSequences(ctx context.Context, tables []*replica.Table, values []tablescan.Sequence) error {
	byTable := map[tablestream.Name][]tablescan.Sequence{}
	for _, value := range values {
		byTable[value.Table] = append(byTable[value.Table], value)
	}

	for _, t := range tables {
		if !t.IsFull {
			continue
		}
		f, err := r.openFurnisher(ctx, t)
		if err != nil {
			return err
		} else if f == nil || f.record.Structure == nil {
			continue
		}

		for _, value := range byTable[f.record.Structure.Table] {
			if err := f.setSequence(ctx, value); err != nil {
				return fmt.Errorf("setting the sequence of column %s of table %s: %w", value.Column, t.Name, err)
			}
		}
	}
	return nil
}

func (f *furnisher) setSequence(ctx context.Context, value tablescan.Sequence) error {
	next, isNumber := new(big.Int).SetString(value.Next, 10)
	last, hasLast := new(big.Int).SetString(value.Last, 10)
	if !isNumber {
		return fmt.Errorf("its value %.40q is no number", value.Next)
	}

	at := slices.IndexFunc(f.table.Columns, func(c replica.Column) bool { return c.Source == value.Column })
	counters := fullschema.Select(f.record.Objects, func(o fullschema.Object) bool {
		isOfSequence := o.Kind == fullschema.Sequence && (value.Name == replica.Name{} || value.Name == o.Sequence)
		return at >= 0 && o.Name == f.table.Columns[at].Name && (o.Kind == fullschema.Identity || isOfSequence) && f.present.has(o)
	})
	if len(counters) == 0 {
		return nil
	}

	var statements []string
	switch d := f.db.Dialect; {
	case d.IsMySQL(): // the server raises a value that is below those of the rows
		statements = []string{fmt.Sprintf("ALTER TABLE %s AUTO_INCREMENT = %d", f.quoted(f.table), atLeast(next, 1))}
	case d == sqldb.SQLite:
		name := fullschema.QuoteText(d, f.table.Name.Table)
		statements = []string{
			"DELETE FROM sqlite_sequence WHERE name = " + name,
			fmt.Sprintf("INSERT INTO sqlite_sequence (name, seq) VALUES (%s, %d - 1)", name, atLeast(next, 1)),
		}
	default:
		if !hasLast {
			last = next
		}
		sequence := fullschema.QuoteText(d, fullschema.QuoteName(d, counters[0].Sequence))
		statements = []string{fmt.Sprintf("SELECT setval(%s, %d, %t)", sequence, last, hasLast)}
		if !hasLast && value.Name == (replica.Name{}) { // the counter of a full column in MySQL is beyond its type
			statements[0] = fmt.Sprintf("SELECT setval(seqrelid, least(%d, seqmax)::bigint, %[1]d > seqmax) FROM pg_sequence "+
				"WHERE seqrelid = %s::regclass", next, sequence)
		}
	}
	return f.alone(ctx, func(tx *batches.Transaction) error { return tx.ExecAll(ctx, statements...) })
}

func atLeast(n *big.Int, lowest int64) *big.Int {
	if floor := big.NewInt(lowest); n.Cmp(floor) < 0 {
		return floor
	}
	return n
}

// dropColumnsInSQLite removes some columns from a table, which SQLite can't do in place for those of the primary key or of an index.
// The table keeps its constraints, and the indexes and triggers that do not need those columns.
func (r *replicaTarget) dropColumnsInSQLite(ctx context.Context, t *replica.Table, columns []string) error {
	const indexesQuery = "SELECT l.name, i.name FROM pragma_index_list(?1) l, pragma_index_info(l.name) i WHERE l.origin = 'c' AND i.name IS NOT NULL"
	defer r.known.forgetLayouts()

	return r.alone(ctx, func(tx *batches.Transaction) error {
		present, err := r.describe(ctx, tx, r.nameOf(t))
		if err != nil {
			return err
		}
		record, err := r.readRecord(ctx, tx, t.Name)
		if err != nil {
			return err
		}
		parts, err := sqldb.Texts(ctx, tx, indexesQuery, t.Name.Table)
		if err != nil {
			return err
		}

		rest := *present.Description
		rest.Columns = slices.DeleteFunc(slices.Clone(rest.Columns), func(c sqldb.Column) bool { return slices.Contains(columns, c.Name) })
		rest.Key = slices.DeleteFunc(slices.Clone(rest.Key), func(name string) bool { return slices.Contains(columns, name) })
		if len(rest.Columns) == len(present.Description.Columns) {
			return nil
		}
		for _, part := range parts {
			if slices.Contains(columns, part[1]) {
				if err := tx.ExecAll(ctx, "DROP INDEX IF EXISTS "+r.db.Dialect.Quote(part[0])); err != nil {
					return err
				}
			}
		}
		return r.rebuildInSQLite(ctx, tx, &rest, fullschema.Select(record.Objects, func(o fullschema.Object) bool { return o.IsDone }))
	})
}
