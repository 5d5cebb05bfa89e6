package values

import (
	"fmt"
	"slices"
	"strings"

	"github.com/go-mysql-org/go-mysql/client"
	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
)

// AdaptQuery returns a user's query in a form for which Select yields the same values as the log. It is an error if
// the result lacks a column of the key. Other missing columns are reported to OnNotice.
func (t *Table) AdaptQuery(conn *client.Conn, dialect schema.Dialect, original string, key []string) (string, error) {
	query := dialect.AddInvisibleColumns(original, t.definition)
	fields, err := describeQuery(conn, query)
	if err != nil && query != original { // such as a UNION with another table
		query = original
		fields, err = describeQuery(conn, query)
	}
	if err != nil || len(fields) == 0 {
		return query, err
	}

	for _, c := range t.columns {
		if findField(fields, c.Name) >= 0 {
			continue
		}
		if slices.Contains(key, c.Name) {
			return "", fmt.Errorf("the result lacks the key column %s, so different rows would get the same key. "+
				"Name it in the SELECT of snapshot.select.statement.overrides or of the signal", c.Name)
		}
		if err := c.notify("the snapshot's SELECT lacks a column, which is sent as null, its default or zero; name it there"); err != nil {
			return "", err
		}
	}
	return t.castComputedBits(query, fields), nil
}

// describeQuery returns the columns of a query's result without running it.
func describeQuery(conn *client.Conn, query string) (_ []*mysql.Field, err error) {
	defer recoverMalformed(&err, "reading the columns of a query")

	statement, err := conn.Prepare(query)
	if err != nil {
		return nil, err
	}
	defer func() { _ = statement.Close() }() // if the connection has broken, its next use fails

	return statement.GetColumnFields()
}

// castComputedBits returns a query that has numbers in place of the BIT values that do not come straight from the
// table. Servers send some of those as bytes and others as decimal digits, and do not say which.
func (t *Table) castComputedBits(query string, fields []*mysql.Field) string {
	var list []string
	hasCast := false
	for _, c := range t.columns {
		i := findField(fields, c.Name)
		if i < 0 {
			continue
		}

		item := c.quotedName()
		origin := schema.TableID{Database: string(fields[i].Schema), Name: string(fields[i].OrgTable)}
		if fields[i].Type == mysql.MYSQL_TYPE_BIT && origin != t.definition.ID {
			item, hasCast = "CAST("+item+" AS UNSIGNED) AS "+item, true
		}
		list = append(list, item)
	}

	if !hasCast {
		return query
	}
	// The line break ends a comment at the end of the query.
	return fmt.Sprintf("SELECT %s FROM (%s\n) AS result", strings.Join(list, ", "), strings.TrimRight(query, "; \t\r\n"))
}
