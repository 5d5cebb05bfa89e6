package postgresql

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/sql/internal/catalog"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/dialect"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/fullschema"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/fullschema/ddl"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/store"
)

// replaceLayout replaces a table that has generated columns or partitions, is to get some, or needs its columns in
// another order. It reports false if the usual swap will do.
func (s swap) replaceLayout(ctx context.Context) (isSwapped bool, _ error) {
	record := s.Record
	if record == nil {
		return false, nil
	}
	if record.Layout == "" && s.Table.Layout == "" {
		if isNeeded, err := s.needsNewTable(ctx, record); !isNeeded {
			return false, err
		}
		return true, s.replaceTable(ctx, &ddl.Design{}, record.Structure)
	}

	live, err := s.full.ReadPresent(ctx, s.Tx, s.NameOf(s.Table))
	if err != nil {
		return false, err
	}
	staged, err := s.full.ReadPresent(ctx, s.Tx, s.OwnName("new", s.Table.Name))
	if err != nil {
		return false, err
	}

	design := &ddl.Design{}
	if s.Table.Layout != "" && record.Structure != nil {
		design = ddl.NewDesign(s.SchemaServer(), s.Table, record.Structure, nil)
	}
	hasSameColumns := s.From != nil && len(s.Alterations()) == 0 &&
		maps.Equal(live.ValuesOf(dialect.FactGenerated), staged.ValuesOf(dialect.FactGenerated))
	switch key := live.PartitionKey(); {
	case key != design.PartitionKey || !hasSameColumns:
		return true, s.replaceTable(ctx, design, cmp.Or(record.Structure, &tablestream.Structure{}))
	case key == "":
		return false, nil
	}

	p := partitioned{s.Dialect, s.Tx, s.Table.Name}
	if err := s.Tx.ExecAll(ctx, "DELETE FROM "+s.Live); err != nil {
		return false, err
	}
	if err := p.arrange(ctx, design.Partitions); err != nil {
		return false, err
	}
	if _, err := p.addCatchAlls(ctx); err != nil {
		return false, err
	}
	return true, s.copyRows(ctx, references{})
}

// replaceTable drops a table, and gives its grants to a new one with the rows of its staging table.
func (s swap) replaceTable(ctx context.Context, design *ddl.Design, structure *tablestream.Structure) error {
	if err := s.checkReplaceable(ctx, structure); err != nil {
		return err
	}

	secureRows := func() error {
		if !structure.HasRowSecurity {
			return nil
		}
		return s.SecureRows(ctx, s.Tx, s.Table)
	}
	if err := execSelected(ctx, s.Tx, grantsQuery, s.Live, s.Staged); err != nil {
		return err
	}

	if design.PartitionKey == "" {
		rename := "ALTER TABLE " + s.Staged + " RENAME TO " + s.Quote(s.Table.Name.Table)
		if err := s.Tx.ExecAll(ctx, "DROP TABLE "+s.Live, rename); err != nil {
			return err
		}
		return secureRows()
	}

	if err := s.Tx.ExecAll(ctx, "DROP TABLE "+s.Live); err != nil {
		return err
	}
	if err := s.full.CreateAsDesigned(ctx, s.Tx, &replica.Step{Structure: structure}, s.Table); err != nil {
		return err
	}
	if err := secureRows(); err != nil {
		return err
	}
	if err := execSelected(ctx, s.Tx, grantsQuery, s.Staged, s.Live); err != nil {
		return err
	}
	return s.copyRows(ctx, references{})
}

// checkReplaceable returns an error if a user has added row level security or a trigger to the table. A new table would
// keep the grants, but lose those restrictions.
func (s swap) checkReplaceable(ctx context.Context, structure *tablestream.Structure) error {
	const query = `
SELECT 'row level security' FROM pg_class WHERE oid = $1::regclass AND relrowsecurity
	AND (NOT $2 OR relforcerowsecurity OR EXISTS (SELECT FROM pg_policy WHERE polrelid = $1::regclass))
UNION ALL SELECT 'the trigger ' || tgname FROM pg_trigger WHERE tgrelid = $1::regclass AND NOT tgisinternal`

	found, err := sqldb.Texts(ctx, s.Tx, query, s.Live, structure.HasRowSecurity)
	if err != nil || len(found) == 0 {
		return err
	}
	return &replica.BlockedError{Err: fmt.Errorf("the resync has to replace the table, which would lose %s. Remove that, "+
		"and add it again when the table streams", found[0][0])}
}

// useExactTypes makes the descriptions of a table and its staging table name their domains, so that a swap compares and
// copies those.
func (s swap) useExactTypes(ctx context.Context, tables ...*catalog.Table) error {
	if !s.Table.IsFull && (s.From == nil || !s.From.IsFull) {
		return nil
	}

	for _, t := range tables {
		if len(t.Columns) == 0 {
			continue
		}

		present, err := s.full.ReadPresent(ctx, s.Tx, t.Name)
		if err != nil {
			return err
		}
		for name, declared := range present.ValuesOf(string(ddl.Type)) {
			t.Columns[name].Declaration = declared
		}
	}
	return nil
}

// SELECT * and an INSERT without a list of columns depend on the order of a table's columns. A swap in PostgreSQL usually
// alters the table, which can only add a column at the end. A column that the source has renamed and rewritten looks like a
// new one, and would move there.

// additionsQuery selects a row if a user has given the table $1 something that a new table would lack, apart from columns.
// $2 says whether the source has row level security.
const additionsQuery = `
SELECT 'found' FROM pg_class t WHERE oid = $1::regclass AND (
	relrowsecurity AND NOT $2 OR relforcerowsecurity OR reloptions IS NOT NULL OR relreplident <> 'd' OR reltablespace <> 0
	OR pg_get_userbyid(relowner) <> current_user OR EXISTS (SELECT FROM pg_attribute WHERE attrelid = t.oid AND attacl IS NOT NULL)
	OR EXISTS (
		SELECT FROM pg_depend WHERE refclassid IN (t.tableoid, 'pg_type'::regclass) AND refobjid IN (t.oid, t.reltype) AND deptype <> 'i'
			AND NOT EXISTS (SELECT FROM pg_constraint WHERE oid = objid AND contype IN ('p', 'n'))
			AND NOT EXISTS (SELECT FROM pg_class WHERE oid = objid AND starts_with(relname, '` + store.OwnPrefix + `'))))`

// needsNewTable reports whether only a new table would have its columns in order, and nothing would be lost with the old one.
func (s swap) needsNewTable(ctx context.Context, record *ddl.Record) (bool, error) {
	if !s.Table.IsFull || s.From == nil || record.Structure == nil {
		return false, nil
	}

	live, err := s.Describe(ctx, s.Tx, s.NameOf(s.Table))
	if err != nil || len(live.Columns) != len(s.From.Columns) {
		return false, err
	}

	before := fullschema.ColumnNames(live.Description)
	after := slices.Clone(before)
	for _, a := range s.Alterations() {
		if a.From == nil {
			after = append(after, a.To.Name)
		} else if at := slices.Index(before, a.From.Name); at >= 0 {
			after[at] = ""
			if a.To != nil {
				after[at] = a.To.Name
			}
		}
	}
	if fullschema.HasOrderOf(s.Table, after) {
		return false, nil
	}

	additions, err := sqldb.Texts(ctx, s.Tx, additionsQuery, s.Live, record.Structure.HasRowSecurity)
	return len(additions) == 0 && err == nil, err
}
