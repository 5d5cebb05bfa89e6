package statements

import (
	"fmt"
	"strings"

	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

// updateRange returns the update for so many consecutive keys. For each column, it takes the first key and a value for each
// key. It then takes the first and the last key, a text with a 1 for each key that is updated, and the first key again.
func (w *sqlWriter) updateRange(keys int) string {
	key := w.dialect.Quote(w.Columns[0].Name)
	slot := key + " - ? + 1"

	var assignments []string
	for _, c := range w.otherColumns() {
		assignments = append(assignments, w.dialect.Quote(c.Name)+" = ELT("+slot+strings.Repeat(", ?", keys)+")")
	}
	return fmt.Sprintf("UPDATE %s SET %s WHERE %s BETWEEN ? AND ? AND SUBSTRING(CAST(? AS BINARY), %s, 1) = '1'",
		w.name, strings.Join(assignments, ", "), key, slot)
}

// SelectKeysFrom returns MySQL's query for the next keys of a table whose key is one integer.
func (s Statement) SelectKeysFrom(first int64, limit int) string {
	const d = sqldb.MySQL
	return fmt.Sprintf("SELECT %s + 0 FROM %s WHERE %[1]s >= %[3]d ORDER BY %[1]s LIMIT %[4]d", // the sum has no ZEROFILL
		d.Quote(s.Columns[0].Name), d.QuoteTable(s.Table.Name), first, limit)
}
