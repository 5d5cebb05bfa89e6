package source

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

var incrementalModes = []string{"mode=incrementing", "mode=timestamp", "mode=timestamp+incrementing"}

// noWait makes tests independent of the transactions of other tests, which MySQL does not tell apart.
const noWait = "timestamp.xmin.wait=false"

//tier:long It runs a hand-written connector with real servers.
func TestEachModeReadsEachRowOnceAndResumes(t *testing.T) {
	onEach(t, allEngines, func(t *testing.T, db *database) {
		db.createEvents()
		for _, mode := range incrementalModes {
			db.exec("DELETE FROM events")
			db.insert(-5, -5, "1969-12-31 23:59:59") // the Java connectors never read these two
			db.insert(-1, -1, "1970-01-01 00:00:00")
			db.insert(1, 1, "2020-01-01 00:00:00.001")

			first := db.start(nil, mode, noWait, "batch.max.rows=2")
			first.expect(-5, -1, 1)
			db.insert(2, 2, "2020-01-01 00:00:00.002")
			first.expect(-5, -1, 1, 2)
			first.close()

			db.insert(3, 3, "2020-01-02T00:00:00")
			db.insert(4, 4, "2020-01-02 00:00:01")
			db.start(first.committed, mode, noWait).expect(3, 4)
		}
	})
}

//tier:long It runs a hand-written connector with real servers.
func TestBulkReadsAllRowsInEachLoad(t *testing.T) {
	tier.In(t, tier.Quick, tier.Oracle)
	onEach(t, oneMySQL(allEngines), func(t *testing.T, db *database) {
		db.createEvents()
		db.insert(1, 3, "2020-01-01 00:00:00")

		r := db.start(nil, "batch.max.rows=2", "key.columns=primary")
		r.await(6)

		var loads []string
		for _, record := range r.records {
			id, _ := record.Headers.Get(snapshotHeader)
			loads = append(loads, textOf(id))
		}
		if !slices.Equal(r.ids(), []int{1, 2, 3, 1, 2, 3}) || loads[0] != loads[2] || loads[2] == loads[3] {
			t.Errorf("the ids are %v, in the loads %v", r.ids(), loads)
		}
		if key := textOf(r.records[1].Key); key != "Struct{id=2}" || len(r.committed) > 0 {
			t.Errorf("the second key is %s, and the offsets are %v", key, r.committed)
		}
	})
}

//tier:long It runs a hand-written connector with real servers.
func TestAQueryMayBeAnySelect(t *testing.T) {
	onEach(t, allEngines, func(t *testing.T, db *database) {
		if _, err := db.Exec("WITH e AS (SELECT 1) SELECT * FROM e"); err != nil {
			testenv.SkipForVersion(t, err)
		}
		db.createEvents()
		db.insert(1, 4, "2020-01-01 00:00:00")
		const query = "query=WITH e AS (SELECT * FROM events WHERE id <> 2) " +
			"SELECT e.id, e.changed, o.id AS other, '? $1' AS odd FROM e LEFT JOIN events o ON o.id = e.id + 1 " +
			"UNION ALL SELECT 9, changed, NULL, '' FROM events WHERE id = 1 -- the end;"

		r := db.start(nil, query, "mode=timestamp+incrementing", "incrementing.column.name=E.ID",
			"query.suffix=LIMIT 3", noWait)

		r.expect(1, 3, 4, 9)
		checkContains(t, r.committed,
			`{"query":"query"}:{"incrementing":9,"timestamp":1577836800000,"timestamp_nanos":0,"zone_seconds":0}`)
		if topic := r.records[0].Topic; topic != "p." {
			t.Errorf("the topic is %s", topic)
		}
	})
}

//tier:long It runs a hand-written connector with real servers.
func TestALimitLosesNoRowsWithTheSameID(t *testing.T) {
	tier.In(t, tier.Quick, tier.Oracle)
	onEach(t, oneMySQL(allEngines), func(t *testing.T, db *database) {
		db.createEvents()
		db.insert(1, 5, "2020-01-01 00:00:00.5")
		db.insert(6, 7, "2020-01-02 00:00:00")
		db.exec("CREATE TABLE items (id int NOT NULL, changed timestamp(3) NOT NULL)",
			"INSERT INTO items SELECT CASE WHEN id < 5 THEN 1 WHEN id = 5 THEN 2 ELSE 3 END, changed FROM events")

		for _, mode := range []string{"mode=incrementing", "mode=timestamp+incrementing"} {
			for _, rows := range []string{"table.whitelist=items", "query=SELECT * FROM items"} {
				r := db.start(nil, mode, rows, "incrementing.column.name=id", "query.suffix=LIMIT 2", noWait)

				if r.await(1); len(r.records) != 4 {
					t.Fatalf("%s, %s: the first poll has the ids %v", mode, rows, r.ids())
				}
				r.expect(1, 1, 1, 1, 2, 3, 3)
			}
		}
	})
}

