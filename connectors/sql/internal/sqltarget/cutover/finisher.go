// Package cutover hands replicas over to an application. It completes their constraints and sequences, removes the columns and
// states that the pipeline has added, and leaves marks that keep all pipelines away. Each step can be repeated.
package cutover

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/fullschema"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/store"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/wholedb"
)

// Finisher implements [replica.CutoverTarget] and [replica.CutoverMarker].
type Finisher struct {
	*store.Store
	*wholedb.Keeper
	full *fullschema.Manager
}

// NewFinisher returns the finisher for a store.
func NewFinisher(s *store.Store, full *fullschema.Manager) *Finisher {
	f := &Finisher{Store: s, full: full}
	f.Keeper = wholedb.NewKeeper(s, f)
	return f
}

// ListTables implements [replica.CutoverTarget].
func (f *Finisher) ListTables(ctx context.Context) (all []replica.Name, _ error) {
	namespaces, err := f.Dialect.NamespacesWith(ctx, store.OwnPrefix+"tables")
	if err != nil {
		return nil, f.Explain(fmt.Errorf("looking for the tables of pipelines: %w", err))
	}

	for _, namespace := range namespaces {
		names, err := f.namesWithStates(ctx, f.DB, namespace)
		if err != nil && !f.LacksPrivilege(err) { // that is the namespace of another user's pipeline
			return nil, f.Explain(err)
		}
		all = append(all, names...)
	}
	return all, nil
}

// namesWithStates returns the tables that have a state in a namespace. The other rows of the table of states have the revision 0.
func (f *Finisher) namesWithStates(ctx context.Context, q sqldb.Querier, namespace string) (names []replica.Name, _ error) {
	states := f.StateTable(replica.Name{Namespace: namespace})
	rows, err := sqldb.Texts(ctx, q, "SELECT name FROM "+states+" WHERE revision > 0 ORDER BY name")
	for _, row := range rows {
		names = append(names, replica.Name{Namespace: namespace, Table: row[0]})
	}
	return names, err
}

// Validate implements [replica.CutoverTarget].
func (f *Finisher) Validate(ctx context.Context, tables []*replica.Table) ([]tablescan.SchemaGap, error) {
	gaps, err := f.full.FinishConstraints(ctx, tables)
	if err != nil {
		return nil, err
	}

	for _, t := range tables {
		if err := f.Dialect.CheckHandOver(ctx, t); err != nil {
			return gaps, err
		}
	}
	return gaps, nil
}

// SetSequences implements [replica.CutoverTarget].
func (f *Finisher) SetSequences(ctx context.Context, tables []*replica.Table, values []tablescan.Sequence) error {
	return f.full.SetSequences(ctx, tables, values)
}

// AddDeferred implements [replica.CutoverTarget].
func (f *Finisher) AddDeferred(ctx context.Context, tables []*replica.Table) ([]tablescan.SchemaGap, error) {
	return f.full.AddDeferred(ctx, tables)
}

// HandOver implements [replica.CutoverTarget].
func (f *Finisher) HandOver(ctx context.Context, tables []*replica.Table) error {
	if err := f.inEachNamespace(ctx, tables, f.markCutover); err != nil {
		return fmt.Errorf("marking the tables as the application's: %w", err)
	}
	return f.release(ctx, tables)
}

type namespaceStep func(ctx context.Context, tx *batches.Transaction, namespace string, names []replica.Name) error

// inEachNamespace runs a step in one transaction for each namespace of some tables.
func (f *Finisher) inEachNamespace(ctx context.Context, tables []*replica.Table, step namespaceStep) error {
	names := map[string][]replica.Name{}
	for _, t := range tables {
		names[t.Name.Namespace] = append(names[t.Name.Namespace], t.Name)
	}

	namespaces := slices.Sorted(maps.Keys(names))
	return f.EachOverlapped(ctx, len(namespaces), func(ctx context.Context, i int) error {
		return f.InTransaction(ctx, func(tx *batches.Transaction) error {
			return step(ctx, tx, namespaces[i], names[namespaces[i]])
		})
	})
}

