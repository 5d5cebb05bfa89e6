package sink

import (
	"os"
	"testing"

	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
)

func TestRowsGoIntoTheFileThatHasReplacedTheDatabase(t *testing.T) {
	t.Parallel()
	for _, journal := range []string{"wal", "delete"} {
		for _, guarantee := range []string{"at_least_once", "exactly_once"} {
			db := newDatabase(t, sqldb.SQLite)
			db.SetMaxIdleConns(0)
			path := db.Database()
			r := db.start("auto.create=true delivery.guarantee=" + guarantee +
				" connection.url=" + db.keys["connection.url"] + "&journal_mode=" + journal)
			must(t, r.try(row(1, "a")))

			db.exec("VACUUM INTO '" + path + ".new'")
			must(t, os.RemoveAll(path+"-wal"))
			must(t, os.RemoveAll(path+"-shm"))
			must(t, os.Rename(path+".new", path))
			must(t, r.try(row(2, "b")))

			db.expect(allRows, "1,a 2,b")
		}
	}
}
