package pipelines

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/pipeline/originals"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

// expectOriginals fails the test unless the rows of a table have some texts in _originals, such as "1 born=1970-05-00". A history
// counts as the rows that it leaves.
func expectOriginals(db *database, g *target, table string, want ...string) {
	db.t.Helper()
	described := sourceTable{db.namespace, table, []column{{"id", "int", true}}}
	columns, rows := g.read(described)
	if slices.Contains(columns, "_op") {
		slices.SortFunc(rows, func(a, b row) int {
			return strings.Compare(fmt.Sprintf("%20s", a["_row_number"]), fmt.Sprintf("%20s", b["_row_number"]))
		})
		rows = fold(described, rows)
	}

	var got []string
	for _, r := range rows {
		if object, exists := r["_originals"]; exists {
			texts, err := originals.Parse([]byte(object))
			must(db.t, err)
			for name, text := range texts {
				got = append(got, fmt.Sprintf("%s %s=%s", r["id"], name, text))
			}
		}
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		db.t.Errorf("%s in %s has the originals %q, want %q", table, g.kind, got, want)
	}
}

// columnsInOriginals returns the columns of which some row of a table has a value in _originals.
func columnsInOriginals(db *database, g *target, table string) (names []string) {
	db.t.Helper()
	_, rows := g.read(sourceTable{db.namespace, table, nil})
	for _, r := range rows {
		if object, exists := r["_originals"]; exists {
			texts, err := originals.Parse([]byte(object))
			must(db.t, err)
			names = slices.AppendSeq(names, maps.Keys(texts))
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(names)))
}

func (p *pipeline) expectNoWarningOfValues() {
	p.t.Helper()
	if strings.Contains(p.output.String(), "holds no") {
		p.t.Errorf("there are warnings:\n%s", p.output.String())
	}
}

const usersWithOddValues = `SET sql_mode = '';
	CREATE TABLE users (id INT PRIMARY KEY, session TEXT, born DATE, paid DATETIME NOT NULL);
	INSERT INTO users VALUES (1, 'a\0b', '1970-05-00', '0000-00-00 00:00:00'), (2, 'b', '1980-01-02', '2020-01-02 03:04:05')`

func TestEachTargetKeepsTheOddValuesOfMySQL(t *testing.T) {
	tier.In(t, tier.Full)
	db, p, file := newMaskedShop(t, mariaDB,
		[]string{mariaDB, sqlite, postgres, iceberg, postgres + ", mode: history", postgres + ", consistency: transactional"})
	db.exec(usersWithOddValues, "CREATE TABLE later LIKE users; INSERT INTO later SELECT * FROM users WHERE id = 2",
		"CREATE TABLE plain (id INT PRIMARY KEY, born DATE); INSERT INTO plain VALUES (1, NULL)")
	p.useFile(db, file+"  - {match: '*'}\n")
	p.once()

	// The changes before and after the odd row must arrive once, and the table must not be loaded.
	db.exec(`SET sql_mode = ''; BEGIN; INSERT INTO plain VALUES (2, NULL); UPDATE later SET session = 'c';
		INSERT INTO later SELECT * FROM users WHERE id = 1; INSERT INTO plain VALUES (3, NULL); COMMIT`)
	if code, printed := p.tryOnce(); code != 0 || strings.Contains(printed, "resync") || strings.Contains(printed, "loading") {
		t.Errorf("a streaming table was loaded for its column, or the exit code is %d:\n%s", code, printed)
	}

	for _, table := range []string{"users", "later"} {
		for _, g := range p.targets[:2] {
			columns, rows := g.read(sourceTable{db.namespace, table, nil})
			if text := fmt.Sprint(rows); len(columns) != 4 || !strings.Contains(text, "born:1970-05-00") || !strings.Contains(text, "paid:0000-00-00") {
				t.Errorf("%s in %s has %v", table, g.kind, rows)
			}
		}

		want := []string{"1 born=1970-05-00", "1 paid=0000-00-00 00:00:00", "1 session=a\x00b"}
		expectOriginals(db, p.targets[2], table, want...)
		expectOriginals(db, p.targets[3], table, want[:2]...)
		expectOriginals(db, p.targets[4], table, want...)
		expectOriginals(db, p.targets[5], table, want...)
	}
	for _, g := range p.targets {
		if columns, rows := g.read(sourceTable{db.namespace, "plain", nil}); slices.Contains(columns, "_originals") || len(rows) != 3 {
			t.Errorf("the table without odd values has %v in %s", rows, g.kind)
		}
	}
	p.expectNoWarningOfValues()
	p.expectExact()

	db.exec("UPDATE users SET born = '1970-05-06', session = '' WHERE id = 1")
	p.once()
	for _, g := range p.targets[2:] {
		expectOriginals(db, g, "users", "1 paid=0000-00-00 00:00:00")
	}
}

