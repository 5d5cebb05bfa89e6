package statements

import (
	"fmt"
	"strings"

	"github.com/penstockio/penstock/connect-api/table"
)

// removeEqualInPostgreSQL compares rows by their texts, since some types have no equality, and others take different values for
// equal. It reads the table once for all rows.
func (w *sqlWriter) removeEqualInPostgreSQL() string {
	const format = `DELETE FROM %[1]s AS t USING (
		SELECT t.tableoid AS part, t.ctid AS place, row_number() OVER (PARTITION BY w.image) <= w.copies AS is_wanted
		FROM %[1]s AS t JOIN (SELECT ROW(%[2]s)::text AS image, count(*) AS copies FROM %[3]s GROUP BY 1) AS w
		ON ROW(%[4]s)::text = w.image
	) AS f WHERE f.is_wanted AND t.tableoid = f.part AND t.ctid = f.place`

	var values []string
	for i, c := range w.Columns {
		values = append(values, fmt.Sprintf("v.c%d::%s", i+1, c.Declaration))
	}
	return fmt.Sprintf(format, w.name, strings.Join(values, ", "), rowsOfArrays("$%d", len(w.Columns)),
		w.list(w.Columns, "t.#", ", "))
}

// removeEqualInMySQL compares texts by their bytes, since a collation takes different texts for equal.
func (w *sqlWriter) removeEqualInMySQL() string {
	var matches []string
	for i, c := range w.Columns {
		pattern := "# <=> ?"
		switch c.Kind {
		case table.JSON:
			pattern = "# <=> CAST(? AS JSON)"
		case table.String:
			pattern = "CAST(CONVERT(# USING utf8mb4) AS BINARY) <=> CAST(CONVERT(? USING utf8mb4) AS BINARY)"
		case table.Geometry:
			pattern = "CAST(# AS BINARY) <=> ?"
		}
		matches = append(matches, w.list(w.Columns[i:i+1], pattern, ""))
	}
	return fmt.Sprintf("DELETE FROM %s WHERE %s LIMIT 1", w.name, strings.Join(matches, " AND "))
}
