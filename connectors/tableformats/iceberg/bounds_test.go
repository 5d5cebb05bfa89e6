package iceberg

import (
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/apache/iceberg-go"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/tableformats/internal/upkeep"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// filterCheck collects versions of tables for testdata/filters.py, which takes a second to start.
type filterCheck []string

func (c *filterCheck) add(l *lake) {
	*c = append(*c, l.table(tableName).MetadataLocation())
}

// run checks that pyiceberg finds the same rows with a filter on the column v as without one.
func (c *filterCheck) run(t *testing.T) {
	t.Helper()
	python := filepath.Join(testenv.Cache(), "venv", "bin", "python")
	arguments := append([]string{"testdata/filters.py"}, *c...)
	if out, err := exec.CommandContext(t.Context(), python, arguments...).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}

func TestFiltersFindRowsBesideEmptyValues(t *testing.T) {
	tier.In(t, tier.Full)
	binary, double := connectapi.OptionalBytesSchema, connectapi.OptionalFloat64Schema
	var check filterCheck
	for _, c := range []struct {
		partition  string
		schema     *connectapi.Schema
		odd, usual any
	}{
		{"v", text, "", "eu"},
		{"truncate(v, 1)", text, "", "eu"},
		{"", text, "", "eu"},
		{"v", binary, []byte{}, []byte("eu")},
		{"truncate(v, 1)", binary, []byte{}, []byte("eu")},
		{"v", double, math.NaN(), 1.5},
	} {
		l := newLake(t, config{"iceberg.tables.default-partition-by": c.partition})
		s, task := newSource(1, "id", integer, "v", c.schema), l.start()

		task.commit(numbered(0, s.insert(1, c.odd), s.insert(2, c.usual), s.insert(3, c.usual))...)
		task.commit(numbered(3, s.insert(4, c.odd))...)
		task.commit(numbered(4, s.insert(5, nil))...)
		task.commit(numbered(5, s.insert(6, nil), s.insert(7, c.odd))...)
		task.commit(numbered(7, s.delete(1, nil), s.update(2, c.usual))...)
		check.add(l)
		l.compact()
		check.add(l)
	}

	check.run(t)
}

func TestMissingBoundsOfPartitionsAreRepaired(t *testing.T) {
	s := newSource(1, "id", integer, "v", text)
	var check filterCheck
	for _, repair := range []func(*lake){
		func(l *lake) { l.start().commit(s.insert(9, "us").at(0, 9, 0)) },
		func(l *lake) { must1(upkeep.Run(l.Context(), l.table(tableName), upkeep.Options{})) },
	} {
		l := newLake(t, config{"iceberg.tables.default-partition-by": "v"})
		task := l.start()
		task.commit(numbered(0, s.insert(1, ""), s.insert(2, "eu"))...)
		task.commit(numbered(2, s.insert(3, ""), s.insert(4, nil))...)
		task.commit(numbered(4, s.insert(5, nil))...)
		task.crash()
		l.loseEmptyBounds()

		repair(l)

		check.add(l)
		repaired := l.table(tableName)
		must1(upkeep.Run(l.Context(), repaired, upkeep.Options{}))
		if l.table(tableName).HeadID() != repaired.HeadID() {
			t.Error("the upkeep has added a snapshot to a table that was repaired already")
		}
	}

	check.run(t)
}

// loseEmptyBounds writes the list of manifests again as earlier versions of the sink did, with null for empty bounds.
func (l *lake) loseEmptyBounds() {
	table := l.table(tableName)
	head := table.Head()

	var manifests []iceberg.ManifestFile
	for _, m := range must1(head.Manifests(l.Context(), must1(table.FS(l.Context())))) {
		summary := m.Partitions()[0]
		for _, bound := range []**[]byte{&summary.LowerBound, &summary.UpperBound} {
			if *bound != nil && len(**bound) == 0 {
				*bound = nil
			}
		}
		manifests = append(manifests, iceberg.NewManifestBuilder(2, m.FilePath(), m.Length(), 0, m.SnapshotID()).
			SequenceNumber(m.SequenceNumber(), m.MinSequenceNumber()).AddedFiles(m.AddedDataFiles()).AddedRows(m.AddedRows()).
			Partitions([]iceberg.FieldSummary{summary}).Build())
	}

	file := must1(os.Create(strings.TrimPrefix(head.ManifestList, "file://")))
	err := iceberg.WriteManifestList(2, file, head.SnapshotID, head.ParentSnapshotID,
		&head.SequenceNumber, 0, manifests)
	must(l, err)
	must(l, file.Close())
}

// The library takes the bounds of a file from its row groups. Parquet has none for some of those.
func TestBoundsOfColumnsHoldInAllRowGroups(t *testing.T) {
	cases := [][]string{{"", ""}, {"", "z"}, {"a", strings.Repeat("z", 5000)}, {strings.Repeat("a", 5000), "z"}}
	fields, first, second, last := []any{"filler", text}, []any{nil}, []any{strings.Repeat("x", 64<<20)}, []any{nil}
	for i, c := range cases {
		fields = append(fields, fmt.Sprint("v", i), text)
		first, second, last = append(first, c[0]), append(second, c[1]), append(last, "m")
	}
	l, schema := newLake(t, nil), structOf("", fields...)

	l.start().commit(numbered(0, record{value: valueOf(schema, first...)}, record{value: valueOf(schema, second...)},
		record{value: valueOf(schema, last...)})...)

	file := l.contents().All()[0]
	if len(file.SplitOffsets()) != 2 {
		t.Fatalf("the file has %d row groups, want 2", len(file.SplitOffsets()))
	}
	for i, c := range cases {
		lower := file.LowerBoundValues()[i+2]
		upper, hasUpper := file.UpperBoundValues()[i+2]
		if string(lower) > slices.Min(c) || hasUpper && string(upper) < slices.Max(c) {
			t.Errorf("a column with %.20q has the bounds %q and %q", c, lower, upper)
		}
	}
}