//tier:long It runs a hand-written connector with real servers.
func TestTheFirstTimestampThatIsNotNullCounts(t *testing.T) {
	tier.In(t, tier.Quick, tier.Oracle)
	onEach(t, oneMySQL(allEngines), func(t *testing.T, db *database) {
		db.exec("CREATE TABLE a (id int, created timestamp NOT NULL, updated timestamp NULL)",
			"INSERT INTO a VALUES (1, '2020-01-01 00:00:00', '2020-01-03 00:00:00'), (2, '2020-01-02 00:00:00', NULL)")

		db.start(nil, "mode=timestamp", "timestamp.columns.mapping=.*a:[updated|created],b:[x]", noWait).expect(2, 1)
	})
}

func TestTimesThatSQLiteCannotReadGetALastingWarning(t *testing.T) {
	onEach(t, []sqldb.Dialect{sqldb.SQLite}, func(t *testing.T, db *database) {
		db.createEvents()
		db.insert(1, 1, "2024-07-01T12:00:00Z")

		for _, rows := range []string{"table.whitelist=events", "query=SELECT * FROM events"} {
			r := db.start(nil, "mode=timestamp", rows, "db.timezone=Asia/Tokyo", "table.poll.interval.ms=1")
			r.expect(1)
			checkContains(t, textOf(r.records[0].Value), "changed=1719835200000")
			if r.hasWarning() {
				t.Errorf("the status is %q", r.activity)
			}

			db.insert(2, 2, "2024-07-01T12:00:02+0200")
			r.awaitStatus(`column changed for a time, such as "2024-07-01T12:00:02+0200"`)
			checkContains(t, r.activity, "data-loss: ")
			db.exec("DELETE FROM events WHERE id = 2")
		}
	})
}

func TestSecondsOfSQLiteWaitForTheDelay(t *testing.T) {
	onEach(t, []sqldb.Dialect{sqldb.SQLite}, func(t *testing.T, db *database) {
		db.exec("CREATE TABLE events (id INTEGER PRIMARY KEY, changed INTEGER NOT NULL)",
			"INSERT INTO events VALUES (1, unixepoch() - 7200), (2, (unixepoch() - 7100) * 1000), (3, unixepoch())")

		r := db.start(nil, "mode=timestamp", "timestamp.column.name=changed", "timestamp.delay.interval.ms=3600000")
		r.expect(1, 2)

		db.exec("INSERT INTO events VALUES (4, unixepoch() - 7000)")
		r.expect(1, 2, 4)
	})
}

func TestUnsuitableValuesOfSQLiteAreNamed(t *testing.T) {
	onEach(t, []sqldb.Dialect{sqldb.SQLite}, func(t *testing.T, db *database) {
		db.exec("CREATE TABLE events (id NOT NULL, changed DATE NOT NULL)", "INSERT INTO events VALUES ('1', '2024-07-01')")

		db.start(nil, "mode=timestamp", "timestamp.column.name=changed").awaitStatus("dates without a time in column changed, such as 2024-07-01")

		checkContains(t, db.start(nil, "mode=incrementing", "incrementing.column.name=id").failure(), "has the id 1 as a text")
	})
}

func TestATableThatComesLaterKeepsItsFirstRows(t *testing.T) {
	onEach(t, []sqldb.Dialect{sqldb.SQLite}, func(t *testing.T, db *database) {
		db.createEvents()
		db.insert(1, 1, time.Now().UTC().Add(-time.Hour).Format(time.DateTime))
		db.insert(2, 2, time.Now().UTC().Add(-30*time.Second).Format(time.DateTime))
		committed := offsets{partitionOf("other"): connectapi.NewOffset(millisField, time.Now().UnixMilli())}

		db.start(committed, "mode=timestamp", "timestamp.initial=-1").expect(2)
	})
}

