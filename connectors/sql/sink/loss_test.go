package sink

import (
	"fmt"
	"strings"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/internal/test/testenv"
)

func rowWith(schema *connectapi.Schema, value any) record {
	return rowOf(structOf("id", integer, "v", schema), 1, value)
}

func jsonRow(value string) record { return jsonRecord(`{"id":1}`, `{"a":null,"v":`+value+`}`) }

var (
	double    = connectapi.Float64Schema
	timestamp = connectapi.NewTimestamp().MustBuild()
	midnight  = time.Date(2024, 1, 2, 0, 0, 0, 0, time.UTC)
)

//tier:long It runs a hand-written connector with real servers.
func TestValueThatLosesSomethingFailsOrWarns(t *testing.T) {
	const fails, warns, fits = "fails", "warns", "fits"
	const long = "1234567890123456.78"
	const postgres, onServers, everywhere = "PostgreSQL", "PostgreSQL MySQL MariaDB", "PostgreSQL MySQL MariaDB SQLite"
	float, decimal := connectapi.Float32Schema, connectapi.NewDecimal(2).MustBuild()
	doubles := connectapi.NewArray(double).MustBuild()
	event := jsonRecord(`{"id":1}`, `{"op":"c","before":null,"after":{"id":1,"v":`+long+`},`+
		`"source":{"connector":"mysql","db":"shop","ts_ms":1}}`)

	cases := []struct {
		in, column    string
		record        record
		outcome, cell string
	}{
		{everywhere, "DATE", rowWith(timestamp, midnight.Add(time.Millisecond)), fails, ""},
		{everywhere, "DATE", rowWith(timestamp, midnight), fits, "2024-01-02"},
		{onServers, "DATE", row(1, "2024-01-02T10:00:00"), fails, ""},
		{onServers, "DATE", row(1, "2024-01-02 00:00:00.0"), fits, "2024-01-02"},
		{onServers, "TIME", rowWith(timestamp, midnight), fails, ""},
		{onServers, "TIME", rowWith(timestamp, int64(1000)), fits, "00:00:01"},
		{postgres, "TIME", row(1, "10:00:00-08:00"), fails, ""},
		{postgres, "TIMESTAMP", row(1, "2024-01-02 10:00:00 PST"), fails, ""},
		{onServers, "VARCHAR(2)", row(1, "ab "), fails, ""},
		{onServers, "VARCHAR(2)", row(1, "ab\r\n"), fails, ""},
		{"MySQL MariaDB", "TINYTEXT", row(1, strings.Repeat("a", 255)+" "), fails, ""},
		{"MySQL MariaDB", "CHAR(2)", row(1, "ab\n"), fails, ""},
		{everywhere, "INTEGER", row(1, "+-5"), fails, ""},
		{onServers, "VARCHAR(2)", row(1, "ü "), fits, "ü "},
		{everywhere, "TIMESTAMP NOT NULL", row(1, nil), fails, ""},
		{everywhere, "TIMESTAMP NULL", row(1, nil), fits, "NULL"},
		{"MySQL MariaDB", "INT NOT NULL AUTO_INCREMENT UNIQUE", row(1, nil), fits, "1"},
		{onServers, "DATE", row(1, "20240101T103000"), fails, ""},
		{onServers, "DATE", row(1, "20240101T0000"), fits, "2024-01-01"},
		{onServers, "TIME", row(1, "20240101T103000"), fails, ""},
		{postgres, "TIMESTAMP", row(1, "20240101T100000-0800"), fits, "2024-01-01 18:00:00"},
		{postgres, "TIMESTAMP", row(1, "2024-01-01T1000+01"), fits, "2024-01-01 09:00:00"},
		{postgres, "shorter", row(1, "abc"), fails, ""},
		{postgres, "shorter", row(1, "ab"), fits, "ab"},
		{postgres, "shorter[]", jsonRow(`["abc"]`), fails, ""},
		{postgres, "birthday[]", jsonRow(`["2024-01-02 10:00"]`), fails, ""},
		{postgres, "birthday[]", jsonRow(`["2024-01-02"]`), fits, "{2024-01-02}"},
		{postgres, "birthdays", jsonRow(`["2024-01-02 10:00"]`), fails, ""},
		{postgres, "birthdays", jsonRow(`["2024-01-02"]`), fits, "{2024-01-02}"},
		{postgres, "birthdays[]", jsonRow(`["{2024-01-02}"]`), fits, `{"{2024-01-02}"}`},
		{"SQLite", "string", row(1, "007"), fails, ""},
		{"SQLite", "string", row(1, "1.50"), fails, ""},
		{"SQLite", "string", row(1, "89014103211118510720"), fails, ""},
		{"SQLite", "uuid", row(1, "12e3"), fails, ""},
		{"SQLite", "JSON", row(1, "12345678901234567890123"), fails, ""},
		{"SQLite", "JSON", row(1, "[1.50]"), fits, "[1.50]"},
		{"SQLite", "DATE", row(1, "007"), fails, ""},
		{"SQLite", "BOOLEAN", row(1, "1.10"), fails, ""},
		{"SQLite", "string", row(1, "7"), fits, "7"},
		{"SQLite", "string", row(1, "1.5"), fits, "1.5"},
		{"SQLite", "string", row(1, "007a"), fits, "007a"},
		{"SQLite", "nvarchar(9)", row(1, "007"), fits, "007"},
		{"SQLite", "INTEGER", row(1, "18446744073709551615"), fails, ""},
		{"SQLite", "money", rowWith(decimal, decimalOf(long)), fails, ""},
		{"SQLite", "string", rowWith(decimal, decimalOf(long)), fails, ""},
		{"SQLite", "int8", jsonRow("12345678901234567891"), fails, ""},
		{"SQLite", "float8", rowWith(integer, int64(1<<53+1)), warns, ""},
		{"SQLite", "int2", rowWith(connectapi.BooleanSchema, true), fits, "1"},
		{"SQLite", "", rowWith(decimal, decimalOf(long)), fits, long},
		{"SQLite", "", jsonRow(long), warns, ""},

		{onServers, "DECIMAL(10,2)", rowWith(double, 1.234), warns, "1.23"},
		{onServers, "DECIMAL(10,2)", rowWith(double, 1e-9), warns, "0.00"},
		{onServers, "DECIMAL(10,2)", jsonRow("1.234"), warns, "1.23"},
		{onServers, "DECIMAL(10,2)", row(1, "1234e-3"), warns, "1.23"},
		{onServers, "DECIMAL(10,2)", rowWith(double, 0.1), fits, "0.10"},
		{onServers, "DECIMAL(10,2)", rowWith(float, float32(0.1)), fits, "0.10"},
		{postgres, "money", jsonRow("1.23456"), warns, ""},
		{postgres, "money[]", rowWith(doubles, []any{1.234}), warns, ""},
		{postgres, "money", row(1, "1.230"), fits, ""},
		{postgres, "numeric(5,-1)", rowWith(integer, int64(15)), warns, "20"},
		{postgres, "numeric(5,1)[]", rowWith(doubles, []any{1.25}), warns, "{1.3}"},
		{"MySQL MariaDB", "DOUBLE(10,2)", rowWith(double, 1.234), warns, "1.23"},
		{"MySQL MariaDB", "DOUBLE(10,2)", rowWith(float, float32(0.1)), fits, "0.10"},

		{onServers, "FLOAT4", rowWith(double, 123456789.125), warns, ""},
		{onServers, "FLOAT4", rowWith(integer, int64(1<<24+1)), warns, ""},
		{onServers, "FLOAT4", rowWith(double, float64(float32(0.1))), fits, "0.1"},
		{onServers, "FLOAT4", rowWith(float, float32(0.1)), fits, "0.1"},
		{onServers, "FLOAT4", jsonRow("0.1"), fits, "0.1"},
		{postgres, "real[]", rowWith(doubles, []any{123456789.125}), warns, ""},
		{everywhere, "DOUBLE PRECISION", jsonRow("9007199254740993"), warns, ""},
		{everywhere, "DOUBLE PRECISION", jsonRow(long), warns, ""},
		{everywhere, "DOUBLE PRECISION", rowWith(decimal, decimalOf(long)), warns, ""},
		{everywhere, "DOUBLE PRECISION", jsonRow("9007199254740994"), fits, ""},
		{everywhere, "DOUBLE PRECISION", jsonRow("0.10000000000000001"), fits, "0.1"},

		{onServers, "DECIMAL(30,2)", jsonRow(long), fits, long},
		{onServers, "DECIMAL(30,2)", event, fits, long},
		{"SQLite", "NUMERIC", jsonRow(long), warns, ""},
		{everywhere, "TEXT", jsonRow(long), fits, long},
		{postgres, "numeric[]", jsonRow("[null, " + long + "]"), fits, "{NULL," + long + "}"},
		{postgres, "text[]", jsonRow(`["` + long + `"]`), fits, "{" + long + "}"},
		{postgres, "jsonb", jsonRow(`{"n":` + long + `}`), fits, `{"n": ` + long + `}`},
	}

	onEach(t, func(t *testing.T, db *database) {
		if db.Dialect == sqldb.PostgreSQL {
			db.MustExec("CREATE DOMAIN short AS varchar(2)", "CREATE DOMAIN shorter AS short",
				"CREATE DOMAIN birthday AS date", "CREATE DOMAIN birthdays AS birthday[]")
		}
		tables := map[string]string{} // by the type of the column
		for i, c := range cases {
			if !strings.Contains(c.in, db.Dialect.String()) {
				continue
			}
			if tables[c.column] == "" {
				tables[c.column] = fmt.Sprint("t", i)
				db.MustExec("CREATE TABLE " + tables[c.column] + " (id BIGINT PRIMARY KEY, v " + c.column + ")")
			}
			r := db.start(keepsCopy)

			must(t, r.try(inTopic(tables[c.column], c.record)))
			must(t, r.task.Close(t.Context()))

			outcome := fits
			if len(r.failed) > 0 {
				outcome = fails
			} else if strings.Contains(r.activity, table.CodeValueRounded+": column v") {
				outcome = warns
			}
			if outcome != c.outcome {
				t.Errorf("case %d for %s %s, want that it %s: %v", i, c.column, outcome, c.outcome, r.failed)
			} else if c.cell != "" {
				if _, cells := db.column(tables[c.column], "v"); cells[0] != c.cell {
					t.Errorf("case %d for %s: got %q, want %q", i, c.column, cells[0], c.cell)
				}
			}
		}
	})
}

