package source

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/internal/test/golden"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

//tier:long These tests run hand-written connectors with real servers.

// describeField returns the schema of a field, and its values in all records.
func describeField(records []*connectapi.Record, field connectapi.Field) string {
	line := field.Schema.Type().String()
	if field.Schema.Optional() {
		line += " optional"
	}
	if name := field.Schema.Name(); name != "" {
		line += " " + strings.TrimPrefix(name, "org.apache.kafka.connect.data.")
	}
	for _, parameter := range field.Schema.Parameters() {
		line += " " + parameter.Key + "=" + parameter.Value
	}

	for _, record := range records {
		value, _ := record.Value.FieldAt(field.Index)
		if field.Schema.Type() == connectapi.TypeBytes && !value.IsNull() {
			line += fmt.Sprintf(" | %x", value.Encoded())
		} else {
			line += " | " + textOf(value)
		}
	}
	return strings.TrimSpace(line)
}

// describe prints the first three records as testdata/confluent/Record.java does.
func describe(r *run) string {
	schema := r.records[0].Value.Schema()
	text := fmt.Sprintf("topic %s, schema %s\n", r.records[0].Topic, schema.Name())
	for partition, offset := range r.committed {
		withoutOurs := regexp.MustCompile(`"table_id":\d+,?|,"zone_seconds":-?\d+`).ReplaceAllString(string(offset), "")
		text += fmt.Sprintf("%s %s\n", partition, withoutOurs)
	}
	for _, field := range schema.Fields() {
		text += field.Name + ": " + describeField(r.records[:3], field) + "\n"
	}
	return strings.ReplaceAll(text, ",}", "}")
}

// The files in testdata/confluent are the output of Confluent's connector 10.9.7, with the drivers PostgreSQL 42.7.7,
// MySQL 9.1.0 and MariaDB 3.5.3. To record them again, put its class path into PENSTOCK_CONFLUENT_JDBC and use -update.
func TestRecordsAndOffsetsEqualThoseOfConfluent(t *testing.T) {
	onEach(t, servers, func(t *testing.T, db *database) {
		variants := []string{
			"mode=bulk",
			"mode=incrementing timestamp.granularity=micros_long",
			"mode=timestamp timestamp.granularity=nanos_string",
			"date.calendar.system=PROLEPTIC_GREGORIAN",
			"mode=timestamp+incrementing db.timezone=Europe/Berlin timestamp.granularity=micros_iso_datetime_string",
			"mode=timestamp+incrementing db.timezone=Europe/Berlin",
		}
		script := "MySQL"
		if db.Dialect == sqldb.PostgreSQL {
			script = "PostgreSQL"
			variants = append(variants, "numeric.mapping=precision_only", "numeric.mapping=best_fit",
				"numeric.mapping=best_fit_eager_double")
		}
		statements, err := os.ReadFile("testdata/confluent/" + script + ".sql")
		if err != nil {
			t.Fatal(err)
		}
		db.exec(strings.Split(strings.TrimSuffix(string(statements), ";\n"), ";\n")...)
		db.settings = db.values("table.whitelist=types", "timestamp.column.name=changed", "incrementing.column.name=id",
			"numeric.unconstrained=scale_127", replaces)

		var all, first string
		for _, variant := range variants {
			var text string
			if classPath := os.Getenv("PENSTOCK_CONFLUENT_JDBC"); classPath != "" {
				text = recordConfluent(t, classPath, db.values(strings.Fields(variant+" catalog.pattern="+db.name)...))
			} else if golden.IsUpdating() {
				t.Skip("only Confluent's connector may write these files")
			} else {
				r := db.start(nil, strings.Fields(variant)...)
				r.await(3)
				text = describe(r)
			}

			all += "# " + variant + "\n"
			for line := range strings.Lines(strings.ReplaceAll(text, db.name+".", "db.")) {
				// Confluent's connector takes a NUMERIC without a precision for one of 8 bits.
				isItsBug := strings.HasPrefix(line, "unbounded:") && strings.HasPrefix(variant, "numeric")
				if !strings.Contains(first, line) && !isItsBug {
					all += line
				}
			}
			if first == "" {
				first = text
			}
		}

		golden.Compare(t, "confluent/"+db.Dialect.String()+".txt", []byte(all))
	})
}

