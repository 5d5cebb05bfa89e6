package server

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
)

// Chunker divides a table into ranges of a key. Bounds are SQL literals, and only the server compares them: it alone
// knows the order of a collation.
type Chunker struct {
	table     *schema.Table
	key       []*schema.Column
	order     []string // describes each column of the key
	condition string
	from      string // empty: the table

	prefilter string // see Narrow

	collations map[string]string // of all columns
}

// Range contains the rows after one bound, up to and including another.
type Range struct {
	After, Last sourcedb.Bound
}

// NewChunker returns a chunker for the rows that meet a condition, which may be empty. The key need not be unique. It
// ends before the first column by which rows can't be divided. Without a key, the table is one chunk.
func NewChunker(conn *Conn, table *schema.Table, key []string, condition string) (*Chunker, error) {
	rows, err := conn.Rows(3, ColumnsQuery(table.ID))
	if err != nil {
		return nil, err
	}
	types := map[string]string{} // with their collations
	collations := map[string]string{}
	for _, row := range rows {
		collations[row[0]] = row[2]
		types[row[0]] = strings.TrimSpace(row[1] + " " + row[2])
	}

	c := &Chunker{table: table, condition: condition, collations: collations}
	for _, name := range key {
		i := table.Column(name)
		if i < 0 {
			return nil, fmt.Errorf("table %s has no column %s", table.ID, name)
		}

		column := &table.Columns[i]
		isLaterAndNullable := c.HasKey() && column.IsNullable
		if isLaterAndNullable || !comparesLikeItsIndex(types[column.Name]) {
			break
		}
		c.key, c.order = append(c.key, column), append(c.order, column.Name+" "+types[column.Name])
	}
	return c, nil
}

// comparesLikeItsIndex reports whether WHERE orders the values of a type as an index does. For two types of MariaDB it
// does not, so some rows would be in no range.
func comparesLikeItsIndex(typeAndCollation string) bool {
	isPaddedOnlyInIndex := strings.HasPrefix(typeAndCollation, "char") && strings.Contains(typeAndCollation, "nopad")
	return !isPaddedOnlyInIndex && typeAndCollation != "year(2)"
}

// Where returns a chunker for the rows that meet another condition.
func (c *Chunker) Where(condition string) *Chunker {
	other := *c
	other.condition = condition
	return &other
}

// CollationOf returns the collation of a column, or "" if it has none.
func (c *Chunker) CollationOf(column string) string {
	return c.collations[column]
}

// HasKey reports whether the table can be divided.
func (c *Chunker) HasKey() bool {
	return len(c.key) > 0
}

// HasIntegerKey reports whether it is divided by its whole key, and that is one integer.
func (c *Chunker) HasIntegerKey() bool {
	return len(c.key) == 1 && len(c.table.Key) == 1 && c.table.Key[0] == c.key[0].Name &&
		(c.key[0].Type == "int" || c.key[0].Type == "bigint")
}

// NeedsUTC reports whether the queries for ranges may find other rows in another time zone.
func (c *Chunker) NeedsUTC() bool {
	return c.condition != "" || slices.ContainsFunc(c.key, func(k *schema.Column) bool { return k.Type == "timestamp" })
}

// NeedsInvalidDates reports whether the queries for ranges may contain a date such as February 30.
func (c *Chunker) NeedsInvalidDates() bool {
	isDate := func(k *schema.Column) bool { return k.Type == "date" || k.Type == "datetime" }
	return slices.ContainsFunc(c.key, isDate)
}

// Order describes all that the order of the rows depends on. Bounds are only valid while it stays the same.
func (c *Chunker) Order() string {
	return strings.Join(c.order, ", ")
}

// From returns what the queries read.
func (c *Chunker) From() string { return cmp.Or(c.from, QuoteTable(c.table.ID)) }

// Select returns the query for the rows of a range.
func (c *Chunker) Select(columns string, r Range) string {
	return "SELECT " + columns + " FROM " + c.From() + " WHERE " + c.prefilter + c.where(r)
}

// Confine leaves out the rows that do not meet a condition on the partitioning column. Bounds count only the other rows.
func (c *Chunker) Confine(condition string) {
	if c.condition != "" {
		condition += " AND (" + c.condition + ")"
	}
	c.condition = condition
}

// Narrow leaves out the rows that do not meet a condition. Bounds count only the other rows if an index finds those. Otherwise
// a single range might have to search the whole table.
func (c *Chunker) Narrow(conn *Conn, condition string) error {
	plan, err := conn.Rows(1, "EXPLAIN FORMAT=JSON SELECT * FROM "+c.From()+" WHERE "+condition)
	if err != nil && Code(err) == 0 { // a server may refuse to explain a view
		return err
	}

	if len(plan) > 0 && indexAccess.MatchString(plan[0][0]) {
		c.condition = condition
	} else {
		c.prefilter = "(" + condition + ") AND "
	}
	return nil
}

