package lake

import (
	"path/filepath"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
)

func TestInterleavedVersionsMakeFewFiles(t *testing.T) {
	for _, c := range []struct {
		compatibility string
		versions      [2]int32
		want          []string // for each file: its first offset, its rows, and the values of the column added
	}{
		{"NONE", [2]int32{1, 2}, []string{"0|5|NULL", "1|5|[new]"}},
		{"BACKWARD", [2]int32{1, 2}, []string{"0|1|NULL", "1|9|[default new]"}},
		{"FULL", [2]int32{1, 2}, []string{"0|1|NULL", "1|9|[default new]"}},
		{"FORWARD", [2]int32{1, 2}, []string{"0|10|NULL"}},
		{"BACKWARD", [2]int32{}, []string{"0|1|NULL", "1|9|[new]"}}, // without versions, no default is invented
		{"FORWARD", [2]int32{}, []string{"0|1|NULL", "1|9|[new]"}},  // and no field is dropped
	} {
		added := connectapi.NewSchema(connectapi.TypeString).Optional().Default("default").MustBuild()
		older := connectapi.NewStruct("v").Version(c.versions[0]).Field("n", connectapi.Int64Schema).MustBuild()
		newer := older.Builder().Version(c.versions[1]).Field("added", added).MustBuild()
		dir := t.TempDir()
		h := newHarness(t, "location", dir, "schema.compatibility", c.compatibility)

		for n := int64(0); n < 10; n += 2 {
			h.write(
				rec{topic: "t", offset: n, schema: older, value: structOf(older, n)},
				rec{topic: "t", offset: n + 1, schema: newer, value: structOf(newer, n+1, "new")},
			)
		}
		h.commit(true)

		t.Log(c.compatibility, c.versions) // for a failure
		wantRows(t, dir, `SELECT min(n), count(*), list_sort(list(DISTINCT added) FILTER (added NOT NULL))
			FROM (FROM read_parquet('DIR/t/*/*', union_by_name=true, filename=true)
				UNION ALL BY NAME SELECT NULL::VARCHAR AS added WHERE false)
			WHERE n = __offset GROUP BY filename`, c.want...)
	}
}

func TestAValueThatAProjectionWouldAlterKeepsItsOwnVersion(t *testing.T) {
	seven := connectapi.NewSchema(connectapi.TypeFloat64).Default(7.0).MustBuild()
	older := connectapi.NewStruct("v").Version(1).Field("n", connectapi.OptionalInt64Schema).MustBuild()
	newer := connectapi.NewStruct("v").Version(2).Field("n", seven).MustBuild()

	for want, value := range map[string]any{
		"3.0":                 int64(3),
		"9007199254740993":    int64(1<<53 + 1),
		"9223372036854775807": int64(1<<63 - 1),
		"NULL":                nil,
	} {
		dir := t.TempDir()
		h := newHarness(t, "location", dir, "schema.compatibility", "BACKWARD")

		h.write(
			rec{topic: "t", offset: 0, schema: newer, value: structOf(newer, 0.5)},
			rec{topic: "t", offset: 1, schema: older, value: structOf(older, value)},
		)
		h.commit(true)

		files, _ := filepath.Glob(dir + "/t/*/*.parquet")
		wantRows(t, dir, "SELECT n::VARCHAR FROM '"+files[len(files)-1]+"' WHERE __offset = 1", want)
	}
}
