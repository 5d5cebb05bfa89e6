package mysql_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connectors/internal/cdctest"
	"github.com/penstockio/penstock/connectors/mysql/internal/mysqltest"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

const bothWays = " ON DELETE CASCADE ON UPDATE CASCADE"

func newCascadeFixture(t *testing.T, statements ...string) *fixture {
	t.Parallel()
	f := newFixture(t, mysqltest.SharedServer(t, mysqltest.MariaDB))
	f.session.Exec(statements...)
	return f
}

// changesOf runs some statements, and returns the events that they cause as their operations, tables and keys.
func (f *fixture) changesOf(statements ...string) string {
	f.t.Helper()
	earlier := len(f.Records())
	f.session.Exec(statements...)
	f.MustCatchUp()

	var changes []string
	for _, record := range f.Records()[earlier:] {
		if record.Op() != "" {
			changes = append(changes, fmt.Sprint(record.Op(), " ", strings.TrimPrefix(record.Table(), f.database+"."), " ", cdctest.FormatRow(record.Key)))
		}
	}
	return strings.Join(changes, "; ")
}

func (f *fixture) wantChanges(want string, statements ...string) {
	f.t.Helper()
	if got := f.changesOf(statements...); got != want {
		f.t.Errorf("%s\ncauses %s\nwant   %s", strings.Join(statements, "; "), got, want)
	}
}

// wantExactCascades checks that the events lead to the source's rows, and that the connector has missed no cascade.
func (f *fixture) wantExactCascades() {
	f.t.Helper()
	f.wantEqualReplica(&cdctest.Replica{AllowRepeats: true})
	if i := slices.IndexFunc(f.Conditions(), func(c connectapi.Condition) bool { return c.Code == "cascade-missed" }); i >= 0 {
		f.t.Error(f.Conditions()[i].Message)
	}
}

func TestCascadesPassThroughTablesAndColumnsThatAreNotSent(t *testing.T) {
	f := newCascadeFixture(t, "CREATE TABLE a (id INT PRIMARY KEY)", "INSERT INTO a VALUES (1), (2), (3)",
		"CREATE TABLE b (id INT PRIMARY KEY, a INT REFERENCES a (id)"+bothWays+")", "INSERT INTO b SELECT id * 10, id FROM a",
		"CREATE TABLE c (id INT PRIMARY KEY, code INT UNIQUE, b INT REFERENCES b (id)"+bothWays+")", "INSERT INTO c SELECT id * 10, -id, id FROM b")
	f.run("table.include.list", "$db.c", "column.exclude.list", "$db.c.b", "message.key.columns", "$db.c:code",
		"schema.history.internal.store.only.captured.tables.ddl", "true")

	f.wantChanges("d c code=-10", "DELETE FROM a WHERE id = 1")
	f.wantChanges("", "SET foreign_key_checks = 0", "DELETE FROM a WHERE id = 2", "SET foreign_key_checks = 1")
	f.wantChanges("", "BEGIN", "DELETE FROM a", "ROLLBACK")
	f.wantChanges("d c code=-30", "REPLACE INTO a VALUES (3)")
}

func TestCascadesFindRowsByKeysOfEveryType(t *testing.T) {
	f := newCascadeFixture(t)
	types := [][]string{
		{"BIGINT UNSIGNED ZEROFILL", "18446744073709551615", "7"},
		{"DECIMAL(9, 3)", "-0.5", "100"},
		{"YEAR", "1999", "0"},
		{"BIT(9)", "257", "0"},
		{"ENUM('x', 'y')", "'y'", "'x'"},
		{"SET('x', 'y')", "'x,y'", "''"},
		{"DATE", "'2020-02-29'", "'0001-01-10'"},
		{"DATETIME(3)", "'2020-01-10 10:00:00'", "'2020-01-01 00:00:00.120'"},
		{"TIMESTAMP", "'2020-01-10 10:00:00'", "'2021-01-01'"},
		{"TIME(2)", "'-100:00:00.5'", "'10:10:10'"},
		{"BINARY(4)", "x'0100'", "x'ff'"},
		{"VARBINARY(4)", "x'00'", "''"},
		{"CHAR(4) CHARSET latin1", "'é '", "''"},
		{"VARCHAR(4) CHARSET utf16", "'ü'", "'a.0'"},
		{"UUID", "'123e4567-e89b-12d3-a456-426655440000'", "UUID()"},
		{"INET6", "'::1'", "'::'"},
	}
	for i, c := range types {
		f.session.Exec(fmt.Sprintf("CREATE TABLE p%d (id %s NOT NULL PRIMARY KEY)", i, c[0]), fmt.Sprintf("INSERT INTO p%d VALUES (%s)", i, c[1]),
			fmt.Sprintf("CREATE TABLE c%d (id %s NOT NULL PRIMARY KEY REFERENCES p%[1]d (id)%[3]s, n INT)", i, c[0], bothWays),
			fmt.Sprintf("INSERT INTO c%d SELECT id, 1 FROM p%[1]d", i))
	}
	f.run("bigint.unsigned.handling.mode", "precise")

	for i, c := range types {
		f.session.Exec(fmt.Sprintf("UPDATE p%d SET id = %s", i, c[2]))
	}
	f.wantExactCascades()
	for i := range types {
		f.session.Exec(fmt.Sprint("DELETE FROM p", i))
	}
	f.wantExactCascades()
}

