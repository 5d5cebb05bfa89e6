package pipelines

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func TestTheOneFileOfSQLiteHasAllRows(t *testing.T) {
	tier.In(t, tier.Full)
	for _, c := range []struct {
		command string
		rows    int
		isInUse bool
	}{{"copy", 100, false}, {"copy", 100_000, false}, {"copy", 100, true}, {"sync --once", 100, false}, {"sync --once", 100, true}} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			db := newDatabase(t, postgres)
			db.exec(fmt.Sprintf("CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t SELECT generate_series(1, %d)", c.rows))
			p := newPipeline(db, sqlite)
			if c.isInUse { // SQLite makes no checkpoint by itself while an idle connection is open
				_, err := openTarget(t, p.targets[0]).Exec("PRAGMA journal_mode=wal; CREATE TABLE other (n)")
				must(t, err)
			}

			p.expectPrinted(append(strings.Fields(c.command), p.args...), 0)

			path, sent := strings.TrimPrefix(p.targets[0].url, "sqlite://"), filepath.Join(t.TempDir(), "sent.db")
			if wal, _ := os.ReadFile(path + "-wal"); len(wal) > 0 {
				t.Errorf("the command has left a WAL of %d bytes", len(wal))
			}
			content, err := os.ReadFile(path)
			must(t, errors.Join(err, os.WriteFile(sent, content, 0o600)))
			moved := openTarget(t, &target{kind: sqlite, url: "sqlite://" + sent})
			expectRows(t, moved, "SELECT count(*) FROM t", fmt.Sprint(c.rows))
			if c.command == "copy" {
				expectRows(t, moved, "SELECT name FROM sqlite_schema WHERE name LIKE '_penstock%'", "")
			}
		})
	}
}

func TestASearchFindsAllRowsWhenTheCommandHasEnded(t *testing.T) {
	tier.In(t, tier.Full)
	db, es := newDatabase(t, postgres), testenv.SharedElasticsearch(t)
	p := newPipeline(db, elasticsearch)
	db.exec("CREATE TABLE t (id int PRIMARY KEY)")

	for _, step := range []struct{ statement, want string }{
		{"INSERT INTO t SELECT generate_series(1, 6000)", `"count":6000,`},
		{"DELETE FROM t WHERE id > 10", `"count":10,`},
	} {
		db.exec(step.statement)
		p.once()

		if _, response, err := es.Do("GET", "/t/_count", ""); !strings.Contains(string(response), step.want) {
			t.Errorf("after %s, the search responds with %s (%v)", step.statement, response, err)
		}
		_, _, err := es.Do("PUT", "/t/_settings", `{"refresh_interval": -1}`)
		must(t, err)
	}
}