//tier:long It runs a hand-written connector with real servers.
func TestColumnThatIsWidenedGetsWholeValuesAtOnce(t *testing.T) {
	onEach(t, func(t *testing.T, db *database) {
		alter, withTime := "ALTER TABLE t%d MODIFY v %s", "DATETIME"
		if db.Dialect == sqldb.PostgreSQL {
			alter, withTime = "ALTER TABLE t%d ALTER v TYPE %s", "TIMESTAMP"
		}
		r := db.start(keepsCopy)

		for i, c := range []struct {
			narrow, wide string
			record       record
			want         string
		}{
			{"FLOAT4", "FLOAT8", rowWith(double, 123456789.125), "123456789.125"},
			{"FLOAT4", "FLOAT8", rowWith(double, 0.1), "0.1"},
			{"DECIMAL(9,1)", "DECIMAL(9,2)", rowWith(double, 0.25), "0.25"},
			{"DATE", withTime, rowWith(timestamp, midnight.Add(time.Hour)), "2024-01-02 01:00:00"},
		} {
			name := fmt.Sprint("t", i)
			db.MustExec("CREATE TABLE " + name + " (id BIGINT PRIMARY KEY, v " + c.narrow + ")")
			r.write(inTopic(name, row(1, nil)))

			db.MustExec(fmt.Sprintf(alter, i, c.wide))
			r.write(inTopic(name, c.record))

			if _, cells := db.column(name, "v"); cells[0] != c.want || r.activity != "" {
				t.Errorf("%s: got %q and the activity %q, want %q", c.wide, cells[0], r.activity, c.want)
			}
		}
	}, servers...)
}

