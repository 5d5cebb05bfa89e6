package sqltarget

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/jdbc/internal/batches"
	"github.com/penstockio/penstock/connectors/jdbc/internal/catalog"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/fullschema"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/store"
	"github.com/penstockio/penstock/connectors/jdbc/internal/statements"
)

// swap is the replacement of a table by its staging table.
type swap struct {
	*Target
	*replica.Step
	tx           *batches.Transaction
	schema       fullschema.Swap
	live, staged string // in quotes
	columns      int    // that the table has

	// alterations are those of the step whose old columns exist.
	alterations []replica.Alteration

	keptNotNull []string // the columns besides the key that stay NOT NULL, see keptconstraints.go
}

func (r *Target) Swap(ctx context.Context, step *replica.Step) error {
	if step.Scope != nil {
		return r.swapScope(ctx, step)
	}
	if r.IsCopy { // two swaps at once could drop the same foreign key
		r.swapping.Lock()
		defer r.swapping.Unlock()
	}

	record, err := r.full.ClearForSwap(ctx, step)
	if err != nil {
		return err
	}

	err = r.Define(ctx, step, func(tx *batches.Transaction) error {
		d := r.DB.Dialect
		present, err := r.Describe(ctx, tx, r.NameOf(step.Table))
		if err != nil {
			return err
		}
		if present.Description.IsView {
			return &replica.BlockedError{Err: fmt.Errorf("%s is a view, which can't be adopted. Drop it", present.Name)}
		}

		s := swap{Target: r, Step: step, tx: tx, schema: r.full.NewSwap(tx, step), columns: len(present.Columns)}
		s.live, s.staged = r.Quoted(step.Table), d.QuoteTable(r.OwnName("new", step.Table.Name))
		if step.From != nil {
			isGone := func(a replica.Alteration) bool { return a.From == nil || present.Columns[a.From.Name] == nil }
			s.alterations = slices.DeleteFunc(step.Alterations(), isGone)
		}

		if r.IsCopy {
			if err := s.clearForCopy(ctx, present); err != nil {
				return err
			}
		}
		if err := s.run(ctx, present, record); err != nil {
			return err
		}
		return s.schema.UpdateRecord(ctx, record)
	})
	return r.full.UnlessViolation(step.Table, err)
}

// run replaces the table. record is nil unless it has had the full schema, or gets that.
func (s swap) run(ctx context.Context, present *catalog.Table, record *fullschema.Record) error {
	if s.Table.IsPrepared {
		return s.swapPrepared(ctx)
	}
	copyRows := func() error { return s.copyRows(ctx, references{}) }
	if isSwapped, err := s.schema.ReplaceLayout(ctx, record, copyRows); isSwapped || err != nil {
		return err
	}

	switch d := s.DB.Dialect; {
	case d == sqldb.PostgreSQL:
		return s.swapInPostgreSQL(ctx, present)
	case d.IsMySQL():
		return s.swapInMySQL(ctx, present)
	}
	return s.renameInSQLite(ctx)
}

// replaceRows alters the table and copies the rows into it.
func (s swap) replaceRows(ctx context.Context) error {
	found, err := s.findReferences(ctx, s.tx, s.Table)
	if err != nil {
		return err
	}
	if found.inUse == nil {
		if err := s.tx.ExecAll(ctx, "DELETE FROM "+s.live); err != nil {
			return err
		}
	}

	if err := s.alterInPostgreSQL(ctx, found); err != nil && found.inUse != nil {
		return store.BlockedByForeignKey(found.inUse.String(), err)
	} else if err != nil {
		return err
	}
	if err := s.copyRows(ctx, found); err != nil || found.inUse == nil {
		return err
	}

	for _, name := range s.keptNotNull { // the rows have stayed, with null in the columns that have got other types
		if err := s.tx.ExecAll(ctx, "ALTER TABLE "+s.live+" ALTER COLUMN "+s.DB.Dialect.Quote(name)+" SET NOT NULL"); err != nil {
			return err
		}
	}
	return nil
}

// alterInPostgreSQL gives the table the columns and the key of its staging table. It has no rows unless others refer to them.
func (s swap) alterInPostgreSQL(ctx context.Context, found references) error {
	quote, alter := s.DB.Dialect.Quote, "ALTER TABLE "+s.live+" "
	var statements []string
	for _, a := range s.alterations {
		if a.To == nil {
			statements = append(statements, alter+"DROP COLUMN "+quote(a.From.Name))
		}
	}
	losesAllColumns := len(statements) == s.columns
	if err := s.tx.ExecAll(ctx, append(statements, s.renameColumns(s.Table, s.alterations)...)...); err != nil {
		return err
	}

	staged, err := s.Describe(ctx, s.tx, s.OwnName("new", s.Table.Name))
	if err != nil {
		return err
	}
	present := &catalog.Table{Description: &sqldb.Table{}}
	if !losesAllColumns { // describe would take it for a missing table
		if present, err = s.Describe(ctx, s.tx, s.NameOf(s.Table)); err != nil {
			return err
		}
	}
	if err := s.schema.UseExactTypes(ctx, present, staged); err != nil {
		return err
	}
	if statements, err = s.matchColumns(ctx, present, staged, found); err != nil {
		return err
	}
	return s.tx.ExecAll(ctx, statements...)
}

