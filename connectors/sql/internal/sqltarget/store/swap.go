package store

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/catalog"
	"github.com/penstockio/penstock/connectors/sql/internal/cells"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/dialect"
	"github.com/penstockio/penstock/connectors/sql/internal/statements"
)

// This file has the parts of a swap that are the same in all databases. Each dialect puts them together in its own
// swap.go.

// NewSwap returns the swap of a step.
func (s *Store) NewSwap(tx *batches.Transaction, step *replica.Step) *dialect.Swap {
	return &dialect.Swap{Step: step, Tx: tx, Live: s.Quoted(step.Table), Staged: s.QuoteTable(s.OwnName("new", step.Table.Name))}
}

// DescribeStaged describes the staging table of a swap.
func (s *Store) DescribeStaged(ctx context.Context, w *dialect.Swap) (*catalog.Table, error) {
	return s.Describe(ctx, w.Tx, s.OwnName("new", w.Table.Name))
}

// RowCopy has the parts of the statements that copy the rows of a staging table. All names are in quotes.
type RowCopy struct {
	Present *catalog.Table
	Own     []*cells.Column // see ownColumns

	Insert      string   // copies all rows n of the staging table. Joins and conditions may be appended to it
	Key         []string // of the table
	KeyMatches  []string // the conditions for a row n with the key of a row t
	Assignments []string // of an upsert
	Guards      []string // the conditions of an upsert for the identity columns, which it can't assign

	into, from []string // the columns of the table, and their values for a row n
}

// NewRowCopy returns the parts of the statements for a table that has all columns of its staging table.
func (s *Store) NewRowCopy(ctx context.Context, w *dialect.Swap) (c RowCopy, err error) {
	if c.Present, err = s.Describe(ctx, w.Tx, s.NameOf(w.Table)); err != nil {
		return c, err
	}

	for _, column := range w.Table.Columns {
		if LacksColumn(w.Table, column) {
			continue
		}
		to := c.Present.Description.Column(column.Name)
		if to == nil {
			return c, fmt.Errorf("%w: somebody has removed its column %s", replica.ErrNeedsLoad, column.Name)
		}

		name, stagedName := s.Quote(to.Name), s.Quote(column.Name)
		switch {
		case to.IsGenerated:
			continue
		case column.IsKey:
			c.Key, c.KeyMatches = append(c.Key, name), append(c.KeyMatches, "n."+stagedName+" = t."+name)
			present := c.Present.Columns[to.Name]
			if mayBeSimilar := w.Table.IsPrepared && present.HoldsText(); mayBeSimilar || present.HasSpellings(s.DB.Dialect) {
				c.Assignments = append(c.Assignments, name+" = excluded."+name)
			}
		case to.IsAlwaysIdentity:
			c.Guards = append(c.Guards, statements.SameIdentity(to.Name, w.Live+"."+name, "excluded."+name))
		default:
			c.Assignments = append(c.Assignments, name+" = excluded."+name)
		}
		c.into, c.from = append(c.into, name), append(c.from, "n."+stagedName)
	}

	c.Insert = s.insertStaged(w, c.into, c.from)
	c.Own, err = s.ownColumns(ctx, w, c.Present)
	return c, err
}

func (s *Store) insertStaged(w *dialect.Swap, into, from []string) string {
	return s.Dialect.InsertAll(w.Live, strings.Join(into, ", ")) + " SELECT " + strings.Join(from, ", ") + " FROM " + w.Staged + " n"
}

// KeepsOwnColumns reports whether a swap keeps the values in a user's own columns of a table that the sink has created. That takes
// the same key.
func (s *Store) KeepsOwnColumns(step *replica.Step) bool {
	from, to := step.From, step.Table
	if !s.Dialect.CanKeepOwnColumns() || s.IsCopy || from == nil || from.IsFull || to.IsFull || to.ColumnWith(replica.RoleID) != nil {
		return false
	}
	return slices.EqualFunc(from.Key, to.Key, func(i, j int) bool {
		return from.Columns[i].Name == to.Columns[j].Name && from.Columns[i].Native == to.Columns[j].Native
	})
}

