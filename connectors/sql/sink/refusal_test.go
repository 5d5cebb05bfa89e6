package sink

import (
	"math"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

func TestNaNFailsItsRecordByDefault(t *testing.T) {
	db := newDatabase(t, sqldb.SQLite)
	schema := structOf("id", integer, "v", connectapi.OptionalFloat64Schema)
	r := db.start(keepsCopy + table.UnfitValuesKey + "=fail")

	r.writeWithFailures([]int{1}, rowOf(schema, 1, 1.5), rowOf(schema, 2, math.NaN()), rowOf(schema, 3, 2.5))

	expectText(t, r.failed, "column v of", "holds no NaN", table.UnfitValuesKey+"=warn")
	db.Expect("SELECT id FROM t ORDER BY id", "1 3")
}

//tier:long It runs a hand-written connector with real servers.
func TestNumberThatItsColumnWouldRoundFailsItsRecordByDefault(t *testing.T) {
	onEach(t, func(t *testing.T, db *database) {
		db.MustExec("CREATE TABLE t (id BIGINT PRIMARY KEY, v DECIMAL(10,2))")
		r := db.start(keepsCopy + table.UnfitValuesKey + "=fail")

		r.writeWithFailures([]int{1}, row(1, "1.2300"), row(2, "1.234"), row(3, "4.5"))

		expectText(t, r.failed, "would round a number", table.UnfitValuesKey+"=warn")
		db.Expect(allRows, "1,1.23 3,4.50")
	}, sqldb.PostgreSQL, sqldb.MySQL)
}
