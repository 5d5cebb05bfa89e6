package fullschema

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/jdbc/internal/batches"
	"github.com/penstockio/penstock/connectors/jdbc/internal/catalog"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/fullschema/ddl"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/store"
)

// Swap is the full schema's part in the replacement of a table by its staging table.
type Swap struct {
	*Manager
	*replica.Step
	tx           *batches.Transaction
	live, staged string // in quotes
}

// NewSwap returns the swap of a step, within the transaction of that step.
func (m *Manager) NewSwap(tx *batches.Transaction, step *replica.Step) Swap {
	return Swap{m, step, tx, m.Quoted(step.Table), m.DB.Dialect.QuoteTable(m.OwnName("new", step.Table.Name))}
}

// ClearForSwap removes the objects of a table that are in the way of its swap, and returns its record, or nil if it has none.
// The indexes stay if its columns do, so that the new rows have them from the start.
func (m *Manager) ClearForSwap(ctx context.Context, s *replica.Step) (*Record, error) {
	r, err := m.openReconciler(ctx, s.Table)
	if r == nil {
		return nil, err
	}

	r.record.IsReady = false
	if err := r.saveRecord(ctx); err != nil {
		return nil, err
	}
	if err := r.unlinkChildren(ctx, nil); err != nil {
		return nil, err
	}

	// In MySQL and SQLite the staging table takes the table's place, so most objects go by themselves.
	d := m.DB.Dialect
	keepsIndexes := s.Table.IsFull && s.From != nil && len(s.Alterations()) == 0
	err = r.drop(ctx, ddl.Select(r.record.Objects, func(o ddl.Object) bool {
		if o.Kind.IsIndex() {
			return !keepsIndexes
		}
		return d == sqldb.PostgreSQL || d.IsMySQL() && o.Kind == ddl.ForeignKey
	}))
	if err != nil {
		return nil, err
	}

	for i := range r.record.Objects {
		r.record.Objects[i].IsDone = false
	}
	return r.record, r.saveRecord(ctx)
}

// ReplaceLayout replaces a table in PostgreSQL that has generated columns or partitions, is to get some, or needs its columns in
// another order. It reports false if the usual swap will do. copyRows moves the rows of the staging table into the table.
func (s Swap) ReplaceLayout(ctx context.Context, record *Record, copyRows func() error) (isSwapped bool, _ error) {
	if s.DB.Dialect != sqldb.PostgreSQL || record == nil {
		return false, nil
	}
	if record.Layout == "" && s.Table.Layout == "" {
		if isNeeded, err := s.needsNewTable(ctx, record); !isNeeded {
			return false, err
		}
		return true, s.replaceTable(ctx, &ddl.Design{}, record.Structure, copyRows)
	}

	live, err := s.readPresent(ctx, s.tx, s.NameOf(s.Table))
	if err != nil {
		return false, err
	}
	staged, err := s.readPresent(ctx, s.tx, s.OwnName("new", s.Table.Name))
	if err != nil {
		return false, err
	}

	design := &ddl.Design{}
	if s.Table.Layout != "" && record.Structure != nil {
		design = ddl.NewDesign(s.SchemaServer(), s.Table, record.Structure, nil)
	}
	hasSameColumns := s.From != nil && len(s.Alterations()) == 0 &&
		maps.Equal(live.valuesOf(factGenerated), staged.valuesOf(factGenerated))
	switch key := live.facts[fact{kind: factPartition}]; {
	case key != design.PartitionKey || !hasSameColumns:
		return true, s.replaceTable(ctx, design, cmp.Or(record.Structure, &tablestream.Structure{}), copyRows)
	case key == "":
		return false, nil
	}

	p := partitioned{s.Manager, s.tx, s.Table.Name}
	if err := s.tx.ExecAll(ctx, "DELETE FROM "+s.live); err != nil {
		return false, err
	}
	if err := p.arrange(ctx, design.Partitions); err != nil {
		return false, err
	}
	if _, err := p.addCatchAlls(ctx); err != nil {
		return false, err
	}
	return true, copyRows()
}

// replaceTable drops a table in PostgreSQL, and gives its grants to a new one with the rows of its staging table.
func (s Swap) replaceTable(
	ctx context.Context, design *ddl.Design, structure *tablestream.Structure, copyRows func() error,
) error {
	if err := s.checkReplaceable(ctx, structure); err != nil {
		return err
	}

	copyGrants := func(from, to string) error {
		grants, err := sqldb.Texts(ctx, s.tx, store.GrantsQuery, from, to)
		if err != nil {
			return err
		}
		return s.tx.ExecAll(ctx, slices.Concat(grants...)...)
	}
	if err := copyGrants(s.live, s.staged); err != nil {
		return err
	}

	if design.PartitionKey == "" {
		rename := "ALTER TABLE " + s.staged + " RENAME TO " + s.DB.Dialect.Quote(s.Table.Name.Table)
		if err := s.tx.ExecAll(ctx, "DROP TABLE "+s.live, rename); err != nil {
			return err
		}
		return s.secureRows(ctx, s.tx, s.Table, structure)
	}

	if err := s.tx.ExecAll(ctx, "DROP TABLE "+s.live); err != nil {
		return err
	}
	if err := s.createAsDesigned(ctx, s.tx, &replica.Step{Structure: structure}, s.Table); err != nil {
		return err
	}
	if err := s.secureRows(ctx, s.tx, s.Table, structure); err != nil {
		return err
	}
	if err := copyGrants(s.staged, s.live); err != nil {
		return err
	}
	return copyRows()
}

// checkReplaceable returns an error if a user has added row level security or a trigger to the table. A new table would
// keep the grants, but lose those restrictions.
func (s Swap) checkReplaceable(ctx context.Context, structure *tablestream.Structure) error {
	const query = `
SELECT 'row level security' FROM pg_class WHERE oid = $1::regclass AND relrowsecurity
	AND (NOT $2 OR relforcerowsecurity OR EXISTS (SELECT FROM pg_policy WHERE polrelid = $1::regclass))
UNION ALL SELECT 'the trigger ' || tgname FROM pg_trigger WHERE tgrelid = $1::regclass AND NOT tgisinternal`

	found, err := sqldb.Texts(ctx, s.tx, query, s.live, structure.HasRowSecurity)
	if err != nil || len(found) == 0 {
		return err
	}
	return &replica.BlockedError{Err: fmt.Errorf("the resync has to replace the table, which would lose %s. Remove that, "+
		"and add it again when the table streams", found[0][0])}
}

// UpdateRecord brings the record of a table up to date in the transaction of its swap. The record may be nil.
func (s Swap) UpdateRecord(ctx context.Context, record *Record) error {
	switch {
	case record == nil:
		return nil
	case !s.Table.IsFull:
		return s.DeleteRecord(ctx, s.tx, s.Table.Name)
	}
	record.Layout = s.Table.Layout
	return s.writeRecord(ctx, s.tx, s.Table.Name, *record)
}

// UseExactTypes makes the descriptions of a table and its staging table name their domains, so that a swap compares and
// copies those.
func (s Swap) UseExactTypes(ctx context.Context, tables ...*catalog.Table) error {
	if !s.Table.IsFull && (s.From == nil || !s.From.IsFull) {
		return nil
	}

	for _, t := range tables {
		if len(t.Columns) == 0 {
			continue
		}

		present, err := s.readPresent(ctx, s.tx, t.Name)
		if err != nil {
			return err
		}
		for name, declared := range present.valuesOf(string(ddl.Type)) {
			t.Columns[name].Declaration = declared
		}
	}
	return nil
}