// rowCopy has the parts of the statements that copy the rows of a staging table. All names are in quotes.
type rowCopy struct {
	into        []string // the columns of the table
	from        []string // their values, for a row n of the staging table
	key         []string // of the table
	keyMatches  []string // the conditions for a row n of the staging table with the key of a row t
	assignments []string // of an upsert
	guards      []string // its conditions for the identity columns that it can't assign
}

// insert returns the statement that copies all rows. Joins and conditions may be appended to it.
func (s swap) insert(c rowCopy) string {
	format := "INSERT INTO %s (%s) SELECT %s FROM %s n"
	if s.DB.Dialect == sqldb.PostgreSQL {
		format = "INSERT INTO %s (%s) OVERRIDING SYSTEM VALUE SELECT %s FROM %s n"
	}
	return fmt.Sprintf(format, s.live, strings.Join(c.into, ", "), strings.Join(c.from, ", "), s.staged)
}

// planCopy returns the parts of the statements for a table that has all columns of its staging table.
func (s swap) planCopy(present *catalog.Table) (c rowCopy, _ error) {
	for _, column := range s.Table.Columns {
		if lacksColumn(s.Table, column) {
			continue
		}
		to := present.Description.Column(column.Name)
		if to == nil {
			return c, fmt.Errorf("%w: somebody has removed its column %s", replica.ErrNeedsLoad, column.Name)
		}

		name, stagedName := s.DB.Dialect.Quote(to.Name), s.DB.Dialect.Quote(column.Name)
		switch {
		case to.IsGenerated:
			continue
		case column.IsKey:
			c.key, c.keyMatches = append(c.key, name), append(c.keyMatches, "n."+stagedName+" = t."+name)
		case to.IsAlwaysIdentity:
			c.guards = append(c.guards, statements.SameIdentity(to.Name, s.live+"."+name, "excluded."+name))
		default:
			c.assignments = append(c.assignments, name+" = excluded."+name)
		}
		c.into, c.from = append(c.into, name), append(c.from, "n."+stagedName)
	}
	return c, nil
}

// copyRows replaces the rows of a table that has all columns of its staging table, and drops that.
func (s swap) copyRows(ctx context.Context, found references) error {
	present, err := s.Describe(ctx, s.tx, s.NameOf(s.Table))
	if err != nil {
		return err
	}

	c, err := s.planCopy(present)
	if err != nil {
		return err
	}

	own, err := s.ownColumns(ctx, present)
	switch {
	case err != nil:
	case found.inUse != nil:
		err = s.mergeRows(ctx, c)
	case len(own) > 0:
		err = s.replaceKeeping(ctx, c, present, own)
	default:
		err = s.runAtomically(ctx, "DELETE FROM "+s.live, s.insert(c))
	}

	switch class := sqldb.Classify(err); {
	case err == nil:
		return s.runDDL(ctx, "DROP TABLE "+s.staged)
	case (class == sqldb.BadValue || class == sqldb.Constraint) && store.ExplainForeignKey(err) == nil:
		return table.Reject(err)
	}
	return err
}

// runAtomically runs statements that replace rows. In MySQL, an earlier statement that defines a table has ended the transaction of
// the step. Without a new one, the table would be left empty if it refused a row.
func (s swap) runAtomically(ctx context.Context, statements ...string) error {
	if s.DB.Dialect.IsMySQL() && store.SharedTransactionOf(ctx) == nil {
		statements = slices.Insert(statements, 0, "START TRANSACTION")
	}
	return s.withoutForeignKeys(ctx, s.tx, statements...)
}

