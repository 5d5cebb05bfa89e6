package sink

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
	"github.com/penstockio/penstock/internal/testenv"
)

// manyRows returns enough records for upsertMany.
func manyRows(first int, v string) (records []record) {
	for i := range minCopiedUpserts {
		records = append(records, row(first+i, v))
	}
	return records
}

func TestManyUpsertsReplaceTheRowsThatExist(t *testing.T) {
	db := newDatabase(t, sqldb.PostgreSQL)
	r := db.start(replica)

	r.write(manyRows(0, "a")...)
	r.write(manyRows(99, "b")...)

	db.expect("SELECT count(*) FROM t WHERE v = 'a'", "99")
	db.expect("SELECT count(*) FROM t WHERE v = 'b'", "100")
}

func TestCopiedUpsertsReplaceARowThatIsInsertedMeanwhile(t *testing.T) {
	db := newDatabase(t, sqldb.PostgreSQL)
	db.exec("CREATE TABLE t (id BIGINT PRIMARY KEY, v TEXT)")
	other, err := db.BeginTx(t.Context(), nil)
	must(t, err)
	_, err = other.ExecContext(t.Context(), "INSERT INTO t VALUES (50, 'other')")
	must(t, err)

	r, written := db.start(replica), make(chan error, 1)
	go func() { written <- r.try(manyRows(0, "ours")...) }()
	testenv.Eventually(t, 20*time.Second, "COPY waits for the other transaction", func() bool {
		return db.text("SELECT count(*) FROM pg_stat_activity "+
			"WHERE datname = current_database() AND wait_event_type = 'Lock' AND query LIKE 'COPY%'") == "1"
	})
	must(t, other.Commit())
	must(t, <-written)

	db.expect("SELECT count(*) FROM t WHERE v = 'ours'", "100")
}

func TestManyUpsertsNeedAUniqueKey(t *testing.T) {
	db := newDatabase(t, sqldb.PostgreSQL)
	db.exec("CREATE TABLE t (id BIGINT, v TEXT)")

	err := db.start(replica).try(manyRows(0, "a")...)

	expectText(t, err, "needs a primary key or a unique index")
}

// The server must make the same value of a cell, whether it gets the text or the binary format.
func TestBinaryArraysEqualTheirTexts(t *testing.T) {
	random := rand.New(rand.NewPCG(1, testenv.Seed(t)))
	digits := func() string { return fmt.Sprint(random.Uint64() >> random.IntN(64)) }
	numbers := strings.Fields("0 1 -1 -0 -0.00 +7 007 1. .5 1e5 1_0 0x10 NaN Infinity - --1 1.2.3 t 0.0001 10000 " +
		"32767 32768 -32768 2147483647 2147483648 -9223372036854775808 9223372036854775808 " +
		"0." + strings.Repeat("0", 400) + "1")
	times := []string{
		"", "infinity", "0001-01-01 00:00:00", "0000-01-01 00:00:00", "0044-03-15 00:00:00 BC", "1582-10-10 00:00:00",
		"1999-12-31 23:59:59.999999", "2026-02-29 00:00:00", "2026-01-01 24:00:00", "2026-01-01 23:59:60", "2026-01-01",
		"2026-01-01 00:00:00.1234567", "2026-01-01 00:00:00,5", "2026-01-01 1:00:00.5", "2026-01-01 00:00:00+02:00",
		"10000-01-01 00:00:00",
	}
	for range 50 {
		numbers = append(numbers, digits(), "-"+digits(), digits()+"."+digits(), "-0.0000"+digits())
		times = append(times, time.UnixMicro(random.Int64N(1e17)-6e16).UTC().Format(time.DateTime+".999999"))
	}
	cells := slices.Concat(numbers, times)
	for _, cell := range times {
		cells = append(cells, cell+"+00:00")
	}

	db := newDatabase(t, sqldb.PostgreSQL)
	conn, err := db.Conn(t.Context())
	must(t, err)
	defer conn.Close()
	tx := &transaction{conn: conn}

	for columnType := range arrayFormats {
		binaryCells := 0
		for _, text := range cells {
			b := batch{data: []byte(text), cells: []cell{{0, len(text)}}}
			array, oid := b.appendArray(nil, columnType, []*change{{}}, 0)
			if oid == textFormat.arrayOID || columnType == "bytea" {
				continue
			}

			binaryCells++
			must(t, tx.withPostgreSQL(func(server *pgconn.PgConn) error {
				query := "SELECT ($1)[1]::text, $2::" + columnType + "::text"
				result := server.ExecParams(t.Context(), query, [][]byte{array, []byte(text)},
					[]uint32{oid, pgtype.TextOID}, []int16{pgtype.BinaryFormatCode}, nil).Read()
				if result.Err != nil || !bytes.Equal(result.Rows[0][0], result.Rows[0][1]) {
					t.Errorf("%q as %s: got %q, %v", text, columnType, result.Rows, result.Err)
				}
				return nil
			}))
		}
		if binaryCells == 0 && columnType != "bytea" {
			t.Errorf("no cell was sent as %s", columnType)
		}
	}
}
