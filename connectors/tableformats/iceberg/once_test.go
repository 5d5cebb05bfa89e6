package iceberg

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/tableformats/internal/progress"
	"github.com/penstockio/penstock/connectors/tableformats/internal/upkeep"
	"github.com/penstockio/penstock/internal/test/golden"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// numbers returns records that are appended, whose values are their offsets.
func numbers(from, to int64) (records []record) {
	for n := from; n < to; n++ {
		records = append(records, jsonRecord(fmt.Sprintf(`{"n":%d}`, n)).at(0, n, 0))
	}
	return records
}

func TestOffsetsAreReportedOnlyAfterTheirCommit(t *testing.T) {
	l := newLake(t, nil)
	task := l.start()
	task.commit(numbers(0, 2)...)
	task.write(numbers(2, 4)...)

	offsets, err := task.Commit(t.Context(), false)

	must(t, err)
	if got := offsets[connectapi.TopicPartition{Topic: topic}]; got != 2 {
		t.Fatalf("the offset is %d, want 2", got)
	}
	l.wantRows("0", "1")
}

// It holds the last clause of case C063.
func TestIdleTaskMakesNoSnapshot(t *testing.T) {
	l := newLake(t, nil)
	task := l.start()
	task.commit(numbers(0, 2)...)

	must1(task.Commit(t.Context(), false))
	task.commit()

	if count := len(l.table(tableName).Metadata().Snapshots()); count != 1 {
		t.Fatalf("the table has %d snapshots, want 1", count)
	}
}

func TestTaskThatHasLostItsPartitionAddsNothingTwice(t *testing.T) {
	l := newLake(t, nil)
	zombie, successor := l.start(), l.start()
	zombie.write(numbers(0, 3)...)
	successor.write(numbers(0, 2)...)

	successor.commit()
	successor.write(numbers(2, 4)...)
	zombie.commit()
	successor.commit()

	l.wantRows("0", "1", "2", "3")
}

func TestTaskThatHasLostItsPartitionBringsNoRowBack(t *testing.T) {
	l := newLake(t, nil)
	records := numbered(0, fruit.insert(1, "kiwi"), fruit.insert(2, "plum"), fruit.delete(2, "plum"))
	zombie := l.start()
	zombie.commit(records[0])
	zombie.write(records[1])

	l.start().commit(records[1:]...) // which leaves no file to write
	zombie.commit()

	l.wantRows("1|kiwi")
}

func TestRevokedPartitionIsNotCommitted(t *testing.T) {
	l := newLake(t, nil)
	task := l.start()
	task.write(jsonRecord(`{"n":0}`).at(0, 0, 0), jsonRecord(`{"n":1}`).at(1, 0, 0))

	must(t, task.Revoked(t.Context(), []connectapi.TopicPartition{{Topic: topic, Partition: 1}}, true))
	task.commit()

	l.wantRows("0")
}

func TestRecordsOfARecreatedTopicAreNew(t *testing.T) {
	l := newLake(t, nil)
	task := l.start()
	task.write(numbers(0, 2)...)
	again := jsonRecord(`{"n":7}`)
	again.history = "second"

	task.commit(again)

	l.wantRows("0", "1", "7")
	task.wantWarning("has them twice")
}

func TestTableThatWasRolledBackStopsTheTask(t *testing.T) {
	l := newLake(t, nil)
	records := numbered(0, fruit.insert(1, "kiwi"), fruit.delete(1, "kiwi"), fruit.insert(2, "plum"), fruit.update(2, "fig"), fruit.update(1, "lime"))
	task := l.start()
	task.commit(records[0])
	first := l.table(tableName).HeadID()
	task.commit(records[1:3]...)
	task.commit(records[3])

	tx := l.table(tableName).NewTransaction()
	must(t, tx.RollbackToSnapshot(first))
	_, err := tx.Commit(t.Context())
	must(t, err)

	task.write(records[4])
	_, err = task.Commit(t.Context(), true)
	wantError(t, err, "was rolled back", "on-rollback=continue")

	task.crash()
	l.start(config{"iceberg.tables.on-rollback": "continue"}).commit(records...) // after a reset of the offsets
	l.wantRows("1|lime", "2|fig")
}

