package values

import (
	"net"
	"strings"
	"testing"

	"github.com/go-mysql-org/go-mysql/client"
	"github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/packet"

	"github.com/penstockio/penstock/connectors/mysql/internal/mysqltest"
)

const rowsPerCall = 50

// repeatingConn answers every read with the rows of a result and their end.
type repeatingConn struct {
	net.Conn
	result []byte
}

func newRepeatingConn(row []byte) *repeatingConn {
	var result []byte
	for sequence := range byte(rowsPerCall) {
		result = append(append(result, byte(len(row)), 0, 0, sequence), row...)
	}
	return &repeatingConn{result: append(result, 1, 0, 0, rowsPerCall, mysql.EOF_HEADER)}
}

func (c *repeatingConn) Read(p []byte) (int, error) {
	return copy(p, c.result), nil
}

// ordinaryReaders returns a function for each path that decodes rowsPerCall rows of ten ordinary columns.
func ordinaryReaders(t testing.TB) map[string]func() error {
	const row = `(123456789, 4711, 1, 'Ada Lovelace', 'ada.lovelace@example.com', 1234.56, 0.5, 'paid', '2024-05-17',
		'2024-05-17 12:30:45.123456')`
	f := newFixture(t, mysqltest.MariaDB, `(id BIGINT NOT NULL, a INT, b TINYINT, c VARCHAR(40), d VARCHAR(200),
		e DECIMAL(12,2), f DOUBLE, g ENUM('new', 'paid'), h DATE, i DATETIME(6))`)
	event := f.record("INSERT INTO t VALUES " + row + strings.Repeat(", "+row, rowsPerCall-1))[0]
	table := f.table(Options{})

	images, err := table.NewImageReader(event.tableMap)
	must(t, err)
	_, fields, err := startQuery(f.conn, "SELECT * FROM t")
	must(t, err)
	rowPacket, err := f.conn.ReadPacket()
	must(t, err)
	conn := &client.Conn{Conn: packet.NewConn(newRepeatingConn(rowPacket))}
	results := table.newResultReader(fields)

	return map[string]func() error{
		"log": func() error { return images.Read(event.rows, ignoreChange) },
		"snapshot": func() error {
			conn.ResetSequence()
			return results.readRows(conn, ignoreRow)
		},
	}
}

func TestOrdinaryRowsNeedNoAllocations(t *testing.T) {
	for name, read := range ordinaryReaders(t) {
		if count := testing.AllocsPerRun(10, func() { must(t, read()) }); count >= rowsPerCall {
			t.Errorf("%s: %v allocations for %d rows", name, count, rowsPerCall)
		}
	}
}

func BenchmarkOrdinaryRows(b *testing.B) {
	for name, read := range ordinaryReaders(b) {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				if err := read(); err != nil {
					b.Fatal(err)
				}
			}
			b.ReportMetric(float64(b.Elapsed())/float64(b.N*rowsPerCall), "ns/row")
		})
	}
}
