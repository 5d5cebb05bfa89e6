package sink

import (
	"cmp"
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

// finishConstraints creates the objects that are still missing, and checks the rows against all constraints. Its error names
// those that the rows violate. It only tries the deferred foreign keys, since the pipeline may go on after all.
func (r *replicaTarget) finishConstraints(ctx context.Context, tables []*replica.Table) (gaps []tablescan.SchemaGap, _ error) {
	var all []*furnisher
	for _, t := range tables {
		if !t.IsFull {
			continue
		}
		f, err := r.newFurnisher(ctx, t)
		if err != nil {
			return nil, err
		}
		if f.record.Structure == nil || !f.record.IsReady {
			return nil, fmt.Errorf("table %s has not got its indexes and constraints yet. Let the pipeline catch up", t.Name)
		}

		f.isFinal = true
		design, err := f.furnish(ctx, f.record.Structure)
		if err != nil {
			return nil, fmt.Errorf("completing the schema of table %s: %w", t.Name, err)
		}
		for _, omitted := range slices.Concat(design.Omitted, f.record.Structure.Omissions) {
			gaps = append(gaps, tablescan.SchemaGap{Table: t.Name, Omission: omitted})
		}
		all = append(all, f)
	}

	var violations []error
	for _, f := range all {
		violated, err := f.findViolated(ctx)
		if err != nil {
			return nil, fmt.Errorf("validating the constraints of table %s: %w", f.table.Name, err)
		}
		for _, object := range violated {
			violations = append(violations, fmt.Errorf("rows of table %s violate the %s", f.table.Name, object))
		}
		for _, refused := range f.refusals {
			gaps = append(gaps, tablescan.SchemaGap{Table: f.table.Name, Omission: refused.omission(), IsRefused: refused.isAvoidable()})
		}
	}
	if len(violations) > 0 {
		const maxNamed = 20
		advice := errors.New("run penstock verify, or correct the rows or drop the constraint in the source")
		return nil, errors.Join(append(violations[:min(len(violations), maxNamed)], advice)...)
	}
	return gaps, nil
}

// isAvoidable reports whether the user could get the object after all. That is not so if the rows of the target are unlike those of
// the source, or if an enum has a label too many.
func (r refusal) isAvoidable() bool {
	if errors.Is(r.cause, errOtherLabels) {
		return false
	}
	return !r.isOfRows() || r.kind == fullschema.Default || r.kind == fullschema.Index
}

var errOnlyTried = errors.New("the statement was only tried")

// tryDeferredKeys notes the deferred foreign keys that the server would refuse. It creates each and rolls that back. Only
// PostgreSQL has deferred keys, and it has transactions for DDL.
func (f *furnisher) tryDeferredKeys(ctx context.Context) error {
	for _, key := range fullschema.OfKind(f.missingDeferred(), fullschema.ForeignKey) {
		suffix := ""
		if key.IsNotValid {
			suffix = " NOT VALID"
		}

		cause, err := attempt(ctx, f.alone, func(tx *batches.Transaction) error {
			return cmp.Or(tx.ExecAll(ctx, fullschema.AddForeignKey(f.db.Dialect, f.table.Name, key, suffix)...), errOnlyTried)
		})
		if err != nil {
			return err
		}
		if !errors.Is(cause, errOnlyTried) {
			f.refusals = append(f.refusals, refusal{key.String(), key.Kind, cause})
		}
	}
	return nil
}

func (f *furnisher) missingDeferred() []fullschema.Object {
	return fullschema.Select(f.record.Objects, func(o fullschema.Object) bool { return o.IsDeferred && !f.present.has(o) })
}

// addDeferred gives a table the objects that would have been in the way of its changes. The pipeline must have stopped for good:
// a cascade would remove the rows that refer to one whose key it changes. It returns those that the server has refused.
func (r *replicaTarget) addDeferred(ctx context.Context, t *replica.Table) ([]refusal, error) {
	f, err := r.openFurnisher(ctx, t)
	if f == nil {
		return nil, err
	}

	f.isFinal = true
	for _, o := range f.record.Objects {
		switch {
		case !o.IsDeferred:
		case o.Kind == fullschema.ForeignKey:
			_, err = f.linkOne(ctx, o)
		case !f.present.has(o):
			err = f.addSeparately(ctx, []fullschema.Object{o})
		}
		if err != nil {
			return nil, err
		}
	}
	return f.refusals, nil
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
	if err := f.tryDeferredKeys(ctx); err != nil {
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
		if key.IsNotValid || key.IsDeferred || isJustValidated || isRefused {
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