// matchColumns returns the statements that give a table of PostgreSQL the columns and the key of another. Columns that a user has
// added stay, and allow null.
func (s swap) matchColumns(ctx context.Context, present, staged *catalog.Table, found references) (statements []string, err error) {
	quote, alter := s.DB.Dialect.Quote, "ALTER TABLE "+s.live+" "
	if len(s.Table.Key) == 0 && found.inUse != nil {
		return nil, errors.New("its new rows have no key")
	}

	hasOtherKey := !slices.Equal(present.Description.Key, staged.Description.Key)
	if hasOtherKey {
		constraints, err := sqldb.Texts(ctx, s.tx, "SELECT conname FROM pg_constraint WHERE conrelid = $1::regclass AND contype = 'p'", s.live)
		if err != nil {
			return nil, err
		}
		for _, name := range constraints {
			statements = append(statements, alter+"DROP CONSTRAINT "+quote(name[0]))
		}
	}

	for _, c := range present.Description.Columns {
		stays := slices.Contains(staged.Description.Key, c.Name) || slices.Contains(s.keptNotNull, c.Name) && found.inUse == nil
		if !c.IsNullable && !c.IsAutoIncrement && !stays {
			statements = append(statements, alter+"ALTER COLUMN "+quote(c.Name)+" DROP NOT NULL")
		}
	}
	for _, c := range s.Table.Columns {
		if s.Table.IsFull {
			c.Native = staged.Columns[c.Name].Declaration
		}
		switch was := present.Columns[c.Name]; {
		case was == nil:
			statements = append(statements, alter+"ADD COLUMN "+quote(c.Name)+" "+c.Native)
			if c.Role == replica.RoleHash {
				statements = append(statements, s.CreateHashIndex(s.Table))
			}
		case was.Declaration != staged.Columns[c.Name].Declaration:
			value := "NULL"
			if c.IsKey && found.inUse != nil {
				value = quote(c.Name) + "::text::" + c.Native
			}
			statements = append(statements, alter+"ALTER COLUMN "+quote(c.Name)+" TYPE "+c.Native+" USING "+value)
		}
	}

	if hasOtherKey && len(s.Table.Key) > 0 {
		statements = append(statements, alter+"ADD "+s.PrimaryKey(s.Table))
	}
	return statements, nil
}

const mySQLIndexesQuery = `
SELECT index_name, IF(index_type IN ('FULLTEXT', 'SPATIAL'), index_type, IF(non_unique, '', 'UNIQUE')),
	COALESCE(column_name, ''), COALESCE(CONCAT('(', sub_part, ')'), ''), IF(collation = 'D', ' DESC', '')
FROM information_schema.statistics
WHERE table_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND table_name = ? AND index_name <> 'PRIMARY'
	AND INSTR(index_name, '` + store.OwnPrefix + `') <> 1
ORDER BY index_name, seq_in_index`

// swapInMySQL renames the staging table, unless the table has foreign keys. Those of other tables would follow the old table, and its
// own would be lost. Such a table is altered, and gets a copy of the rows.
func (s swap) swapInMySQL(ctx context.Context, present *catalog.Table) error {
	foreignKeys, err := foreignKeysInMySQL(ctx, s.tx, s.Table.Name)
	switch {
	case err != nil:
		return err
	case len(foreignKeys) == 0:
		return s.renameInMySQL(ctx)
	}

	staged, err := s.Describe(ctx, s.tx, s.OwnName("new", s.Table.Name))
	if err != nil {
		return err
	}
	if err := s.alterLikeInMySQL(ctx, present, staged); err != nil {
		return store.BlockedByForeignKey(foreignKeys[0], err)
	}
	return s.copyRows(ctx, references{})
}

// alterLikeInMySQL gives a table that has rows the columns of its staging table.
func (s swap) alterLikeInMySQL(ctx context.Context, present, staged *catalog.Table) error {
	alterations := slices.DeleteFunc(slices.Clone(s.alterations), func(a replica.Alteration) bool { return a.To != nil })
	var key, retyped []string
	for i := range s.Table.Columns {
		c, was := &s.Table.Columns[i], s.columnBefore(&s.Table.Columns[i], present)
		if was == nil {
			alterations = append(alterations, replica.Alteration{To: c})
			continue
		}

		isRetyped := was.Declaration != staged.Columns[c.Name].Declaration
		if isRetyped || was.Name != c.Name {
			alterations = append(alterations, replica.Alteration{From: &replica.Column{Name: was.Name}, To: c})
		}
		if c.IsKey {
			key = append(key, was.Name)
		} else if isRetyped {
			retyped = append(retyped, s.DB.Dialect.Quote(was.Name)+" = NULL")
		}
	}

	hasHash := func(t *catalog.Table) bool { return t.Columns[store.KeyHashColumn] != nil }
	hasKey := len(key) == len(s.Table.Key) && slices.Equal(slices.Sorted(slices.Values(key)), slices.Sorted(slices.Values(present.Description.Key)))
	switch {
	case hasHash(staged) != hasHash(present), !hasHash(present) && !hasKey:
		return errors.New("it needs another primary key")
	case len(alterations) == 0:
		return nil
	}

	alter := s.alterMySQL(s.Table, alterations, nil)
	err := s.tx.ExecAll(ctx, alter)
	if store.IsBadValue(err) && len(retyped) > 0 { // the old values can't be converted, and are not needed
		if err = s.withoutForeignKeys(ctx, s.tx, "UPDATE "+s.live+" SET "+strings.Join(retyped, ", ")); err == nil {
			err = s.tx.ExecAll(ctx, alter)
		}
	}
	return err
}

