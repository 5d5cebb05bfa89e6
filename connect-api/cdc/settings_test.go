package cdc

import (
	"strings"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
)

func settingsOf(keysAndValues ...string) (*Settings, error) {
	raw := map[string]string{"topic.prefix": "p"}
	for i := 0; i < len(keysAndValues); i += 2 {
		raw[keysAndValues[i]] = keysAndValues[i+1]
	}

	cfg, err := NormalizeModes[Config](raw)
	if err != nil {
		return nil, err
	}
	return NewSettings(cfg, "database")
}

func mustSettings(t *testing.T, keysAndValues ...string) *Settings {
	t.Helper()
	s, err := settingsOf(keysAndValues...)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// textTable returns a table of the namespace d whose columns are strings. The first one is its key.
func textTable(s *Settings, name string, names ...string) (*sourcedb.Table, error) {
	selection := s.Select(sourcedb.TableID{Namespace: "d", Name: name}, names, names[:1], nil)

	var columns []sourcedb.Column
	for _, i := range selection.Columns {
		columns = append(columns, sourcedb.Column{Name: names[i], Schema: connectapi.StringSchema, Length: -1, IsText: true})
	}
	return s.NewTable(selection, columns, connectapi.StringSchema)
}

func TestPlaceholderIsNeitherHashedNorTruncated(t *testing.T) {
	s := mustSettings(t, "column.truncate.to.3.chars", "d.t.short", "column.mask.hash.MD5.with.salt.s", "d.t.hashed")
	table, err := textTable(s, "t", "id", "short", "hashed")
	if err != nil {
		t.Fatal(err)
	}
	row := &sourcedb.Row{Unavailable: []int{1, 2}}
	for _, value := range []string{"1", "placeholder", "placeholder"} {
		row.Data = connectapi.AppendBytes(row.Data, []byte(value))
		row.Ends = append(row.Ends, len(row.Data))
	}

	if got := string(eventsOf(table).appendValue(nil, row)); strings.Count(got, "placeholder") != 2 {
		t.Errorf("got %q", got)
	}
}

func TestBadConfigurationsAreRefused(t *testing.T) {
	for want, config := range map[string][]string{
		"exclude each other":          {"table.include.list", "a", "table.exclude.list", "b"},
		"column.exclude.list":         {"column.exclude.list", "(a"},
		"must be one of c, u":         {"skipped.operations", "c, x"},
		"database.table:column":       {"message.key.columns", "d.t"},
		"its SELECT is missing":       {"snapshot.select.statement.overrides", "d.t"},
		"would have no effect":        {"snapshot.select.statement.overrides.d.t", "SELECT 1"},
		"algorithm is not known":      {"column.mask.hash.ROT13.with.salt.pepper", "d.t.c"},
		"may only have letters":       {"topic.prefix", "my shop"},
		"needs notification.sink":     {"notification.enabled.channels", "sink"},
		"with the transform RegexRou": {"topic.naming.strategy", "com.example.Names"},
	} {
		_, err := settingsOf(config...)

		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "pepper") {
			t.Errorf("%q: got %v, want %q", config, err, want)
		}
	}
}

func TestModesMayBeInAnyCase(t *testing.T) {
	if got := mustSettings(t, "field.name.adjustment.mode", " AVRO").FieldNames; got != "avro" {
		t.Errorf("got %q", got)
	}
}

func TestPatternsOfASignalShareOneTimeLimit(t *testing.T) {
	tables := []sourcedb.TableID{{Namespace: "d", Name: "t"}}

	matched, err := matchTables([]string{".*", "d.t"}, tables, time.Now().Add(time.Minute))
	_, lateErr := matchTables([]string{".*"}, tables, time.Now().Add(-time.Second))

	if len(matched) != 1 || err != nil || lateErr == nil {
		t.Errorf("got %v and %v, and after the deadline %v", matched, err, lateErr)
	}
}