func TestEachTargetKeepsTheOddValuesOfPostgres(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, postgres)
	db.exec(`CREATE TABLE offers (id int PRIMARY KEY, valid_to timestamptz, price numeric(8,2), score float8, steps float8[], since date);
		INSERT INTO offers VALUES (1, 'infinity', 'NaN', '-Infinity', '{1.5,NaN,NULL}', '0044-03-15 BC'),
			(2, '12345-06-07 12:00+00', 1, 1, '[0:1]={1,2}', NULL), (3, now(), 1, 1, '{1}', '2020-01-02')`)
	p := newPipeline(db, sqlite, iceberg, mariaDB)

	p.once()

	expectRows(t, openTarget(t, p.targets[0]), "SELECT +valid_to, price, score < -1e308, typeof(score), +since FROM offers WHERE id = 1",
		"infinity,NaN,1,real,0044-03-15 BC")
	expectOriginals(db, p.targets[0], "offers", "1 steps={1.5,NaN,NULL}", "2 steps=[0:1]={1,2}")
	expectOriginals(db, p.targets[1], "offers", "1 price=NaN", "1 valid_to=infinity", "2 steps=[0:1]={1,2}")
	expectOriginals(db, p.targets[2], "offers", "1 price=NaN", "1 score=-Infinity", "1 since=0044-03-15 BC", "1 steps={1.5,NaN,NULL}",
		"1 valid_to=infinity", "2 steps=[0:1]={1,2}", "2 valid_to=12345-06-07 12:00:00+00")
	p.expectNoWarningOfValues()
	p.expectExact()
}

func TestAGeometryKeepsItsReferenceSystem(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	db.exec(`CREATE TABLE t (id int PRIMARY KEY, spot geometry);
		INSERT INTO t VALUES (1, ST_PointFromText('POINT(1 2)', 3857)), (2, ST_PointFromText('POINT(1 2)', 4326)), (3, POINT(1, 2))`)
	p, targets := newSQLPipeline(db, postgres, sqlite)

	p.once()

	const point = "000000000000f03f0000000000000040"
	const want = "0101000020110f0000" + point + " 0101000020e6100000" + point + " 0101000000" + point
	targets[0].expectRows("SELECT encode(spot, 'hex') FROM @t ORDER BY id", want)
	targets[1].expectRows("SELECT lower(hex(spot)) FROM @t ORDER BY id", want)
	p.expectNoWarningOfValues()
	p.expectExact()
}

func TestAPointOfPostgresKeepsItsReferenceSystemInTheOriginals(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	db.exec(`CREATE TABLE t (id int PRIMARY KEY, spot point); INSERT INTO t VALUES (1, ST_PointFromText('POINT(1 2)', 4326)), (2, POINT(3, 4))`)
	p, targets := newSQLPipeline(db, postgres)

	p.once()

	targets[0].expectRows("SELECT spot FROM @t ORDER BY id", "(1,2) (3,4)")
	expectOriginals(db, p.targets[0], "t", "1 spot=0101000020E6100000000000000000F03F0000000000000040")
	p.expectExact()
}

func TestAFilterComparesImpossibleDatesAsMySQLDoes(t *testing.T) {
	tier.In(t, tier.Full)
	db, p, file := newMaskedShop(t, mariaDB, []string{sqlite})
	const insert = `SET sql_mode = 'ALLOW_INVALID_DATES'; INSERT INTO t VALUES (%[1]d1, '0000-00-00'), (%[1]d2, '2001-05-00'),
		(%[1]d3, '2001-04-31'), (%[1]d4, '2001-05-01'), (%[1]d5, '2002-00-00'), (%[1]d6, NULL)`
	db.exec("CREATE TABLE t (id INT PRIMARY KEY, day DATE)", fmt.Sprintf(insert, 1))
	p.useFile(db, file+`  - {match: t, where: 'row.day < timestamp("2001-05-01T00:00:00Z")'}`)

	p.once()
	db.exec(fmt.Sprintf(insert, 2))
	p.once()

	const ids = "SELECT group_concat(id ORDER BY id) FROM t"
	expectRows(t, db.DB, ids+" WHERE day < '2001-05-01'", "11,12,13,21,22,23")
	expectRows(t, openTarget(t, p.targets[0]), ids, "11,12,13,21,22,23")
	p.expectVerified()
}