// ownColumns returns the columns of a table whose values only the user has, such as notes or a surrogate key.
// A column that this load removes from the replica is not among them, since a rule may have excluded it to hide its
// values. Nor is a column that tells when its row was last written.
func (s *Store) ownColumns(ctx context.Context, w *dialect.Swap, present *catalog.Table) (own []*cells.Column, _ error) {
	isKept := w.Table.IsPrepared || s.KeepsOwnColumns(w.Step)
	if !isKept || w.Table.ColumnWith(replica.RoleID) != nil { // row numbers change with each load
		return nil, nil
	}

	others, err := s.Dialect.SelfUpdatingColumns(ctx, w.Tx, present.Name)
	for _, c := range slices.Concat(w.Table.Columns, cmp.Or(w.From, &replica.Table{}).Columns) {
		if found := present.Description.Column(c.Name); found != nil {
			others = append(others, found.Name)
		}
	}

	for _, name := range WritableColumns(present.Description) {
		if !slices.Contains(others, name) {
			own = append(own, present.Columns[name])
		}
	}
	return own, err
}

// Replacement has the statements that replace all rows of a table, in the order Create, Save, Delete, Inserts, Drop.
//
// No load can restore the values in a user's own columns. So they are saved in another table, and given back to the
// rows that have the same key. Updating the rows in place would fail if two of them exchange the values of a unique index.
type Replacement struct {
	Saved        string   // the quoted name of that other table; empty if there are no such columns
	Create, Save []string // only if there is one
	Delete       string
	Inserts      []string // with Saved, the first is for the rows that were there, and the second for the new rows
	Drop         []string // with the staging table
}

// Rows returns the statements that have to be atomic.
func (r Replacement) Rows() []string { return slices.Concat(r.Save, []string{r.Delete}, r.Inserts) }

// NewReplacement returns the statements that replace all rows.
func (s *Store) NewReplacement(ctx context.Context, w *dialect.Swap, c RowCopy) (Replacement, error) {
	r := Replacement{Delete: "DELETE FROM " + w.Live, Inserts: []string{c.Insert}, Drop: []string{"DROP TABLE " + w.Staged}}
	if len(c.Own) == 0 {
		return r, nil
	}

	saved, err := s.savedTable(ctx, w, c)
	if err != nil {
		return r, err
	}
	r.Saved = s.Quoted(saved)
	r.Create = slices.Insert(s.Dialect.CreateTable(saved), 0, "DROP TABLE IF EXISTS "+r.Saved)
	r.Drop = slices.Insert(r.Drop, 0, "DROP TABLE "+r.Saved)

	own := catalog.NamesOf(c.Own)
	columns := strings.Join(append(slices.Clip(c.Key), s.ListOf("", own)), ", ")
	hasKey := strings.Join(c.Key, " IS NOT NULL AND ") + " IS NOT NULL" // a unique index allows null in the key
	r.Save = []string{"INSERT INTO " + r.Saved + " (" + columns + ") SELECT " + columns + " FROM " + w.Live + " WHERE " + hasKey}

	join := " JOIN " + r.Saved + " t ON " + strings.Join(c.KeyMatches, " AND ")
	insertKept := s.insertStaged(w, append(slices.Clip(c.into), s.ListOf("", own)), append(slices.Clip(c.from), s.ListOf("t.", own)))
	r.Inserts = []string{insertKept + join, c.Insert + " LEFT" + join + " WHERE t." + c.Key[0] + " IS NULL"}
	return r, nil
}

// ReplacementOf is NewRowCopy followed by NewReplacement.
func (s *Store) ReplacementOf(ctx context.Context, w *dialect.Swap) (Replacement, error) {
	c, err := s.NewRowCopy(ctx, w)
	if err != nil {
		return Replacement{}, err
	}
	return s.NewReplacement(ctx, w, c)
}

