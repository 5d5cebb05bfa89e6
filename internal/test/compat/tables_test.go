package compat

import (
	"fmt"
	"strings"
)

// alteredTable gets a column before the upgrade, and another one during it.
const alteredTable = "integers"

// ordersPerBatch is so large that each batch has records in all partitions.
const ordersPerBatch = 25

// table is a table in the schema shop. Besides its key, each row has its number n, from 1, and a note.
type table struct {
	name    string
	columns string   // the definitions of the key's columns, with ", " between them
	keys    []string // of each row, in SQL
}

func createTables(tables []table) string {
	var sql strings.Builder
	for _, table := range tables {
		var names []string
		for column := range strings.SplitSeq(table.columns, ", ") {
			names = append(names, strings.Fields(column)[0])
		}

		fmt.Fprintf(&sql, "CREATE TABLE shop.%s (%s, n INT, note VARCHAR(20), PRIMARY KEY (%s));\n",
			table.name, table.columns, strings.Join(names, ", "))
		for i, key := range table.keys {
			fmt.Fprintf(&sql, "INSERT INTO shop.%s VALUES (%s, %d, 'snapshot');\n", table.name, key, i+1)
		}
	}
	return sql.String()
}

// forEachTable repeats a statement, in which %s is the name of a table.
func forEachTable(tables []table, statement string) string {
	var sql strings.Builder
	for _, table := range tables {
		fmt.Fprintf(&sql, statement+"\n", "shop."+table.name)
	}
	return sql.String()
}

func countRows(tables []table) (count int) {
	for _, table := range tables {
		count += len(table.keys)
	}
	return count
}

// insertOrders adds a batch of rows to poll.orders. Their times are a microsecond apart, so an offset must keep those.
func insertOrders(batch int) string {
	var rows []string
	for i := range ordersPerBatch {
		id := (batch-1)*ordersPerBatch + i + 1
		rows = append(rows, fmt.Sprintf(
			"(%d, %[1]d.50, 'é😀', '123e4567-e89b-12d3-a456-%012[1]d', '2020-02-29 12:00:00.%06[1]d', 'batch-%d')", id, batch))
	}
	return "INSERT INTO poll.orders (id, amount, label, token, changed, note) VALUES " + strings.Join(rows, ", ") + ";\n"
}

// Keys that both databases take.
var (
	uuidKeys = []string{
		"'123e4567-e89b-12d3-a456-426614174000'", "'123e4567-e89b-12d3-a456-426614174001'",
		"'A0EEBC99-9C0B-4EF8-BB6D-6BB9BD380A11'", "'00000000-0000-0000-0000-000000000000'",
		"'017f22e2-79b0-7cc3-98c4-dc0c0c07398f'",
	}
	timestampKeys = []string{
		"'2020-01-01'", "'2020-01-02'", "'2020-02-29 12:00:00'", "'2020-02-29 12:00:00.123456'", "'1969-12-31 23:59:59.5'",
	}
)
