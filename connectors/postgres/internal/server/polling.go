package server

import (
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/penstockio/penstock/connect-api/sourcedb"
)

// View is a view, a materialized view or a foreign table.
type View struct {
	*Table
	IsForeign bool
}

// Views returns what can be queried like a table, but has no rows in the WAL. It leaves out what belongs to the server or to an
// extension.
func (c *Conn) Views() (views []View, _ error) {
	rows, err := c.Query(`SELECT c.oid, n.nspname, c.relname, greatest(c.reltuples, 0)::int8, c.relpages::int8 * 8192, c.relkind = 'f'
		FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
		WHERE c.relkind IN ('v', 'm', 'f') AND c.relpersistence <> 't' AND c.oid >= 16384 AND NOT EXISTS (
			SELECT FROM pg_depend WHERE classid = 'pg_class'::regclass AND objid = c.oid AND deptype = 'e')
		ORDER BY 2, 3`)
	if err != nil {
		return nil, fmt.Errorf("listing the views: %w", err)
	}

	for _, row := range rows {
		f := fields(row)
		t := &Table{OID: f.oid(), ID: sourcedb.TableID{Namespace: f.text(), Name: f.text()}, Rows: f.number(), Bytes: f.number()}
		if !isTimescaleSchema(t.ID.Namespace) {
			views = append(views, View{t, f.flag()})
		}
	}
	return views, nil
}

// DescribeQuery returns the columns of a table that stands for a query. Within a transaction, it locks the tables that the query
// reads. The extended protocol allows only one statement, so the query can't end a read-only transaction.
func (c *Conn) DescribeQuery(t *Table) (*Definition, error) {
	described, err := c.pg.Prepare(c.ctx, "", "SELECT *"+from(t), nil)
	if err != nil {
		return nil, err
	}

	d := &Definition{}
	for i, field := range described.Fields {
		if d.Named(field.Name) != nil {
			return nil, fmt.Errorf("the query has two columns with the name %q. Give each its own with AS", field.Name)
		}
		d.Columns = append(d.Columns, Column{
			Number:     int64(i + 1),
			Name:       field.Name,
			Type:       field.DataTypeOID,
			Modifier:   field.TypeModifier,
			IsNullable: true,
			Generated:  ' ',
		})
	}
	return d, nil
}

// holdQuery is [Chunker.Hold] for a query.
func (k *Chunker) holdQuery(c *Conn) error {
	present, err := c.DescribeQuery(k.table)
	isSame := func(a, b Column) bool { return a.Name == b.Name && a.Type == b.Type && a.Modifier == b.Modifier }
	if err == nil && !slices.EqualFunc(present.Columns, k.definition.Columns, isSame) {
		return ErrTableChanged
	}
	return err
}

// Named returns the column with a name, or nil.
func (d *Definition) Named(name string) *Column {
	if i := slices.IndexFunc(d.Columns, func(c Column) bool { return c.Name == name }); i >= 0 {
		return &d.Columns[i]
	}
	return nil
}

// Highest returns the text of a column's highest value that is not in the future, or "".
func (k *Chunker) Highest(c *Conn, column string) (string, error) {
	condition := " IS NOT NULL"
	switch k.definition.Named(column).Type {
	case pgtype.TimestamptzOID:
		condition = " OPERATOR(pg_catalog.<=) CURRENT_TIMESTAMP"
	case pgtype.TimestampOID, pgtype.DateOID: // they may be in any time zone
		condition = " OPERATOR(pg_catalog.<=) (LOCALTIMESTAMP OPERATOR(pg_catalog.+) INTERVAL '14 hours')"
	}
	return k.highestWhere(c, column, condition)
}

// HighestBelow returns the text of a column's highest value below a limit, or "".
func (k *Chunker) HighestBelow(c *Conn, column, limit string) (string, error) {
	return k.highestWhere(c, column, " OPERATOR(pg_catalog.<) "+k.literalFor(column, limit))
}

func (k *Chunker) literalFor(column, text string) string {
	if t := k.definition.Named(column).Type; t == pgtype.Int2OID || t == pgtype.Int4OID { // an overlap may lead out of their range
		return QuoteText(text) + "::pg_catalog.int8"
	}
	return QuoteText(text)
}

func (k *Chunker) highestWhere(c *Conn, column, condition string) (text string, _ error) {
	name := QuoteName(column)
	query := "SELECT " + name + from(k.table) + " WHERE " + name + condition + " ORDER BY 1 DESC LIMIT 1"
	err := c.Select(query, nil, nil, func(values [][]byte) error {
		text = string(values[0])
		return nil
	})
	return text, err
}

// AtLeast returns a chunker for the rows whose column has at least some value. They are one range in no order, so that the server
// uses the index of that column.
func (k *Chunker) AtLeast(column, text string) *Chunker {
	other := k.Where(QuoteName(column) + " OPERATOR(pg_catalog.>=) " + k.literalFor(column, text))
	other.key = nil
	return other
}

// HasIndexOn reports whether an index of the table begins with a column.
func (k *Chunker) HasIndexOn(c *Conn, column string) (bool, error) {
	const query = "SELECT 'yes' FROM pg_index WHERE indrelid = %d AND indkey[0] = %d AND indisvalid AND indpred IS NULL"
	text, err := c.Value(fmt.Sprintf(query, k.table.OID, k.definition.Named(column).Number))
	return text != "", err
}