func recordConfluent(t *testing.T, classPath string, config map[string]string) string {
	cmd := exec.CommandContext(t.Context(), "java", "-XX:TieredStopAtLevel=1", "-Dfile.encoding=UTF-8",
		"-cp", classPath, "testdata/confluent/Record.java")
	for key, value := range config {
		cmd.Args = append(cmd.Args, key+"="+value)
	}
	cmd.Stderr = os.Stderr
	text, err := cmd.Output()
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestUnusualValuesAreReadOrNamed(t *testing.T) {
	type example struct{ declaration, value, setting, want string }
	ofMySQL := []example{
		{"date", "'0000-00-00'", "", "int32 optional Date | null"},
		{"datetime NOT NULL", "'2020-00-00 10:00:00'", "", "int64 Timestamp | 0"},
		{"date", "'2024-02-30'", "", `column v: "2024-02-30" is not a day of the calendar`},
		{"datetime", "'2023-02-29 10:00:00'", "", "is not a day of the calendar"},
		{"year", "0", "", "int32 optional Date | null"},
		{"timestamp NULL", "'2020-01-01 00:00:00'", "db.timezone=Asia/Tokyo", "Timestamp | 1577836800000"},
		{"time", "'-01:00:00'", "", `column v: "-01:00:00" is not a date or a time of day`},
		{"time", "'838:59:59'", "", `column v: "838:59:59" is not a date or a time of day`},
		{"time", "'24:00:00'", "", "Time | 86400000"},
		{"time", "'24:00:01'", "", `column v: "24:00:01" is not a date or a time of day`},
		{"time(1)", "'-00:00:00.5'", "", `column v: "-00:00:00.5" is not a date or a time of day`},
		{"time", "'-100:00:00'", "", `column v: "-100:00:00" is not a date or a time of day`},
		{"bigint unsigned", "5", "", "int64 optional | 5"},
		{"bigint unsigned", "18446744073709551615", "", "is not an integer of 64 bits"},
		{"int(5) zerofill", "42", "", "int64 optional | 42"},
		{"bit(12)", "4095", "", "int64 optional | 4095"},
		{"varchar(5) CHARACTER SET latin1", "'é'", "", "string optional | é"},
		{"varchar(5) COLLATE utf8mb4_bin", "'é'", "", "string optional | é"},
	}
	examples := map[sqldb.Dialect][]example{
		sqldb.MySQL:   ofMySQL,
		sqldb.MariaDB: ofMySQL,
		sqldb.PostgreSQL: {
			{"numeric", "1.50", "", "string optional | 1.50"},
			{"numeric", "1.50", "numeric.mapping=best_fit", "string optional | 1.50"},
			{"numeric", "1.50", "numeric.mapping=best_fit_eager_double", "| 1.5"},
			{"numeric", "0.65", "numeric.unconstrained=variable_scale", "ScaleDecimal | Struct{scale=2,value=A}"},
			{"numeric(2,-2)", "1200", "", "bytes optional Decimal scale=-2 connect.decimal.precision=2 | 0c"},
			{"numeric(2,-2)", "1200", "numeric.mapping=best_fit", "int16 optional | 1200"},
			{"numeric(5,2)", "'NaN'", "", `column v: "NaN" is not a decimal number`},
			{"int[] NOT NULL", "'{1,2}'", "", "string optional | {1,2}"},
			{"interval NOT NULL", "'1 day'", "", "string optional | 1 day"},
			{"bit(3)", "'101'", "", "string optional | 101"},
			{"timestamptz", "'infinity'", "", "| 9223372036825200000"},
			{"timestamp", "'-infinity'", "db.timezone=Asia/Tokyo", "| -9223372036832400000"},
			{"timestamp", "'1969-12-31 23:59:59.999999'", "timestamp.granularity=micros_long", "| -1"},
			{"time", "'24:00:00'", "", "Time | 86400000"},
			{"time", "'24:00:00'", "db.timezone=Europe/Berlin", "Time | 82800000"},
			{"timetz", "'24:00:00+00'", "db.timezone=Europe/Berlin", "Time | 86400000"},
			{"time", "'23:59:59.999999'", "", "Time | 86399999"},
			{"date", "'infinity'", "", "| 2147483647"},
			{"date", "'0001-12-31 BC'", "date.calendar.system=PROLEPTIC_GREGORIAN", "| -719163"},
			{"date", "'1582-10-04'", "", "| -141428"},
			{"timestamp", "'0001-01-01'", "timestamp.granularity=micros_iso_datetime_string", "| 0001-01-01T00:00:00.000000"},
			{"timestamp", "'0001-01-01'", "timestamp.granularity=micros_long", "| -62135596800000000"},
			{"timestamp", "'9999-12-31'", "timestamp.granularity=nanos_long", "the year 9999 does not fit"},
		},
		sqldb.SQLite: {
			{"integer", "5000000000", "", "int64 optional | 5000000000"},
			{"integer", "'many'", "", `column v: "many" is not an integer`},
			{"real NOT NULL", "0.1", "", "| 0.1"},
			{"decimal(5,2)", "1.5", "", "bytes optional Decimal scale=2 connect.decimal.precision=5 | 0096"},
			{"decimal(5,2)", "0.126", "", "| 0d"},
			{"boolean", "1", "", "boolean optional | true"},
			{"blob NOT NULL", "x''", "", "bytes |"},
			{"text", "CAST(x'61ff' AS text)", "", "string optional | a\uFFFD"},
			{"date", "'1970-01-03'", "", "int32 optional Date | 2"},
			{"time", "'00:01'", "", "int32 optional Time | 60000"},
			{"datetime", "'1970-01-01T01:00:01.5+01:00'", "", "int64 optional Timestamp | 1500"},
			{"datetime", "'1970-01-01T00:00:01Z'", "db.timezone=Asia/Tokyo", "Timestamp | 1000"},
			{"datetime", "'1970-01-01 00:00:01+00:00'", "db.timezone=Asia/Tokyo", "Timestamp | 1000"},
			{"datetime", "'1970-01-01 00:00:01 +0000 UTC'", "db.timezone=Asia/Tokyo", "Timestamp | 1000"},
			{"datetime", "'1970-01-01 02:00:01 +0200 CEST m=+1.5'", "db.timezone=Asia/Tokyo", "Timestamp | 1000"},
			{"datetime", "'1970-01-01 09:00:01'", "db.timezone=Asia/Tokyo", "Timestamp | 1000"},
			{"datetime", "'1970-01-01T02:30:01+0230'", "", "Timestamp | 1000"},
			{"date", "'1970-01-03'", "db.timezone=Asia/Tokyo", "Date | 2"},
			{"time", "'00:01Z'", "db.timezone=Asia/Tokyo", "Time | 60000"},
			{"datetime", "1500", "", "int64 optional Timestamp | 1500"},
			{"date", "'2024-13-01'", "", "is not a day of the calendar"},
			{"time", "'10:75:00'", "", "is not a date or a time of day"},
			{"decimal(10,2)", "'1/2'", "", "is not a decimal number"},
			{"datetime", "'noon'", "", `"noon" is not a date`},
		},
	}

	onEach(t, allEngines, func(t *testing.T, db *database) {
		for i, e := range examples[db.Dialect] {
			if db.Dialect == sqldb.PostgreSQL && strings.Contains(e.declaration, ",-") && testenv.DefaultPostgresVersion(t) < 15 {
				continue // it has no negative scales
			}

			table, insert := fmt.Sprint("t", i), "INSERT"
			if db.Dialect.IsMySQL() {
				insert = "INSERT IGNORE"
				db.SetMaxOpenConns(1)
				db.exec("SET sql_mode = 'ALLOW_INVALID_DATES'")
			}
			db.exec(fmt.Sprintf("CREATE TABLE %s (v %s)", table, e.declaration))
			db.exec(fmt.Sprintf("%s INTO %s VALUES (%s)", insert, table, e.value))

			r := db.start(nil, "table.whitelist="+table, e.setting, replaces)
			err := r.read()
			r.close()

			got := fmt.Sprint(err, r.activity)
			if len(r.records) > 0 {
				got = describeField(r.records, r.records[0].Value.Schema().Fields()[0])
			} else if connectapi.KindOf(err) != connectapi.Data {
				t.Errorf("%v: %s is no error of the data", e, got)
			}
			if !strings.Contains(got, e.want) {
				t.Errorf("%v: got %s", e, got)
			}
		}
	})
}

func TestIntervalMeansTheSameInEveryDatabase(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, sqldb.PostgreSQL)
	db.exec("ALTER DATABASE "+db.name+" SET intervalstyle = sql_standard",
		"CREATE TABLE t AS SELECT make_interval(days => -1, hours => -2) AS v")

	r := db.start(nil)
	r.await(1)

	checkContains(t, describeField(r.records, r.records[0].Value.Schema().Fields()[0]), "-1 days -02:00:00")
}