func TestTableThatWasDroppedIsNotReplacedInSilence(t *testing.T) {
	l := newLake(t, nil)
	task := l.start()
	task.commit(numbers(0, 1)...)
	must(t, os.RemoveAll(l.table(tableName).Location()))

	task.write(numbers(1, 2)...)
	_, err := task.Commit(t.Context(), true)
	wantError(t, err, "table shop.fruit was dropped", "reset the offsets")

	task = l.resumeAt(1, config{"iceberg.index.dir": t.TempDir()})
	task.commit(numbers(1, 2)...)
	task.wantWarning("created at offset 1")
}

func TestARecordThatHasFailedTheTaskIsWrittenOnceTheCauseIsMended(t *testing.T) {
	l := newLake(t, config{"errors.tolerance": "none"})
	records := numbered(0, jsonRecord(`{"id":1}`), jsonRecord(`{"id":2,"n":1}`), jsonRecord(`{"id":3}`), jsonRecord(`{"id":4}`))

	task := l.start(config{"iceberg.tables.evolve-schema-enabled": "false"})
	must(t, task.tryWrite(records[:3]...))
	must(t, task.tryWrite(records[3]))
	offsets, err := task.Commit(t.Context(), true)
	if must(t, err); len(task.failures) != 1 || offsets[connectapi.TopicPartition{Topic: topic}] != 1 {
		t.Fatalf("the failures are %v, and the offsets %v", task.failures, offsets)
	}
	task.crash()

	l.resumeAt(1).commit(records[1:]...)
	l.wantRows("1|NULL", "2|1", "3|NULL", "4|NULL")
}

func TestTheActivitySaysThatSkippedRecordsStayOutAfterAReset(t *testing.T) {
	l := newLake(t, nil)
	records := numbers(0, 3)
	l.start().commit(records[0], records[2])

	task := l.start()
	task.commit(records...)

	l.wantRows("0", "2")
	if activity := task.worker.activity; !strings.Contains(activity, "3 records were left out") {
		t.Errorf("the activity is %q", activity)
	}
}

func TestPropertiesKeepTheirFormat(t *testing.T) {
	l := newLake(t, nil)
	r := fruit.insert(1, "kiwi").at(2, 41, 1700000000000)
	r.history = "first"

	l.start().commit(r)

	table := l.table(tableName)
	var lines []string
	for _, name := range slices.Sorted(maps.Keys(table.Properties())) {
		lines = append(lines, name+"="+table.Properties()[name]+"\n")
	}
	got := regexp.MustCompile(`("snapshot"|"position"):\d+`).ReplaceAllString(strings.Join(lines, ""), `$1:1`)
	got = regexp.MustCompile(`"[^"]*/metadata/penstock-[^"]*\.journal"`).ReplaceAllString(got, `"TABLE/metadata/penstock-ID.journal"`)
	golden.Compare(t, "properties.txt", []byte(got))
	if name := "penstock.offsets.lake"; table.Head().Summary.Properties[name] != table.Properties()[name] {
		t.Fatal("the summary of the snapshot lacks the offsets")
	}
}

// Each task has a partition, with keys of its own. Tasks crash, and some go on as if they had not. All the while another
// goroutine compacts the table, and lets its snapshots expire.
func TestTasksZombiesAndCompactionAgainstAModel(t *testing.T) {
	tier.In(t, tier.Full, tier.Chaos)
	forEachDeleteMode(t, (*lake).compareWithModel)
}

func (l *lake) compareWithModel() {
	l.config["iceberg.tables.auto-create-props.history.expire.max-snapshot-age-ms"] = "200"
	l.config["iceberg.tables.default-partition-by"] = "bucket(id, 2)"
	seed := testenv.Seed(l)
	l.start().commit(fruit.insert(-1, "first").at(9, 0, 0))

	var writers, compactor sync.WaitGroup
	models := make([]map[int]string, 4)
	for partition := range models {
		writers.Go(func() { models[partition] = l.writeRandomly(int32(partition), seed) })
	}
	commits := make(chan struct{})
	compactor.Go(func() { l.compactUntil(commits) })
	writers.Wait()
	close(commits)
	compactor.Wait()

	want := []string{"-1|first"}
	for _, model := range models {
		for id, name := range model {
			want = append(want, fmt.Sprintf("%d|%s", id, name))
		}
	}
	l.wantRows(want...)
}

