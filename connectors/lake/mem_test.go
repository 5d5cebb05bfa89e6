package lake

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"runtime"
	"strconv"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/lake/internal/files"
	"github.com/penstockio/penstock/connectors/lake/internal/store"
	"github.com/penstockio/penstock/internal/test/tier"
)

// heap returns the bytes of the objects that a collection leaves. HeapInuse would count the gaps between them, which vary.
func heap() int64 {
	runtime.GC()
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// Many open files take no more memory than is accounted for: rows of a wide event in one file each.
func TestMemoryOfOpenFiles(t *testing.T) {
	tier.In(t, tier.Oracle)
	const files = 100
	for _, each := range []int{1, 50, 1000} {
		h := newHarness(t, "location", t.TempDir(), "partitioner.max.open.files", "-1", "buffer.bytes", "1073741824")
		before := heap()
		for p := range int32(files) {
			data, dir, _ := batchesOf(t, envelope, anEvent, each, each, p)
			rs := connectapi.NewRecords(data[0], each, 0, dir, func(r *connectapi.Record, err error) { t.Fatal(r.Original, err) })
			if err := h.sink.Write(context.Background(), rs); err != nil {
				t.Fatal(err)
			}
		}
		used, said := heap()-before, h.task.memory
		t.Logf("%d files of %d rows: %d KiB a file in use, %d KiB accounted", files, each, used/files>>10, said/files>>10)
		if used > said*3/2 {
			t.Errorf("%d files of %d rows take %d bytes, and %d are accounted for", files, each, used, said)
		}
		runtime.KeepAlive(h)
	}
}

// countingStore keeps no files. It counts the rows of those that are published.
type countingStore struct {
	store.Store
	rows int
}

func (s *countingStore) Create(string) (store.Upload, error)              { return s, nil }
func (s *countingStore) Open(context.Context, string) (store.File, error) { return nil, fs.ErrNotExist }
func (s *countingStore) Write(b []byte) (int, error)                      { return len(b), nil }
func (s *countingStore) Discard() error                                   { return nil }

func (s *countingStore) List(context.Context, string, string, func(string)) error { return nil }

func (s *countingStore) Publish(_ context.Context, _ string, label string) error {
	values, err := url.ParseQuery(label)
	count, countErr := strconv.Atoi(values.Get(files.MetaRows))
	s.rows += count
	return errors.Join(err, countErr)
}

func TestTenThousandTopicsStayWithinTheBudget(t *testing.T) {
	const budget = 8 << 20

	// Parquet gets fewer, because its files take long to begin. They exceed the budget twenty times nevertheless.
	for format, topics := range map[string]int{"avro": 10_000, "parquet": 1_200} {
		h := newHarness(t, "location", t.TempDir(), "format.class", format, "buffer.bytes", fmt.Sprint(budget))
		counter := &countingStore{}
		h.task.store = counter
		before := heap()

		records := numbered(0, int64(topics))
		for i := range records {
			records[i].topic = fmt.Sprint("table", i)
		}
		h.write(records...)

		// Each topic also takes some hundred bytes for its offsets and metrics.
		used := heap() - before
		t.Logf("%s: %d bytes are used", format, used)
		if h.task.memory > budget || used > int64(2*budget+topics*1024) {
			t.Errorf("%s: %d bytes are used, and %d accounted for", format, used, h.task.memory)
		}
		if offsets := h.commit(true); len(offsets) != topics || counter.rows != topics || h.task.memory != 0 {
			t.Errorf("%s: %d offsets, %d rows, %d bytes of open files", format, len(offsets), counter.rows, h.task.memory)
		}
	}
}

// TestEightHoursOfTwoHundredPartitionsStayWithinTheBudget writes to 1,600 folders by turns, with no limit on open files.
func TestEightHoursOfTwoHundredPartitionsStayWithinTheBudget(t *testing.T) {
	tier.In(t, tier.Oracle)
	const partitions, hours, rounds, budget = 200, 8, 3, 32 << 20
	dir := t.TempDir()
	h := newHarness(t, "location", dir, "partitioner.class", "HourlyPartitioner", "timestamp.extractor", "Record",
		"partitioner.max.open.files", "-1", "buffer.bytes", fmt.Sprint(budget))
	before := heap()

	var mostUsed int64
	for offset := range int64(hours * rounds) {
		at := start.Add(time.Duration(offset%hours) * time.Hour)
		for p := range int32(partitions) {
			h.write(rec{topic: "t", partition: p, offset: offset, at: at, schema: order, value: anOrder(int(offset))})
			if h.task.memory > budget {
				t.Fatalf("%d bytes are accounted for", h.task.memory)
			}
		}
		mostUsed = max(mostUsed, heap()-before)
	}
	h.commit(true)

	t.Logf("the heap grew by %d MB at most, with a budget of %d MB", mostUsed>>20, budget>>20)
	if mostUsed > 2*budget {
		t.Error("that is too much")
	}
	wantRows(t, dir, `SELECT count(*), count(DISTINCT (__partition, __offset)), count(DISTINCT hour)
		FROM read_parquet('DIR/t/**/*.parquet', hive_partitioning=true)`, "4800|4800|8")
}