// savedTable returns a table with the key of a prepared table and the user's own columns.
func (s *Store) savedTable(ctx context.Context, w *dialect.Swap, c RowCopy) (*replica.Table, error) {
	collations, err := s.Dialect.Collations(ctx, w.Tx, c.Present.Name)
	saved := &replica.Table{Name: replica.Name{Namespace: w.Table.Name.Namespace, Table: s.OwnName("old", w.Table.Name).Table}}

	for _, column := range w.Table.Columns {
		if column.IsKey {
			key := c.Present.Columns[c.Present.Description.Column(column.Name).Name]
			saved.Key = append(saved.Key, len(saved.Columns))
			saved.Columns = append(saved.Columns, replica.Column{Name: key.Name, Native: s.Dialect.TypeLike(key, collations), IsKey: true})
		}
	}
	for _, own := range c.Own {
		saved.Columns = append(saved.Columns, replica.Column{Name: own.Name, Native: s.Dialect.TypeLike(own, collations)})
	}
	return saved, err
}

// RejectingRows turns the error of a swap into a rejection if the table has refused a row. A foreign key is no reason
// for that, since the other table may yet follow.
func (s *Store) RejectingRows(err error) error {
	if class := sqldb.Classify(err); (class == sqldb.BadValue || class == sqldb.Constraint) && s.explainForeignKey(err) == nil {
		return table.Reject(err)
	}
	return err
}

// RestoreObjects runs the statements that create a user's indexes and triggers again. It ignores the server's refusals,
// so that an object goes with a column which it needs.
func RestoreObjects(ctx context.Context, tx *batches.Transaction, statements []string) error {
	for _, statement := range statements {
		err := tx.ExecAll(ctx, statement)
		if class := sqldb.Classify(err); class == sqldb.Away || class == sqldb.Conflict || ctx.Err() != nil {
			return err
		}
	}
	return nil
}

// DropIfStaged drops each of some foreign keys if its table has a staging table. Each link has the namespace, the table
// and the name of a key, and clause is the part of ALTER TABLE that precedes that name.
func (s *Store) DropIfStaged(ctx context.Context, tx *batches.Transaction, links [][]string, clause string) error {
	for _, link := range links {
		child := replica.Name{Namespace: link[0], Table: link[1]}
		staged, err := s.DB.Describe(ctx, tx, s.OwnName("new", child))
		if staged != nil {
			err = tx.ExecAll(ctx, "ALTER TABLE "+s.QuoteTable(s.SQLName(child))+" "+clause+" "+s.Quote(link[2]))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// DefineScope runs the step of a swap with a scope. replace runs in its transaction, before the state is stored.
func (s *Store) DefineScope(ctx context.Context, w *dialect.Swap, replace func(RowCopy) error) error {
	return s.Define(ctx, w.Step, func(tx *batches.Transaction) error {
		w.Tx = tx
		c, err := s.NewRowCopy(ctx, w)
		if err == nil {
			err = replace(c)
		}
		if class := sqldb.Classify(err); class == sqldb.BadValue || class == sqldb.Constraint {
			return table.Reject(err)
		}
		return err
	})
}

// ErrOwnColumns says that deleting the rows of a scope would lose the values in a user's own columns.
var ErrOwnColumns = fmt.Errorf("%w: a user has added columns to it", replica.ErrNeedsLoad)

// DeleteScope returns the statement that deletes the rows in the scope of a swap.
func (s *Store) DeleteScope(w *dialect.Swap) string {
	return "DELETE FROM " + w.Live + " WHERE " + s.InScope(w.Table, w.Scope, "")
}

// InScope returns the condition for the rows of a table in a scope. The names of its columns get a prefix.
func (s *Store) InScope(t *replica.Table, scope *replica.Scope, prefix string) string {
	var conditions, shards []string
	for _, shard := range scope.Shards {
		shards = append(shards, cells.Literal(s.DB.Dialect, t.Columns[0].Type, shard))
	}
	if len(shards) > 0 {
		conditions = append(conditions, s.Dialect.InShards(prefix+s.Quote(t.Columns[0].Name), "("+strings.Join(shards, ", ")+")"))
	}

	if scope.Column >= 0 {
		c := t.Columns[scope.Column]
		conditions = append(conditions, s.Dialect.InSpans(prefix+s.Quote(c.Name), c, scope))
	}
	return strings.Join(conditions, " AND ")
}

// AndInScope returns what limits a condition to the scope of a step, or "" if that has none.
func (s *Store) AndInScope(step *replica.Step, prefix string) string {
	if step.Scope == nil {
		return ""
	}
	return " AND " + s.InScope(step.Table, step.Scope, prefix)
}