func (l *lake) compactUntil(done <-chan struct{}) {
	for {
		select {
		case <-done:
			return
		default:
			_, _ = upkeep.Compact(l.Context(), l.table(tableName), upkeep.Options{MaxBytes: 1 << 30}) // it may lose against the tasks
			_, _ = upkeep.ExpireSnapshots(l.Context(), l.table(tableName))
		}
	}
}

// writeRandomly writes random changes into a partition, and returns the rows that they leave.
func (l *lake) writeRandomly(partition int32, seed uint64) map[int]string {
	random := rand.New(rand.NewPCG(seed, uint64(partition)))
	model := map[int]string{}
	var log []record
	for offset := range int64(testenv.Rounds(120, 1500)) {
		id := 100*int(partition) + random.IntN(30)
		if random.IntN(4) == 0 {
			delete(model, id)
			log = append(log, fruit.delete(id, nil).at(partition, offset, 1+offset))
		} else {
			model[id] = fmt.Sprint("v", offset)
			log = append(log, fruit.update(id, model[id]).at(partition, offset, 1+offset))
		}
	}

	task, next, committed := l.start(), 0, 0
	var zombie *sinkTask
	var stored int64
	for committed < len(log) {
		end := min(len(log), next+1+random.IntN(20))
		task.write(log[next:end]...)
		next = end

		switch random.IntN(6) {
		case 0:
			if zombie != nil {
				zombie.commitAtLast()
				zombie.crash()
			}
			zombie, task, next = task, l.start(), committed
		case 1: // the worker dies before it has stored the offsets
			task.commitAtLast()
			task.crash()
			task, next = l.start(), committed
		default:
			committed = int(task.commitAtLast()[connectapi.TopicPartition{Topic: topic, Partition: partition}])
		}

		now := must1(progress.Read(l.table(tableName), task.Settings)).Topics[topic][partition].Next
		if now < max(stored, int64(committed)) {
			l.Errorf("the table has the offset %d of partition %d, after it had %d and %d was reported", now, partition, stored, committed)
		}
		stored = now
	}

	if zombie != nil {
		zombie.commitAtLast()
	}
	return model
}

// commitAtLast commits, and repeats that after errors that may pass, as a worker does.
func (s *sinkTask) commitAtLast() connectapi.Offsets {
	for attempt := 0; ; attempt++ {
		offsets, err := s.Commit(s.Context(), true)
		if err == nil || connectapi.KindOf(err) != connectapi.Transient || attempt == 100 {
			must(s, err)
			return offsets
		}
	}
}

func TestBuffersStayWithinTheirBudget(t *testing.T) {
	const budget = 1 << 20
	l := newLake(t, config{"iceberg.buffer.bytes": fmt.Sprint(budget)})
	task := l.start()
	value := valueOf(structOf("", "filler", text), strings.Repeat("x", 50_000))

	for offset := range int64(100) {
		task.write(record{topic: fmt.Sprint("t", offset%3), offset: offset, value: value})
		if task.BufferedBytes > budget+51_000 {
			t.Fatalf("%d bytes are buffered", task.BufferedBytes)
		}
	}
	task.commit()

	var rows int64
	for i := range 3 {
		rows += l.table(fmt.Sprint("default.t", i)).Total("total-records")
	}
	if rows != 100 || task.BufferedBytes != 0 {
		t.Fatalf("the tables have %d rows, and %d bytes are buffered; want 100 and 0", rows, task.BufferedBytes)
	}
}

// dataFiles returns the Parquet files in the folder of the table.
func (l *lake) dataFiles() []string {
	files, _ := filepath.Glob(strings.TrimPrefix(l.table(tableName).Location(), "file://") + "/data/*")
	return files
}

func TestTenThousandTablesTakeLittleMemory(t *testing.T) {
	tier.In(t, tier.Oracle)
	const tableCount, limit = 10_000, 128 << 20
	l := newLake(t, nil)
	task := l.start()

	for offset := range int64(2) { // the second round needs the index
		for i := range tableCount {
			task.write(fruit.update(1, fmt.Sprint(offset)).at(0, offset, 0).in(fmt.Sprint("many.t", i)))
		}
		task.commit()
	}

	var memory runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&memory)
	if t.Logf("the heap has %d MB", memory.HeapAlloc>>20); memory.HeapAlloc > limit {
		t.Fail()
	}
	l.wantRowsIn(fmt.Sprint("many.t", tableCount-1), "1|1")
}
