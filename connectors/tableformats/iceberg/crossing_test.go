package iceberg

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rowops"
	"github.com/penstockio/penstock/connectors/tableformats/internal/schemas"
	"github.com/penstockio/penstock/connectors/tableformats/internal/status"
	"github.com/penstockio/penstock/connectors/tableformats/internal/writers"
)

// failCommit writes records whose commit must fail with an error that has the words.
func (s *sinkTask) failCommit(words string, records ...record) {
	s.Helper()
	err := s.tryWrite(records...)
	if err == nil {
		_, err = s.Commit(s.Context(), true)
	}
	wantError(s, err, words)
}

var (
	byID          = newSource(1, "id", integer, "region", integer, "name", text)
	byIDAndRegion = newSource(2, "id", integer, "region", integer, "name", text)
)

func TestChangeWithTheOldKeyDoesNotUndoOneWithTheNewKey(t *testing.T) {
	for _, isOneTask := range []bool{true, false} {
		l := newLake(t, nil)
		first, second := l.start(), l.start()
		if isOneTask {
			second = first
		}
		first.commit(byID.insert(1, 1, "first").at(0, 0, 10))
		late, newest := byID.update(1, 1, "late").at(0, 1, 20), byIDAndRegion.update(1, 1, "new").at(1, 0, 30)

		second.commit(newest)
		first.failCommit("from (id int32) to (id int32, region int32)", late)

		l.wantRows("1|1|new")
	}
}

func TestKeyMayChangeIfTheOrderIsKept(t *testing.T) {
	l := newLake(t, nil)
	old := byID.update(1, 1, "old")
	task := l.start()

	task.commit(byID.insert(1, 1, "first").at(0, 0, 10), old.at(0, 1, 20), byIDAndRegion.update(1, 1, "new").at(1, 0, 30))
	l.wantRows("1|1|new")

	// The source repeats its events after a crash.
	task.commit(old.at(0, 2, 40), byIDAndRegion.update(1, 1, "new").at(1, 1, 50))
	l.wantRows("1|1|new")
}

func TestRowsFromBeforeATruncationAreNotWrittenAfterIt(t *testing.T) {
	row, truncation, stale := fruit.insert(1, "kiwi").at(0, 0, 10), fruit.event("t", nil, nil).at(0, 1, 30), fruit.insert(2, "plum").at(1, 0, 20)

	t.Run("in one commit", func(t *testing.T) {
		newLake(t, nil).start().failCommit("truncated", row, truncation, stale)
	})
	t.Run("by another task, later", func(t *testing.T) {
		l := newLake(t, nil)
		l.start().commit(row, truncation)
		l.start().failCommit("truncated", stale)
	})
	t.Run("by another task, while the truncation waits", func(t *testing.T) {
		l := newLake(t, nil)
		task := l.start()
		task.write(row, truncation)
		l.start().commit(stale)
		task.failCommit("truncated")
	})
	t.Run("newer rows may come from anywhere", func(t *testing.T) {
		l := newLake(t, nil)
		l.start().commit(row, truncation)
		l.start().commit(stale.at(1, 0, 40))
		l.wantRows("2|plum")
	})
}

func TestTopicsDoNotShareATableByChance(t *testing.T) {
	l := newLake(t, config{"iceberg.tables.namespace": "shop"})
	l.start().commit(fruit.insert(1, "kiwi").in("a.fruit"))

	l.start().failCommit("a.fruit and b.fruit", fruit.insert(1, "plum").in("b.fruit"))

	l.wantRows("1|kiwi")
}

func TestAConnectorDoesNotRemoveWhatAnotherHasWritten(t *testing.T) {
	l := newLake(t, config{"iceberg.tables": tableName})
	l.start(config{"name": "other"}).commit(fruit.insert(2, "plum").in("b.fruit"))
	task := l.start()
	task.commit(fruit.insert(1, "kiwi"))

	task.refuse(fruit.event("t", nil, nil).at(0, 1, 0), "truncated", "several topics")
	task.commit(newSource(1, "id", integer).insert(3).at(0, 2, 0))

	l.wantRows("1|kiwi", "2|plum", "3|NULL")
}

