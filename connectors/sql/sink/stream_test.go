package sink

import (
	"fmt"
	"testing"

	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

//tier:long These tests run hand-written connectors with real servers.

// The table has no key, so it would take any record twice.
func TestStreamedInsertsAreWrittenOnce(t *testing.T) {
	t.Parallel()
	const count, odd = 5*batches.RowsPerPiece + 7, 3*batches.RowsPerPiece + 1
	inTopic := func(topic string, r record) record { r.topic = topic; return r }

	for name, c := range map[string]struct {
		record record
		failed []int
		rows   int
	}{
		"all are alike":           {row(odd, "a"), nil, count},
		"the task refuses one":    {row(odd, "\xff"), []int{odd}, count - 1},
		"the server refuses one":  {row(odd, nil), []int{odd}, count - 1},
		"one is of a known table": {inTopic("known", row(odd, "a")), nil, count - 1},
		"one is of a new table":   {inTopic("new", row(odd, "a")), nil, count - 1},
		"one adds a column":       {rowOf(structOf("id", integer, "v", optionalText, "w", optionalText), odd, "a", "b"), nil, count},
	} {
		t.Run(name, func(t *testing.T) {
			db := newDatabase(t, sqldb.PostgreSQL)
			db.MustExec("CREATE TABLE t (id BIGINT, v TEXT NOT NULL)")
			r := db.start("auto.create=true auto.evolve=true")
			r.write(inTopic("known", row(0, "a")))
			var records []record
			for id := range count {
				records = append(records, row(id, "a"))
			}
			records[odd] = c.record

			r.writeWithFailures(c.failed, records...)

			db.Expect("SELECT count(*), count(DISTINCT id) FROM t", fmt.Sprint(c.rows, ",", c.rows))
			if topic := c.record.topic; topic != "" {
				db.Expect(fmt.Sprintf("SELECT count(*) FROM %s WHERE id = %d", topic, odd), "1")
			}
		})
	}
}

// Both types have eight bytes, so the server would take the one for the other.
func TestStreamedInsertsNoticeAnAlteredColumn(t *testing.T) {
	t.Parallel()
	db := newDatabase(t, sqldb.PostgreSQL)
	r := db.start("auto.create=true")
	r.write(row(1, "a"))
	db.MustExec("ALTER TABLE t ALTER id TYPE DOUBLE PRECISION")

	r.write(append(manyRows(100, "b"), manyRows(200, "b")...)...)

	db.Expect("SELECT count(*), min(id), max(id) FROM t WHERE v = 'b'", "200,100,299")
}

func TestAStreamWithoutItsConnectionWritesNothing(t *testing.T) {
	t.Parallel()
	db := newDatabase(t, sqldb.PostgreSQL)
	db.MustExec("CREATE TABLE t (id BIGINT CHECK (id <> 150 OR pg_terminate_backend(pg_backend_pid())), v TEXT)")
	r := db.start("")
	records := append(manyRows(100, "a"), manyRows(200, "a")...)

	err := r.try(records...)
	db.MustExec("ALTER TABLE t DROP CONSTRAINT t_id_check")
	r.write(records...)

	expectText(t, err, "is not available")
	db.Expect("SELECT count(*) FROM t", "200")
}