//tier:long It runs a hand-written connector with real servers.
func TestADateWithoutADayDoesNotMoveThePositionBack(t *testing.T) {
	onEach(t, []sqldb.Dialect{sqldb.MariaDB}, func(t *testing.T, db *database) {
		db.createEvents()
		db.insert(1, 1, "2020-01-01 00:00:00")
		db.exec("SET STATEMENT sql_mode = '' FOR INSERT INTO events (id, changed) VALUES (2, '2024-06-00')")

		r := db.start(nil, "mode=timestamp")
		r.await(3)

		if ids := r.ids(); slices.Contains(ids[1:], 1) {
			t.Errorf("the rows are %v", ids)
		}
	})
}

//tier:long It runs a hand-written connector with real servers.
func TestOffsetsOfJavaWorkersAreContinued(t *testing.T) {
	tier.In(t, tier.Quick, tier.Oracle)
	const offset = `{"incrementing":2,"timestamp":1593590400123,"timestamp_nanos":123000000}`
	onEach(t, oneMySQL(allEngines), func(t *testing.T, db *database) {
		db.createEvents()
		db.insert(1, 3, "2020-07-01 10:00:00.123")
		db.insert(4, 4, "2020-07-01 10:00:00.124")
		old := connectapi.Partition(`{"table":"events"}`)
		names := map[sqldb.Dialect][]string{
			sqldb.PostgreSQL: {"public.events", db.name + ".public.events", "events"},
			sqldb.MySQL:      {db.name + ".events", "events"},
			sqldb.MariaDB:    {db.name + ".events", "events"},
			sqldb.SQLite:     {"events"},
		}[db.Dialect]

		for _, name := range names {
			partition := connectapi.Partition(`{"protocol":"1","table":"` + name + `"}`)
			r := db.start(offsets{partition: offset, old: `{"timestamp":0}`},
				"mode=timestamp+incrementing", "db.timezone=Europe/Berlin", noWait)

			r.expect(3, 4)
			checkContains(t, r.committed[partition], `"incrementing":4`,
				`"timestamp":1593590400124,"timestamp_nanos":124000000`)
		}

		db.start(offsets{old: offset}, "mode=incrementing", noWait).expect(3, 4)
		db.start(offsets{old: offset}, "mode=timestamp", "db.timezone=Europe/Berlin", noWait).expect(4)
		db.start(offsets{old: `{"timestamp":1593597600123}`}, "mode=timestamp+incrementing", noWait).expect(1, 2, 3, 4)
	})
}

func TestInitialPositions(t *testing.T) {
	onEach(t, []sqldb.Dialect{sqldb.SQLite}, func(t *testing.T, db *database) {
		db.createEvents()
		db.insert(1, 1, "2020-01-01 00:00:00")
		db.insert(2, 2, "2020-01-02 00:00:00")

		db.start(nil, "mode=incrementing", "incrementing.initial=1").expect(2)
		db.start(nil, "mode=timestamp", "timestamp.initial.ms=1577836800000").expect(2)

		// Rows that come between two runs must not be taken for older than "now".
		first := db.start(nil, "mode=timestamp", "timestamp.initial=-1")
		first.expect()
		db.exec("INSERT INTO events (id) VALUES (3)")
		checkContains(t, first.committed, millisField)
		db.start(first.committed, "mode=timestamp", "timestamp.initial=-1").expect(3)
	})
}

//tier:long It runs a hand-written connector with real servers.
func TestZeroDatesAreReadOnce(t *testing.T) {
	onEach(t, []sqldb.Dialect{sqldb.MySQL, sqldb.MariaDB}, func(t *testing.T, db *database) {
		db.createEvents()
		db.SetMaxOpenConns(1)
		db.exec("SET sql_mode = ''")
		db.insert(1, 3, "0000-00-00")
		settings := []string{"mode=timestamp+incrementing", "db.timezone=Europe/Berlin", "query.suffix=LIMIT 2", noWait, replaces}

		first := db.start(nil, settings...)
		first.await(2)

		db.start(first.committed, settings...).expect(3)
	})
}

//tier:long It runs a hand-written connector with real servers.
func TestARowThatIsCommittedLateIsRead(t *testing.T) {
	onEach(t, servers, func(t *testing.T, db *database) {
		db.createEvents()
		runs := []*run{db.start(nil, "mode=incrementing", "incrementing.gap.wait.ms=600000", noWait)}
		for _, mode := range incrementalModes {
			runs = append(runs, db.start(nil, mode))
		}
		careless := db.start(nil, "mode=timestamp", noWait, "timestamp.delay.interval.ms=1000")
		if db.Dialect.IsMySQL() {
			db.keepInnoDBTrxStale()
		}

		late := db.begin("INSERT INTO events (note) VALUES ('late')")
		db.exec("INSERT INTO events (note) VALUES ('early')")
		careless.await(1)
		passedAt := careless.task.horizon.now
		for _, r := range runs {
			r.until("a later horizon", func() bool { return r.task.horizon.now.After(passedAt) })
			r.expect()
		}
		if err := late.Commit(); err != nil {
			t.Fatal(err)
		}

		careless.expect(2)
		for _, r := range runs {
			r.expect(1, 2)
		}
	})
}