func TestAFilterStopsItsTableAtANumberThatItCannotCompare(t *testing.T) {
	tier.In(t, tier.Full)
	db, p, file := newMaskedShop(t, postgres, []string{sqlite})
	db.exec("CREATE TABLE t (id int PRIMARY KEY, price numeric(8,2))", "INSERT INTO t VALUES (1, 'NaN')")
	p.useFile(db, file+"  - {match: t, where: 'double(row.price) > 0.0'}")

	p.expectFailure("column price has a value such as NaN", "id=1")
}

func TestVerifyComparesTheOriginals(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	db.exec(usersWithOddValues, "SET sql_mode = ''; INSERT INTO users VALUES (3, 'c', '1990-00-00', now())")
	p, targets := newSQLPipeline(db, postgres)
	p.once()

	targets[0].run(`UPDATE @users SET _originals = NULL WHERE id = 1; UPDATE @users SET _originals = '{"born": "x"}' WHERE id > 1`)

	if table := p.verify("--repair").Tables[0]; table.Changed != 3 {
		t.Errorf("verify has found %d of the 3 changed rows: %+v", table.Changed, table)
	}
	expectOriginals(db, p.targets[0], "users", "1 born=1970-05-00", "1 paid=0000-00-00 00:00:00", "1 session=a\x00b", "3 born=1990-00-00")
}

func TestTheOriginalsFollowTheirColumns(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	db.exec(usersWithOddValues, `SET sql_mode = ''; CREATE TABLE keyless (id INT, born DATE);
		INSERT INTO keyless VALUES (1, '1970-05-00'), (1, '1970-06-00'), (1, NULL), (1, '1970-07-00');
		CREATE TABLE filled (id INT PRIMARY KEY); INSERT INTO filled VALUES (1)`)
	p := newPipeline(db, postgres)
	p.once()

	db.exec(`SET sql_mode = ''; ALTER TABLE users RENAME COLUMN born TO birthday, DROP session;
		DELETE FROM keyless WHERE born = '1970-06-00'; ALTER TABLE filled ADD seen DATETIME NOT NULL`)
	p.once()

	expectOriginals(db, p.targets[0], "users", "1 birthday=1970-05-00", "1 paid=0000-00-00 00:00:00")
	expectOriginals(db, p.targets[0], "keyless", "1 born=1970-05-00", "1 born=1970-07-00")
	expectOriginals(db, p.targets[0], "filled", "1 seen=0000-00-00 00:00:00")
	p.expectExact()
}

func TestAnUnchangedTOASTValueKeepsItsOriginal(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, postgres)
	db.exec(`CREATE TABLE t (id int PRIMARY KEY, n int, steps int[], until date); ALTER TABLE t ALTER steps SET STORAGE EXTERNAL;
		INSERT INTO t VALUES (1, 0, array_fill(7, '{3000}', '{0}'), NULL)`)
	steps := "1 steps=[0:2999]={" + strings.Repeat("7,", 2999) + "7}"
	p := newPipeline(db, mariaDB)
	p.once()

	db.exec("UPDATE t SET n = 1")
	p.once()
	expectOriginals(db, p.targets[0], "t", steps)

	db.exec("UPDATE t SET until = 'infinity'")
	p.once()
	expectOriginals(db, p.targets[0], "t", steps, "1 until=infinity")
}

func TestMasksApplyToTheOriginals(t *testing.T) {
	tier.In(t, tier.Full)
	kinds := []string{postgres, postgres + ", mode: history", postgres + ", mode: soft_delete", iceberg + ", mode: soft_delete"}
	db, p, file := newMaskedShop(t, mariaDB, kinds)
	db.exec(usersWithOddValues, "SET sql_mode = ''; INSERT INTO users VALUES (3, '', '1970-05-00', '1971-00-00')")
	p.useFile(db, file+"  - {match: users}\n")
	p.once()
	db.exec("DELETE FROM users WHERE id = 3")
	p.once()

	p.editFile("{match: users}", `{match: users, mask: {born: hash, paid: "null"}, exclude: [session]}`)
	p.expectFailure("keeps clear values")
	p.choosePast("erase")
	p.once()

	for i, g := range p.targets {
		_, rows := usersIn(db, g)
		hashes := map[string]bool{}
		for _, r := range rows {
			if object, exists := r["_originals"]; exists {
				hashes[object] = true
			}
		}
		for object := range hashes {
			if texts, _ := originals.Parse([]byte(object)); len(texts) != 1 || len(texts["born"]) != 64 {
				t.Errorf("%s has the originals %s", kinds[i], object)
			}
		}
		if len(hashes) != 1 {
			t.Errorf("in %s, the past rows lack the hash of the present row: %v", kinds[i], hashes)
		}
	}
	expectNoValueInParquet(t, p.targets[3].folder(), "1970-05-00")
	p.expectVerified()
}

