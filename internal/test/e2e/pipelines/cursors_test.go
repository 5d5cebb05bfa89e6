package pipelines

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

//tier:long These tests run pipelines or copies into other targets than search and lakes.

const cursorFile = `{name: shop, source: {url: "SOURCE", changes: poll}, tables: [{match: "*", cursor: changed}],
	targets: {copy: {url: "TARGET0"}}}`

// cursorCase is a cursor with its first two values, and a later one that those might hide.
type cursorCase struct{ columnType, first, second, later string }

func expectLaterRows(db *database, p *pipeline, cases map[string]cursorCase) {
	for name, c := range cases {
		db.exec(fmt.Sprintf("CREATE TABLE %s (id int PRIMARY KEY, changed %s)", name, c.columnType),
			fmt.Sprintf("CREATE INDEX by_%s ON %[1]s (changed)", name),
			fmt.Sprintf("INSERT INTO %s VALUES (1, %s), (2, %s)", name, c.first, c.second))
	}
	p.useFile(db, cursorFile)
	p.once()

	for name, c := range cases {
		db.exec(fmt.Sprintf("INSERT INTO %s VALUES (3, %s), (4, %[2]s)", name, c.later))
	}
	p.once()

	for name := range cases {
		expectRows(db.t, openTarget(db.t, p.targets[0]), "SELECT count(*) FROM "+name, "4")
	}
}

func TestACursorHidesNoNewRows(t *testing.T) {
	tier.In(t, tier.Full)
	for _, kind := range []string{postgres, mariaDB} {
		t.Run(kind, func(t *testing.T) {
			db := newDatabase(t, kind)
			local, p := db.either("datetime", "timestamp"), newPipeline(db, sqlite)
			expectLaterRows(db, p, map[string]cursorCase{
				"ahead_20m": {local, "now()", "now() + interval '20' minute", "now()"},
				"ahead_3h":  {local, "now()", "now() + interval '3' hour", "now()"},
				"ahead_13h": {local, "now()", "now() + interval '13' hour", "now()"},
				"west":      {local, "now() - interval '3' hour", "now()", "now() - interval '3' hour"},
				"autumn":    {local, "'2020-10-25 02:50:00'", "'2020-10-25 02:59:00'", "'2020-10-25 02:01:00'"},
				"millis":    {"bigint", "1700000000", "1700000000000", "1700000060"},
				"outliers":  {"int", "500000", "999999", "7"},
				"digits":    {"varchar(9)", "'998'", "'999'", "'1000'"},
			})
			p.expectOutput("digits has values that may not sort")
		})
	}

	t.Run(sqlite, func(t *testing.T) {
		db, p := newSQLiteSource(t, newTarget(t, sqlite))
		expectLaterRows(db, p, map[string]cursorCase{
			"ahead":   {"datetime", "datetime()", "datetime('now', '+3 hours')", "datetime()"},
			"layouts": {"text", "'2020-01-01 09:00:00'", "'2020-01-01T10:00:00Z'", "'2020-01-01 11:00:00'"},
			"days":    {"text", "'30.01.2020'", "'31.01.2020'", "'01.02.2020'"},
			"mixed":   {"datetime", "1700000000", "'2020-01-01 10:00:00'", "1700000060"},
			"padded":  {"text", "'0041'", "'0042'", "'0043'"},
			"millis":  {"int", "1700000000", "1700000000000", "1700000060"},
		})
	})
}

func TestASingleSyncSaysWhenItLastLookedForDeletes(t *testing.T) {
	tier.In(t, tier.Full)
	const note = "last checked for deleted rows at 20"
	db := newDatabase(t, postgres)
	p := newPipeline(db, sqlite)
	db.exec("CREATE TABLE t (id int PRIMARY KEY, changed timestamptz)", "INSERT INTO t VALUES (1, now()), (2, now())")
	p.useFile(db, cursorFile)
	p.once()

	db.exec("DELETE FROM t WHERE id = 1")
	p.expectPrinted(p.onceArgs(), 0, note)

	p.editFile("poll", "poll, every: 1s, compare_every: 1s")
	time.Sleep(time.Second)
	p.once()
	expectRows(t, openTarget(t, p.targets[0]), "SELECT id FROM t", "2")
}

func TestATableIsComparedInEachRoundUntilItsCursorWorksAgain(t *testing.T) {
	tier.In(t, tier.Full)
	for _, kind := range []string{postgres, mariaDB} {
		t.Run(kind, func(t *testing.T) {
			db := newDatabase(t, kind)
			p := newPipeline(db, sqlite)
			db.exec("CREATE TABLE t (id int PRIMARY KEY, changed "+db.either("timestamp", "timestamptz")+")", "INSERT INTO t VALUES (1, now())")
			p.useFile(db, strings.Replace(cursorFile, "poll", "poll, every: 1s, compare_every: 1s", 1))
			p.once()
			db.exec("INSERT INTO t VALUES (2, '2020-01-01')")
			testenv.Eventually(t, patience, "a comparison finds the row", func() bool {
				_, printed := p.tryOnce()
				return strings.Contains(printed, "has missed rows")
			})
			p.useFile(db, cursorFile)
			p.once()

			for _, step := range []struct {
				statement, want string
				warns           bool
			}{
				{"INSERT INTO t VALUES (3, '2020-01-01')", "1 2 3", true},
				{"INSERT INTO t VALUES (4, now())", "1 2 3 4", false},
				{"DELETE FROM t WHERE id = 2", "1 2 3 4", false}, // only a comparison would find it
			} {
				db.exec(step.statement)
				if code, printed := p.tryOnce(); code != 0 || strings.Contains(printed, "has missed rows") != step.warns {
					t.Errorf("after %s, the command exits with %d and prints:\n%s", step.statement, code, printed)
				}
				expectRows(t, openTarget(t, p.targets[0]), "SELECT id FROM t ORDER BY id", step.want)
			}
		})
	}
}
