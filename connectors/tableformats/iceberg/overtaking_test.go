package iceberg

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/tableformats/internal/upkeep"
	"github.com/penstockio/penstock/internal/test/golden"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func (s *sinkTask) wantNoWarning() {
	s.Helper()
	if len(s.worker.status.Conditions) > 0 {
		s.Fatalf("the task has the activity %q, want no warning", s.worker.activity)
	}
}

// journalFiles returns the files of the table's journal.
func (l *lake) journalFiles() []string {
	return must1(filepath.Glob(strings.TrimPrefix(l.table(tableName).Location(), "file://") + "/metadata/*.journal"))
}

func TestNewerChangeWinsAfterPartitionsWereAdded(t *testing.T) {
	older := []record{
		fruit.insert(1, "old").at(0, 0, 10),
		fruit.insert(2, "deleted later").at(0, 1, 11),
		fruit.delete(3, "inserted later").at(0, 2, 12),
		fruit.insert(4, "stays").at(0, 3, 13),
	}
	newer := []record{fruit.update(1, "new").at(1, 0, 20), fruit.delete(2, nil).at(1, 1, 21), fruit.insert(3, "new").at(1, 2, 22)}
	first := fruit.insert(0, "first").at(2, 0, 1)

	for name, write := range map[string]func(l *lake, task *sinkTask){
		"in one commit": func(_ *lake, task *sinkTask) {
			task.write(newer...)
			task.commit(older...)
		},
		"while the older ones wait in another task": func(l *lake, task *sinkTask) {
			task.write(older...)
			l.start().commit(newer...)
			task.commit()
		},
		"after other commits, a compaction, and the loss of the index": func(l *lake, task *sinkTask) {
			other := l.start(config{"iceberg.index.dir": l.TempDir()})
			for _, r := range newer {
				other.commit(r)
			}
			other.commit(first.at(2, 1, 2))
			l.compact()
			task.commit(older...)
		},
	} {
		t.Run(name, func(t *testing.T) {
			forEachDeleteMode(t, func(l *lake) {
				task := l.start()
				task.commit(first)

				write(l, task)

				l.wantRows("0|first", "1|new", "3|new", "4|stays")
				task.wantNoWarning()
			})
		})
	}
}

func TestDeleteThatComesBeforeItsTableStillWins(t *testing.T) {
	inserts := []record{fruit.insert(1, "kiwi").at(0, 0, 10), fruit.insert(2, "plum").at(0, 1, 11)}
	tombstone := fruit.tombstone(1).at(1, 5, 20)

	t.Run("an event creates the table", func(t *testing.T) {
		l := newLake(t, nil)
		l.start().commit(fruit.delete(1, "kiwi").at(1, 0, 20))
		l.start().commit(inserts...)
		l.wantRows("2|plum")
	})
	t.Run("a tombstone waits for its own task", func(t *testing.T) {
		l := newLake(t, nil)
		task := l.start()
		task.write(tombstone)
		task.commit(inserts...)
		l.wantRows("2|plum")
		task.wantNoWarning()
	})
	t.Run("or for another, and so does its offset", func(t *testing.T) {
		l := newLake(t, nil)
		task := l.start()
		task.write(tombstone)
		if offsets := must1(task.Commit(t.Context(), false)); offsets[connectapi.TopicPartition{Topic: topic, Partition: 1}] != 5 {
			t.Fatalf("the offsets are %v, want 5", offsets)
		}
		l.start().commit(inserts...)
		task.commit()
		l.wantRows("2|plum")
	})
	t.Run("but not for ever", func(t *testing.T) {
		task := newLake(t, nil).start()
		if offsets := task.commit(tombstone); offsets[connectapi.TopicPartition{Topic: topic, Partition: 1}] != 6 {
			t.Fatalf("the offsets are %v, want 6", offsets)
		}
		task.wantWarning("does not exist yet")
	})
}

func TestOffsetsDecideWithinAPartition(t *testing.T) {
	l := newLake(t, nil)
	task := l.start()
	task.commit(fruit.insert(1, "kiwi").at(0, 0, 30), fruit.insert(2, "plum").at(1, 0, 30))

	task.commit(fruit.update(1, "fig").at(0, 1, 20), fruit.update(1, "lime").at(0, 2, 10), fruit.insert(3, "pear").at(1, 1, 30))

	l.wantRows("1|lime", "2|plum", "3|pear")
	task.wantNoWarning()
}