func TestATableWithoutRoomForOriginalsStopsUntilReplacementsAreAllowed(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	db.exec(usersWithOddValues)
	stops := []string{"column born of", `the row with id = "1"`, "--allow-replaced"}

	for name, prepare := range map[string]func(*sqlTarget) []string{
		"copy": func(*sqlTarget) []string { return []string{"copy"} },
		"full": func(*sqlTarget) []string { return []string{"sync", "--once", "--schema", "full"} },
		"prepared": func(g *sqlTarget) []string {
			g.run("CREATE TABLE @users (id int PRIMARY KEY, session text, born date, paid timestamp)")
			return []string{"sync", "--once", "--adopt"}
		},
	} {
		p, targets := newSQLPipeline(db, postgres)
		command := slices.Concat(prepare(targets[0]), p.args)

		p.expectPrinted(command, 1, stops...)
		p.expectPrinted(append(command, "--allow-replaced"), 0, "as you have allowed: born, paid, session")

		if columns, rows := p.targets[0].read(sourceTable{db.namespace, "users", nil}); len(columns) != 4 || len(rows) != 2 {
			t.Errorf("%s: the target has %v", name, rows)
		}
	}
}

func TestATableThatGetsTheFullSchemaLaterSaysThatItsValuesAreReplaced(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	db.exec(usersWithOddValues)
	p, _ := newSQLPipeline(db, postgres)
	p.once()

	command := slices.Concat([]string{"sync", "--once", "--schema", "full", "--allow-replaced"}, p.args)
	p.expectPrinted(command, 0, "as you have allowed: born, paid, session")
}

func TestACopyKeepsTheOddValuesThatItsTargetCanHold(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	db.exec(usersWithOddValues)
	p, targets := newSQLPipeline(db, mariaDB)

	p.copy(0, "Copied 1 table")
	targets[0].expectRows("SELECT born, paid FROM @users WHERE id = 1", "1970-05-00,0000-00-00 00:00:00.000000")

	p = newPipeline(db, parquet) // for its plugin
	for name, want := range map[string]string{
		"users.csv":   "1970-05-00,0000-00-00 00:00:00\n",
		"users.jsonl": `"born":"1970-05-00","paid":"0000-00-00 00:00:00"}`,
	} {
		path := filepath.Join(t.TempDir(), name)
		p.expectPrinted([]string{"copy", db.url, path}, 0)
		if text, err := os.ReadFile(path); err != nil || !strings.Contains(strings.ReplaceAll(string(text), "\r", ""), want) {
			t.Errorf("%s has %q (%v)", name, text, err)
		}
	}
	p.expectPrinted([]string{"copy", db.url, filepath.Join(t.TempDir(), "users.parquet")}, 1, "--allow-replaced")
}

func TestATableOfSeveralServersKeepsTheOriginals(t *testing.T) {
	tier.In(t, tier.Full)
	eu, us := newDatabase(t, mariaDB), newDatabase(t, mariaDB)
	for _, db := range []*database{eu, us} {
		db.exec("CREATE TABLE loaded (id INT PRIMARY KEY, born DATE); CREATE TABLE streamed LIKE loaded",
			"INSERT INTO loaded VALUES (1, NULL); INSERT INTO streamed VALUES (1, NULL)")
	}
	eu.exec("SET sql_mode = ''; INSERT INTO loaded VALUES (2, '1970-05-00')")
	p := newPipeline(eu, postgres)
	p.useFile(eu, `{name: shop, sources: {eu: {url: 'SOURCE'}, us: {url: '`+us.url+`'}}, targets: {t: {url: 'TARGET0'}},
		tables: [{match: loaded, to: shop.loaded}, {match: streamed, to: shop.streamed}]}`)
	p.once()

	us.exec("SET sql_mode = ''; INSERT INTO streamed VALUES (2, '1970-05-00')")
	p.once()

	for _, table := range []string{"loaded", "streamed"} {
		expectOriginals(&database{t: t, namespace: "shop"}, p.targets[0], table, "2 born=1970-05-00")
	}
	p.expectExact()
}

