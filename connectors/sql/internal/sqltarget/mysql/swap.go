package mysql

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/sql/internal/catalog"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/dialect"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/store"
)

// swap is a swap with its dialect.
type swap struct {
	*Dialect
	*dialect.Swap
}

// SwapTable renames the staging table, unless the table has foreign keys or may have triggers. The foreign keys of other tables
// would follow the old table, and its own keys and triggers would be lost. Such a table is altered, and gets a copy of the rows.
func (d *Dialect) SwapTable(ctx context.Context, of *dialect.Swap) error {
	s := swap{d, of}
	foreignKeys, err := foreignKeysOf(ctx, s.Tx, s.Table.Name)
	if err != nil {
		return err
	}
	mayHaveTriggers, err := s.mayLoseTriggers(ctx)
	if err != nil {
		return err
	}
	if len(foreignKeys) == 0 && !mayHaveTriggers {
		return s.rename(ctx)
	}

	staged, err := s.Describe(ctx, s.Tx, s.OwnName("new", s.Table.Name))
	if err != nil {
		return err
	}
	for i, c := range s.Table.Columns {
		if slices.Contains(s.KeptNotNull, c.Name) { // a column that gets another type is defined again
			s.Table.Columns[i].Native += " NOT NULL"
		}
	}

	switch err := s.alterLikeStaged(ctx, s.Present, staged); {
	case err == nil:
		return d.SwapPrepared(ctx, of)
	case len(foreignKeys) > 0:
		return s.BlockedByForeignKey(foreignKeys[0], err)
	default:
		return s.blockedByTriggers(err)
	}
}

// mayLoseTriggers reports whether a rename could lose a user's triggers. A copy, and a table that takes the place of an
// unrelated one, are meant to replace all of the old table.
func (s swap) mayLoseTriggers(ctx context.Context) (bool, error) {
	if s.IsCopy || s.From == nil {
		return false, nil
	}
	lacksTriggers, err := s.lacksTriggers(ctx, s.Tx, s.NameOf(s.Table), anyTrigger)
	return !lacksTriggers, err
}

// blockedByTriggers returns the error for a table that may have triggers, and that could not be altered in place.
func (s swap) blockedByTriggers(cause error) error {
	if class := sqldb.Classify(cause); class == sqldb.Away || class == sqldb.Conflict || s.LacksPrivilege(cause) {
		return cause
	}
	return s.LosesObjects("any triggers that it has. It can't be altered in place: "+cause.Error(),
		"Drop its triggers, and create them again after the resync. If it has none, grant TRIGGER on the database, so that "+
			"Penstock can see that")
}

// CanKeepOwnColumns reports false. DDL is not atomic, so an interrupted step can leave a column of the source that looks like a
// user's, and that a rule may hide later.
func (*Dialect) CanKeepOwnColumns() bool { return false }

const indexesQuery = `
SELECT index_name, IF(index_type IN ('FULLTEXT', 'SPATIAL'), index_type, IF(non_unique, '', 'UNIQUE')),
	COALESCE(column_name, ''), COALESCE(CONCAT('(', sub_part, ')'), ''), IF(collation = 'D', ' DESC', '')
FROM information_schema.statistics
WHERE table_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND table_name = ? AND index_name <> 'PRIMARY'
	AND INSTR(index_name, '` + store.OwnPrefix + `') <> 1
ORDER BY index_name, seq_in_index`

// rename gives the staging table the indexes that a user has made, and then the table's name. Grants and views refer
// to that name, so they apply to the new table.
func (s swap) rename(ctx context.Context) error {
	parts, err := sqldb.Texts(ctx, s.Tx, indexesQuery, s.Table.Name.Namespace, s.Table.Name.Table)
	if err != nil {
		return err
	}

	var columns, indexes []string
	for i, part := range parts {
		index, kind, column, prefix, order := part[0], part[1], part[2], part[3], part[4]
		if at := slices.IndexFunc(s.Altered, func(a replica.Alteration) bool { return a.From.Name == column }); at >= 0 {
			if column = ""; s.Altered[at].To != nil {
				column = s.Altered[at].To.Name
			}
		}

		if columns = append(columns, s.Quote(column)+prefix+order); i+1 == len(parts) || parts[i+1][0] != index {
			indexes = append(indexes, "CREATE "+kind+" INDEX "+s.Quote(index)+" ON "+s.Staged+" ("+strings.Join(columns, ", ")+")")
			columns = nil
		}
	}
	if err := store.RestoreObjects(ctx, s.Tx, indexes); err != nil {
		return err
	}

	old := s.QuoteTable(s.OwnName("old", s.Table.Name))
	return s.Tx.ExecAll(ctx, "DROP TABLE IF EXISTS "+old, "RENAME TABLE "+s.Live+" TO "+old+", "+s.Staged+" TO "+s.Live, "DROP TABLE "+old)
}