func TestARecreatedTopicIsReportedButARestoredOneIsNot(t *testing.T) {
	task := newLake(t, nil).start()
	commitIn := func(history string) {
		r := fruit.insert(1, "kiwi")
		r.history = history
		task.commit(r)
	}

	commitIn("first")
	commitIn("first/1")
	task.wantNoWarning()

	commitIn("second")
	task.wantWarning("was deleted and created again")
}

func TestSourceThatHasLostItsKeyReplacesNoRow(t *testing.T) {
	l := newLake(t, nil)
	task := l.start()
	task.commit(fruit.insert(1, "kiwi"))

	task.refuse(newSource(0, "id", integer, "name", text).insert(1, "plum").at(0, 1, 0), "no longer has its key (id int32)")
}

func TestSourceThatHasLostItsKeyStopsNoOtherTable(t *testing.T) {
	const other = "shop.other"
	l := newLake(t, config{"errors.tolerance": "none"})
	task := l.start()
	task.worker.endsAtFailure = true
	keyless := newSource(0, "id", integer, "name", text)

	durable := task.commit(
		fruit.insert(1, "kiwi"),
		keyless.insert(1, "plum").at(0, 1, 0),
		fruit.insert(2, "fig").at(0, 2, 0),
		fruit.insert(3, "pear").in(other),
	)

	l.wantRows("1|kiwi")
	l.wantRowsIn(other, "3|pear")
	task.wantWarning("topic shop.fruit waits at offset 1")
	if want := (connectapi.Offsets{{Topic: topic}: 1, {Topic: other}: 1}); !maps.Equal(durable, want) {
		t.Errorf("the durable offsets are %v, want %v", durable, want)
	}
}

func TestFlattenedEventsWithAnExtractedKeyAreNotAppended(t *testing.T) {
	l := newLake(t, nil)
	key := encode(integer, 1)
	flat := func(name string) record { return record{key: key, value: valueOf(fruit.row, 1, name)} }
	l.start().refuse(flat("kiwi"), "default-id-columns", "ExtractField$Key")

	task := l.start(config{"iceberg.tables.default-id-columns": "id"})
	task.commit(numbered(0, flat("kiwi"), flat("plum"))...)
	l.wantRows("1|plum")

	task.commit(record{key: key, offset: 2})
	l.wantRows()
}

func TestResetAfterARestoreOfTheBrokerDoublesNothing(t *testing.T) {
	l := newLake(t, nil)
	records := numbered(0, jsonRecord(`{"id":1}`), jsonRecord(`{"id":2}`), jsonRecord(`{"id":3}`))
	records[0].history, records[1].history, records[2].history = "before", "before", "after"
	l.start().commit(records...)

	l.start().commit(records...)

	l.wantRows("1", "2", "3")
}

func TestTableThatWasRestoredFromABackupIsNoticed(t *testing.T) {
	l := newLake(t, config{"iceberg.catalog.type": "folder"})
	task := l.start()
	task.commit(numbers(0, 2)...)
	folder, backup := l.table(tableName).Location(), filepath.Join(t.TempDir(), "backup")
	must(t, exec.Command("cp", "-a", folder, backup).Run())
	task.commit(numbers(2, 4)...)
	must(t, os.RemoveAll(folder))
	must(t, os.Rename(backup, folder))

	task.failCommit("rolled back or restored", numbers(4, 5)...)

	task = l.resumeAt(4)
	task.commit()
	task.wantWarning("has lost records, up to offset 3")

	task = l.resumeAt(4, config{"iceberg.index.dir": t.TempDir(), "errors.tolerance": "none"}) // on another machine
	task.commit(numbers(4, 5)...)
	task.wantWarning("nothing from the offsets 2 to 3")
}