func TestCascadesCompareTextsAsTheirCollationDoes(t *testing.T) {
	f := newCascadeFixture(t)
	for i, collation := range []string{"utf8mb4_general_ci", "utf8mb4_bin"} {
		f.session.Exec(fmt.Sprintf("CREATE TABLE p%d (id VARCHAR(9) COLLATE %s PRIMARY KEY)", i, collation),
			fmt.Sprintf("CREATE TABLE c%d (id INT PRIMARY KEY, p VARCHAR(9) COLLATE %s REFERENCES p%[1]d (id)%[3]s)", i, collation, bothWays),
			fmt.Sprintf("INSERT IGNORE INTO p%d VALUES ('Café'), ('cafe')", i), fmt.Sprintf("INSERT INTO c%d VALUES (1, 'Café '), (2, 'cafe')", i))
	}
	f.run()

	f.wantChanges("d p0 id='Café'; d c0 id=1; d c0 id=2", "DELETE FROM p0")
	f.wantChanges("d p1 id='Café'; d c1 id=1", "DELETE FROM p1 WHERE id = 'Café'")
}

func TestCascadesFollowTheForeignKeysOfTheirTime(t *testing.T) {
	f := newCascadeFixture(t, "CREATE TABLE a (id INT PRIMARY KEY)", "INSERT INTO a VALUES (1), (2), (3), (4)")
	f.run()

	f.Stop()
	f.session.Exec("CREATE TABLE b (id INT PRIMARY KEY, a INT, CONSTRAINT brief FOREIGN KEY (a) REFERENCES a (id)"+bothWays+")",
		"INSERT INTO b SELECT id, id FROM a", "DELETE FROM a WHERE id = 1",
		"ALTER TABLE b RENAME COLUMN a TO parent", "ALTER TABLE a RENAME COLUMN id TO number", "DELETE FROM a WHERE number = 2",
		"ALTER TABLE b DROP FOREIGN KEY brief", "DELETE FROM a WHERE number = 3")
	f.run("reload.after.schema.change", "false")

	var deleted []string
	for _, record := range f.Records() {
		if record.Op() == "d" && record.Table() == f.database+".b" {
			deleted = append(deleted, cdctest.FormatRow(record.Key))
		}
	}
	if !slices.Equal(deleted, []string{"id=1", "id=2"}) {
		t.Errorf("the deleted children are %v", deleted)
	}
}

func TestARunningConnectorReadsTheKeysForANewForeignKey(t *testing.T) {
	f := newCascadeFixture(t, "CREATE TABLE a (id INT PRIMARY KEY)", "INSERT INTO a VALUES (1), (2)",
		"CREATE TABLE b (id INT PRIMARY KEY, a INT)", "INSERT INTO b SELECT id, id FROM a")
	f.run()

	f.session.Exec("ALTER TABLE b ADD FOREIGN KEY (a) REFERENCES a (id)" + bothWays)
	f.awaitLog(1, "the keys of a child table were read")
	f.wantChanges("d a id=1; d b id=1", "DELETE FROM a WHERE id = 1")

	f.Stop()
	f.DeleteTopic(f.Config["topic.prefix"] + "-child-keys")
	f.session.Exec("DELETE FROM a")
	f.run()
	f.AwaitCondition("cascade-missed", connectapi.Subject{Table: f.database + ".b"})
}

