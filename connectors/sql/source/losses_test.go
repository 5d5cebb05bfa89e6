package source

import (
	"fmt"
	"testing"

	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

func TestValueThatItsFieldCannotHoldFailsUnlessASettingAcceptsThat(t *testing.T) {
	const milliseconds = "timestamp.granularity=connect_logical"
	db := newDatabase(t, sqldb.SQLite)
	delete(db.settings, "timestamp.granularity")

	for i, c := range []struct{ declaration, exact, unfit, setting, want string }{
		{"date", "'1970-01-02'", "'0000-00-00'", replaces, "| 1 | null"},
		{"date NOT NULL", "'1970-01-02'", "'1985-06-00'", replaces, "| 1 | 0"},
		{"date", "'1970-01-02 00:00:00'", "'1970-01-03 10:00'", replaces, "| 1 | 2"},
		{"text", "'a\uFFFD'", "CAST(x'61ff' AS text)", replaces, "| a\uFFFD | a\uFFFD"},
		{"decimal(5,2)", "0.1", "0.126", replaces, "| 0a | 0d"},
		{"time", "'00:00:01.500000'", "'2020-01-01 00:00:02'", replaces, "| 1500 | 2000"},
		{"time", "'00:00:01.500000'", "'00:00:01.5001'", milliseconds, "| 1500 | 1500"},
		{"datetime", "'1970-01-01 00:00:01.5'", "'1970-01-01 00:00:01.5001'", milliseconds, "| 1500 | 1500"},
		{"datetime", "'1970-01-01 00:00:01.5'", "'1970-01-01 00:00:01.5001'", "timestamp.granularity=micros_long", "| 1500000 | 1500100"},
	} {
		table := fmt.Sprint("t", i)
		db.exec(fmt.Sprintf("CREATE TABLE %s (v %s)", table, c.declaration), fmt.Sprintf("INSERT INTO %s VALUES (%s)", table, c.exact))
		exact := db.start(nil, "table.whitelist="+table)
		exact.await(1)
		exact.close()
		db.exec(fmt.Sprintf("INSERT INTO %s VALUES (%s)", table, c.unfit))

		strict, lenient := db.start(nil, "table.whitelist="+table), db.start(nil, "table.whitelist="+table, c.setting)
		err := strict.read()
		lenient.await(2)

		checkContains(t, err, "column v: its field can't hold")
		checkContains(t, err, c.setting)
		checkContains(t, describeField(lenient.records[:2], lenient.records[0].Value.Schema().Fields()[0]), c.want)
	}
}

func TestValidationAnnouncesTimestampsThatAreFinerThanMilliseconds(t *testing.T) {
	db := newDatabase(t, sqldb.SQLite)
	delete(db.settings, "timestamp.granularity")
	db.exec("CREATE TABLE t (v datetime(6))")

	checkContains(t, validate(t.Context(), db.config()), "finer than milliseconds in column t.v")
	if err := validate(t.Context(), db.config("timestamp.granularity=connect_logical")); err != nil {
		t.Error(err)
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestValuesOfServersThatNoFieldHoldsFailByDefault(t *testing.T) {
	columns := map[sqldb.Dialect][]string{
		sqldb.PostgreSQL: {"date DEFAULT 'infinity'", "timestamptz DEFAULT '-infinity'", "timestamp DEFAULT '2026-01-01 10:00:00.0001'"},
		sqldb.MariaDB:    {"tinyint(1) DEFAULT 2", "datetime DEFAULT '0000-00-00'", "time(6) DEFAULT '10:00:00.0001'"},
	}
	onEach(t, []sqldb.Dialect{sqldb.PostgreSQL, sqldb.MariaDB}, func(t *testing.T, db *database) {
		delete(db.settings, "timestamp.granularity")
		for i, column := range columns[db.Dialect] {
			table := fmt.Sprint("t", i)
			db.exec("CREATE TABLE "+table+" (v "+column+")", "INSERT INTO "+table+" VALUES (DEFAULT)")

			checkContains(t, db.start(nil, "table.whitelist="+table).read(), "column v: its field can't hold")
		}
	})
}
