package iceberg

import (
	"fmt"
	"path"
	"runtime"
	runtimemetrics "runtime/metrics"
	"strings"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// Readers skip files by their partitions, so a row in the wrong one is lost to queries with a filter. The numbers count from
// 1970 in UTC, and the hashes are those in appendix B of Iceberg's specification.
func TestRowsAreInTheRightPartitions(t *testing.T) {
	zoned := named(connectapi.TypeString, "io.debezium.time.ZonedTimestamp")
	s := newSource(1, "id", integer, "y", zoned, "m", zoned, "d", zoned, "h", zoned, "word", text, "short", text, "n", long, "b", long)
	cases := []struct{ time, word, partition string }{
		{"2024-12-30T00:00:00Z", "a/b", "54 659 20087 482088 a/b a/"}, // in the first week of 2025
		{"2025-01-01T00:30:00+01:00", "../../..", "54 659 20088 482135 ../../.. .."},
		{"2024-10-27T02:30:00+02:00", "k=v", "54 657 20023 480552 k=v k="}, // the hour that Berlin has twice
		{"2024-10-27T02:30:00+01:00", "", "54 657 20023 480553  "},
		{"1969-12-31T23:59:59.999999Z", "äöü", "-1 -1 -1 -1 äöü äö"},
		{"9999-12-31T23:59:59Z", "%2F", "8029 96359 2932896 70389527 %2F %2"},
	}
	l := newLake(t, config{
		"iceberg.tables.default-partition-by": "year(y), month(m), day(d), hour(h), word, truncate(short, 2), truncate(n, 10), bucket(b, 1000)",
	})
	task := l.start()
	for id, c := range cases {
		task.write(s.insert(id, c.time, c.time, c.time, c.time, c.word, c.word, -1, 34).at(0, int64(id), 0))
	}
	task.commit()

	table, found := l.table(tableName), map[string]bool{}
	spec := table.Spec()
	for _, file := range l.contents().Data {
		var values []string
		for _, field := range spec.Fields() {
			values = append(values, fmt.Sprint(file.Partition()[field.FieldID]))
		}
		found[strings.Join(values, " ")] = true
		if path.Dir(file.FilePath()) != table.Location()+"/data" {
			t.Errorf("the file %s is not in the table's folder", file.FilePath())
		}
	}

	for id, c := range cases {
		if want := c.partition + " -10 379"; !found[want] {
			t.Errorf("the partition %q is not among %v", want, found)
		}
		if c.time < "1970" { // DuckDB looks for those in the wrong month and day
			continue
		}

		result, err := testenv.DuckDB(fmt.Sprintf("SELECT id FROM iceberg_scan('%s') WHERE y = '%s' AND m = '%[2]s' AND d = '%[2]s' "+
			"AND h = '%[2]s' AND word = '%s' AND n = -1 AND b = 34", table.MetadataLocation(), c.time, c.word))
		if err != nil || fmt.Sprint(result.Lines()) != fmt.Sprintf("[%d]", id) {
			t.Errorf("DuckDB finds %v, %v for %s; want %d", result.Lines(), err, c.time, id)
		}
	}
}

// Rows for 200 values in each of 8 hours come in turn. They are four times as large as the budget.
func TestManyOpenPartitionsStayWithinTheBudget(t *testing.T) {
	tier.In(t, tier.Oracle)
	const budget, rowCount = 32 << 20, 8 * 1600
	l := newLake(t, config{"iceberg.buffer.bytes": fmt.Sprint(budget), "iceberg.tables.default-partition-by": "shop, hour(at)"})
	schema := structOf("", "shop", integer, "at", connectapi.NewTimestamp().MustBuild(), "filler", text)
	filler, task := strings.Repeat("x", 4*budget/rowCount), l.start()

	runtime.GC()
	before, peak := liveHeap(), watchLiveHeap()
	for i := range rowCount {
		task.write(record{offset: int64(i), value: valueOf(schema, i%200, i/200%8*3_600_000, filler)})
	}
	task.commit()

	// The collector counts as live what is allocated while it runs, so the limit is well above the budget.
	grown := peak() - before
	if t.Logf("the heap has grown by %d MB", grown>>20); grown > 3*budget {
		t.Fail()
	}
	if rows := l.table(tableName).Total("total-records"); rows != rowCount {
		t.Fatalf("the table has %d rows, want %d", rows, rowCount)
	}
}

// liveHeap returns the bytes that the last garbage collection has left.
func liveHeap() int64 {
	sample := []runtimemetrics.Sample{{Name: "/gc/heap/live:bytes"}}
	runtimemetrics.Read(sample)
	return int64(sample[0].Value.Uint64())
}

// watchLiveHeap returns a function that ends the watch, and returns the largest liveHeap.
func watchLiveHeap() (end func() int64) {
	result := make(chan int64)
	go func() {
		var peak int64
		for ticks := time.Tick(5 * time.Millisecond); ; {
			select {
			case <-ticks:
				peak = max(peak, liveHeap())
			case result <- peak:
				return
			}
		}
	}()
	return func() int64 { return <-result }
}