func TestACascadeIntoATableWithoutAKeyStopsAConnector(t *testing.T) {
	f := newCascadeFixture(t, "CREATE TABLE a (id INT PRIMARY KEY)", "INSERT INTO a VALUES (1)",
		"CREATE TABLE b (a INT REFERENCES a (id)"+bothWays+")")
	f.run()

	f.session.Exec("DELETE FROM a")
	err := f.CatchUp()

	advice := fmt.Sprintf(`add %s\.b to cascades.exclude.list`, f.database)
	if err == nil || !strings.Contains(err.Error(), advice) {
		t.Fatalf("the task ends with %v", err)
	}
	f.Stop()
	f.run("cascades.exclude.list", `$db\.b`)
	f.wantEqualReplica(&cdctest.Replica{AllowRepeats: true})
}

func TestALargeCascadeIsResumedAfterACrash(t *testing.T) {
	const rows = 40_000
	f := newCascadeFixture(t, "CREATE TABLE a (id INT PRIMARY KEY)", "INSERT INTO a VALUES (1)",
		"CREATE TABLE b (id INT PRIMARY KEY, a INT REFERENCES a (id)"+bothWays+")", fmt.Sprint("INSERT INTO b SELECT seq, 1 FROM seq_1_to_", rows))
	f.run("snapshot.mode", "no_data", "tombstones.on.delete", "false")
	f.awaitLog(1, "the keys of a child table were read")
	f.changesOf("DELETE FROM a")

	f.crashAfter(rows / 2)
	f.run()

	deletes := map[string]int{}
	for _, record := range f.Records() {
		if record.Op() == "d" {
			deletes[record.Table()+cdctest.FormatRow(record.Key)]++
		}
	}
	if events := len(f.events()); len(deletes) != rows+1 || events != rows+1 {
		t.Errorf("%d events delete %d rows", events, len(deletes))
	}
}

func TestRandomCascadesWithCrashes(t *testing.T) {
	tier.In(t, tier.Full, tier.Seeds)
	f := newCascadeFixture(t, "CREATE TABLE shops (id INT PRIMARY KEY, n INT)",
		"CREATE TABLE orders (shop INT REFERENCES shops (id)"+bothWays+", id INT, code INT UNIQUE, PRIMARY KEY (shop, id))",
		"CREATE TABLE items (shop INT, sale INT, id INT, n INT, PRIMARY KEY (shop, sale, id), "+
			"FOREIGN KEY (shop, sale) REFERENCES orders (shop, id)"+bothWays+")",
		"CREATE TABLE notes (id INT PRIMARY KEY, code INT REFERENCES orders (code) ON DELETE SET NULL ON UPDATE CASCADE)",
		"CREATE TABLE staff (id INT PRIMARY KEY, boss INT REFERENCES staff (id) ON DELETE CASCADE, mentor INT REFERENCES staff (id) "+
			"ON DELETE SET NULL, shop INT REFERENCES shops (id) ON DELETE CASCADE ON UPDATE SET NULL)")
	statements := []string{
		"INSERT INTO shops VALUES (?, 0)", "INSERT INTO shops VALUES (?, 0)", "DELETE FROM shops WHERE id = ?",
		"UPDATE shops SET id = ? WHERE id = ?", "UPDATE shops SET id = id + 1 WHERE id < 4 ORDER BY id DESC", "REPLACE INTO shops VALUES (?, 1)",
		"INSERT IGNORE INTO orders SELECT id, ?, id * ? FROM shops", "DELETE FROM orders WHERE code < ?",
		"UPDATE IGNORE orders SET id = ? WHERE shop = ?", "UPDATE IGNORE orders SET code = ?, shop = ? WHERE id = ?",
		"INSERT IGNORE INTO items SELECT shop, id, ?, 0 FROM orders", "UPDATE items SET n = n + 1 WHERE shop = ?",
		"REPLACE INTO notes SELECT id + ?, code FROM orders", "TRUNCATE notes",
		"INSERT IGNORE INTO staff SELECT id + ?, NULL, NULL, id FROM shops", "UPDATE IGNORE staff SET boss = ? WHERE id = ?",
		"UPDATE IGNORE staff SET mentor = ? WHERE id > ?", "DELETE FROM staff WHERE id IN (?, ?)",
	}
	random := rand.New(rand.NewPCG(testenv.Seed(t), 0))
	f.run("skipped.operations", "none")

	for range 8 {
		committed := len(f.Positions())
		for range 80 {
			statement := statements[random.IntN(len(statements))]
			for strings.Contains(statement, "?") {
				statement = strings.Replace(statement, "?", fmt.Sprint(random.IntN(6)), 1)
			}
			_ = f.session.Try(statement) // many violate a constraint
		}
		f.MustCatchUp()

		f.Crash(committed + random.IntN(len(f.Positions())-committed+1))
		f.run()
		f.wantExactCascades()
	}
}