//tier:long It runs a hand-written connector with real servers.
func TestTheStatusNamesALongTransaction(t *testing.T) {
	onEach(t, []sqldb.Dialect{sqldb.PostgreSQL}, func(t *testing.T, db *database) {
		db.createEvents()
		var session string
		db.begin("INSERT INTO events DEFAULT VALUES").QueryRow("SELECT pg_backend_pid()").Scan(&session)
		r := db.start(nil, "mode=timestamp")
		r.expect()
		atFirst := r.waitsFor

		r.task.horizon.now = r.task.horizon.now.Add(longWait)
		r.task.report(r.task.readers[0])

		checkContains(t, r.waitsFor, "of session "+session)
		if atFirst != "" {
			t.Errorf("at first the task waits for %s", atFirst)
		}
	})
}

//tier:long It runs a hand-written connector with real servers.
func TestNewRowsAreSeenIfSessionsBeginWithoutAutocommit(t *testing.T) {
	tier.In(t, tier.Quick, tier.Oracle)
	onEach(t, oneMySQL([]sqldb.Dialect{sqldb.MySQL, sqldb.MariaDB}), func(t *testing.T, db *database) {
		db.createEvents()
		db.insert(1, 1, "2020-01-01 00:00:00")
		r := db.start(nil, "mode=incrementing", "connection.sessionVariables=autocommit=0", noWait)
		r.expect(1)

		db.insert(2, 2, "2020-01-01 00:00:00")

		r.expect(1, 2)
	})
}

//tier:long It runs a hand-written connector with real servers.
func TestAChangeOfTheZoneSkipsNoRows(t *testing.T) {
	tier.In(t, tier.Quick, tier.Oracle)
	onEach(t, oneMySQL(allEngines), func(t *testing.T, db *database) {
		db.createEvents()
		db.insert(1, 1, "2020-01-01 00:00:00")
		first := db.start(nil, "mode=timestamp+incrementing", noWait)
		first.expect(1)
		first.close()

		db.insert(2, 2, "2020-01-01 00:30:00")
		db.insert(3, 3, "2020-01-01 02:00:00")

		db.start(first.committed, "mode=timestamp+incrementing", "db.timezone=Europe/Berlin", noWait).expect(2, 3)
	})
}

//tier:long It runs a hand-written connector with real servers.
func TestTextIsReadAsUTF8WhateverTheSessionHas(t *testing.T) {
	onEach(t, []sqldb.Dialect{sqldb.MySQL, sqldb.MariaDB}, func(t *testing.T, db *database) {
		db.exec("CREATE TABLE t (v text) CHARSET utf8mb4", "INSERT INTO t VALUES ('日本 😀')")

		r := db.start(nil, "connection.sessionVariables=character_set_results=latin1")
		r.await(1)

		checkContains(t, textOf(r.records[0].Value), "日本 😀")
	})
}

//tier:long It runs a hand-written connector with real servers.
func TestLimitsOfTheSessionCutNoResult(t *testing.T) {
	tier.In(t, tier.Quick, tier.Oracle)
	onEach(t, oneMySQL([]sqldb.Dialect{sqldb.MySQL, sqldb.MariaDB}), func(t *testing.T, db *database) {
		db.createEvents()
		db.insert(1, 5, "2020-01-01 00:00:00")

		r := db.start(nil, "mode=timestamp", "connection.sessionVariables=sql_select_limit=3,max_join_size=1", noWait)

		r.expect(1, 2, 3, 4, 5)
	})
}

//tier:long It runs a hand-written connector with real servers.
func TestAnIDThatNeverComesIsPassed(t *testing.T) {
	tier.In(t, tier.Quick, tier.Oracle)
	onEach(t, oneMySQL(allEngines), func(t *testing.T, db *database) {
		db.createEvents()
		db.insert(5, 5, "2020-01-01 00:00:00")

		db.start(nil, "mode=incrementing", "incrementing.gap.wait.ms=50").expect(5)
	})
}

