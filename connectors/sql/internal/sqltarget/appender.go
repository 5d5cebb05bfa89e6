package sqltarget

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/store"
	"github.com/penstockio/penstock/internal/pipeline/sink/abilities"
)

// appender is the target of penstock copy with --append or --upsert. Each table that the engine creates in it is a staging
// table with the column types of the user's table, so a value that does not fit is refused while it is loaded. The user's
// tables are only written at the end, in one transaction (addrows.go).
//
// A staging table has its state under a name of its own. So whatever a killed copy leaves, no state names the user's table.
type appender struct {
	unchanged
	target *Target
}

var _ interface {
	replica.Loader
	replica.Indexer
	replica.CaseFolder
	replica.OriginalKeeper
	replica.DatabaseIdentifier
	replica.CutoverTarget
	abilities.Appender
	abilities.ColumnMatcher
} = (*appender)(nil)

// unchanged has the methods of a [Target] that do not depend on where the rows are.
type unchanged interface {
	replica.CaseFolder
	replica.DatabaseIdentifier
	replica.OriginalKeeper
	Traits() replica.Traits
	TableName(replica.Name) replica.Name
	ColumnName(string) string

	Close(context.Context) error
}

func newAppender(r *Target, methods unchanged) *appender { return &appender{methods, r} }

const addedPrefix = store.OwnPrefix + "add_"

// stagingFor returns the table that has the rows for one of the user's.
func stagingFor(t *replica.Table) *replica.Table {
	staged := *t
	staged.Name.Table, staged.IsStaged, staged.IsPrepared = addedPrefix+t.Name.Table, true, true
	return &staged
}

func stagingStep(s *replica.Step) *replica.Step {
	staged := *s
	staged.Table, staged.From = stagingFor(s.Table), nil
	return &staged
}

// ColumnType returns only the limit that holds whatever type the user's column has, and only if the engine may replace values.
// The staging table refuses all else that does not fit.
func (a *appender) ColumnType(c replica.Column) (string, table.Limits) {
	native, limits := a.target.ColumnType(c)
	return native, table.Limits{NoNULCharacters: limits.NoNULCharacters && a.target.AllowsReplaced}
}

func (a *appender) Inspect(ctx context.Context, name replica.Name) (exists bool, _ replica.State, _ error) {
	r, staged := a.target, stagingFor(&replica.Table{Name: name})
	_, state, err := r.Inspect(ctx, staged.Name)
	if err != nil || state.Revision == 0 {
		return false, state, err
	}

	description, err := r.DB.Describe(ctx, r.DB, r.NameOf(staged))
	return description != nil, state, r.Explain(err)
}

// Create also replaces the staging table of an earlier copy. It stores the state between dropping that and creating the new
// one, since MySQL commits each of those steps. So nobody finds the rows of one copy with the state of another.
func (a *appender) Create(ctx context.Context, s *replica.Step) error {
	r, step := a.target, stagingStep(s)
	m, err := a.match(ctx, s.Table)
	if err != nil {
		return err
	}
	create, err := m.createStaging(ctx)
	if err := cmp.Or(err, r.Dialect.PrepareNamespaceOnce(ctx, s.Table.Name)); err != nil {
		return err
	}

	return r.InTransaction(ctx, func(tx *batches.Transaction) error {
		for _, run := range []func() error{
			func() error { return r.PrepareNamespace(ctx, tx, step.Table.Name) },
			func() error { return r.CheckRevision(ctx, tx, step.Table.Name, step.State) },
			func() error { return tx.ExecAll(ctx, "DROP TABLE IF EXISTS "+r.Quoted(step.Table)) },
			func() error { return r.ForgetRanges(ctx, tx, step.Table.Name) },
			func() error { return r.StoreState(ctx, tx, step) },
			func() error { return tx.ExecAll(ctx, create...) },
		} {
			if err := run(); err != nil {
				return err
			}
		}
		return nil
	})
}

func (a *appender) Stage(ctx context.Context, s *replica.Step) error { return a.Create(ctx, s) }
func (a *appender) Swap(ctx context.Context, s *replica.Step) error  { return a.Write(ctx, s, nil) }

func (a *appender) Write(ctx context.Context, s *replica.Step, all []*replica.Batch) error {
	return a.target.WriteOnce(ctx, stagingStep(s), all)
}

func (a *appender) OpenRanges(ctx context.Context, l *replica.Load) (replica.RangeWriter, error) {
	staged := *l
	staged.Table = stagingFor(l.Table)
	return a.target.OpenRanges(ctx, &staged)
}

func (a *appender) EndRanges(ctx context.Context, s *replica.Step, isLast bool) error {
	return a.target.EndRanges(ctx, stagingStep(s), isLast)
}

var errSourceChanged = &replica.BlockedError{
	Err: errors.New("the source's table has changed during the copy, or differs between its servers. Copy from one at a time"),
}

func (*appender) Alter(context.Context, *replica.Step) error        { return errSourceChanged }
func (*appender) Truncate(context.Context, *replica.Step) error     { return errSourceChanged }
func (*appender) Rename(context.Context, *replica.Step) error       { return errSourceChanged }
func (*appender) Sweep(context.Context, *replica.Step, int64) error { return errSourceChanged }

func (*appender) Find(context.Context, *replica.Table, map[string]int) (map[string][]int64, error) {
	return nil, errSourceChanged
}

// ListTables returns the user's tables for which rows are staged.
func (a *appender) ListTables(ctx context.Context) (names []replica.Name, _ error) {
	all, err := a.target.ListTables(ctx)
	for _, name := range all {
		if own, isAdded := strings.CutPrefix(name.Table, addedPrefix); isAdded {
			names = append(names, replica.Name{Namespace: name.Namespace, Table: own})
		}
	}
	return names, err
}

// Validate finds nothing missing, since the tables keep their definitions.
func (*appender) Validate(context.Context, []*replica.Table) ([]tablescan.SchemaGap, error) {
	return nil, nil
}

// AddDeferred has nothing to add, for the same reason.
func (*appender) AddDeferred(context.Context, []*replica.Table) ([]tablescan.SchemaGap, error) {
	return nil, nil
}

// Tidy leaves the user's tables alone.
func (*appender) Tidy(context.Context, replica.OwnTables) ([]tablescan.SchemaGap, error) {
	return nil, nil
}

// SetSequences leaves the user's sequences alone.
func (*appender) SetSequences(context.Context, []*replica.Table, []tablescan.Sequence) error {
	return nil
}

// HandOver drops the staging tables and their states.
func (a *appender) HandOver(ctx context.Context, tables []*replica.Table) error {
	var staged []*replica.Table
	for _, t := range tables {
		staged = append(staged, stagingFor(&replica.Table{Name: t.Name}))
	}
	return a.target.EndCopy(ctx, staged)
}