func TestStatementsThatLeaveAChildAloneKeepItsKeys(t *testing.T) {
	t.Parallel()
	f := newFixture(t, mysqltest.StartServer(t, mysqltest.MySQL, "--loose-innodb-native-foreign-keys=ON"))
	const child = "CREATE TABLE IF NOT EXISTS b (id INT PRIMARY KEY, a INT, FOREIGN KEY (a) REFERENCES a (id) ON DELETE CASCADE ON UPDATE SET NULL)"
	f.session.Exec("CREATE TABLE a (id INT PRIMARY KEY)", "INSERT INTO a VALUES (1), (2)", child, "INSERT INTO b SELECT id, id FROM a",
		"CREATE DATABASE tenant", f.expand("CREATE TABLE tenant.c (a INT, FOREIGN KEY (a) REFERENCES $db.a (id) ON DELETE CASCADE)"))
	f.run("database.include.list", "$db,tenant")

	f.Stop()
	f.session.Exec(child, "CREATE INDEX plain ON b (id, a)", "DELETE FROM a WHERE FALSE")
	f.run()
	f.session.Exec("DROP DATABASE tenant", child, "DELETE FROM a WHERE id = 1", "UPDATE a SET id = 3")

	f.wantExactCascades()
}

func TestAKeyThatIsAddedOnAdviceLetsAConnectorGoOn(t *testing.T) {
	f := newCascadeFixture(t, "CREATE TABLE a (id INT PRIMARY KEY)", "INSERT INTO a VALUES (1)",
		"CREATE TABLE b (a INT NOT NULL REFERENCES a (id)"+bothWays+")")
	f.run()
	f.Stop()

	f.session.Exec("DELETE FROM a", "ALTER TABLE b ADD PRIMARY KEY (a)")
	f.run()

	f.AwaitCondition("cascade-missed", connectapi.Subject{Table: f.database + ".b"})
}

func TestCascadesFindTextsThatOnlyTheirCollationTakesForEqual(t *testing.T) {
	f := newCascadeFixture(t)
	cases := [][3]string{
		{"utf8mb4_uca1400_ai_ci", "Søren", "Soren"},
		{"utf8mb4_uca1400_ai_ci", "Łódź", "Lodz"},
		{"utf8mb4_uca1400_ai_ci", "æ", "ae"},
		{"utf8mb4_unicode_ci", "œ\u200b", "oe"},
		{"utf8mb4_unicode_ci", "ア", "あ"},
		{"utf8mb4_general_ci", "ı😀", "i😎"},
		{"latin1_swedish_ci", "üä", "yæ"},
		{"latin1_german2_ci", "Müße", "Muesse"},
	}
	for i, c := range cases {
		f.session.Exec(fmt.Sprintf("CREATE TABLE p%d (id VARCHAR(9) COLLATE %s PRIMARY KEY)", i, c[0]),
			fmt.Sprintf("CREATE TABLE c%d (id INT PRIMARY KEY, p VARCHAR(9) COLLATE %s REFERENCES p%[1]d (id)%[3]s)", i, c[0], bothWays),
			fmt.Sprintf("INSERT INTO p%d VALUES ('%s'), ('Saren')", i, c[1]), fmt.Sprintf("INSERT INTO c%d VALUES (1, '%s'), (2, 'Saren')", i, c[2]))
	}
	f.run()

	for i := range cases {
		f.session.Exec(fmt.Sprintf("DELETE FROM p%d WHERE id <> 'Saren'", i))
	}
	f.wantExactCascades()
}

