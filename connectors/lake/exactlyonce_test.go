package lake

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/lake/internal/store"
	"github.com/penstockio/penstock/internal/test/tier"
)

var errKilled = errors.New("killed")

// dyingStore publishes some files, and then no more.
type dyingStore struct {
	store.Store
	publishes int // that are left
}

type dyingUpload struct {
	store.Upload
	store *dyingStore
}

func (s *dyingStore) Create(prefix string) (store.Upload, error) {
	u, err := s.Store.Create(prefix)
	return &dyingUpload{u, s}, err
}

func (u *dyingUpload) Publish(ctx context.Context, path string, label string) error {
	if u.store.publishes == 0 {
		return errKilled
	}
	u.store.publishes--
	return u.Upload.Publish(ctx, path, label)
}

// TestEachRecordIsInOneFileAfterCrashes runs one task after another. Each ends its files at random records, as the clock
// would, and dies between two files or before its offsets are committed.
func TestEachRecordIsInOneFileAfterCrashes(t *testing.T) {
	tier.In(t, tier.Full)
	const total = 60

	for _, format := range []string{"parquet", "avro", "json", "csv"} {
		for _, kind := range []string{"local", "bucket"} {
			t.Run(format+"/"+kind, func(t *testing.T) {
				dir, b := t.TempDir(), newBucket(t)
				settings := []string{"format.class", format, "partitioner.class", "field", "partition.field.name", "parity"}
				if kind == "local" {
					settings = append(settings, "location", dir)
				} else {
					settings = b.config(settings...)
				}

				random := rand.New(rand.NewPCG(1, uint64(len(format))))
				for committed := int64(0); committed < total; {
					committed = runUntilCrash(newHarness(t, settings...), random, committed, total)
				}

				if kind == "bucket" {
					dir = b.download(t, b.harness(t))
				}
				query := fmt.Sprintf("SELECT count(*), count(DISTINCT n) FROM read_%s('DIR/**/*.%s')", format, format)
				wantRows(t, dir, query, "60|60")
			})
		}
	}
}

// runUntilCrash writes numbered records from the committed offset on, and returns the offset that is committed in the end.
func runUntilCrash(h *harness, random *rand.Rand, committed, total int64) int64 {
	h.task.store = &dyingStore{Store: h.task.store, publishes: random.IntN(6)}
	h.assign("t", 0, committed)

	for next := committed; next < total && random.IntN(5) > 0; {
		end := min(next+1+random.Int64N(9), total)
		h.write(numbered(next, end)...)
		next = end

		offsets, err := h.sink.Commit(context.Background(), true)
		if errors.Is(err, errKilled) {
			break
		}
		if err != nil {
			h.t.Fatal(err)
		}
		if random.IntN(2) == 0 {
			committed = durable(offsets)
		}
	}
	return committed
}

func TestFilesThatEndByTheirRecordsAreTheSameInEachRun(t *testing.T) {
	write := func(format string, batchSize int64) map[string]string {
		dir := t.TempDir()
		h := newHarness(t, "location", dir, "format.class", format, "flush.size", "7", "rotate.schedule.interval.ms", "-1")
		for from := int64(0); from < 14; from += batchSize {
			h.write(numbered(from, from+batchSize)...)
		}

		files := map[string]string{}
		for _, name := range names(t, dir) {
			content, err := os.ReadFile(filepath.Join(dir, name))
			if err != nil {
				t.Fatal(err)
			}
			files[name] = string(content)
			if format == "avro" { // goavro writes the header's entries in any order, so only the blocks are compared
				files[name] = string(content[strings.Index(string(content), string(content[len(content)-16:])):])
			}
		}
		return files
	}

	for _, format := range []string{"parquet", "avro", "json", "csv"} {
		first, second := write(format, 14), write(format, 2)
		if d := cmp.Diff(first, second); d != "" || len(first) != 2 {
			t.Errorf("%s: %d files\n%s", format, len(first), d)
		}
	}
}