// columnBefore returns the column of the table that becomes a column of the staging table, or nil.
func (s swap) columnBefore(c *replica.Column, present *catalog.Table) *sqldb.Column {
	if i := slices.IndexFunc(s.alterations, func(a replica.Alteration) bool { return a.To != nil && a.To.ID == c.ID }); i >= 0 {
		return present.Description.Column(s.alterations[i].From.Name)
	}
	if slices.ContainsFunc(s.alterations, func(a replica.Alteration) bool { return strings.EqualFold(a.From.Name, c.Name) }) {
		return nil // the column with its name is dropped or renamed
	}
	return present.Description.Column(c.Name)
}

// renameInMySQL gives the staging table the indexes that a user has made, and then the name. Grants and views go by names there.
func (s swap) renameInMySQL(ctx context.Context) error {
	d := s.DB.Dialect
	parts, err := sqldb.Texts(ctx, s.tx, mySQLIndexesQuery, s.Table.Name.Namespace, s.Table.Name.Table)
	if err != nil {
		return err
	}

	var columns, indexes []string
	for i, part := range parts {
		index, kind, column, prefix, order := part[0], part[1], part[2], part[3], part[4]
		if at := slices.IndexFunc(s.alterations, func(a replica.Alteration) bool { return a.From.Name == column }); at >= 0 {
			if column = ""; s.alterations[at].To != nil {
				column = s.alterations[at].To.Name
			}
		}

		if columns = append(columns, d.Quote(column)+prefix+order); i+1 == len(parts) || parts[i+1][0] != index {
			indexes = append(indexes, "CREATE "+kind+" INDEX "+d.Quote(index)+" ON "+s.staged+" ("+strings.Join(columns, ", ")+")")
			columns = nil
		}
	}
	if err := s.restore(ctx, indexes); err != nil {
		return err
	}

	old := d.QuoteTable(s.OwnName("old", s.Table.Name))
	return s.tx.ExecAll(ctx, "DROP TABLE IF EXISTS "+old, "RENAME TABLE "+s.live+" TO "+old+", "+s.staged+" TO "+s.live, "DROP TABLE "+old)
}

// restore runs the statements that create a user's objects again. Those that need a column which has gone, or changed, go with it.
func (s swap) restore(ctx context.Context, statements []string) error {
	for _, statement := range statements {
		err := s.tx.ExecAll(ctx, statement)
		if class := sqldb.Classify(err); class == sqldb.Away || class == sqldb.Conflict || ctx.Err() != nil {
			return err
		}
	}
	return nil
}

const sqliteObjectsQuery = `
SELECT sql FROM sqlite_schema
WHERE tbl_name = ?1 COLLATE NOCASE AND type IN ('index', 'trigger') AND sql IS NOT NULL AND instr(name, '` + store.OwnPrefix + `') <> 1`

// renameInSQLite replaces the table, and creates its indexes and triggers again. Views go by its name.
func (s swap) renameInSQLite(ctx context.Context) error {
	var freeNames []replica.Alteration // for those that are dropped
	for _, a := range s.alterations {
		if a.To == nil {
			a.To = &replica.Column{ID: a.From.ID, Name: store.OwnPrefix + "dropped_" + a.From.ID}
			takesName := func(other replica.Alteration) bool {
				return other.To != nil && strings.EqualFold(other.To.Name, a.From.Name)
			}
			if slices.ContainsFunc(s.alterations, takesName) {
				freeNames = append(freeNames, a)
			}
		}
	}
	if err := s.tx.ExecAll(ctx, s.renameColumns(s.Table, append(freeNames, s.alterations...))...); err != nil { // in those objects too
		return err
	}

	objects, err := sqldb.Texts(ctx, s.tx, sqliteObjectsQuery, s.Table.Name.Table)
	if err != nil {
		return err
	}
	if err := replaceInSQLite(ctx, s.tx, s.live, s.staged); err != nil {
		return err
	}
	return s.restore(ctx, slices.Concat(objects...))
}

// replaceInSQLite drops a table, and gives its name to another, without a change to any view. Both names are in quotes.
func replaceInSQLite(ctx context.Context, tx *batches.Transaction, dropped, renamed string) error {
	err := tx.ExecAll(ctx, "DROP TABLE "+dropped, "PRAGMA legacy_alter_table = ON", "ALTER TABLE "+renamed+" RENAME TO "+dropped)
	return errors.Join(err, tx.ExecAll(ctx, "PRAGMA legacy_alter_table = OFF"))
}
