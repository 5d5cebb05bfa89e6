package mysql_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/connectors/internal/cdctest"
	"github.com/penstockio/penstock/connectors/mysql/internal/mysqltest"
	"github.com/penstockio/penstock/internal/test/tier"
)

// secret is in each value that a test hides. A truncation to two characters leaves its beginning.
const secret = "hunter2"

const (
	maskKey       = "column.mask.with.3.chars"
	customerTable = "CREATE TABLE customer (id INT PRIMARY KEY, name VARCHAR(20), card VARCHAR(20))"
	firstCustomer = "INSERT INTO customer VALUES (1, 'Ann', '" + secret + "')"
)

// runWithCustomer starts a connector that sends tables again after a rename, and masks customer.card unless it gets
// other settings.
func runWithCustomer(t *testing.T, keysAndValues ...string) *fixture {
	f := newFixture(t, mysqltest.SharedServer(t, mysqltest.MariaDB))
	f.session.Exec(customerTable, firstCustomer)
	if len(keysAndValues) == 0 {
		keysAndValues = []string{maskKey, "$db.customer.card"}
	}

	f.run(append(keysAndValues, "reload.after.schema.change", "true")...)
	return f
}

func (f *fixture) exec(statements ...string) {
	f.t.Helper()
	for _, statement := range statements {
		f.session.Exec(f.expand(statement))
	}
}

// tableEvents returns the change events with the names of their tables.
func (f *fixture) tableEvents() []string {
	return cdctest.Notation{Namespace: f.database}.Format(f.Records())
}

// awaitEvent waits for an event that begins with a text.
func (f *fixture) awaitEvent(prefix string) {
	f.t.Helper()
	matches := func(event string) bool { return strings.HasPrefix(event, f.expand(prefix)) }
	if err := f.Await(func() bool { return slices.ContainsFunc(f.tableEvents(), matches) }); err != nil {
		f.t.Fatalf("waiting for the event %q: %v; there are %.1000s", prefix, err, fmt.Sprintf("%q", f.tableEvents()))
	}
}

// awaitStatus waits until the task's status has each of the words.
func (f *fixture) awaitStatus(words string) {
	f.t.Helper()
	if err := f.Await(func() bool { return cdctest.ContainsWords(f.Activity(), f.expand(words)) }); err != nil {
		f.t.Fatalf("waiting for a status with %q: %v; it is %q", words, err, f.Activity())
	}
}

// wantNoSecret checks the keys and values of all records, and the log.
func (f *fixture) wantNoSecret() {
	f.t.Helper()
	texts := f.LogLines()
	for _, record := range f.Records() {
		texts = append(texts, record.Topic+" "+cdctest.FormatRow(record.Key)+" "+cdctest.FormatRow(record.Value))
	}

	if i := slices.IndexFunc(texts, func(text string) bool { return strings.Contains(text, secret) }); i >= 0 {
		f.t.Fatalf("the secret is in %s", texts[i])
	}
}

func TestRenamedTableKeepsEachKindOfRule(t *testing.T) {
	tier.In(t, tier.Full)
	for key, test := range map[string]struct{ patterns, row string }{
		"column.exclude.list": {"$db.customer.card", "id=1 name='Ann'"},
		"column.include.list": {"$db.customer.(id|name),$db.archive..*", "id=1 name='Ann'"},
		maskKey:               {"$db.customer.card", "id=1 name='Ann' card='***'"},
		"column.mask.hash.v2.SHA-256.with.salt.salt": {"$db.customer.card", "id=1 name='Ann' card='"},
		"column.truncate.to.2.chars":                 {"$db.customer.card", "id=1 name='Ann' card='hu'"},
	} {
		t.Run(key, func(t *testing.T) {
			f := runWithCustomer(t, key, test.patterns)

			f.exec("RENAME TABLE customer TO archive")
			f.awaitEvent("r archive " + test.row)
			f.awaitStatus("stay hidden $db.archive.card")
			f.Restart()
			f.exec("DELETE FROM archive")
			f.awaitEvent("d archive " + test.row)

			f.wantNoSecret()
		})
	}
}