func TestValuesJoinTheSideFileThatACrashHasLeft(t *testing.T) {
	dir := t.TempDir()
	settings := []string{"location", dir, "format.class", "json", "store.kafka.keys", "true", "keys.format.class", "json"}
	h := newHarness(t, settings...)
	h.task.store = &dyingStore{Store: h.task.store, publishes: 1}
	h.write(numbered(0, 2)...)
	if _, err := h.sink.Commit(t.Context(), true); !errors.Is(err, errKilled) {
		t.Fatal(err)
	}

	h = newHarness(t, settings...)
	h.assign("t", 0, 0)
	h.write(numbered(0, 3)...)
	h.commit(true)

	const name = "t/partition=0/t+0+000000000"
	wantNames(t, dir, name+"0.json", name+"0.keys.json", name+"2.json", name+"2.keys.json")
	wantRows(t, dir, "SELECT n FROM 'DIR/"+name+"0.json'", "0", "1")
}

func TestARecordThatFailedFailsAgainInAReplay(t *testing.T) {
	dir := t.TempDir()
	records := strs(0, 3)
	records[1].value = "\xff"

	for range 2 {
		h := newHarness(t, "location", dir, "format.class", "CsvFormat")
		h.write(records...)
		h.commit(true)

		h.wantFailures("1: ")
		wantContents(t, dir, "value\nv0\nv2\n")
	}
}

func TestRecordsThatAFileLacksAreNotLeftOutInSilence(t *testing.T) {
	dir := t.TempDir()
	all := strs(0, 3)
	h := newHarness(t, "location", dir, "format.class", "JsonFormat")
	h.write(all[0], all[2]) // a filter drops the record between them
	h.commit(true)

	h = newHarness(t, "location", dir, "format.class", "JsonFormat")
	h.assign("t", 0, 0)
	err := h.tryWrite(all...)

	if err == nil || !strings.Contains(err.Error(), "move the file away") || durable(h.commit(true)) != 0 {
		t.Errorf("got the error %v and the offsets %v", err, h.commit(true))
	}
}

func TestLinesOfARecreatedTopicAreNew(t *testing.T) {
	dir := t.TempDir()

	for i, history := range []string{"first", "second", "second", "first"} {
		h := newHarness(t, "location", dir, "format.class", "JsonFormat")
		h.write(rec{topic: "t", history: history, schema: connectapi.StringSchema, value: history})
		h.commit(true)

		if hasWarned := strings.Contains(h.host.activity, "is there twice"); hasWarned != (i == 1) {
			t.Errorf("in run %d the status says %q", i, h.host.activity)
		}
	}

	wantNames(t, dir, "t/partition=0/t+0+0000000000+second.json", "t/partition=0/t+0+0000000000.json")
	wantContents(t, dir, "\"second\"\n", "\"first\"\n")
}

func TestAFileWithoutALabelCountsOnlyIfItHasTheSameBytes(t *testing.T) {
	for existing, want := range map[string][]string{
		"\"v0\"\n": {"\"v0\"\n"},
		"\"w0\"\n": {"\"v0\"\n", "\"w0\"\n"},
	} {
		dir := t.TempDir()
		path := filepath.Join(dir, "t/partition=0/t+0+0000000000.json")
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(existing), 0o600)); err != nil {
			t.Fatal(err)
		}

		h := newHarness(t, "location", dir, "format.class", "JsonFormat")
		h.write(strs(0, 1)...)
		h.commit(true)

		wantContents(t, dir, want...)
	}
}

func TestNothingIsWrittenAfterARecordThatEndsTheTask(t *testing.T) {
	dir := t.TempDir()
	records := strs(0, 4)
	records[1].value = "\xff"
	h := newHarness(t, "location", dir, "format.class", "CsvFormat", "flush.size", "2", "errors.tolerance", "none")

	h.write(records...)
	durable := h.commit(true)

	h.wantFailures("1: ")
	wantContents(t, dir, "value\nv0\n")
	if got := durable[connectapi.TopicPartition{Topic: "t"}]; got != 1 {
		t.Errorf("the durable offset is %d", got)
	}
}
