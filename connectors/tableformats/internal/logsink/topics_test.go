package logsink_test

import (
	"fmt"
	"io/fs"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/tableformats/internal/logtables"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
	"github.com/penstockio/penstock/internal/test/tier"
)

func TestTablesFollowChangesAndSchemas(t *testing.T) {
	tier.In(t, tier.Full)
	forEachVariant(t, func(l *lake) {
		s := l.start()
		s.commit(named(1, "a"), named(2, "b"), named(3, "c"), named(4, "d"), named(5, "e"), named(6, "f"))

		s.commit(upsert(1, "n", integer, 7), tombstone(2), tombstone(9))
		s.commit(upsert(3, "n", long, 1<<40), upsert(3, "name", text, "C"), tombstone(4), upsert(4, "n", integer, 4))

		l.wantRows(l.read(topic), "id:1 n:7 name:a", "id:3 n:1099511627776 name:C", "id:4 n:4", "id:5 name:e", "id:6 name:f")
	})
}

func TestTheIndexIsOnlyBuiltForFewChangesInLargeFiles(t *testing.T) {
	tier.In(t, tier.Full)
	forEachVariant(t, func(l *lake) {
		s, want := l.start(), map[int]string{}
		commit := func(from, to int, name string) (hasIndex bool) {
			var records []record
			for id := from; id < to; id++ {
				records, want[id] = append(records, named(id, name)), fmt.Sprintf("id:%d name:%s", id, name)
			}
			s.commit(records...)

			files, err := os.ReadDir(l.config["index.dir"])
			must(l, err)
			return len(files) > 0
		}

		got := []bool{commit(0, 500, "loaded"), commit(500, 501, "new"), commit(400, 501, "many"), commit(7, 9, "few"), commit(8, 9, "again")}

		if !slices.Equal(got, []bool{false, false, false, true, true}) {
			l.Errorf("there is an index after these commits: %v", got)
		}
		l.wantRows(l.read(topic), slices.Collect(maps.Values(want))...)
	})
}

func TestValuesThatDoNotFitAreReported(t *testing.T) {
	l, timestamp := newLake(t, plainDelta), connectapi.NewSchema(connectapi.TypeInt64).Name(connectapi.TimestampName).MustBuild()
	s := l.start()
	s.commit(upsert(1, "n", integer, 1))

	must(t, s.tryCommit(named(2, "\xff"), upsert(3, "at", timestamp, time.UnixMilli(math.MaxInt64/2))))
	wantError(t, s.failures[0], "column name: the text is not valid UTF-8")
	s.wantCondition("column at")
	if got := l.read(topic); len(got) != 2 {
		t.Errorf("the rows are %v, want all but the one with the text", got)
	}

	must(t, s.tryCommit(upsert(4, "n", connectapi.OptionalBooleanSchema, true)))
	s.wantCondition("no type holds both")
}

func TestHudiTakesKeysFromValues(t *testing.T) {
	l := newLake(t, plainHudi, config{"hoodie.table.name": "fruit-table", "hoodie.datasource.write.recordkey.field": "name"})
	s := l.start()

	s.commit(named(1, "a"), named(2, "b"), named(3, "a"))
	s.commit(named(4, "b"), tombstone(3))
	must(t, s.tryCommit(upsert(5)))

	l.wantRows(l.read(""), "id:3 name:a", "id:4 name:b")
	wantError(t, s.failures[0], "column name is required")
}

func TestACommitThatIsOvertakenIsMadeAgain(t *testing.T) {
	tier.In(t, tier.Full)
	forEachVariant(t, func(l *lake) {
		other := l.start()
		other.commit(named(1, "a"))
		w, changes, attempts := l.warehouse(), &logtables.Changes{}, 0
		defer w.Close()
		changes.Upsert(rows.Row{}.AppendInt(2), rows.Row{}.AppendInt(2).Append([]byte("last")), nil)

		must(l, w.Table(topic).Change(l.Context(), func(e *logtables.Edit) error {
			if attempts++; attempts == 1 {
				other.commit(named(2, "first"), named(3, "c"))
			}
			return e.Apply(l.Context(), &e.Contents, changes)
		}))

		l.wantRows(l.read(topic), "id:1 name:a", "id:2 name:last", "id:3 name:c")
	})
}