// The topic grows twice, so some keys return to their first partition. Then tasks read its partitions at random speeds.
func TestTopicThatHasGrownAgainstAModel(t *testing.T) {
	tier.In(t, tier.Quick, tier.Chaos)
	random := rand.New(rand.NewPCG(testenv.Seed(t), 0))
	changes := testenv.Rounds(300, 3000)
	model, partitions := map[int]string{}, make([][]record, 4)
	for i := range changes {
		id := random.IntN(changes / 4)
		r := fruit.update(id, fmt.Sprint("v", i))
		if model[id] = fmt.Sprint(id, "|v", i); random.IntN(3) == 0 {
			r = fruit.delete(id, nil)
			delete(model, id)
		}
		p := id % (2 + 3*i/changes)
		partitions[p] = append(partitions[p], r.at(int32(p), int64(len(partitions[p])), int64(1+i)))
	}

	l := newLake(t, nil)
	tasks := []*sinkTask{l.start(), l.start()}
	for left := changes; left > 0; {
		p := random.IntN(len(partitions))
		count := min(len(partitions[p]), random.IntN(30))
		tasks[p%2].write(partitions[p][:count]...)
		partitions[p], left = partitions[p][count:], left-count
		if random.IntN(2) == 0 {
			tasks[p%2].commit()
		}
	}

	for _, task := range tasks {
		task.commit()
		task.wantNoWarning()
	}
	l.wantRows(slices.Collect(maps.Values(model))...)
}

func TestOrderThatIsNotKnownGivesAWarning(t *testing.T) {
	for words, newer := range map[string]record{
		"the same time":    fruit.update(1, "new").at(1, 0, 10),
		"left out a value": fruit.update(1, "__debezium_unavailable_value").at(1, 0, 20),
	} {
		l := newLake(t, nil)
		l.start().commit(newer)
		task := l.start()

		task.commit(fruit.update(1, "old").at(0, 0, 10))

		task.wantWarning(words)
		task.wantWarning("drop the table")
	}
}

func TestOldFilesOfTheJournalAreRemoved(t *testing.T) {
	l := newLake(t, nil)
	task := l.start()
	task.commit(fruit.insert(1, "kiwi").at(1, 0, 20))
	must(t, os.Chtimes(l.journalFiles()[0], time.Time{}, time.Now().AddDate(0, 0, -4)))
	task.commit(fruit.insert(2, "plum").at(1, 1, 30))

	must1(upkeep.RemoveOrphans(t.Context(), l.table(tableName), 72*time.Hour))

	if files := l.journalFiles(); len(files) != 1 {
		t.Fatalf("the journal has the files %q, want only the new one", files)
	}
	task.commit(fruit.insert(3, "fig").at(0, 0, 25))
	task.wantNoWarning()
	task.commit(fruit.insert(4, "lime").at(2, 0, 15))
	task.wantWarning("orphan-age-ms")
}

func TestJournalKeepsItsFormat(t *testing.T) {
	l := newLake(t, nil)
	l.start().commit(fruit.insert(1, "kiwi").at(2, 0, 1000), fruit.update(2, "__debezium_unavailable_value").at(2, 1, 1005))

	header, changes, _ := strings.Cut(string(must1(os.ReadFile(l.journalFiles()[0]))), "\n")

	golden.Compare(t, "journal.txt", fmt.Appendf(nil, "%s\n% x\n", header, changes))
}

func TestTheLaterChangeCountsAlsoAcrossTopics(t *testing.T) {
	l := newLake(t, config{"iceberg.tables": tableName})
	task := l.start()

	task.commit(fruit.update(1, "new").in("b.fruit").at(0, 0, 2000))
	task.commit(fruit.insert(1, "old").in("a.fruit").at(0, 0, 1000), fruit.insert(2, "old").in("a.fruit").at(0, 1, 1000))

	l.wantRows("1|new", "2|old")
}

func TestATableThatHasBegunAfterARestoreLeavesOutWhatCameBefore(t *testing.T) {
	before, after := fruit.insert(1, "old").at(0, 0, 1000), fruit.update(1, "new").at(0, 1, 2000)
	before.history, after.history = "id", "id/2000000"
	l := newLake(t, nil)
	l.start().commit(after)

	l.start().commit(before, after) // after a reset of the offsets

	l.wantRows("1|new")
}