func TestChangeEventsCarryTheOriginals(t *testing.T) {
	tier.In(t, tier.Full)
	db, hook := newDatabase(t, mariaDB), startHook(t)
	db.exec(usersWithOddValues)
	s := startEventServer(db)
	s.file.Targets["copy"] = hook.target
	s.file.Targets["bus"] = api.PipelineTarget{URL: "kafka://", Topic: "bus.{table}"}
	s.file.Exclude = []string{"paid"}
	s.apply()
	s.awaitBarrier()
	db.exec("SET sql_mode = ''; UPDATE users SET born = '1980-00-00' WHERE id = 2")
	s.awaitBarrier()

	var inHeaders, inMembers []string
	for _, r := range recordsIn(t, s.Broker, "bus.users") {
		for _, h := range r.Headers {
			if h.Key == "__penstock.originals" {
				inHeaders = append(inHeaders, string(h.Value))
			}
		}
	}
	for _, e := range hook.eventsOf("users") {
		if e.Originals != nil {
			inMembers = append(inMembers, string(e.Originals))
		}
	}

	want := []string{`{"born":"1970-05-00"}`, `{"born":"1980-00-00"}`}
	if !slices.Equal(inHeaders, want) || !slices.Equal(inMembers, want) {
		t.Errorf("the topic has %q, and the webhook %q", inHeaders, inMembers)
	}
}

func TestAnUpgradeBringsBackTheZeroDatesThatBecameNull(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	db.exec(usersWithOddValues, "CREATE TABLE fine (id INT PRIMARY KEY, born DATE); INSERT INTO fine VALUES (1, '2020-01-02')")
	p, targets := newSQLPipeline(db, mariaDB)
	p.once()
	targets[0].run(`UPDATE users SET born = NULL, paid = NULL WHERE id = 1;
		UPDATE _penstock_tables SET state = JSON_REMOVE(state, '$.originals')`) // as an earlier release has left them

	p.once()

	targets[0].expectRows("SELECT born, paid FROM users WHERE id = 1", "1970-05-00,0000-00-00 00:00:00.000000")
	if p.expectOutput("table users is resynced after an upgrade"); strings.Contains(p.output.String(), "table fine is resynced") {
		t.Error("a table without null dates is resynced")
	}
}

func TestADocumentKeepsTheOddValuesOfItsRows(t *testing.T) {
	tier.In(t, tier.Full)
	for _, loads := range []string{"ranges", "blocks"} {
		db := newDatabase(t, mariaDB)
		db.exec(`SET sql_mode = ''; CREATE TABLE posts (id INT PRIMARY KEY, sent DATE);
			CREATE TABLE notes (id INT PRIMARY KEY, post INT, seen DATE, FOREIGN KEY (post) REFERENCES posts (id));
			INSERT INTO posts VALUES (1, '0000-00-00'), (2, NULL); INSERT INTO notes VALUES (7, 1, '2020-01-02'), (8, 1, '1970-05-00')`)
		p := newPipeline(db, postgres)
		p.useFile(db, `{name: shop, source: {url: 'SOURCE', config: {replica.loads: `+loads+`}}, targets: {t: {url: 'TARGET0'}},
			tables: [{match: notes}], documents: {pages: {root: posts, embed: {notes: {table: notes, columns: [id, seen]}}}}}`)

		p.once()
		expectOriginals(db, p.targets[0], "pages",
			`1 notes=[{"id":"7","seen":"2020-01-02"},{"id":"8","seen":"1970-05-00"}]`, "1 sent=0000-00-00")

		// No field changes here.
		db.exec("SET sql_mode = ''; UPDATE notes SET seen = '1970-06-00' WHERE id = 8; UPDATE posts SET sent = IF(id = 1, NULL, '2001-00-00')")
		p.once()

		expectOriginals(db, p.targets[0], "pages",
			`1 notes=[{"id":"7","seen":"2020-01-02"},{"id":"8","seen":"1970-06-00"}]`, "2 sent=2001-00-00")
		expectOriginals(db, p.targets[0], "notes", "8 seen=1970-06-00")
		p.expectExact()
	}
}

func TestAnInvalidValueOfAnEnumIsNotTakenForItsEmptyLabel(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	db.exec("CREATE TABLE t (id INT PRIMARY KEY, e ENUM('', 'a')); INSERT IGNORE INTO t VALUES (1, ''), (2, 'bad'), (3, NULL), (4, 'a')")
	p, targets := newSQLPipeline(db, sqlite)
	p.once()
	db.exec("INSERT IGNORE INTO t VALUES (5, ''), (6, 'bad')")
	p.once()

	targets[0].expectRows("SELECT id, e, _originals ->> 'e' FROM t ORDER BY id", "1,,NULL 2,,0 3,NULL,NULL 4,a,NULL 5,,NULL 6,,0")
	p.expectVerified()

	full, _ := newSQLPipeline(db, mariaDB)
	withOptions(db, full, "schema: full").expectFailure("allow_replaced")
}
