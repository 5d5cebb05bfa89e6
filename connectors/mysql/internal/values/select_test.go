package values

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/internal/relational/types"
	"github.com/penstockio/penstock/connectors/mysql/internal/mysqltest"
)

func ignoreRow(*sourcedb.Row) error { return nil }

func TestSelectMatchesColumnsByNameAndConvertsThem(t *testing.T) {
	forEachFlavor(t, func(t *testing.T, flavor mysqltest.Flavor) {
		f := newFixture(t, flavor, "(a TINYINT, b DECIMAL(5,2), c DATE, d TEXT, e INT NOT NULL DEFAULT 7, f INT)")
		table := f.table(Options{Decimal: "string"})

		err := table.Select(f.conn, "SELECT 100000 a UNION SELECT 1", ignoreRow)
		rows := f.snapshot(table, "SELECT NOW() extra, 12 d, '1970-01-03' c, 1.5 B, 1 + 2 a")

		expect(t, rows, "3 1.50 2 12 7 null")
		if !errors.Is(err, types.ErrOutOfRange) {
			t.Errorf("got %v, want ErrOutOfRange", err)
		}
	})
}

func TestSelectReadsRowsOfSeveralPackets(t *testing.T) {
	f := newFixture(t, mysqltest.MySQL, "(a LONGTEXT, b INT)")

	rows := f.snapshot(f.table(Options{}), "SELECT REPEAT('x', 17000000) a, 1 b")

	expect(t, rows, strings.Repeat("x", 17000000)+" 1")
}

func TestSelectReturnsServerErrorsAndKeepsTheConnection(t *testing.T) {
	forEachFlavor(t, func(t *testing.T, flavor mysqltest.Flavor) {
		f := newFixture(t, flavor, "(a INT PRIMARY KEY)")
		f.Exec("INSERT INTO t VALUES (1), (2)")
		table := f.table(Options{})

		for _, query := range []string{"SELECT absent", "SELECT (SELECT a FROM t u WHERE u.a <= t.a) a FROM t"} {
			err := table.Select(f.conn, query, ignoreRow)

			if _, ok := errors.AsType[*mysql.MyError](err); !ok {
				t.Errorf("%s: got %v, want a MyError", query, err)
			}
			expect(t, f.snapshot(table, "SELECT a FROM t"), "1", "2")
		}
	})
}

func TestSelectReportsABrokenConnection(t *testing.T) {
	f := newFixture(t, mysqltest.MariaDB, "(seq BIGINT UNSIGNED)")
	table := f.table(Options{})

	isKilled := false
	during := table.Select(f.conn, "SELECT seq FROM seq_1_to_1000000000", func(*sourcedb.Row) error {
		if isKilled {
			return nil
		}
		isKilled = true
		return f.Try(fmt.Sprint("KILL ", f.conn.GetConnectionID()))
	})
	after := table.Select(f.conn, "SELECT 1", ignoreRow)

	if !errors.Is(during, mysql.ErrBadConn) || !errors.Is(after, mysql.ErrBadConn) {
		t.Errorf("got %v and %v, want ErrBadConn", during, after)
	}
}
