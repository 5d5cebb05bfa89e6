package iceberg

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/connectors/tableformats/internal/upkeep"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func (l *lake) compact() upkeep.Compaction {
	l.Helper()
	result, err := upkeep.Compact(l.Context(), l.table(tableName), upkeep.Options{MaxBytes: 1 << 30})
	must(l, err)
	return result
}

// fill inserts the ids below count, in files of three rows.
func fill(task *sinkTask, count int) (rows []string) {
	for id := range count {
		task.write(fruit.insert(id, "old").at(0, int64(id), 0))
		if rows = append(rows, fmt.Sprint(id, "|old")); id%3 == 2 {
			task.commit()
		}
	}
	return rows
}

func TestChangesDuringACompactionAreKept(t *testing.T) {
	forEachDeleteMode(t, func(l *lake) {
		task := l.start()
		want := fill(task, 12)
		task.commit(numbered(12, fruit.delete(0, nil), fruit.delete(4, nil))...)
		compacted := l.table(tableName)

		task.commit(numbered(14, fruit.update(5, "new"), fruit.delete(11, nil))...)
		result, err := upkeep.Compact(l.Context(), compacted, upkeep.Options{MaxBytes: 1 << 30})
		must(l, err)
		task.commit(numbered(16, fruit.update(7, "new"))...)

		want[5], want[7] = "5|new", "7|new"
		l.wantRows(append(want[1:4], want[5:11]...)...)
		if result.RemovedFiles < 4 {
			l.Fatalf("the compaction has removed %d files, want the 4 data files at least", result.RemovedFiles)
		}
	})
}

func TestRowsAreFoundAfterAnotherProgramHasRewrittenTheTable(t *testing.T) {
	l := newLake(t, nil)
	task := l.start()
	fill(task, 6)
	task.commit(numbered(6, fruit.delete(0, nil), fruit.update(1, "new"))...)

	table := l.table(tableName)
	rows := must1(table.Scan().ToArrowTable(t.Context()))
	defer rows.Release()
	must1(table.OverwriteTable(t.Context(), rows, 100, nil))
	for path := range l.contents().Data {
		if strings.Contains(path, table.FilePrefix()) {
			t.Fatalf("the file %s was not rewritten", path)
		}
	}

	task.commit(numbered(8, fruit.update(2, "new"), fruit.delete(3, nil))...)
	l.start().commit(fruit.insert(0, "replayed"))
	l.wantRows("1|new", "2|new", "4|old", "5|old")
}

func TestSecondCompactionOfTheSameFilesLeavesNothing(t *testing.T) {
	l := newLake(t, nil)
	want := fill(l.start(), 12)
	stale := l.table(tableName)
	l.compact()

	result, err := upkeep.Compact(t.Context(), stale, upkeep.Options{MaxBytes: 1 << 30})

	must(t, err)
	l.wantRows(want...)
	if files := l.dataFiles(); result.AddedFiles != 0 || len(files) != 5 {
		t.Fatalf("it has added %d files, and the folder has %d; want 0 and 5", result.AddedFiles, len(files))
	}
}

func TestFilesStayFewWhileRowsChange(t *testing.T) {
	tier.In(t, tier.Full)
	forEachDeleteMode(t, func(l *lake) {
		task := l.start()
		var want []string
		var inserts []record
		for id := range 1000 {
			inserts, want = append(inserts, fruit.insert(id, "old")), append(want, fmt.Sprint(id, "|old"))
		}
		task.commit(numbered(0, inserts...)...)

		for id := range 20 {
			task.commit(fruit.update(id, "new").at(0, int64(1000+id), 0))
			want[id] = fmt.Sprint(id, "|new")
			l.compact()
		}

		l.wantRows(want...)
		manifests, _ := l.table(tableName).Head().Manifests(l.Context(), must1(l.table(tableName).FS(l.Context())))
		if files := l.contents().All(); len(files) > 8 || len(manifests) > 16 {
			l.Fatalf("the table has %d files and %d manifests", len(files), len(manifests))
		}
	})
}