func TestTheBoundIsAWholeSecondThatTheClocksDoNotRepeat(t *testing.T) {
	berlin, _ := time.LoadLocation("Europe/Berlin")
	for now, want := range map[string]string{
		"2021-07-01 10:00:00.9": "2021-07-01 12:00:00",
		"2021-10-30 23:59:00":   "2021-10-31 01:59:00",
		"2021-10-31 00:30:00":   "2021-10-31 02:00:00", // 02:30 for the first time
		"2021-10-31 01:30:00":   "2021-10-31 02:30:00",
		"2021-03-28 00:59:59":   "2021-03-28 01:59:59",
	} {
		at, _ := parseUTC(now)
		h := horizon{now: at, settled: at}

		if got := (position{hasTime: true, wall: h.timeBound(0, berlin)}).String(); got != want {
			t.Errorf("at %s UTC the bound is %s, want %s", now, got, want)
		}
	}
}

func TestAStoredOffsetNeverLiesBehindItsPosition(t *testing.T) {
	tier.In(t, tier.Full)
	for _, name := range []string{"Europe/Berlin", "America/New_York", "Australia/Lord_Howe"} {
		zone, _ := time.LoadLocation(name)
		newYear := time.Date(2021, 1, 1, 0, 0, 0, 1000, time.UTC)
		for wall := newYear; wall.Year() == 2021; wall = wall.Add(25 * time.Minute) {
			stored, err := parseOffset(position{hasTime: true, wall: wall, zone: zone}.offset(0))

			if got := stored.in(zone).wall; err != nil || got.After(wall) || wall.Sub(got) > time.Hour {
				t.Fatalf("%s: %v comes back as %v (%v)", name, wall, got, err)
			}
		}
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestChangedColumnsAreFollowed(t *testing.T) {
	tier.In(t, tier.Quick, tier.Oracle)
	onEach(t, oneMySQL(allEngines), func(t *testing.T, db *database) {
		db.exec("CREATE TABLE a (id int NOT NULL, v int NOT NULL)", "INSERT INTO a VALUES (1, 1)")
		r := db.start(nil, "mode=incrementing", "incrementing.column.name=id", noWait)
		r.expect(1)

		db.exec("DROP TABLE a", "CREATE TABLE a (id int NOT NULL, v int)", "INSERT INTO a VALUES (2, NULL)")
		r.expect(1, 2)
		db.exec("ALTER TABLE a ADD w text", "INSERT INTO a VALUES (3, 3, 'new')")
		r.expect(1, 2, 3)

		checkContains(t, textOf(r.records[2].Value), "Struct{id=3,v=3,w=new}")
		if r.hasWarning() {
			t.Errorf("the status is %q", r.activity)
		}
	})
}

//tier:long It runs a hand-written connector with real servers.
func TestAChangedDeclarationIsFollowedAtOnce(t *testing.T) {
	tier.In(t, tier.Quick, tier.Oracle)
	type change struct{ from, to, value, want string }
	ofMySQL := []change{
		{"tinyint(1)", "tinyint", "7", "int8 optional | 7"},
		{"bit(1)", "bit(4)", "7", "int8 optional | 7"},
		{"tinyint", "tinyint unsigned", "200", "int16 optional | 200"},
		{"decimal(3,1)", "decimal(9,1)", "1000", "precision=9"},
		{"decimal(3,1)", "decimal(3,2)", "1.25", "scale=2"},
		{"enum('1')", "enum('1','b')", "'b'", "| b"},
	}
	changes := map[sqldb.Dialect][]change{
		sqldb.MySQL:   ofMySQL,
		sqldb.MariaDB: ofMySQL,
		sqldb.SQLite:  {{"decimal(3,1)", "decimal(9,1)", "1000", "precision=9"}},
	}

	onEach(t, oneMySQL(slices.Collect(maps.Keys(changes))), func(t *testing.T, db *database) {
		for i, c := range changes[db.Dialect] {
			table := fmt.Sprint("t", i)
			db.exec("CREATE TABLE "+table+" (id int NOT NULL, v "+c.from+")", "INSERT INTO "+table+" VALUES (1, 1)")
			r := db.start(nil, "table.whitelist="+table, "mode=incrementing", "incrementing.column.name=id", noWait)
			r.await(1)

			db.exec("DROP TABLE "+table, "CREATE TABLE "+table+" (id int NOT NULL, v "+c.to+")",
				"INSERT INTO "+table+" VALUES (2, "+c.value+")")
			r.await(2)
			r.close()

			checkContains(t, describeField(r.records[1:], r.records[1].Value.Schema().Fields()[1]), c.want)
		}
	})
}

//tier:long It runs a hand-written connector with real servers.
func TestIDsThatGoBackAreNoticedButDeletesAreNot(t *testing.T) {
	onEach(t, allEngines, func(t *testing.T, db *database) {
		const insert = "INSERT INTO events (note) VALUES ('a')"
		settings := []string{"mode=incrementing", "table.poll.interval.ms=1", noWait}
		db.createEvents()
		db.exec(insert, insert, insert, insert)
		first := db.start(nil, settings...)
		first.expect(1, 2, 3, 4)

		for _, id := range []int{4, 3, 1, 2} {
			db.exec(fmt.Sprint("DELETE FROM events WHERE id = ", id))
			if first.pollAgain(); first.hasWarning() {
				t.Fatalf("after deleting row %d the status is %q", id, first.activity)
			}
		}
		restart := map[sqldb.Dialect]string{
			sqldb.PostgreSQL: "TRUNCATE events RESTART IDENTITY", sqldb.SQLite: "DELETE FROM events; DELETE FROM sqlite_sequence",
			sqldb.MySQL: "TRUNCATE events", sqldb.MariaDB: "TRUNCATE events",
		}
		db.exec(restart[db.Dialect], insert)

		first.awaitStatus("events has new rows that lie before its offset (id 4)")
		checkContains(t, first.activity, "data-loss: ")
		db.start(first.committed, settings...).awaitStatus("has new rows that lie before") // from the counter alone
	})
}

//tier:long It runs a hand-written connector with real servers.
func TestRowsBeforeTheOldestAreNoticed(t *testing.T) {
	tier.In(t, tier.Quick, tier.Oracle)
	onEach(t, oneMySQL(allEngines), func(t *testing.T, db *database) {
		db.exec("CREATE TABLE a (id int NOT NULL PRIMARY KEY)", "INSERT INTO a VALUES (5), (6)")
		r := db.start(nil, "mode=incrementing", "incrementing.column.name=id", "table.poll.interval.ms=1", noWait)
		r.expect(5, 6)

		db.exec("DELETE FROM a", "INSERT INTO a VALUES (1), (7)")

		r.awaitStatus("has new rows that lie before")
	})
}

//tier:long It runs a hand-written connector with real servers.
func TestATableThatWasTruncatedAndFilledIsNoticed(t *testing.T) {
	onEach(t, []sqldb.Dialect{sqldb.PostgreSQL}, func(t *testing.T, db *database) {
		db.exec("CREATE TABLE a (id int PRIMARY KEY)", "INSERT INTO a VALUES (1), (2), (3), (4)")
		r := db.start(nil, "mode=incrementing", "incrementing.column.name=id", "table.poll.interval.ms=1", noWait)
		r.expect(1, 2, 3, 4)
		for _, harmless := range []string{"VACUUM FULL a", "DELETE FROM a WHERE id = 4", "VACUUM FULL a"} {
			db.exec(harmless)
			if r.pollAgain(); r.hasWarning() {
				t.Fatalf("after %s the status is %q", harmless, r.activity)
			}
		}

		db.exec("TRUNCATE a", "INSERT INTO a VALUES (1), (2)")

		r.awaitStatus("was truncated or rewritten")
	})
}

//tier:long It runs a hand-written connector with real servers.
func TestATableThatWasCreatedAnewIsNoticedOnce(t *testing.T) {
	onEach(t, []sqldb.Dialect{sqldb.PostgreSQL}, func(t *testing.T, db *database) {
		db.createEvents()
		db.insert(1, 2, "2020-01-01 00:00:00")
		first := db.start(nil, "mode=incrementing")
		first.expect(1, 2)
		first.close()

		db.exec("DROP TABLE events")
		db.createEvents()
		db.insert(1, 3, "2020-01-01 00:00:00")
		second := db.start(first.committed, "mode=incrementing")
		second.expect(3)
		db.exec("VACUUM FULL events")
		third := db.start(second.committed, "mode=incrementing")
		third.expect()

		checkContains(t, second.activity, "table public.events was recreated")
		if third.hasWarning() {
			t.Errorf("the status is still %q", third.activity)
		}
	})
}

func TestAFileThatReplacesTheDatabaseIsRead(t *testing.T) {
	onEach(t, []sqldb.Dialect{sqldb.SQLite}, func(t *testing.T, db *database) {
		newer := newDatabase(t, sqldb.SQLite)
		newer.createEvents()
		newer.insert(1, 2, "2020-01-01 00:00:00")
		db.createEvents()
		db.insert(1, 1, "2020-01-01 00:00:00")
		r := db.start(nil, "mode=incrementing")
		r.expect(1)

		if err := os.Rename(newer.Database(), db.Database()); err != nil {
			t.Fatal(err)
		}

		r.expect(1, 2)
	})
}

//tier:long It runs a hand-written connector with real servers.
func TestOneBrokenTableDoesNotStopTheOthers(t *testing.T) {
	tier.In(t, tier.Quick, tier.Oracle)
	onEach(t, oneMySQL(allEngines), func(t *testing.T, db *database) {
		db.createEvents()
		db.exec("CREATE TABLE plain (a int)", "CREATE TABLE gone (a int)")
		r := db.start(nil, "mode=incrementing", noWait)
		strict := db.start(nil, "mode=incrementing", "query.retry.attempts=1", noWait)
		db.exec("DROP TABLE gone")
		db.insert(1, 1, "2020-01-01 00:00:00")

		r.expect(1)

		checkContains(t, r.activity, "gone: ", "plain: ", "no auto-increment column")
		checkContains(t, strict.failure(), "query.retry.attempts", "gone")
	})
}

func TestAValueThatDoesNotFitStopsAtItsRow(t *testing.T) {
	onEach(t, []sqldb.Dialect{sqldb.SQLite}, func(t *testing.T, db *database) {
		db.exec("CREATE TABLE a (id integer PRIMARY KEY, n int)", "INSERT INTO a VALUES (1, 1), (2, 'x'), (3, 3)")

		r := db.start(nil, "mode=incrementing")

		checkContains(t, r.failure(), "reading table a: the row at id 2: column n")
		db.exec("UPDATE a SET n = 2")
		db.start(r.committed, "mode=incrementing").expect(2, 3)
	})
}

func TestAColumnWithoutATypeChangesNoValue(t *testing.T) {
	onEach(t, []sqldb.Dialect{sqldb.SQLite}, func(t *testing.T, db *database) {
		db.exec("CREATE TABLE a (id integer PRIMARY KEY, v)",
			"INSERT INTO a VALUES (1, 1.5), (2, 9007199254740993), (3, '007')")

		first := db.start(nil, "mode=incrementing")
		checkContains(t, first.failure(), `id 2: column v: "9007199254740993" is not a float`)
		second := db.start(first.committed, "mode=incrementing")
		checkContains(t, second.failure(), `id 3: column v: "007" is not an integer`)
	})
}

//tier:long It runs a hand-written connector with real servers.
func TestAQueryThatTakesTooLongIsEnded(t *testing.T) {
	onEach(t, []sqldb.Dialect{sqldb.PostgreSQL}, func(t *testing.T, db *database) {
		db.start(nil, "query=SELECT pg_sleep(600)", "query.timeout.ms=300").awaitStatus("query.timeout.ms")
	})
}

//tier:long It runs a hand-written connector with real servers.
func TestAPollThatNobodyReadsReleasesItsLocks(t *testing.T) {
	onEach(t, []sqldb.Dialect{sqldb.PostgreSQL, sqldb.SQLite}, func(t *testing.T, db *database) {
		db.createEvents()
		db.insert(1, 300, "2020-01-01 00:00:00")
		db.exec("UPDATE events SET note = '" + strings.Repeat("x", 100_000) + "'") // more than the sockets hold
		r := db.start(nil, "mode=incrementing", "batch.max.rows=100")
		r.task.maxStall = time.Millisecond
		r.await(1)

		testenv.Eventually(t, patience, "the table can be changed", func() bool {
			_, err := db.ExecContext(t.Context(), "ALTER TABLE events DROP note")
			return err == nil
		})

		r.await(300)
		if ids := r.ids(); len(ids) != 300 || ids[299] != 300 {
			t.Errorf("the ids are %v", ids)
		}
	})
}

//tier:long It runs a hand-written connector with real servers.
func TestAnyStatementThatWaitsBeforeItWritesHoldsTheHorizon(t *testing.T) {
	tier.In(t, tier.Quick, tier.Oracle)
	onEach(t, oneMySQL([]sqldb.Dialect{sqldb.MySQL, sqldb.MariaDB}), func(t *testing.T, db *database) {
		waits := fmt.Sprintf("GET_LOCK('%s', 60) + RELEASE_LOCK('%[1]s')", db.name)
		insert, inner := "INSERT INTO events (note) SELECT "+waits, "DECLARE n int; SELECT "+waits+" INTO n;"
		db.createEvents()
		db.exec("CREATE FUNCTION waits() RETURNS int NO SQL BEGIN "+inner+" RETURN n; END",
			"CREATE TABLE watched (id int)",
			"CREATE TRIGGER waits BEFORE INSERT ON watched FOR EACH ROW BEGIN "+inner+" END")
		statements := []string{
			insert, "-- a comment\n" + insert, "/** a comment */ " + insert,
			"INSERT INTO events (note) VALUES (waits())", "INSERT INTO watched VALUES (1)",
		}
		if db.Dialect == sqldb.MariaDB {
			statements = append(statements, "SET STATEMENT max_statement_time = 99 FOR "+insert)
		}
		all := strings.TrimSuffix(oldestStatement(db.Dialect), "LIMIT 1") // other tests have transactions, too

		for _, statement := range append(statements, marker+"SELECT "+waits) {
			lock := db.begin("DO GET_LOCK('" + db.name + "', 60)")
			writer, done := db.begin("DO 1"), make(chan error, 1)
			var session string
			writer.QueryRow("SELECT CONNECTION_ID()").Scan(&session)
			go func() {
				prepared, err := writer.Prepare(statement) // as the statements of a task are
				if err == nil {
					_, err = prepared.Exec()
				}
				done <- errors.Join(err, writer.Commit())
			}()
			testenv.Eventually(t, patience, "the statement waits", func() bool {
				const query = "SELECT 1 FROM information_schema.processlist WHERE state = 'User lock' AND id = "
				return lock.QueryRow(query+session).Scan(new(int)) == nil
			})

			isSeen := lock.QueryRow("SELECT 1 FROM ("+all+") t WHERE id = "+session).Scan(new(int)) == nil

			if isOfTask := strings.HasPrefix(statement, marker); isSeen == isOfTask {
				t.Errorf("%q holds the horizon: %t", statement, isSeen)
			}
			_, err := lock.Exec("DO RELEASE_LOCK('" + db.name + "')")
			if err := errors.Join(err, lock.Commit(), <-done); err != nil {
				t.Fatalf("ending %q: %v", statement, err)
			}
		}
	})
}

//tier:long It runs a hand-written connector with real servers.
func TestTransactionsThatPostgreSQLDoesNotTrackHoldTheHorizon(t *testing.T) {
	onEach(t, []sqldb.Dialect{sqldb.PostgreSQL}, func(t *testing.T, db *database) {
		db.createEvents()
		writer := connect(t, db.name, db.settings["connection.url"], "postgres", "secret")
		writer.SetMaxOpenConns(1)
		writer.exec("SET track_activities = off")
		var h horizon
		refresh := func() {
			err := withSession(t.Context(), db.DB, db.config(), func(s *session) error {
				return h.refresh(t.Context(), s, db.config())
			})
			if err != nil {
				t.Fatal(err)
			}
		}

		var lastAsked time.Time
		for i, statement := range []string{"INSERT INTO events DEFAULT VALUES", "SELECT 1", "DELETE FROM events"} {
			open := writer.begin(statement)
			var start time.Time
			open.QueryRow("SELECT now()").Scan(&start)

			refresh()
			refresh()

			// The horizon must also move on if the session always has a transaction open.
			if h.settled.After(start) || h.settled.Before(lastAsked) {
				t.Errorf("transaction %d: the horizon is %v, want it from %v to %v", i, h.settled, lastAsked, start)
			}
			lastAsked = h.now
			open.Commit()
		}

		testenv.Eventually(t, patience, "an idle session holds nothing back", func() bool {
			refresh()
			return h.settled.Equal(h.now)
		})
	})
}

//tier:long It runs a hand-written connector with real servers.
func TestFloatsKeepAllTheirDigits(t *testing.T) {
	tier.In(t, tier.Quick, tier.Oracle)
	onEach(t, oneMySQL([]sqldb.Dialect{sqldb.MySQL, sqldb.MariaDB}), func(t *testing.T, db *database) {
		db.exec("CREATE TABLE events (id int PRIMARY KEY, weight float)", "INSERT INTO events VALUES (1, 16777215)")

		r := db.start(nil, "mode=bulk")
		r.await(1)

		value, _ := r.records[0].Value.Field("weight")
		if weight, _ := value.Float64(); weight != 16777215 {
			t.Errorf("got %f", weight)
		}
	})
}