// release removes the columns, staging tables and states that the pipeline has added for some tables.
func (f *Finisher) release(ctx context.Context, tables []*replica.Table) error {
	err := f.Dialect.EachGrouped(ctx, len(tables), func(ctx context.Context, i int) error {
		if err := f.Dialect.DropOwnObjects(ctx, tables[i]); err != nil {
			return fmt.Errorf("removing Penstock's columns from table %s: %w", tables[i].Name, err)
		}
		return nil
	})
	if err != nil {
		return err
	}

	if err := f.inEachNamespace(ctx, tables, f.dropStates); err != nil {
		return fmt.Errorf("removing the states of the tables: %w", err)
	}
	return nil
}

// dropStates removes the states of some tables in a namespace. If no other table has one, it drops the table of states.
func (f *Finisher) dropStates(ctx context.Context, tx *batches.Transaction, namespace string, names []replica.Name) error {
	states := f.StateTable(replica.Name{Namespace: namespace})
	if err := f.Dialect.LockStates(ctx, tx, states); err != nil {
		return err
	}

	all, err := f.namesWithStates(ctx, tx, namespace)
	if err != nil {
		return err
	}
	if len(all) == len(names) {
		return tx.ExecAll(ctx, "DROP TABLE "+states)
	}

	for _, name := range names {
		if err := f.ForgetRanges(ctx, tx, name); err != nil {
			return err
		}
		if err := f.full.DeleteRecord(ctx, tx, name); err != nil {
			return err
		}
		if err := f.DeleteState(ctx, tx, name); err != nil {
			return err
		}
	}
	return nil
}

// EndCopy is like HandOver for the tables of a one-off copy. They get no marks, so that nothing of Penstock's stays.
func (f *Finisher) EndCopy(ctx context.Context, tables []*replica.Table) error {
	if err := f.release(ctx, tables); err != nil {
		return err
	}
	return f.Dialect.Checkpoint(ctx)
}

var _ replica.CutoverTarget = (*Finisher)(nil)

// Tidy implements [replica.CutoverTarget].
func (f *Finisher) Tidy(ctx context.Context, tables replica.OwnTables) ([]tablescan.SchemaGap, error) {
	if !f.HasFullSchema {
		return nil, nil
	}

	gaps, err := f.Dialect.RestoreNames(ctx, tables)
	if err != nil {
		return nil, err
	}

	command, size := f.Dialect.Analyzing(len(tables.Current))
	groups := slices.Collect(slices.Chunk(tables.Current, size))
	refused := make([][]tablescan.SchemaGap, len(groups))
	err = f.EachOverlapped(ctx, len(groups), func(ctx context.Context, i int) (err error) {
		refused[i], err = f.analyze(ctx, command, groups[i])
		return err
	})
	if err != nil {
		return nil, err
	}
	return append(gaps, slices.Concat(refused...)...), nil
}

// analyze gathers the statistics of some tables with one statement, or of each alone if that fails. It returns the refusals.
func (f *Finisher) analyze(ctx context.Context, command string, tables []*replica.Table) (gaps []tablescan.SchemaGap, _ error) {
	attempt := func(names ...string) (cause, err error) {
		return store.Attempt(ctx, f.InTransaction, func(tx *batches.Transaction) error {
			return tx.ExecAll(ctx, command+strings.Join(names, ", "))
		})
	}

	names := make([]string, len(tables))
	for i, t := range tables {
		names[i] = f.Quoted(t)
	}
	if len(tables) > 1 && errors.Join(attempt(names...)) == nil {
		return nil, nil
	}

	for i, t := range tables {
		cause, err := attempt(names[i])
		if err != nil {
			return nil, fmt.Errorf("analyzing table %s: %w", t.Name, err)
		}
		if cause != nil {
			gap := tablescan.SchemaGap{Table: t.Name}
			gap.Object, gap.Reason = "its statistics", "the server has refused ANALYZE"
			gaps = append(gaps, gap)
		}
	}
	return gaps, nil
}