func TestNothingIsCommittedOnTopOfALostVersion(t *testing.T) {
	for _, v := range []variant{plainDelta, plainHudi} {
		l := newLake(t, v)
		l.start().commit(named(1, "a"))

		must(t, l.warehouse().Table(topic).Change(t.Context(), func(e *logtables.Edit) error {
			if !e.Exists() {
				return logtables.ErrUnchanged
			}
			return os.RemoveAll(l.folder)
		}))

		if _, err := os.Stat(l.folder); err == nil {
			t.Errorf("%s has committed into an empty folder", v.name)
		}
	}
}

func (l *lake) countFiles() (count int) {
	must(l, filepath.WalkDir(l.folder, func(_ string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			count++
		}
		return err
	}))
	return count
}

// writeAndClean makes enough commits for compactions and checkpoints, and lets the retention pass. It returns the rows.
func (l *lake) writeAndClean() (want []string) {
	s := l.start()
	for i := range 14 {
		s.commit(named(3*i, "a"), named(3*i+1, "b"), named(3*i+2, "c"))
		want = append(want, fmt.Sprintf("id:%d name:a", 3*i), fmt.Sprintf("id:%d name:B", 3*i+1), fmt.Sprintf("id:%d name:c", 3*i+2))
	}
	for i := range 14 {
		s.commit(named(3*i+1, "B"))
	}

	table, before := l.warehouse().Table(topic), l.countFiles()
	must(l, table.Clean(l.Context(), time.Now()))
	if count := l.countFiles(); count != before {
		l.Fatalf("within the retention, %d of %d files are left", count, before)
	}
	must(l, table.Clean(l.Context(), time.Now().Add(2*time.Hour)))
	if count := l.countFiles(); count > before/3 {
		l.Fatalf("after the retention, %d of %d files are left", count, before)
	}
	return want
}

func TestSmallFilesAreMergedAndOldOnesRemoved(t *testing.T) {
	tier.In(t, tier.Full)
	forEachVariant(t, func(l *lake) {
		want := l.writeAndClean()

		l.wantRows(l.read(topic), want...)
	})
}

// interruptHudi makes a table whose last commit is in the log, and whose new file is in the table, but not its instant.
func interruptHudi(t *testing.T) (l *lake, instant string) {
	l = newLake(t, plainHudi)
	s := l.start()
	s.commit(named(1, "a"))
	s.commit(named(1, "b"))
	instants, _ := filepath.Glob(filepath.Join(l.folder, topic, ".hoodie", "*.commit"))
	instant = instants[len(instants)-1]
	must(t, os.Remove(instant))
	return l, instant
}

func TestAnInterruptedHudiCommitIsFinished(t *testing.T) {
	l, instant := interruptHudi(t)

	l.wantRows(l.read(topic), "id:1 name:b")

	_, err := os.Stat(instant)
	must(t, err)
}

func TestTablesWithRulesOfOthersAreRefused(t *testing.T) {
	tier.In(t, tier.Full)
	const commit = "_delta_log/00000000000000000002.json"
	for _, c := range []struct {
		variant
		file, contents, want string
	}{
		{plainHudi, ".hoodie/99990101000000000.commit", "{}", "the table's only writer"},
		{plainHudi, ".hoodie/.penstock/log/00000000000000000009.json", `{"format":2}`, "Upgrade the plugin"},
		{plainDelta, commit, `{"protocol":{"minWriterVersion":7,"writerFeatures":["rowTracking"]}}`, "the feature rowTracking"},
		{plainDelta, commit, `{"metaData":{"partitionColumns":["id"]}}`, "partition columns"},
		{plainDelta, commit, `{"add":{"path":"../other/file.parquet"}}`, "outside its folder"},
		{plainDelta, commit, `{"add":`, "version 2 is damaged"},
		{plainDelta, "_delta_log/00000000000000000001.checkpoint.80a083e8-7026-4e79-81be-64bd76c43a11.json", "{}", "v2Checkpoint"},
		{plainDelta, "_delta_log/00000000000000000005.json", "{}", "lacks version 2"},
	} {
		l := newLake(t, c.variant)
		l.start().commit(named(1, "a"))
		must(t, os.WriteFile(filepath.Join(l.folder, topic, c.file), []byte(c.contents), 0o600))

		s := l.start()
		must(t, s.tryCommit(named(2, "b")))

		s.wantCondition(c.want)
	}
}

// The folders in testdata have tables in the first version of each stored format.
func TestStoredTablesOpen(t *testing.T) {
	for _, v := range []variant{deltaVectors, plainHudi} {
		l := newLake(t, v)
		must(t, os.CopyFS(l.folder, os.DirFS("testdata/"+v.connector+"-1")))

		l.start().commit(named(3, "C"))

		l.wantRows(l.read(topic), "id:1 name:a", "id:3 name:C")
	}
}
