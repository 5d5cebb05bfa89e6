package fullschema

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/dialect"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/fullschema/ddl"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/store"
)

// No statement can write a generated column, so the target computes it. In MySQL that can go wrong in two ways, because the
// result depends on the session that has written the source's row. In both cases the replica gets an ordinary column with the
// source's values.
//
// An expression may give another value, for example in another time zone. The design knows such expressions, and defers them
// to the cutover, which adds an expression only if it gives the stored values. Or an expression may fail under the sink's
// strict sql_mode. That shows only when a row arrives, so the table is then loaded again without the expression.

var (
	errOtherValues = errors.New("it would change the values of some rows, which were computed in another time zone than UTC " +
		"or in another locale. The column has the source's values. After the cutover, add the expression in a session with the " +
		"application's settings")

	errUncomputable = errors.New("an expression of the table fails for a row that the source has accepted under another " +
		"sql_mode. The column has the source's values. After the cutover, add the expression in a session with that mode")
)

// tryGeneration reports whether an expression gives the values that its column has. If not, it notes a refusal.
func (r *reconciler) tryGeneration(ctx context.Context, o ddl.Object) (keepsValues bool, _ error) {
	differing := "FROM " + r.Quoted(r.table) + " WHERE " + ddl.DiffersFromExpression(o, r.present.Columns[o.Name])
	cause, err := store.Attempt(ctx, r.InDDLTransaction, func(tx *batches.Transaction) error {
		differs, err := sqldb.HasRows(ctx, tx, differing)
		if differs {
			return errOtherValues
		}
		return err
	})
	if cause != nil {
		r.refusals = append(r.refusals, refusalOf(o, cause))
	}
	return cause == nil && err == nil, err
}

// addGeneration makes a column generated, unless that would change a value.
func (r *reconciler) addGeneration(ctx context.Context, o ddl.Object) error {
	if r.present.IsGenerated(o.Name) {
		return nil
	}
	if keepsValues, err := r.tryGeneration(ctx, o); !keepsValues {
		return err
	}
	return r.addSeparately(ctx, []ddl.Object{o})
}

// noteRecomputed names the columns that have a deferred expression already, as those from earlier releases do.
func (r *reconciler) noteRecomputed(design *ddl.Design) {
	const reason = "the target computes the column in UTC, and the source may have used another time zone. A resync copies the values"
	design.Objects = slices.DeleteFunc(design.Objects, func(o ddl.Object) bool {
		isComputed := o.Kind == ddl.Generation && r.present.IsGenerated(o.Name)
		if isComputed {
			design.Omitted = append(design.Omitted, tablestream.Omission{Object: "the stored values of column " + o.Name, Reason: reason})
		}
		return isComputed
	})
}

// UnlessUncomputable returns the error of a step that has written rows. If an expression has caused it, the table needs a
// load, in which it does without that expression. The server does not always name the column, and then all expressions go.
func (m *Manager) UnlessUncomputable(ctx context.Context, t *replica.Table, cause error) error {
	if !t.IsFull || t.Layout == "" || cause == nil || m.Dialect.CauseOf(cause) != dialect.MaybeExpression {
		return cause
	}
	present, err := m.DB.Describe(ctx, m.DB, m.NameOf(t))
	if present == nil {
		return cmp.Or(m.Explain(err), cause)
	}

	suspects := slices.DeleteFunc(slices.Clone(present.Columns), func(c sqldb.Column) bool { return !isAboutColumn(cause, c.Name) })
	if len(suspects) == 0 {
		suspects = present.Columns
	}
	var names []string
	for _, c := range suspects {
		if c.IsGenerated && c.Name != store.KeyHashColumn {
			names = append(names, c.Name)
		}
	}
	if len(names) == 0 {
		return cause
	}

	err = m.InSeparateTransaction(ctx, func(tx *batches.Transaction) error {
		record, err := m.ReadRecord(ctx, tx, t.Name)
		if err != nil {
			return err
		}
		record.Uncomputed = slices.Compact(slices.Sorted(slices.Values(slices.Concat(record.Uncomputed, names))))
		return m.writeRecord(ctx, tx, t.Name, *record)
	})
	return cmp.Or(err, fmt.Errorf("%w: the target can't compute column %s for a row", replica.ErrNeedsLoad, strings.Join(names, " or ")))
}

// isAboutColumn reports whether an error says that a column has refused a value.
func isAboutColumn(err error, name string) bool {
	return strings.Contains(err.Error(), "olumn '"+name+"'") || strings.Contains(err.Error(), ".`"+name+"` at row")
}