//tier:long It runs a hand-written connector with real servers.
func TestColumnThatIsAlteredWhileABatchWaitsGetsValuesForItsNewType(t *testing.T) {
	db := newDatabase(t, sqldb.PostgreSQL)
	db.MustExec("CREATE TABLE t (id BIGINT PRIMARY KEY, v TIMESTAMP)")
	r := db.start(keepsCopy + "db.timezone=Asia/Tokyo")
	r.write(rowWith(timestamp, midnight))
	altering, err := db.Begin()
	must(t, err)
	_, err = altering.Exec("ALTER TABLE t ALTER v TYPE TIMESTAMPTZ USING v AT TIME ZONE 'Asia/Tokyo'")
	must(t, err)

	written := make(chan error)
	go func() { written <- r.try(rowWith(timestamp, midnight.Add(time.Hour))) }()
	testenv.Eventually(t, time.Minute, "the task waits", func() bool {
		return db.Text("SELECT count(*) FROM pg_locks WHERE relation = 't'::regclass AND NOT granted") == "1"
	})
	must(t, altering.Commit())

	must(t, <-written)
	db.Expect("SELECT v::text FROM t", "2024-01-02 01:00:00+00")
}

//tier:long It runs a hand-written connector with real servers.
func TestColumnThatIsNarrowedCutsNothing(t *testing.T) {
	onEach(t, func(t *testing.T, db *database) {
		withTime, alter := "DATETIME", "ALTER TABLE t MODIFY v DATE"
		if db.Dialect == sqldb.PostgreSQL {
			withTime, alter = "TIMESTAMP", "ALTER TABLE t ALTER v TYPE DATE"
		}
		db.MustExec("CREATE TABLE t (id BIGINT PRIMARY KEY, v " + withTime + ")")
		r := db.start(keepsCopy)
		r.write(rowWith(timestamp, midnight))

		db.MustExec(alter)

		r.writeWithFailures([]int{0}, rowWith(timestamp, midnight.Add(time.Hour)))
	}, servers...)
}

