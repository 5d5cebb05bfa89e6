package sink

import (
	"os"
	"strings"
	"testing"

	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

func TestRowsGoIntoTheFileThatHasReplacedTheDatabase(t *testing.T) {
	t.Parallel()
	for _, journal := range []string{"wal", "delete"} {
		for _, guarantee := range []string{"at_least_once", "exactly_once"} {
			db := newDatabase(t, sqldb.SQLite)
			db.SetMaxIdleConns(0)
			path := db.Database()
			r := db.start("auto.create=true delivery.guarantee=" + guarantee +
				" connection.url=" + db.Keys["connection.url"] + "&journal_mode=" + journal)
			must(t, r.try(row(1, "a")))

			db.MustExec("VACUUM INTO '" + path + ".new'")
			must(t, os.RemoveAll(path+"-wal"))
			must(t, os.RemoveAll(path+"-shm"))
			must(t, os.Rename(path+".new", path))
			must(t, r.try(row(2, "b")))

			db.Expect(allRows, "1,a 2,b")
		}
	}
}

func TestAColumnWithoutATypeGetsThatOfEachValue(t *testing.T) {
	t.Parallel()
	db := newDatabase(t, sqldb.SQLite)
	db.MustExec("CREATE TABLE t (id PRIMARY KEY, v)", "INSERT INTO t VALUES (1, 'old')")
	r := db.start("insert.mode=upsert pk.mode=record_key delete.enabled=true")

	r.write(row(1, "7"), row(2, nil), row(3, "gone"), tombstone(3),
		jsonRecord(`{"id":4}`, `{"id":4,"v":7}`), jsonRecord(`{"id":5}`, `{"id":5,"v":1.5}`),
		jsonRecord(`{"id":6}`, `{"id":6,"v":true}`), jsonRecord(`{"id":"6"}`, `{"id":"6","v":""}`))

	db.Expect("SELECT quote(id), quote(v) FROM t ORDER BY id", "1,'7' 2,NULL 4,7 5,1.5 6,1 '6',''")
}

func TestAConflictClauseThatLosesRowsGetsAWarning(t *testing.T) {
	t.Parallel()
	for clause, want := range map[string]bool{"on conflict replace": true, "ON CONFLICT IGNORE": true, "ON CONFLICT FAIL": false} {
		db := newDatabase(t, sqldb.SQLite)
		db.MustExec("CREATE TABLE t (id INTEGER PRIMARY KEY, v TEXT UNIQUE " + clause + ")")
		r := db.start("insert.mode=upsert pk.mode=record_key")

		r.write(row(1, "a"))

		if strings.Contains(r.activity, "has "+clause) != want {
			t.Errorf("with %s the status is %q", clause, r.activity)
		}
	}
}