func TestTableThatWasDroppedWhileNoTaskRanIsNoticedOnce(t *testing.T) {
	l := newLake(t, config{"iceberg.tables.dynamic-enabled": "true", "iceberg.tables.route-field": "to"})
	l.start().commit(numbered(0, jsonRecord(`{"to":"x.a"}`), jsonRecord(`{"to":"x.b"}`))...)

	task := l.resumeAt(2)
	task.commit()
	task.wantNoWarning()

	must(t, os.RemoveAll(l.table("x.a").Location()))
	task = l.resumeAt(-1) // after a reset, the records come again
	task.commit()
	task.wantNoWarning()

	task = l.resumeAt(2)
	task.commit()
	task.wantWarning(dataLoss + "table x.a lacks its earlier rows")

	task = l.resumeAt(2)
	task.commit()
	task.wantNoWarning()
}

func TestTableThatWasDroppedWhileItGotNoRecordsIsNoticed(t *testing.T) {
	l := newLake(t, nil)
	task := l.resumeAt(-1)
	task.commit(numbers(0, 2)...)
	task.Writers[tableName].LastUse = time.Now().Add(-2 * writers.MaxIdleTime)
	task.commit()
	must(t, os.RemoveAll(l.table(tableName).Location()))

	task.write(numbers(2, 3)...)

	task.wantWarning("it was dropped after offset 1")
}

func TestSnapshotWithdrawsTheWarningOfADroppedTable(t *testing.T) {
	read := func(offset int64, mark string) record {
		r := jsonRecord(`{"op":"r","after":{"id":1},"source":{"snapshot":"` + mark + `"}}`)
		r.key = jsonRecord(`{"id":1}`).value
		return r.at(0, offset, 0)
	}
	l := newLake(t, nil)
	l.start().commit(read(0, "true"))
	must(t, os.RemoveAll(l.table(tableName).Location()))
	lasting := dataLoss + status.EarlierRowsWarning(tableName)

	task := l.resumeAt(5)
	task.commit(read(5, "true")) // the rest of a snapshot that has begun before
	task.wantWarning(lasting)
	task.commit(read(6, "incremental"))

	task.wantResolved("target-lost")
	if strings.Contains(task.worker.activity, dataLoss) {
		t.Errorf("the activity is still %q", task.worker.activity)
	}
}

func TestWarningOfAnEmptiedColumnLastsUntilASnapshot(t *testing.T) {
	event := func(offset int64, op, mark, size string) record {
		r := jsonRecord(fmt.Sprintf(`{"op":%q,"after":{"id":1,"size":%s},"source":{"snapshot":%q,"ts_ms":%d}}`, op, size, mark, offset+1))
		r.key = jsonRecord(`{"id":1}`).value
		return r.at(0, offset, 0)
	}
	task := newLake(t, config{"iceberg.tables.on-type-change": "replace"}).start()
	task.commit(event(0, "r", "first", "5"))

	task.commit(event(1, "u", "false", `"large"`))
	task.wantWarning(dataLoss + status.OlderRowsWarning(tableName) + ": column size was replaced by an empty one")
	task.commit(event(2, "r", "incremental", `"large"`))

	task.wantResolved("older-rows")
	if strings.Contains(task.worker.activity, dataLoss) {
		t.Errorf("the activity is still %q", task.worker.activity)
	}
}

func TestColumnIsAddedAfterTheClockWasSetBack(t *testing.T) {
	source := schemas.SourceSchema{Topic: topic, Since: rowops.LogPlace{Time: 1700000000000 + 120_000, File: "log.000001", Position: -1}}
	r := fruit.insert(1, "kiwi")

	got := source.OrderOf(&rowops.Event{Envelope: r.value, IsWholeSchema: true, Origin: connectapi.Origin{Topic: topic}})

	if got != schemas.UnknownOrder {
		t.Errorf("an older time at a later position has the order %d", got)
	}
}