func TestCharactersThatACollationTakesForEqualAreFoldedAlike(t *testing.T) {
	f := newCascadeFixture(t, "CREATE TABLE letters (c VARCHAR(2) COLLATE utf8mb4_bin)",
		"INSERT INTO letters SELECT CHAR(seq USING utf32) FROM seq_33_to_12543 WHERE seq < 0x7f OR seq BETWEEN 0xc0 AND 0x17f "+
			"OR seq BETWEEN 0x386 AND 0x3ce OR seq BETWEEN 0x400 AND 0x45f OR seq BETWEEN 0x1ea0 AND 0x1ef9 OR seq BETWEEN 0x3041 AND 0x30f6",
		"INSERT INTO letters VALUES ('ae'), ('oe'), ('ue'), ('aa'), ('ss'), ('ij')")

	for _, collation := range []string{
		"utf8mb4_general_ci", "utf8mb4_unicode_ci", "utf8mb4_unicode_520_ci", "utf8mb4_uca1400_ai_ci", "utf8mb4_german2_ci",
		"utf8mb4_swedish_ci", "utf8mb4_danish_ci", "utf8mb4_turkish_ci", "utf8mb4_spanish_ci", "utf8mb4_polish_ci", "latin1_swedish_ci",
	} {
		charset, _, _ := strings.Cut(collation, "_")
		query := fmt.Sprintf("SELECT GROUP_CONCAT(c SEPARATOR ' ') FROM letters WHERE CONVERT(CONVERT(c USING %s) USING utf8mb4) = c "+
			"GROUP BY CONVERT(c USING %[1]s) COLLATE %s", charset, collation)
		for _, group := range f.session.Query(query) {
			folded := map[tablescan.Tuple]bool{}
			for text := range strings.FieldsSeq(group[0]) {
				folded[tablescan.TupleOf([]byte(text)).FoldWidely()] = true
			}
			if len(folded) > 1 {
				t.Errorf("%s takes these for equal: %s", collation, group[0])
			}
		}
	}
}

func TestACascadeReadsNoHiddenColumnThatHasTakenAnotherName(t *testing.T) {
	f := newCascadeFixture(t, "CREATE TABLE a (id INT PRIMARY KEY)", "INSERT INTO a VALUES (1)",
		"CREATE TABLE b (id INT PRIMARY KEY, a INT REFERENCES a (id)"+bothWays+", note TEXT, card TEXT)", "INSERT INTO b VALUES (1, 1, 'hello', 'CARD4111')")
	f.run("column.exclude.list", "$db.b.card", "reload.after.schema.change", "true")

	f.Stop()
	f.session.Exec("UPDATE a SET id = 2", "ALTER TABLE b DROP note", "ALTER TABLE b RENAME COLUMN card TO note")
	f.run()
	f.awaitLog(1, "incremental snapshot of a table is done")

	var last string
	for _, record := range f.Records() {
		if record.Table() == f.database+".b" && record.Op() != "" {
			if last = cdctest.FormatRow(record.After()); strings.Contains(last, "CARD4111") {
				t.Errorf("an event has %s", last)
			}
		}
	}
	if !strings.Contains(last, "a=2") {
		t.Errorf("the last row is %s", last)
	}
}

func TestARestoreSucceedsAndGetsARemedy(t *testing.T) {
	tier.In(t, tier.Full)
	f := newCascadeFixture(t)
	f.run()

	for range 40 {
		f.session.Exec("SET foreign_key_checks = 0", "DROP TABLE IF EXISTS b",
			"CREATE TABLE b (id INT PRIMARY KEY, a INT REFERENCES b (id)"+bothWays+")", "LOCK TABLES b WRITE",
			"ALTER TABLE b DISABLE KEYS", "INSERT INTO b VALUES (1, 1)", "ALTER TABLE b ENABLE KEYS", "UNLOCK TABLES")
		f.MustCatchUp()
	}

	if c := f.AwaitCondition("table-dropped", connectapi.Subject{Table: f.database + ".b"}); c.Remedy.Action != connectapi.ActionRebuildFromSnapshot {
		t.Errorf("the restored table has the condition %+v", c)
	}
}
