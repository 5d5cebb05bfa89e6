package schema

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	connectapi "github.com/penstockio/penstock/connect-api"
)

var update = flag.Bool("update", false, "rewrite the golden files")

func exampleRecord(t *testing.T) *Record {
	t.Helper()

	const alter = "ALTER TABLE t ADD e ENUM('it''s') COMMENT 'note', ADD d DATETIME(3) DEFAULT NOW(3), RENAME `a\".b`"
	c := catalogAfter(t, testMariaDB, "CREATE TABLE t (id SERIAL) WITH SYSTEM VERSIONING")
	changes, err := c.Apply(testMariaDB.Parse(alter, testSession))
	if err != nil {
		t.Fatal(err)
	}

	return &Record{
		Server:    "shop",
		Position:  map[string]any{"file": "log.000001", "pos": int64(1<<53 + 1), "snapshot": true},
		Time:      time.UnixMilli(1700000000123),
		Database:  "d",
		DDL:       alter,
		Changes:   append(changes, Change{Type: Drop, ID: testID, IsForgotten: true}),
		Databases: map[string]string{"d": "utf8mb4", "e": ""},
	}
}

func TestRecordMatchesGoldenFile(t *testing.T) {
	expectGolden(t, "testdata/record.json", exampleRecord(t))
}

func TestRecordOfAColumnThatReadsDefaultsMatchesGoldenFile(t *testing.T) {
	record := exampleRecord(t)
	record.DDL = "ALTER TABLE t ADD v INT AS (DEFAULT(n)) STORED"
	c := catalogAfter(t, testMariaDB, "CREATE TABLE t (n INT DEFAULT 4)")

	var err error
	if record.Changes, err = c.Apply(testMariaDB.Parse(record.DDL, testSession)); err != nil {
		t.Fatal(err)
	}

	expectGolden(t, "testdata/record-reads-defaults.json", record)
}

// expectGolden checks that a record is written as a file has it, apart from an earlier version, and is read back from that file.
func expectGolden(t *testing.T, path string, record *Record) {
	t.Helper()

	var got bytes.Buffer
	if err := json.Indent(&got, append(record.Marshal(), '\n'), "", "  "); err != nil {
		t.Fatal(err)
	}
	if *update {
		if err := os.WriteFile(path, got.Bytes(), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	golden := strings.Join(readLines(t, path), "\n") + "\n"
	latest := strings.Replace(golden, `"penstockVersion": 1`, `"penstockVersion": 2`, 1)
	if diff := cmp.Diff(latest, got.String()); diff != "" {
		t.Error(diff)
	}
	if parsed, err := testMariaDB.ParseRecord([]byte(golden)); !reflect.DeepEqual(parsed, record) {
		t.Errorf("read %+v and %v, want %+v", parsed, err, record)
	}
}

func TestRecordsOfOtherWritersAreReplayed(t *testing.T) {
	c := NewCatalog(testMariaDB)

	for _, line := range readLines(t, "testdata/imported.txt") {
		want, isResult := strings.CutPrefix(line, "    ")
		if !isResult {
			replay(t, c, line)
			continue
		}

		got := "unknown"
		if table := c.Table(testID); table != nil {
			got = fmt.Sprintf("%s key=%s labels=%q approximate=%t",
				table, table.Key, table.Columns[0].Labels, table.IsApproximate)
		}
		if got != want {
			t.Errorf("\n got %s\nwant %s", got, want)
		}
	}
}

func TestTableChangesFitTheirSchema(t *testing.T) {
	for _, withComments := range []bool{false, true} {
		data := AppendTableChanges(nil, exampleRecord(t).Changes, withComments)

		value, err := connectapi.DecodeBytes(TableChangesSchema, data)
		if changes, _ := value.([]any); err != nil || len(changes) != 2 {
			t.Errorf("decoded %v and %v", value, err)
		}
		if bytes.Contains(data, []byte("note")) != withComments {
			t.Errorf("withComments=%t has no effect", withComments)
		}
	}
}

func TestRecordOfAMigrationMatchesGoldenFile(t *testing.T) {
	c := catalogAfter(t, testMariaDB, "CREATE TABLE t (n INT)")
	table := c.Tables()[0]
	shadow := TableID{table.ID.Database, "_t_gho"}
	for _, sql := range []string{"CREATE TABLE _t_gho LIKE t", "ALTER TABLE _t_gho ADD m INT CHECK (m > 0)"} {
		before, s := c.Table(shadow), testMariaDB.Parse(sql, testSession)
		if _, err := c.Apply(s); err != nil {
			t.Fatal(err)
		}
		table = table.WithMigration(table.MigrationAfter(s, before, c.Table(shadow)))
	}

	record := exampleRecord(t)
	record.DDL, record.Changes = "", []Change{{Type: Alter, ID: table.ID, Table: table}}
	expectGolden(t, "testdata/record-migration.json", record)
}

func TestRecordOfPartitionsMatchesGoldenFile(t *testing.T) {
	c := catalogAfter(t, testMariaDB, "CREATE TABLE t (day DATE) PARTITION BY RANGE (TO_DAYS(day)) "+
		"(PARTITION early VALUES LESS THAN (739982), PARTITION late VALUES LESS THAN MAXVALUE)")
	table := c.Tables()[0]

	record := exampleRecord(t)
	record.DDL, record.Changes = "", []Change{{Type: Alter, ID: table.ID, Table: table}}
	expectGolden(t, "testdata/record-partitions.json", record)
}
