package sqltarget

import (
	"context"
	"fmt"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/jdbc/internal/batches"
	"github.com/penstockio/penstock/connectors/jdbc/internal/cells"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
)

// inScope returns the condition for the rows of a table in a scope. The names of its columns get a prefix.
func (r *Target) inScope(t *replica.Table, scope *replica.Scope, prefix string) string {
	d := r.DB.Dialect
	var conditions []string
	if len(scope.Shards) > 0 {
		var shards []string
		for _, shard := range scope.Shards {
			shards = append(shards, cells.Literal(d, t.Columns[0].Type, shard))
		}
		name, list := prefix+d.Quote(t.Columns[0].Name), " IN ("+strings.Join(shards, ", ")+")"
		if conditions = append(conditions, name+list); d.IsMySQL() { // its collation may ignore case
			conditions = append(conditions, "CAST(CONVERT("+name+" USING utf8mb4) AS BINARY)"+list)
		}
	}

	if scope.Column >= 0 {
		dialect, value := "", prefix+d.Quote(t.Columns[scope.Column].Name)
		switch {
		case d == sqldb.PostgreSQL:
			dialect = tablestream.PostgreSQL
		case d.IsMySQL() && strings.HasPrefix(strings.ToUpper(t.Columns[scope.Column].Native), "TIMESTAMP"):
			scope = scope.WithinTimestamp()
		case d == sqldb.SQLite && scope.Type.Kind.HasDate():
			value = "replace(" + value + ", 'T', ' ')"
		case d == sqldb.SQLite && scope.Type.Kind == table.Decimal:
			value = "CAST(" + value + " AS INTEGER)"
		}
		conditions = append(conditions, scope.Condition(dialect, value))
	}
	return strings.Join(conditions, " AND ")
}

// andInScope returns what limits a condition to the scope of a step, or "" if that has none.
func (r *Target) andInScope(s *replica.Step, prefix string) string {
	if s.Scope == nil {
		return ""
	}
	return " AND " + r.inScope(s.Table, s.Scope, prefix)
}

// swapScope replaces the rows of a scope in one transaction. The table keeps its indexes and constraints.
func (r *Target) swapScope(ctx context.Context, step *replica.Step) error {
	s := swap{Target: r, Step: step, live: r.Quoted(step.Table), staged: r.DB.Dialect.QuoteTable(r.OwnName("new", step.Table.Name))}
	err := r.Define(ctx, step, func(tx *batches.Transaction) error {
		s.tx = tx
		err := s.replaceScope(ctx)
		switch class := sqldb.Classify(err); {
		case err == nil && !r.DB.Dialect.IsMySQL():
			return tx.ExecAll(ctx, "DROP TABLE "+s.staged)
		case class == sqldb.BadValue || class == sqldb.Constraint:
			return table.Reject(err)
		}
		return err
	})

	if err == nil && r.DB.Dialect.IsMySQL() { // that would have committed the rows without the state
		_, _ = r.DB.ExecContext(ctx, "DROP TABLE "+s.staged) // the next resync drops it otherwise
	}
	return r.full.UnlessViolation(step.Table, err)
}

func (s swap) replaceScope(ctx context.Context) error {
	present, err := s.Describe(ctx, s.tx, s.NameOf(s.Table))
	if err != nil {
		return err
	}
	c, err := s.planCopy(present)
	if err != nil {
		return err
	}
	found, err := s.findReferences(ctx, s.tx, s.Table)
	if err != nil {
		return err
	}
	own, err := s.ownColumns(ctx, present)
	if err != nil {
		return err
	}

	canMerge := s.DB.Dialect == sqldb.PostgreSQL && len(present.Description.Key) == len(c.key) && !s.Table.IsFull
	switch {
	case canMerge:
		return s.mergeRows(ctx, c)
	case len(own) > 0:
		return fmt.Errorf("%w: a user has added columns to it", replica.ErrNeedsLoad)
	case found.inUse != nil:
		return fmt.Errorf("%w: %s refers to its rows", replica.ErrNeedsLoad, found.inUse)
	}
	return s.withoutForeignKeys(ctx, s.tx, "DELETE FROM "+s.live+" WHERE "+s.inScope(s.Table, s.Scope, ""), s.insert(c))
}

// ScanScope implements [replica.ScopeScanner].
func (r *Target) ScanScope(
	ctx context.Context, t *replica.Table, columns []replica.Column, scope *replica.Scope, emit func(*tablescan.Row) error,
) error {
	where := " WHERE " + r.inScope(t, scope, "") + " OR " + r.DB.Dialect.Quote(t.Columns[scope.Columns()[0]].Name) + " IS NULL"
	isKeyRange := len(t.Key) > 0 && scope.Column == t.Key[0]
	return r.scan(ctx, t, columns, rowChoice{func([]replica.Column) string { return where }, isKeyRange}, emit)
}
