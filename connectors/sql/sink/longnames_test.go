package sink

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"

	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

//tier:long These tests run hand-written connectors with real servers.

func withHash(long string, kept int) string {
	sum := sha256.Sum256([]byte(long))
	return fmt.Sprintf("%s_%x", long[:kept], sum[:4])
}

func TestLongNamesOfTablesAreShortenedAndStayApart(t *testing.T) {
	onEach(t, func(t *testing.T, db *database) {
		limit := map[sqldb.Dialect]int{sqldb.PostgreSQL: 63, sqldb.MariaDB: 64}[db.Dialect]
		longest := strings.Repeat("n", limit)
		r := db.start(keepsCopy)

		r.write(inTopic(longest, row(1, "fits")), inTopic(longest+"a", row(1, "a")), inTopic(longest+"b", row(1, "b")))

		db.Expect("SELECT v FROM "+longest, "fits")
		db.Expect("SELECT v FROM "+withHash(longest+"a", limit-9), "a")
		db.Expect("SELECT v FROM "+withHash(longest+"b", limit-9), "b")
		expectText(t, r.activity, "info: table-name-shortened", withHash(longest+"a", limit-9))
	}, sqldb.PostgreSQL, sqldb.MariaDB)
}

func TestTableWhoseNameConfluentsSinkHasCutIsFound(t *testing.T) {
	db := newDatabase(t, sqldb.PostgreSQL)
	old, fresh := strings.Repeat("o", 70), strings.Repeat("f", 70)
	db.MustExec("CREATE TABLE " + old[:63] + " (id BIGINT PRIMARY KEY, v TEXT)")
	r := db.start(keepsCopy + "connector.class=" + confluentClass)

	r.write(inTopic(old, row(1, "old")), inTopic(fresh, row(1, "fresh")))

	db.Expect("SELECT v FROM "+old[:63], "old")
	db.Expect("SELECT v FROM "+withHash(fresh, 54), "fresh")
}

func TestATableNamedExcludedTakesUpserts(t *testing.T) {
	onEach(t, func(t *testing.T, db *database) {
		r := db.start(keepsCopy + "table.name.format=excluded")

		r.write(row(1, "old"))
		r.write(row(1, "new"))

		db.Expect("SELECT v FROM excluded", "new")
	}, sqldb.PostgreSQL, sqldb.SQLite)
}