func TestMaskFollowsMigration(t *testing.T) {
	tier.In(t, tier.Full)
	const copyRows = "INSERT INTO next SELECT * FROM customer"
	for name, test := range map[string]struct{ statements, table, column string }{
		"chain of renames": {"RENAME TABLE customer TO a, a TO b; ALTER TABLE b RENAME TO c", "c", "card"},
		"through a database that is not captured": {
			"CREATE DATABASE $db_away; RENAME TABLE customer TO $db_away.a; RENAME TABLE $db_away.a TO back", "back", "card",
		},
		"table and column": {"ALTER TABLE customer CHANGE card pan VARCHAR(20), RENAME TO c; ALTER TABLE c RENAME COLUMN pan TO x", "c", "x"},
		"swap with a LIKE copy": {
			"CREATE TABLE next LIKE customer; " + copyRows + "; RENAME TABLE customer TO former, next TO customer", "former", "card",
		},
		"swap with a renamed column": {
			strings.Replace(customerTable, "customer", "next", 1) + "; ALTER TABLE next CHANGE card pan VARCHAR(20); " + copyRows +
				"; DROP TABLE customer; RENAME TABLE next TO customer", "customer", "pan",
		},
		"swap after a rename": {
			"RENAME TABLE customer TO c; CREATE TABLE _c_new (id INT PRIMARY KEY, name TEXT, card TEXT); " +
				"INSERT INTO _c_new SELECT * FROM c; RENAME TABLE c TO _c_old, _c_new TO c; DROP TABLE _c_old", "c", "card",
		},
		"backup": {"CREATE TABLE backup (PRIMARY KEY (id)) SELECT * FROM customer", "backup", "card"},
		"exchanged partition": {
			"CREATE TABLE cold (id INT PRIMARY KEY, name VARCHAR(20)); ALTER TABLE cold ADD card VARCHAR(20); " +
				"ALTER TABLE customer PARTITION BY HASH (id) PARTITIONS 1; ALTER TABLE customer EXCHANGE PARTITION p0 WITH TABLE cold",
			"cold", "card",
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := runWithCustomer(t)

			f.exec(strings.Split(test.statements, "; ")...)
			f.MustCatchUp()
			f.Restart()
			f.exec("UPDATE " + test.table + " SET name = 'Al'")

			f.awaitEvent("u " + test.table + " id=1 name='Al' " + test.column + "='***'")
			f.wantNoSecret()
		})
	}
}

func TestTableKeepsItsMasksInAnotherDatabase(t *testing.T) {
	f := runWithCustomer(t, maskKey, "$db.customer.card", "database.include.list", "$db,$db_2")

	f.exec("CREATE DATABASE $db_2", "RENAME TABLE customer TO $db_2.customer")

	f.awaitEvent("r $db_2.customer id=1 name='Ann' card='***'")
}

func TestRenamedTableKeepsItsMasksWhenOffsetsAreReset(t *testing.T) {
	f := runWithCustomer(t)
	f.exec("RENAME TABLE customer TO archive")
	f.awaitEvent("r archive id=1")
	f.Stop()
	f.exec("UPDATE archive SET name = 'Al'")

	f.Commit(testPartition, "")
	f.Start()

	f.awaitEvent("r archive id=1 name='Al' card='***'")
}

func TestHiddenPrimaryKeyStaysOutOfKeysAfterRename(t *testing.T) {
	f := newFixture(t, mysqltest.SharedServer(t, mysqltest.MariaDB))
	f.exec("CREATE TABLE account (card VARCHAR(20) PRIMARY KEY, id INT)")
	f.run("column.exclude.list", "$db.account.card", "message.key.columns", "$db.account:id")

	f.exec("RENAME TABLE account TO archive", "INSERT INTO archive VALUES ('"+secret+"', 1)")

	f.awaitEvent("c archive id=1")
	f.wantNoSecret()
}

func TestSettingThatCannotHideItsColumnStopsTheTask(t *testing.T) {
	for _, test := range []struct{ key, patterns, want string }{
		{maskKey, "$db.staff.card", "has the type BIGINT"},
		{"column.mask.hash.v2.MD5.with.salt.s", "$db.staff.born", "has the type DATE"},
		{"column.truncate.to.2.chars", "$db.staff.card", "has the type BIGINT"},
		{maskKey, "$db.staff.login", "is in the key"},
		{"column.truncate.to.2.chars", "$db.staff.login", "is in the key"},
		{"column.exclude.list", "$db.staff.login", "is in the key"},
		{"column.include.list", "$db.staff.born", "is in the key"},
		{maskKey, "$db.staff.lgoin", "matches no captured column"},
	} {
		t.Run(test.key+" "+test.want, func(t *testing.T) {
			f := newFixture(t, mysqltest.SharedServer(t, mysqltest.MariaDB))
			f.exec("CREATE TABLE staff (login VARCHAR(20) PRIMARY KEY, card BIGINT, born DATE)",
				"INSERT INTO staff VALUES ('"+secret+"', 4111111111111111, '1980-01-02')")
			f.Config[test.key] = f.expand(test.patterns)

			f.Start()

			f.wantError(f.CatchUp(), test.want)
			f.wantNoSecret()
		})
	}
}

