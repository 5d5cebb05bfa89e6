// Package cutover hands replicas over to an application. It completes their constraints and sequences, removes the columns and
// states that the pipeline has added, and leaves marks that keep all pipelines away. Each step can be repeated.
package cutover

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connectors/jdbc/internal/batches"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/fullschema"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/objects"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/store"
)

// Finisher implements [replica.Finisher] and [replica.CutoverMarker].
type Finisher struct {
	*store.Store
	*objects.Keeper
	full *fullschema.Manager
}

// NewFinisher returns the finisher for a store.
func NewFinisher(s *store.Store, full *fullschema.Manager) *Finisher {
	f := &Finisher{Store: s, full: full}
	f.Keeper = objects.NewKeeper(s, full, f)
	return f
}

// ListTables implements [replica.Finisher].
func (f *Finisher) ListTables(ctx context.Context) (all []replica.Name, _ error) {
	namespaces, err := f.namespacesWithStates(ctx)
	if err != nil {
		return nil, f.Explain(fmt.Errorf("looking for the tables of pipelines: %w", err))
	}

	for _, namespace := range namespaces {
		names, err := f.namesWithStates(ctx, f.DB, namespace)
		if err != nil && !store.LacksPrivilege(err) { // that is the namespace of another user's pipeline
			return nil, f.Explain(err)
		}
		all = append(all, names...)
	}
	return all, nil
}

// namespacesWithStates returns the namespaces that have a table of states. They are empty where names of tables have none.
func (f *Finisher) namespacesWithStates(ctx context.Context) ([]string, error) {
	const tables = " FROM information_schema.tables WHERE table_name = '" + store.OwnPrefix + "tables'"
	query := "SELECT table_schema" + tables
	switch d := f.DB.Dialect; {
	case d == sqldb.SQLite:
		query = "SELECT '' FROM sqlite_schema WHERE name = '" + store.OwnPrefix + "tables'"
	case d.IsMySQL() && f.DB.Database() != "":
		query = "SELECT ''" + tables + " AND table_schema = DATABASE()"
	}

	rows, err := sqldb.Texts(ctx, f.DB, query)
	return slices.Concat(rows...), err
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

// Validate implements [replica.Finisher].
func (f *Finisher) Validate(ctx context.Context, tables []*replica.Table) ([]tablescan.SchemaGap, error) {
	gaps, err := f.full.FinishConstraints(ctx, tables)
	if err != nil {
		return nil, err
	}
	return gaps, f.checkKeptKeys(ctx, tables)
}

// SetSequences implements [replica.Finisher].
func (f *Finisher) SetSequences(ctx context.Context, tables []*replica.Table, values []tablescan.Sequence) error {
	return f.full.SetSequences(ctx, tables, values)
}

// AddDeferred implements [replica.Finisher].
func (f *Finisher) AddDeferred(ctx context.Context, tables []*replica.Table) ([]tablescan.SchemaGap, error) {
	return f.full.AddDeferred(ctx, tables)
}

// HandOver implements [replica.Finisher].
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
	err := f.EachGrouped(ctx, len(tables), func(ctx context.Context, i int) error {
		if err := f.dropOwnObjects(ctx, tables[i]); err != nil {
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

// dropOwnObjects removes the columns that the sink has added to a table, and the tables that an interrupted step has left.
func (f *Finisher) dropOwnObjects(ctx context.Context, t *replica.Table) error {
	d := f.DB.Dialect
	var own []string
	for _, c := range t.Columns {
		if c.Role != "" {
			own = append(own, c.Name)
		}
	}
	if len(own) > 0 && d == sqldb.SQLite {
		if err := f.full.DropColumnsInSQLite(ctx, t, own); err != nil {
			return err
		}
	}

	return f.InTransaction(ctx, func(tx *batches.Transaction) error {
		for _, purpose := range []string{"new", "old", "ref"} {
			if err := tx.ExecAll(ctx, "DROP TABLE IF EXISTS "+d.QuoteTable(f.OwnName(purpose, t.Name))); err != nil {
				return err
			}
		}
		if len(own) == 0 || d == sqldb.SQLite {
			return nil
		}

		present, err := f.Describe(ctx, tx, f.NameOf(t))
		if err != nil {
			return err
		}
		key, err := f.findKeptKey(ctx, tx, t)
		if err != nil {
			return err
		}

		var clauses []string
		for _, name := range own {
			switch {
			case present.Columns[name] == nil:
			case key == nil || name != key.column:
				clauses = append(clauses, "DROP COLUMN "+d.Quote(name))
			case key.counter == "": // otherwise Validate has refused the table, unless the source has dropped it
				clauses = append(clauses, "MODIFY "+key.definition(d))
			}
		}
		if len(clauses) == 0 {
			return nil
		}
		return tx.ExecAll(ctx, "ALTER TABLE "+f.Quoted(t)+" "+strings.Join(clauses, ", "))
	})
}

// dropStates removes the states of some tables in a namespace. If no other table has one, it drops the table of states.
func (f *Finisher) dropStates(ctx context.Context, tx *batches.Transaction, namespace string, names []replica.Name) error {
	states := f.StateTable(replica.Name{Namespace: namespace})
	if f.DB.Dialect == sqldb.PostgreSQL { // another pipeline may be about to add one
		if err := tx.ExecAll(ctx, "LOCK TABLE "+states); err != nil {
			return err
		}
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
