package sqltarget

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/jdbc/internal/catalog"
	"github.com/penstockio/penstock/connectors/jdbc/internal/cells"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/store"
)

// A prepared table may have columns that the source lacks, such as notes or a surrogate key. No load can restore their values. So a
// swap saves them in another table, and gives them back to the rows that have the same key. It does not update the rows in place,
// since a unique index would refuse two rows that exchange their values.

const selfUpdatingColumnsOfMySQL = `
SELECT column_name FROM information_schema.columns
WHERE table_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND table_name = ? AND extra LIKE '%on update%'`

// ownColumns returns the columns of a prepared table whose values only the user has. A column that this load removes from the
// replica is not among them, since a rule may have excluded it. Nor is one that tells when its row was last written.
func (s swap) ownColumns(ctx context.Context, present *catalog.Table) (own []*cells.Column, err error) {
	if !s.Table.IsPrepared || s.Table.ColumnWith(replica.RoleID) != nil { // row numbers change with each load
		return nil, nil
	}

	var selfUpdating [][]string
	if s.DB.Dialect.IsMySQL() {
		if selfUpdating, err = sqldb.Texts(ctx, s.tx, selfUpdatingColumnsOfMySQL, present.Name.Catalog, present.Name.Table); err != nil {
			return nil, err
		}
	}

	others, replicated := slices.Concat(selfUpdating...), s.Table.Columns
	if s.From != nil {
		replicated = slices.Concat(replicated, s.From.Columns)
	}
	for _, c := range replicated {
		if found := present.Description.Column(c.Name); found != nil {
			others = append(others, found.Name)
		}
	}

	for _, c := range present.Description.Columns {
		if !c.IsGenerated && !slices.Contains(others, c.Name) {
			own = append(own, present.Columns[c.Name])
		}
	}
	return own, nil
}

// replaceKeeping replaces the rows of a table, and keeps the values that they have in some columns.
func (s swap) replaceKeeping(ctx context.Context, c rowCopy, present *catalog.Table, own []*cells.Column) error {
	name, err := s.createSaved(ctx, present, own)
	if err != nil {
		return err
	}

	kept := c
	for _, column := range own {
		quoted := s.DB.Dialect.Quote(column.Name)
		kept.into, kept.from = append(slices.Clip(kept.into), quoted), append(slices.Clip(kept.from), "t."+quoted)
	}
	save := fmt.Sprintf("INSERT INTO %s (%s) SELECT %[2]s FROM %s WHERE %s IS NOT NULL", // a unique index allows null in the key
		name, strings.Join(slices.Concat(c.key, kept.into[len(c.into):]), ", "), s.live, strings.Join(c.key, " IS NOT NULL AND "))
	join := " JOIN " + name + " t ON " + strings.Join(c.keyMatches, " AND ")
	insertKept, insertNew := s.insert(kept)+join, s.insert(c)+" LEFT"+join+" WHERE t."+c.key[0]+" IS NULL"

	statements := []string{save, "DELETE FROM " + s.live, insertKept, insertNew}
	if s.DB.Dialect == sqldb.PostgreSQL { // it checks foreign keys after each statement, and a kept row may refer to a new one
		statements = []string{
			"LOCK TABLE " + s.live + " IN EXCLUSIVE MODE", save, "ANALYZE " + name,
			"DELETE FROM " + s.live, "WITH " + store.OwnPrefix + "kept AS (" + insertKept + ") " + insertNew,
		}
	}
	if err := s.runAtomically(ctx, statements...); err != nil {
		return err
	}
	return s.runDDL(ctx, "DROP TABLE "+name)
}

// createSaved creates a table with the key of a prepared table and some of its other columns, and returns its name in quotes.
func (s swap) createSaved(ctx context.Context, present *catalog.Table, own []*cells.Column) (string, error) {
	collations, err := catalog.Collations(ctx, s.tx, s.DB.Dialect, present.Name)
	if err != nil {
		return "", err
	}
	saved := &replica.Table{Name: replica.Name{Namespace: s.Table.Name.Namespace, Table: s.OwnName("old", s.Table.Name).Table}}

	for _, c := range s.Table.Columns {
		if c.IsKey {
			key := present.Columns[present.Description.Column(c.Name).Name]
			saved.Key = append(saved.Key, len(saved.Columns))
			saved.Columns = append(saved.Columns, replica.Column{Name: key.Name, Native: s.typeLike(key, collations), IsKey: true})
		}
	}
	for _, c := range own {
		saved.Columns = append(saved.Columns, replica.Column{Name: c.Name, Native: s.typeLike(c, collations)})
	}

	name := s.Quoted(saved)
	return name, s.runDDL(ctx, slices.Insert(s.CreateTable(saved), 0, "DROP TABLE IF EXISTS "+name)...)
}