func TestMaskedColumnThatBecomesANumberStopsTheTask(t *testing.T) {
	f := runWithCustomer(t)

	f.exec("DELETE FROM customer", "ALTER TABLE customer MODIFY card BIGINT", "INSERT INTO customer VALUES (2, 'Bo', 4111)")

	f.wantError(f.CatchUp(), "has the type BIGINT")
	f.Config["column.exclude.list"] = f.expand("$db.customer.card")
	f.Restart()
	f.awaitEvent("c customer id=2 name='Bo'")
	if events := fmt.Sprint(f.tableEvents()); strings.Contains(events, "4111") {
		t.Errorf("got the events %s", events)
	}
}

func TestQueriesAreRefusedBesideHiddenColumns(t *testing.T) {
	for _, key := range []string{maskKey, "column.exclude.list", "column.include.list", "column.truncate.to.2.chars"} {
		f := newFixture(t, mysqltest.SharedServer(t, mysqltest.MariaDB))
		f.Config[key], f.Config["include.query"] = "shop.t.c", "true"

		f.Start()

		f.wantError(f.CatchUp(), "Remove include.query")
	}
}

func TestRenamedColumnStopsTheTaskOnceTheHistoryIsLost(t *testing.T) {
	for name, lose := range map[string]func(*fixture){
		"recovery":     func(f *fixture) { f.Config["snapshot.mode"] = "recovery" },
		"reset offset": func(f *fixture) { f.Commit(testPartition, "") },
		"moved offset": func(f *fixture) { f.Commit(testPartition, f.endAfter()) },
	} {
		t.Run(name, func(t *testing.T) {
			f := runWithCustomer(t, maskKey, "$db.customer.card", "schema.history.internal.kafka.topic", "history")
			f.exec("ALTER TABLE customer RENAME COLUMN card TO pan")
			f.MustCatchUp()
			f.Stop()
			f.DeleteTopic("history")
			lose(f)
			f.exec("UPDATE customer SET name = 'Al'")

			f.Start()

			f.wantError(f.CatchUp(), "customer.card matches no captured column")
			f.Config[maskKey] = f.expand("$db.customer.pan")
			f.Restart()
			f.exec("INSERT INTO customer VALUES (2, 'Bo', '" + secret + "')")
			f.MustCatchUp()
			f.wantNoSecret()
		})
	}
}

func TestAddedPatternStopsTheTaskUnlessItMatchesAColumn(t *testing.T) {
	f := runWithCustomer(t, maskKey, "$db.customer.card")
	f.exec("ALTER TABLE customer DROP card")
	f.MustCatchUp()
	f.Stop()
	f.exec("ALTER TABLE customer ADD pin TEXT", "INSERT INTO customer VALUES (2, 'Bo', '"+secret+"')")

	f.Config["column.exclude.list"] = f.expand("$db.customer.pni")
	f.Start()

	f.wantError(f.CatchUp(), "customer.pni matches no captured column")
	f.Config["column.exclude.list"] = f.expand("$db.customer.pin")
	f.Restart()
	f.awaitEvent("c customer id=2 name='Bo'")
	f.wantNoSecret()
}

func TestUnloggedRenameOfAHiddenColumnStopsTheTask(t *testing.T) {
	f := runWithCustomer(t, maskKey, "$db.customer.card", "event.processing.failure.handling.mode", "skip")

	f.exec("SET sql_log_bin = 0", "ALTER TABLE customer CHANGE card pan TEXT", "SET sql_log_bin = 1", "UPDATE customer SET name = 'Al'")

	f.wantError(f.CatchUp(), "lacks the hidden column card")
	f.Restart()
	f.wantError(f.CatchUp(), "lacks the hidden column card")
	f.wantNoSecret()
}

