package server

import (
	"fmt"
	"strings"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
)

// restoreLabels corrects the labels of ENUM and SET columns in a definition that was just parsed. SHOW CREATE TABLE
// writes a question mark for each character that utf8mb3 does not have, such as an emoji.
func (c *Conn) restoreLabels(table *schema.Table) error {
	for _, column := range table.Columns {
		for i, label := range column.Labels {
			if !strings.Contains(label, "?") {
				continue
			}
			number := uint64(i + 1)
			if column.Type == "set" {
				number = 1 << i
			}

			// The columns of a recursive query have the types of its first part. So the server turns the number into the
			// label, without a row in the table and without any privilege but SELECT.
			row, err := c.Row(1, fmt.Sprintf("WITH RECURSIVE labels (label, step) AS ("+
				"SELECT t.%s, 0 FROM (SELECT 1) one LEFT JOIN %s t ON FALSE "+
				"UNION ALL SELECT %d, 1 FROM labels WHERE step = 0) SELECT label FROM labels WHERE step = 1",
				QuoteName(column.Name), QuoteTable(table.ID), number))
			if Code(err) == mysql.ER_PARSE_ERROR { // MySQL 5.7 has no recursive queries
				return nil
			}
			if err != nil {
				return err
			}

			if row[0] != fmt.Sprint(number) { // unless the server has chosen another type
				column.Labels[i] = strings.ToValidUTF8(row[0], "\ufffd")
			}
		}
	}
	return nil
}