// indexAccess matches both versions of a plan in JSON that uses an index.
var indexAccess = regexp.MustCompile(`access_type": "(const|ref|range|index_merge|index_lookup|index_range_scan)"`)

// NextBound returns the key of the nth row of a range, or nil if it has fewer rows.
func (c *Chunker) NextBound(conn *Conn, r Range, n int) (sourcedb.Bound, error) {
	bound, err := c.keyAt(conn, r, "ASC", n-1)
	if slices.Equal(bound, r.After) { // the literal is not exactly the value, so the chunks would never end
		return nil, err
	}
	return bound, err
}

// HighestKey returns a bound after which the table has no row, or nil if it finds none.
func (c *Chunker) HighestKey(conn *Conn) (_ sourcedb.Bound, err error) {
	if !slices.ContainsFunc(c.key, maySortInexactly) {
		return c.keyAt(conn, Range{}, "DESC", 0)
	}

	// The result may be too low, so a second query checks it. Both must see the same rows.
	if _, err := conn.BeginView(); err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, conn.Exec("ROLLBACK")) }()

	highest, err := c.keyAt(conn, Range{}, "DESC", 0)
	if highest == nil {
		return nil, err
	}
	higher, err := conn.Rows(0, c.Select("1", Range{After: highest})+" LIMIT 1")
	if err != nil || len(higher) > 0 {
		return nil, err
	}
	return highest, nil
}

// maySortInexactly reports whether the last value of a sorted column may not be its highest. A server may sort strings
// by their beginnings only, and round floats.
func maySortInexactly(column *schema.Column) bool {
	switch column.Type {
	case "tinyint", "smallint", "mediumint", "int", "bigint", "decimal", "date", "datetime", "timestamp":
		return false
	}
	return true
}

func (c *Chunker) keyAt(conn *Conn, r Range, direction string, offset int) (sourcedb.Bound, error) {
	if !c.HasKey() {
		return nil, nil
	}

	var literals, order []string
	for _, column := range c.key {
		literals = append(literals, literalOf(column))
		order = append(order, QuoteName(column.Name)+" "+direction)
	}
	query := fmt.Sprintf("SELECT %s FROM %s WHERE %s AND %s IS NOT NULL ORDER BY %s LIMIT 1 OFFSET %d",
		strings.Join(literals, ", "), c.From(), c.where(r), QuoteName(c.key[0].Name), strings.Join(order, ", "), offset)

	rows, err := conn.Rows(len(c.key), query)
	if len(rows) == 0 {
		return nil, err
	}
	return rows[0], nil
}

// literalOf returns an expression whose result is the column's value as an SQL literal.
func literalOf(column *schema.Column) string {
	name := QuoteName(column.Name)
	switch column.Type {
	case "tinyint", "smallint", "mediumint", "int", "bigint", "decimal", "year":
		return "CONCAT(" + name + ")"
	case "enum", "set", "bit": // ordered by their numbers
		return "CONCAT(CAST(" + name + " AS UNSIGNED))"
	case "float", "double": // the text may be rounded, which must not lead out of the type's range
		return "CONCAT(GREATEST(" + name + " + 0e0, -1e308))"
	case "date", "time", "datetime", "timestamp", "uuid", "inet4", "inet6":
		return "CONCAT('''', " + name + ", '''')"
	}
	return "CONCAT('_', CHARSET(" + name + "), ' x''', HEX(" + name + "), '''')"
}

func (c *Chunker) where(r Range) string {
	conditions := []string{"TRUE"}
	if c.condition != "" {
		conditions[0] = "(" + c.condition + "\n)" // it may end with a comment
	}
	if r.After != nil {
		conditions = append(conditions, c.compare(r.After, ">", ">"))
	}

	if r.Last != nil {
		upToLast := c.compare(r.Last, "<", "<=")
		if r.After == nil && c.key[0].IsNullable {
			upToLast = "(" + upToLast + " OR " + QuoteName(c.key[0].Name) + " IS NULL)"
		}
		conditions = append(conditions, upToLast)
	}
	return strings.Join(conditions, " AND ")
}

// compare writes a comparison such as (a, b) <= (1, 2) as (a < 1 OR a = 1 AND b <= 2). Only in this form do all servers
// use the index.
func (c *Chunker) compare(bound sourcedb.Bound, operator, lastOperator string) string {
	var alternatives []string
	equalSoFar := ""
	for i, column := range c.key {
		if i == len(c.key)-1 {
			operator = lastOperator
		}

		name := QuoteName(column.Name)
		alternatives = append(alternatives, equalSoFar+name+" "+operator+" "+bound[i])
		equalSoFar += name + " = " + bound[i] + " AND "
	}
	return "(" + strings.Join(alternatives, " OR ") + ")"
}