// alterLikeStaged gives a table that has rows the columns of its staging table.
func (s swap) alterLikeStaged(ctx context.Context, present, staged *catalog.Table) error {
	alterations := slices.DeleteFunc(slices.Clone(s.Altered), func(a replica.Alteration) bool { return a.To != nil })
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
			retyped = append(retyped, s.Quote(was.Name)+" = NULL")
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

	alter := s.alterStatement(s.Table, alterations, nil)
	err := s.Tx.ExecAll(ctx, alter)
	if s.IsBadValue(err) && len(retyped) > 0 { // the server can't convert the old values, which the staged rows will replace anyway
		if err = withoutForeignKeys(ctx, s.Tx, "UPDATE "+s.Live+" SET "+strings.Join(retyped, ", ")); err == nil {
			err = s.Tx.ExecAll(ctx, alter)
		}
	}
	return err
}

// columnBefore returns the column of the table that becomes a column of the staging table, or nil.
func (s swap) columnBefore(c *replica.Column, present *catalog.Table) *sqldb.Column {
	if i := slices.IndexFunc(s.Altered, func(a replica.Alteration) bool { return a.To != nil && a.To.ID == c.ID }); i >= 0 {
		return present.Description.Column(s.Altered[i].From.Name)
	}
	if slices.ContainsFunc(s.Altered, func(a replica.Alteration) bool { return strings.EqualFold(a.From.Name, c.Name) }) {
		return nil // the column with its name is dropped or renamed
	}
	return present.Description.Column(c.Name)
}

// SwapPrepared copies the rows. In a shared transaction it runs no DDL, which would commit that. DefineAhead has then
// created what it needs, and the engine has the staging table dropped afterwards.
func (d *Dialect) SwapPrepared(ctx context.Context, s *dialect.Swap) error {
	r, err := d.ReplacementOf(ctx, s)
	if err != nil {
		return err
	}
	if store.SharedTransactionOf(ctx) != nil {
		return d.RejectingRows(withoutForeignKeys(ctx, s.Tx, r.Rows()...))
	}

	if err := s.Tx.ExecAll(ctx, r.Create...); err != nil {
		return d.RejectingRows(err)
	}

	// DDL has ended the transaction of the step. Without a new one, the table would be left empty if it refused a row.
	if err := withoutForeignKeys(ctx, s.Tx, slices.Insert(r.Rows(), 0, "START TRANSACTION")...); err != nil {
		return d.RejectingRows(err)
	}
	return s.Tx.ExecAll(ctx, r.Drop...)
}

func (d *Dialect) DefineAhead(ctx context.Context, s *dialect.Swap) error {
	r, err := d.ReplacementOf(ctx, s)
	if err != nil || store.SharedTransactionOf(ctx) != nil {
		return err
	}
	return s.Tx.ExecAll(ctx, r.Create...)
}

// SwapScope drops the staging table after the commit, since DROP TABLE would commit the rows without their state.
func (d *Dialect) SwapScope(ctx context.Context, s *dialect.Swap) error {
	err := d.DefineScope(ctx, s, func(c store.RowCopy) error {
		if len(c.Own) > 0 {
			return store.ErrOwnColumns
		}
		return withoutForeignKeys(ctx, s.Tx, d.DeleteScope(s), c.Insert)
	})
	if err == nil {
		_, _ = d.DB.ExecContext(ctx, "DROP TABLE "+s.Staged) // after an error, the next resync drops it
	}
	return err
}

func (d *Dialect) DropReplacedForeignKeys(ctx context.Context, s *dialect.Swap) error {
	const query = `
SELECT ?, table_name, constraint_name FROM information_schema.referential_constraints
WHERE constraint_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND ? IN (table_name, referenced_table_name)`

	name := s.Table.Name
	links, err := sqldb.Texts(ctx, s.Tx, query, name.Namespace, name.Namespace, name.Table)
	if err != nil {
		return err
	}
	return d.DropIfStaged(ctx, s.Tx, links, "DROP FOREIGN KEY")
}
