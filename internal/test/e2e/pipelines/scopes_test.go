package pipelines

import (
	"database/sql"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// scopeCase is an event in a table of its own. In its statements, @ stands for the table's name.
type scopeCase struct {
	name, setUp, event string
	had, has           int // rows in the scope, before and after the event
}

// months returns a text for each of January to August 2024, with the month's number and the next one.
func months(format, separator string) string {
	var all []string
	for month := 1; month <= 8; month++ {
		all = append(all, strings.NewReplacer("$m", strconv.Itoa(month), "$n", strconv.Itoa(month+1)).Replace(format))
	}
	return strings.Join(all, separator)
}

// tenAMonth inserts ten rows into each month, of which some lie on its first moment.
func tenAMonth(db *database) string {
	day := "concat('2024-0', 1 + seq % 8, '-0', 1 + seq % 3)"
	return "INSERT INTO @ SELECT seq, " + db.either(day, "("+day+" || ' 00:00Z')::timestamptz") + ", 0 FROM " + db.series(80) + ";"
}

func postgresScopeCases(db *database) []scopeCase {
	monthly := func(dataType, key string) string {
		return "CREATE TABLE @ (id int, day " + dataType + ", v int" + key + ") PARTITION BY RANGE (day);" +
			months("CREATE TABLE @_$m PARTITION OF @ FOR VALUES FROM ('2024-0$m-01 00:00Z') TO ('2024-0$n-01 00:00Z');", "") + tenAMonth(db)
	}
	const key, withDefault = ", PRIMARY KEY (id, day)", "CREATE TABLE @_0 PARTITION OF @ DEFAULT;"
	keyless := monthly("date", "") + withDefault + months("ALTER TABLE @_$m REPLICA IDENTITY FULL;", "") +
		"ALTER TABLE @ REPLICA IDENTITY FULL; ALTER TABLE @_0 REPLICA IDENTITY FULL; INSERT INTO @ VALUES (1, NULL), (2, '2030-01-01');"
	listed := "CREATE TABLE @ (id int, n bigint, PRIMARY KEY (id, n)) PARTITION BY LIST (n);" +
		months("CREATE TABLE @_$m PARTITION OF @ FOR VALUES IN ($m, -$m);", "") + "INSERT INTO @ SELECT seq, -1 - seq % 8 FROM " + db.series(80)

	return []scopeCase{
		{"dropped", monthly("date", key), "DROP TABLE @_2", 10, 0},
		{"detached", monthly("timestamptz", key), "ALTER TABLE @ DETACH PARTITION @_2", 10, 0},
		{"truncated", monthly("timestamp", key), "TRUNCATE @_2; INSERT INTO @ VALUES (1, '2024-02-29 23:59:59.999')", 10, 1},
		{"attached", monthly("date", key), "CREATE TABLE @_9 (LIKE @); INSERT INTO @_9 VALUES (1, '2025-01-01'), (2, '2025-01-31');" +
			"ALTER TABLE @ ATTACH PARTITION @_9 FOR VALUES FROM ('2025-01-01') TO (MAXVALUE)", 0, 2},
		{"refilled", monthly("date", key) + withDefault, "DROP TABLE @_2, @_5; INSERT INTO @ VALUES (1, '2024-02-03')", 20, 1},
		{"keyless", keyless, "DROP TABLE @_0; TRUNCATE @_2; INSERT INTO @ VALUES (1, '2024-02-03'), (1, '2024-02-03')", 12, 2},
		{"listed", listed, "DROP TABLE @_2", 10, 0},
	}
}

func mySQLScopeCases(db *database) []scopeCase {
	monthly := func(dataType, key, function string) string {
		return "CREATE TABLE @ (id INT, day " + dataType + ", v INT" + key + ") PARTITION BY RANGE (" + function + "(day)) (" +
			months("PARTITION p$m VALUES LESS THAN ("+function+"('2024-0$n-01'))", ",") + ");" + tenAMonth(db)
	}
	const key = ", PRIMARY KEY (id, day)"
	const split = "ALTER TABLE @ REORGANIZE PARTITION p8 INTO (PARTITION p8 VALUES LESS THAN (TO_DAYS('2024-08-02')), " +
		"PARTITION p9 VALUES LESS THAN MAXVALUE);"
	listed := "CREATE TABLE @ (id INT, n BIGINT UNSIGNED, PRIMARY KEY (id, n)) PARTITION BY LIST (n) (" +
		months("PARTITION p$m VALUES IN ($m, 1$m)", ",") + "); INSERT INTO @ SELECT seq, 1 + seq % 8 FROM " + db.series(80)
	yearly := "CREATE TABLE @ (id INT, day DATE" + key + ") PARTITION BY RANGE (YEAR(day)) (" +
		months("PARTITION p$m VALUES LESS THAN (202$m)", ",") + "); INSERT INTO @ SELECT seq, concat(2020 + seq % 8, '-12-31') FROM " + db.series(80)

	return []scopeCase{
		{"dropped", monthly("DATE", key, "TO_DAYS"), "ALTER TABLE @ DROP PARTITION p1", 10, 0},
		{"split", monthly("DATE", key, "TO_DAYS"), split, 0, 0},
		{"truncated", monthly("DATETIME(3)", key, "TO_DAYS"), split + "ALTER TABLE @ TRUNCATE PARTITION p9, p8", 10, 0},
		{"stamped", monthly("TIMESTAMP NOT NULL DEFAULT '2024-01-01'", key, "UNIX_TIMESTAMP"), "ALTER TABLE @ DROP PARTITION p3", 10, 0},
		{
			"exchanged", monthly("DATE", key, "TO_DAYS") + "CREATE TABLE @_0 LIKE @; ALTER TABLE @_0 REMOVE PARTITIONING",
			"INSERT INTO @_0 VALUES (1, '2024-02-29', 1); ALTER TABLE @ EXCHANGE PARTITION p2 WITH TABLE @_0", 10, 1,
		},
		{"keyless", monthly("DATE", "", "TO_DAYS") + "INSERT INTO @ VALUES (1, NULL, 1)", "ALTER TABLE @ DROP PARTITION p1", 11, 0},
		{"listed", listed, "ALTER TABLE @ REORGANIZE PARTITION p1, p2 INTO (PARTITION q VALUES IN (1, 12))", 10, 0},
		{"yearly", yearly, "ALTER TABLE @ DROP PARTITION p4", 10, 0},
	}
}

const mergedPrefix = "merged"

func mergedScopeCases(db *database) []scopeCase {
	shard := "CREATE TABLE @_$m (id INT PRIMARY KEY, v INT); INSERT INTO @_$m SELECT seq, $m FROM " + db.series(10) + ";"
	shards := months(shard, "")
	return []scopeCase{
		{mergedPrefix + "new", shards, strings.ReplaceAll(shard, "$m", "9"), 0, 10},
		{mergedPrefix + "truncated", shards, "TRUNCATE @_2; INSERT INTO @_2 VALUES (1, 1)", 10, 1},
		{mergedPrefix + "dropped", shards, "DROP TABLE @_1", 10, 0},
		{mergedPrefix + "filled", shards, "ALTER TABLE @_2 ADD w INT DEFAULT 7; UPDATE @_2 SET w = 8 WHERE id = 1", 10, 10},
	}
}

func TestASmallEventResyncsOnlyItsScope(t *testing.T) {
	tier.In(t, tier.Full)
	t.Run(postgres, func(t *testing.T) {
		db := newDatabase(t, postgres)
		runScopeCases(db, append(postgresScopeCases(db), mergedScopeCases(db)...), postgres, iceberg, elasticsearch)
	})
	t.Run(mariaDB, func(t *testing.T) {
		db := newDatabase(t, mariaDB)
		runScopeCases(db, append(mySQLScopeCases(db), mergedScopeCases(db)...), postgres, iceberg, elasticsearch)
	})
}

func TestASmallEventResyncsOnlyItsScopeInTheOtherTargets(t *testing.T) {
	tier.In(t, tier.Oracle)
	t.Run(postgres, func(t *testing.T) {
		db := newDatabase(t, postgres)
		runScopeCases(db, append(postgresScopeCases(db), mergedScopeCases(db)...), mariaDB, sqlite, delta)
	})
	t.Run(mySQL, func(t *testing.T) {
		db := newDatabase(t, mySQL)
		runScopeCases(db, append(mySQLScopeCases(db), mergedScopeCases(db)...), mySQL, sqlite, deltaVectors, hudi)
	})
}

func TestANewChunkResyncsOnlyItsScope(t *testing.T) {
	tier.In(t, tier.Oracle)
	db := newDatabaseAt(t, postgres, testenv.StartTimescaleDB(t).Port, newName())
	db.exec("CREATE EXTENSION timescaledb")
	daily := "CREATE TABLE @ (id int, day timestamptz, v int, PRIMARY KEY (id, day));" +
		"SELECT create_hypertable('@', by_range('day', INTERVAL '1 day'));" + tenAMonth(db)

	runScopeCases(db, []scopeCase{
		{"grown", daily, "INSERT INTO @ VALUES (1, '2025-01-01 00:00Z'), (2, '2025-01-01 23:59:59Z')", 0, 2},
		{"expired", daily, "SELECT drop_chunks('@', older_than => '2024-01-20'::timestamptz)", 10, 0},
	}, postgres, iceberg, elasticsearch)
}

func runScopeCases(db *database, cases []scopeCase, kinds ...string) {
	p := newPipeline(db, kinds...)
	setUpScopeCases(db, p, cases)
	runScopeEvents(db, p, cases)
}

// runScopeEvents loads the tables of some cases, and checks what their events make the source read and the targets write.
func runScopeEvents(db *database, p *pipeline, cases []scopeCase) {
	t := db.t
	p.once()

	before := map[[2]string]map[string]bool{}
	for _, c := range cases {
		for _, g := range p.targets {
			before[[2]string{c.name, g.url}] = g.storedRows(db, c.name)
		}
		db.exec(strings.ReplaceAll(c.event, "@", c.name))
	}
	read := p.countLoadedRows()

	for _, c := range cases {
		expectScopeCase(db, c, p.targets...)
		if got := read[db.namespace+"."+c.name]; got > 2*c.has {
			t.Errorf("%d rows of table %s were read, and its scope has %d", got, c.name, c.has)
		}
		for _, g := range p.targets {
			old, written := before[[2]string{c.name, g.url}], 0
			for stored := range g.storedRows(db, c.name) {
				if !old[stored] {
					written++
				}
				delete(old, stored)
			}
			if written+len(old) > 2*max(c.had, c.has) {
				t.Errorf("%s has written %d rows of table %s, and has removed %d", g.kind, written, c.name, len(old))
			}
		}
	}
}

// setUpScopeCases creates the tables of some cases, and gives a pipeline the rules for them.
func setUpScopeCases(db *database, p *pipeline, cases []scopeCase) {
	file := "name: scopes\nsource: {url: 'SOURCE'}\ntargets:\n"
	for i, g := range p.targets {
		options := ""
		switch g.kind {
		case "soft_delete", "history":
			options = ", mode: " + g.kind
		case iceberg: // a compaction moves rows, which storedRows can't tell from a resync
			options = ", config: {iceberg.upkeep.interval-ms: '-1'}"
		}
		file += fmt.Sprintf("  t%d: {url: 'TARGET%[1]d'%s}\n", i, options)
	}

	file += "tables:\n"
	for _, c := range cases {
		rule := "  - {match: @}\n"
		if strings.HasPrefix(c.name, mergedPrefix) {
			rule = "  - {match: '@_*', to: @}\n"
		}
		file += strings.ReplaceAll(rule, "@", c.name)
		db.exec(strings.ReplaceAll(c.setUp, "@", c.name))
	}
	p.useFile(db, file)
	p.args = append(p.args, "--log-level", "info")
}

// countLoadedRows brings the targets up to date, and returns how many rows were loaded of each table.
func (p *pipeline) countLoadedRows() map[string]int {
	earlier := len(p.output.String())
	p.once()

	counts, line := map[string]int{}, regexp.MustCompile(`.*a table is loaded.*`)
	table, rows := regexp.MustCompile(` table=(\S+)`), regexp.MustCompile(` rows=(\d+)`)
	for _, text := range line.FindAllString(p.output.String()[earlier:], -1) {
		n, err := strconv.Atoi(rows.FindStringSubmatch(text)[1])
		must(p.t, err)
		counts[table.FindStringSubmatch(text)[1]] += n
	}
	if len(counts) == 0 {
		p.t.Fatal("the log shows no load")
	}
	return counts
}

// expectScopeCase fails the test unless some targets have the rows of a case's table, or those of all its shards.
func expectScopeCase(db *database, c scopeCase, targets ...*target) {
	db.t.Helper()
	whole, isMerged := sourceTable{namespace: db.namespace, name: c.name}, strings.HasPrefix(c.name, mergedPrefix)
	if isMerged {
		whole.columns = []column{{"_shard", "text", true}}
	}

	var want []row
	for _, table := range db.tables() {
		if table.name != c.name && !(isMerged && strings.HasPrefix(table.name, c.name+"_")) {
			continue
		}
		isKnown := func(own column) bool { return slices.Contains(whole.columns, own) }
		whole.columns = append(whole.columns, slices.DeleteFunc(table.columns, isKnown)...)
		_, rows := query(db.t, db.DB, fmt.Sprintf("SELECT t.*, '%s' AS _shard FROM %[1]s t", table.name))
		want = append(want, rows...)
	}
	for _, g := range targets {
		g.expect(db.t, whole, want)
	}
}

// storedRows returns a text for each row that changes whenever the row is written. It returns none if the target shows no such thing.
func (g *target) storedRows(db *database, table string) map[string]bool {
	t := db.t
	var rows []row
	switch g.kind {
	case postgres:
		pool, err := sql.Open("pgx", g.url)
		must(t, err)
		defer pool.Close()
		_, rows = query(t, pool, "SELECT concat(tableoid, ctid, xmin) AS place FROM "+db.namespace+"."+table)
	case iceberg:
		folder := filepath.Join(strings.TrimPrefix(g.url, "iceberg://"), db.namespace, table)
		_, rows = readDuckDB(t, sourceTable{}, "SELECT filename || ' ' || file_row_number AS place FROM iceberg_scan('"+folder+"')")
	case elasticsearch:
		_, body, err := g.server.Do("POST", "/"+table+"/_search", `{"size": 1000, "seq_no_primary_term": true}`)
		must(t, err)
		var page struct {
			Hits struct{ Hits []map[string]any }
		}
		must(t, json.Unmarshal(body, &page))
		for _, h := range page.Hits.Hits {
			rows = append(rows, row{"place": fmt.Sprint(h["_index"], h["_id"], " ", h["_seq_no"])})
		}
	default:
		return nil
	}

	places := map[string]bool{}
	for _, r := range rows {
		places[r["place"]] = true
	}
	if len(places) < 2 {
		t.Fatalf("%s shows no rows of table %s", g.kind, table)
	}
	return places
}

func TestPastRowsLoseOnlyTheKeysOfAScope(t *testing.T) {
	db := newDatabase(t, postgres)
	p := newPipelineOf(t, db.url, postgres, newTargetsInAllModes(t)...)
	cases := append(postgresScopeCases(db)[:3], mergedScopeCases(db)[1])
	setUpScopeCases(db, p, cases)
	p.once()

	for _, c := range cases {
		db.exec(strings.ReplaceAll(c.event, "@", c.name))
	}
	p.once()

	for _, c := range cases {
		expectScopeCase(db, c, p.targets...)
		got := countOperations(t, p.targets[2], c.name)
		if want := (row{"r": strconv.Itoa(80 + c.has), "t": "0"}); !maps.Equal(got, want) {
			t.Errorf("the history of table %s has the operations %v, and not %v", c.name, got, want)
		}
	}
}

// countOperations returns how many loaded rows and truncations a history in SQLite has.
func countOperations(t *testing.T, g *target, table string) row {
	_, rows := query(t, openTargetFile(t, g), "SELECT sum(_op = 'r') AS r, sum(_op = 't') AS t FROM "+table)
	return rows[0]
}

func openTargetFile(t *testing.T, g *target) *sql.DB {
	db, err := sql.Open("sqlite", strings.TrimPrefix(g.url, "sqlite://")+"?_pragma=busy_timeout(10000)")
	must(t, err)
	t.Cleanup(func() { db.Close() })
	return db
}

func TestAScopeInDoubtResyncsAllRowsAndSaysWhy(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	p, keyless := newPipeline(db, sqlite), mySQLScopeCases(db)[5].setUp
	cases := []scopeCase{
		{name: "zero", setUp: keyless + ", (2, '0000-00-00', 2)", event: "ALTER TABLE @ DROP PARTITION p1"},
		{name: "invalid", setUp: keyless + ", (2, '2024-05-00', 2)", event: "ALTER TABLE @ DROP PARTITION p1", has: 70},
		{name: "hashed", setUp: keyless + "; ALTER TABLE @ PARTITION BY HASH (id) PARTITIONS 2", event: "ALTER TABLE @ TRUNCATE PARTITION p1", has: 40},
	}
	setUpScopeCases(db, p, cases)
	p.once()

	for _, c := range cases {
		db.exec(strings.ReplaceAll(c.event, "@", c.name))
	}
	read := p.countLoadedRows()

	for _, c := range cases {
		if expectScopeCase(db, c, p.targets...); read[db.namespace+"."+c.name] != c.has {
			t.Errorf("these rows were read, and not %d of table %s: %v", c.has, c.name, read)
		}
	}
	for _, cause := range []string{"since it may have dates that no calendar has", "since the bounds are not known"} {
		if !strings.Contains(p.output.String(), cause) {
			t.Errorf("no status says %q", cause)
		}
	}
}

func TestRandomScopesAndKills(t *testing.T) {
	tier.In(t, tier.Full, tier.Chaos)
	first := testenv.Seed(t)
	for round := range uint64(testenv.Rounds(2, 20)) {
		kind := sources[round%2]
		t.Run(fmt.Sprint(round, "-", kind), func(t *testing.T) { runScopeModel(t, first+round, kind) })
	}
}

func runScopeModel(t *testing.T, seed uint64, kind string) {
	const steps = 60
	db := newDatabase(t, kind)
	m := &model{Rand: rand.New(rand.NewPCG(seed, 0)), db: db}
	p := newPipelineOf(t, db.url, db.either(mySQL, postgres), append(newTargetsInAllModes(t), newTarget(t, iceberg))...)
	defer func() {
		if t.Failed() {
			t.Logf("the statements were:\n%s", strings.Join(m.story, "\n"))
		}
	}()

	partitioned := mySQLScopeCases(db)
	if kind == postgres {
		partitioned = postgresScopeCases(db)
	}
	cases := []scopeCase{partitioned[0], partitioned[5], mergedScopeCases(db)[0]}
	p.mayHaveGaps = kind == postgres // a partition without a key may get rows before it is published again
	setUpScopeCases(db, p, cases)
	p.once()

	p.start()
	for range steps {
		m.changeScope(pick(m, cases[:2]...).name, cases[2].name)
		time.Sleep(time.Duration(m.IntN(250)) * time.Millisecond)
		m.mayKill(p, steps)
	}
	p.once()
	for _, c := range cases {
		expectScopeCase(db, c, p.targets...)
	}
}

// changeScope changes some rows of a partitioned table and of a merged one, and at times a partition or a shard.
func (m *model) changeScope(table, merged string) {
	month, id, either := 2+m.IntN(7), m.IntN(90), m.db.either
	shard, partition := fmt.Sprint(merged, "_", month), fmt.Sprint(either("p", table+"_"), month)
	m.try("INSERT INTO %s VALUES (%d, '2024-0%d-07', 1)", table, id, month)
	m.try("UPDATE %s SET day = '2024-0%d-09', v = v + 1 WHERE id = %d", table, month, m.IntN(90))
	m.try("INSERT INTO %s (id, v) VALUES (%d, 0)", shard, id)
	m.try("DELETE FROM %s WHERE id = %d", pick(m, table, shard), m.IntN(20))

	switch m.IntN(20) {
	case 0:
		m.try("%s %s", either("ALTER TABLE "+table+" DROP PARTITION", "DROP TABLE"), partition)
	case 1, 2:
		m.try("%s %s", either("ALTER TABLE "+table+" TRUNCATE PARTITION", "TRUNCATE"), partition)
	case 3:
		m.try("ALTER TABLE %s DETACH PARTITION %s; UPDATE %[2]s SET v = 9;"+
			"ALTER TABLE %[1]s ATTACH PARTITION %[2]s FOR VALUES FROM ('2024-0%[3]d-01') TO ('2024-0%[3]d-20')", table, partition, month)
	case 4:
		m.try("%s %s", pick(m, "TRUNCATE", "DROP TABLE"), shard)
	case 5:
		m.try("CREATE TABLE %s (id INT PRIMARY KEY, v INT); INSERT INTO %[1]s VALUES (1, 1)", m.name(merged+"_n"))
	case 6:
		m.try("ALTER TABLE %s ADD w INT DEFAULT %d", shard, id)
	}
}
