package source

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/internal/test/golden"
)

// For SQL Server and Oracle this is the only test.
func TestStatementsOfDialectsWithoutAServer(t *testing.T) {
	from := position{hasTime: true, wall: time.Date(2020, 1, 2, 3, 4, 5, 833333333, time.UTC), hasID: true, id: 7}
	untilTime, untilID := position{hasTime: true, wall: from.wall.Truncate(day).Add(day)}, position{hasID: true, id: 9}

	for _, d := range []sqldb.Dialect{sqldb.SQLServer, sqldb.Oracle} {
		table, id := fromTable(d, sqldb.TableName{Schema: "shop", Table: `odd "name]`}), columnExpression(d, "id")
		byID := order{dialect: d, from: table, id: id}
		byTime := order{dialect: d, from: table, time: timeExpression(d, []string{"changed"}), timeType: "datetime"}
		byBoth := order{
			dialect:  d,
			from:     fromQuery("SELECT * FROM a WHERE b = 1"),
			time:     timeExpression(d, []string{"changed", "created"}),
			id:       id,
			timeType: "datetimeoffset",
			isZoned:  true,
		}

		statements := append(setupStatements(d, "SQL_SERVER_SNAPSHOT"),
			listStatement(d), clockStatement(d), probeStatement(table),
			byID.rowsStatement(position{}, position{}), byID.rowsStatement(from, untilID),
			byID.lastIDStatement(from), byID.countStatement(7, 9), byID.extremeStatement("MAX"),
			byTime.rowsStatement(position{}, untilTime), byTime.rowsStatement(from, untilTime),
			byBoth.rowsStatement(from, untilTime))

		file := fmt.Sprintf("%s.sql", strings.ReplaceAll(d.String(), " ", ""))
		golden.Compare(t, file, []byte(strings.Join(statements, ";\n\n")+";\n"))
	}
}