func TestOldDatesFollowTheirCalendar(t *testing.T) {
	date := connectapi.NewDate().MustBuild()
	for _, c := range []struct {
		keys   string
		record record
		want   string
		warns  bool
	}{
		{"date.calendar.system=LEGACY", rowWith(date, int32(-719164)), "0001-01-01", false},
		{"date.calendar.system=LEGACY", rowWith(date, int32(-171596)), "1500-02-29", false},
		{"date.calendar.system=LEGACY", rowWith(date, int32(-141428)), "1582-10-04", false},
		{"date.calendar.system=LEGACY", rowWith(date, int32(-141427)), "1582-10-15", false},
		{"date.calendar.system=LEGACY", rowWith(timestamp, int64(-141428*86400000+1000)), "1582-10-04 00:00:01", false},
		{"date.calendar.system=PROLEPTIC_GREGORIAN", rowWith(date, int32(-719162)), "0001-01-01", false},
		{"connector.class=" + confluentClass, rowWith(date, int32(-719164)), "0001-01-01", true},
		{"connector.class=" + confluentClass, inEnvelope("c", rowWith(date, int32(-719162))), "0001-01-01", false},
		{"", rowWith(date, int32(-719162)), "0001-01-01", true},
		{"", rowWith(date, int32(0)), "1970-01-01", false},
	} {
		db := newDatabase(t, sqldb.SQLite)
		db.MustExec("CREATE TABLE t (id BIGINT PRIMARY KEY, v TEXT)")
		r := db.start(keepsCopy + c.keys)

		r.write(c.record)

		db.Expect("SELECT v FROM t", c.want)
		if strings.Contains(r.activity, "date.calendar.system") != c.warns {
			t.Errorf("%s, %s: the activity is %q", c.keys, c.want, r.activity)
		}
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestTimeOfDayGoesBackToTheZoneOfTheDatabase(t *testing.T) {
	const hour, newYork = int32(3_600_000), "db.timezone=America/New_York "
	clock := connectapi.NewTime().MustBuild()
	ofDebezium := connectapi.NewSchema(connectapi.TypeInt32).Name("io.debezium.time.Time").MustBuild()
	key := connectapi.NewStruct("shop.fruit.Key").Field("v", clock).MustBuild()
	inKey := record{key: encoded(key, fieldsOf(key, 14*hour)), value: rowWith(clock, 14*hour).value}

	onEach(t, func(t *testing.T, db *database) {
		for i, c := range []struct {
			keys, column string
			record       record
			want         string
		}{
			{newYork, "time", rowWith(clock, 14*hour), "09:00:00"},
			{newYork, "time", rowWith(clock, hour), "20:00:00"},
			{"db.timezone=Asia/Tokyo", "time", rowWith(clock, 23*hour), "08:00:00"},
			{"", "time", rowWith(clock, 24*hour), "24:00:00"},
			{newYork, "time[]", rowWith(connectapi.NewArray(clock).MustBuild(), []any{hour}), "{20:00:00}"},
			{newYork, "timetz", rowWith(clock, 14*hour), "14:00:00+00"},
			{newYork, "int", rowWith(clock, hour), "3600000"},
			{newYork, "time", rowWith(ofDebezium, 14*hour), "14:00:00"},
			{newYork, "time", inEnvelope("c", rowWith(clock, 14*hour)), "14:00:00"},
			{newYork + "pk.mode=record_key", "time", inKey, "14:00:00"},
			{newYork + "connector.class=" + debeziumClass, "time", rowWith(clock, 14*hour), "14:00:00"},
		} {
			name := fmt.Sprint("t", i)
			db.MustExec("CREATE TABLE " + name + " (id BIGINT, v " + c.column + ")")

			db.start(c.keys).write(inTopic(name, c.record))

			db.Expect("SELECT v::text FROM "+name, c.want)
		}
	}, sqldb.PostgreSQL)
}

//tier:long It runs a hand-written connector with real servers.
func TestTriggerMayReplaceANull(t *testing.T) {
	onEach(t, func(t *testing.T, db *database) {
		db.MustExec("CREATE TABLE t (id BIGINT PRIMARY KEY, v TIMESTAMP NOT NULL)",
			"CREATE TRIGGER fill BEFORE INSERT ON t FOR EACH ROW SET NEW.v = '2024-01-02'")

		db.start(keepsCopy).write(row(1, nil))

		db.Expect(allRows, "1,2024-01-02 00:00:00")
	}, sqldb.MySQL, sqldb.MariaDB)
}

func TestAKeyWithoutAZoneWarnsOfTheRepeatedHour(t *testing.T) {
	t.Parallel()
	for zone, want := range map[string]bool{"Europe/Berlin": true, "UTC": false, "Asia/Tokyo": false} {
		db := newDatabase(t, sqldb.SQLite)
		r := db.start("auto.create=true pk.mode=record_value pk.fields=v db.timezone=" + zone)

		r.write(rowWith(timestamp, midnight))

		if strings.Contains(r.activity, "two instants get the same key") != want {
			t.Errorf("in %s the status is %q", zone, r.activity)
		}
	}
}