func must1[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func TestExpiryRemovesOldFilesAndKeepsOffsets(t *testing.T) {
	l := newLake(t, config{"iceberg.tables.auto-create-props.history.expire.max-snapshot-age-ms": "0"})
	task := l.start()
	want := fill(task, 12)
	l.compact()

	testenv.Eventually(t, time.Minute, "all snapshots but the last expire", func() bool {
		_, err := upkeep.ExpireSnapshots(t.Context(), l.table(tableName))
		must(t, err)
		return len(l.table(tableName).Metadata().Snapshots()) == 1
	})

	if files := l.dataFiles(); len(files) != 1 {
		t.Fatalf("the folder has the data files %q, want one", files)
	}
	l.start().commit(fruit.insert(0, "replayed"), fruit.update(1, "new").at(0, 12, 0))
	want[1] = "1|new"
	l.wantRows(want...)
}

func TestTaskDoesTheUpkeepByItself(t *testing.T) {
	l := newLake(t, config{"iceberg.upkeep.interval-ms": "10"})
	task := l.start()
	for _, r := range numbers(0, 4) {
		task.write(r)
		task.commitAtLast()
	}

	testenv.Eventually(t, time.Minute, "the files are merged", func() bool { return len(l.contents().Data) == 1 })

	l.wantRows("0", "1", "2", "3")
}

func TestTaskRemovesOrphansAtTheirInterval(t *testing.T) {
	l := newLake(t, config{"iceberg.upkeep.interval-ms": "10", "iceberg.upkeep.orphan-interval-ms": "10"})
	task := l.start()
	task.commit(numbers(0, 1)...)
	orphan := filepath.Join(filepath.Dir(l.dataFiles()[0]), l.table(tableName).FilePrefix()+"old.parquet")
	must(t, os.WriteFile(orphan, nil, 0o644))
	must(t, os.Chtimes(orphan, time.Time{}, time.Now().AddDate(0, 0, -4)))

	task.write(numbers(1, 2)...)
	task.commitAtLast()

	testenv.Eventually(t, time.Minute, "the orphan is removed", func() bool {
		_, err := os.Stat(orphan)
		return os.IsNotExist(err)
	})
	l.wantRows("0", "1")
}

func TestCommandRemovesOnlyOldOrphansOfItsOwn(t *testing.T) {
	l := newLake(t, config{"iceberg.catalog.type": "sql"})
	want := fill(l.start(), 3)
	folder, prefix := filepath.Dir(l.dataFiles()[0]), l.table(tableName).FilePrefix()
	for _, name := range []string{prefix + "old.parquet", "foreign.parquet"} {
		must(t, os.WriteFile(filepath.Join(folder, name), nil, 0o644))
	}
	must(t, filepath.Walk(filepath.Dir(folder), func(path string, _ os.FileInfo, _ error) error {
		return os.Chtimes(path, time.Time{}, time.Now().AddDate(0, 0, -4))
	}))
	must(t, os.WriteFile(filepath.Join(folder, prefix+"new.parquet"), nil, 0o644))

	var out bytes.Buffer
	must(t, RunCommand(t.Context(), []string{"upkeep"}, bytes.NewReader(must1(json.Marshal(l.config))), &out))

	var infos []TableInfo
	must(t, json.Unmarshal(out.Bytes(), &infos))
	if len(infos) != 1 || infos[0].Name != tableName || infos[0].Rows != 3 {
		t.Fatalf("the command has printed %s", &out)
	}
	if _, err := os.Stat(filepath.Join(folder, prefix+"old.parquet")); err == nil || len(l.dataFiles()) != 3 {
		t.Fatalf("the folder has %q, want all but the old orphan", l.dataFiles())
	}
	l.wantRows(want...)
}

func TestRollbackIsNoticedAfterTheLostSnapshotsHaveExpired(t *testing.T) {
	l := newLake(t, config{"iceberg.tables.auto-create-props.history.expire.max-snapshot-age-ms": "0"})
	l.start().commit(numbers(0, 1)...)
	first := l.table(tableName).HeadID()
	l.start().commit(numbers(1, 2)...)
	l.start().commit(numbers(2, 3)...)

	tx := l.table(tableName).NewTransaction()
	must(t, tx.RollbackToSnapshot(first))
	_, err := tx.Commit(t.Context())
	must(t, err)
	testenv.Eventually(t, time.Minute, "the later snapshots expire", func() bool {
		_, err := upkeep.ExpireSnapshots(t.Context(), l.table(tableName))
		must(t, err)
		return len(l.table(tableName).Metadata().Snapshots()) == 1
	})

	l.start().failCommit("was rolled back", numbers(3, 4)...)
}

func TestRollbackToACompactionIsNoticedAndCanBeMended(t *testing.T) {
	l := newLake(t, config{"iceberg.tables.auto-create-props.history.expire.max-snapshot-age-ms": "0"})
	keepOnlyHead := func() {
		testenv.Eventually(t, time.Minute, "the other snapshots expire", func() bool {
			must1(upkeep.ExpireSnapshots(t.Context(), l.table(tableName)))
			return len(l.table(tableName).Metadata().Snapshots()) == 1
		})
	}
	task := l.start()
	for i := range int64(8) {
		task.commit(numbers(i, i+1)...)
	}
	task.crash()
	l.compact()
	compaction := l.table(tableName).Head()
	if compaction.Summary.Operation != "replace" {
		t.Fatal("the table was not compacted")
	}
	keepOnlyHead()
	l.start().commit(numbers(8, 9)...)

	tx := l.table(tableName).NewTransaction()
	must(t, tx.RollbackToSnapshot(compaction.SnapshotID))
	must1(tx.Commit(t.Context()))
	keepOnlyHead()

	l.start().failCommit("was rolled back", numbers(9, 10)...)
	task = l.start(config{"iceberg.tables.on-rollback": "continue"})
	task.commit(numbers(0, 10)...) // after a reset of the offsets
	task.wantWarning("was rolled back")
	if got := l.table(tableName).Total("total-records"); got != 10 {
		t.Fatalf("the table has %d rows", got)
	}
}

func TestRollbackIsNoticedAfterOtherProgramsHaveCommittedAndExpiredSnapshots(t *testing.T) {
	for name, isRolledBack := range map[string]bool{"rolled back": true, "not rolled back": false} {
		t.Run(name, func(t *testing.T) {
			l := newLake(t, config{"iceberg.tables.auto-create-props.history.expire.max-snapshot-age-ms": "0"})
			task := l.start()
			task.commit(numbers(0, 1)...)
			first := l.table(tableName).HeadID()
			task.commit(numbers(1, 2)...)
			task.crash()
			if isRolledBack {
				tx := l.table(tableName).NewTransaction()
				must(t, tx.RollbackToSnapshot(first))
				must1(tx.Commit(t.Context()))

				values := bytes.NewReader(must1(json.Marshal(l.config)))
				wantError(t, RunCommand(t.Context(), []string{"upkeep"}, values, io.Discard), "was rolled back")
			}

			other := l.start(config{"name": "other"})
			other.commit(numbers(10, 11)...)
			other.commit(numbers(11, 12)...)
			other.crash()
			testenv.Eventually(t, time.Minute, "the other snapshots expire", func() bool {
				must1(upkeep.ExpireSnapshots(t.Context(), l.table(tableName)))
				return len(l.table(tableName).Metadata().Snapshots()) == 1
			})

			if isRolledBack {
				l.start().failCommit("was rolled back", numbers(2, 3)...)
			} else {
				l.start().commit(numbers(2, 3)...)
			}
		})
	}
}

// drop does the work of penstock lake drop.
func (l *lake) drop(name string, more config) error {
	values := maps.Clone(l.config)
	maps.Copy(values, more)
	return RunCommand(l.Context(), []string{"drop", name}, bytes.NewReader(must1(json.Marshal(values))), io.Discard)
}

func TestCommandDropsOnlyTablesOfItsConnector(t *testing.T) {
	l := newLake(t, config{"iceberg.catalog.type": "sql"})
	l.start().commit(fruit.insert(1, "kiwi"))
	file := l.dataFiles()[0]

	wantError(t, l.drop(tableName, config{"name": "other"}), "connector other has not written table shop.fruit")
	wantError(t, l.drop(tableName, config{"iceberg.tables.default-commit-branch": "staging"}), "only the branch staging")
	wantError(t, l.drop("shop.nuts", nil), "shop.nuts")
	l.wantRows("1|kiwi")

	must(t, l.drop(tableName, nil))
	if _, err := os.Stat(file); err == nil {
		t.Fatalf("the file %s is still there", file)
	}
}