func TestSwapThatLosesAHiddenColumnStopsTheTask(t *testing.T) {
	f := runWithCustomer(t)

	f.exec("CREATE TABLE _customer_new (id INT PRIMARY KEY, name TEXT, pan TEXT)", "INSERT INTO _customer_new SELECT * FROM customer",
		"RENAME TABLE customer TO _customer_old")
	f.MustCatchUp()
	f.Restart()
	f.exec("RENAME TABLE _customer_new TO customer")

	f.wantError(f.CatchUp(), "lacks the hidden column card. It may be among these now, which would be sent in clear: pan")
	f.Config[maskKey] += f.expand(",$db.customer.pan")
	f.Restart()
	f.awaitEvent("r customer id=1 name='Ann' pan='***'")
	f.wantNoSecret()
}

func TestCopyThatLacksAHiddenColumnStopsTheTask(t *testing.T) {
	f := runWithCustomer(t)

	f.exec("CREATE TABLE customer_v2 SELECT id, name, card AS pan FROM customer")

	f.wantError(f.CatchUp(), "lacks the hidden column card")
	f.Config[maskKey] += f.expand(",$db.customer_v2.pan")
	f.Restart()
	f.awaitEvent("c customer_v2 id=1 name='Ann' pan='***'")
	f.wantNoSecret()
}

func TestUnrelatedTableMayHaveAColumnWithAHiddenName(t *testing.T) {
	f := runWithCustomer(t)

	f.exec("CREATE TABLE deck (id INT PRIMARY KEY, card TEXT)", "INSERT INTO deck VALUES (1, 'ace')")

	f.awaitEvent("c deck id=1 card='ace'")
}

func TestSwapMayDropAHiddenColumnAndAddAnother(t *testing.T) {
	f := runWithCustomer(t)

	f.exec("CREATE TABLE _customer_gho LIKE customer", "ALTER TABLE _customer_gho DROP card, ADD note TEXT",
		"INSERT INTO _customer_gho VALUES (1, 'Ann', 'open')", "RENAME TABLE customer TO _customer_del, _customer_gho TO customer")

	f.awaitEvent("r customer id=1 name='Ann' note='open'")
	f.wantNoSecret()
}

func TestSwapKeepsTheColumnsOfAnIncludeList(t *testing.T) {
	f := runWithCustomer(t, "column.include.list", "$db.[a-z]+.id,$db.customer.name")

	f.exec("CREATE TABLE next LIKE customer", "INSERT INTO next SELECT id, 'Al', card FROM customer",
		"RENAME TABLE customer TO former, next TO customer")

	f.awaitEvent("r customer id=1 name='Al'")
	f.wantNoSecret()
}

func TestWorkTableIsCapturedOnlyIfNamed(t *testing.T) {
	f := newFixture(t, mysqltest.SharedServer(t, mysqltest.MariaDB))
	f.exec(customerTable, firstCustomer)
	for _, table := range []string{"_customer_new", "_customer_gho", "_ledger_old"} {
		f.exec("CREATE TABLE "+table+" LIKE customer", "INSERT INTO "+table+" VALUES (1, 'Ann', 'open')")
	}

	f.run(maskKey, "$db.customer.card", "table.include.list", `$db\..*,$db._customer_gho`)

	want := []string{"r _customer_gho id=1 name='Ann' card='***'", "r customer id=1 name='Ann' card='***'"}
	f.must(cdctest.CompareEvents(f.tableEvents(), want))
	f.awaitStatus("not captured $db._customer_new $db._ledger_old table.independent.list")
}

func TestIndependentTableIsAnOrdinaryOne(t *testing.T) {
	f := runWithCustomer(t)
	f.exec("CREATE TABLE _ledger_old (id INT PRIMARY KEY)", "CREATE TABLE supplier LIKE customer")
	f.awaitStatus("not captured $db._ledger_old")
	f.Stop()

	f.run("table.independent.list", "$db._ledger_old,$db.supplier")
	f.exec("INSERT INTO _ledger_old VALUES (1)", "INSERT INTO supplier VALUES (1, 'Bo', 'open')")

	f.awaitEvent("c _ledger_old id=1")
	f.awaitEvent("c supplier id=1 name='Bo' card='open'")
	f.awaitStatus("$db._ledger_old needs a snapshot")
}
