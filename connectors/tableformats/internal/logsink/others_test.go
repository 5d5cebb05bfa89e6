package logsink_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/tableformats/internal/logsink"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/testenv/orders"
	"github.com/penstockio/penstock/internal/test/tier"
)

var zonedTimestamp = connectapi.NewSchema(connectapi.TypeString).Name("io.debezium.time.ZonedTimestamp").MustBuild()

// deltaReplica is the table shop.orders as one process of a pipeline writes it.
type deltaReplica struct {
	*lake
	target *logsink.Replicas
	table  *replica.Table
}

func (l *lake) openReplica() deltaReplica {
	r := deltaReplica{l, &logsink.Replicas{Warehouse: l.warehouse()}, orders.Table()}
	l.Cleanup(func() { must(l, r.target.Warehouse.Close()) })
	return r
}

func (r deltaReplica) inspect() replica.State {
	_, state, err := r.target.Inspect(r.Context(), r.table.Name)
	must(r, err)
	return state
}

// write commits the revision with a number, and with rows that have some ids.
func (r deltaReplica) write(revision int64, ids ...int64) error {
	s := &replica.Step{Table: r.table, State: replica.State{Revision: revision, Data: []byte("{}")}}
	if revision == 1 {
		return r.target.Create(r.Context(), s)
	}

	var batches []*replica.Batch
	for _, id := range ids {
		batches = append(batches, &replica.Batch{Op: replica.Upsert, Columns: s.Table.Columns, Rows: [][]byte{orders.Row(id)}})
	}
	return r.target.Write(r.Context(), s, batches)
}

func (l *lake) commitPath(folder string, number int) string {
	return filepath.Join(l.folder, folder, "_delta_log", fmt.Sprintf("%020d.json", number))
}

func TestAnOverwrittenDeltaCommitCausesOneLoad(t *testing.T) {
	for name, overwritten := range map[string]int{"the last commit": 3, "an earlier one, before a restart": 2} {
		t.Run(name, func(t *testing.T) {
			l := newLake(t, deltaVectors)
			r := l.openReplica()
			must(t, errors.Join(r.write(1), r.write(2, 1), r.write(3, 2), r.write(4, 3)))

			must(t, os.WriteFile(l.commitPath("shop/orders", overwritten), []byte(`{"commitInfo":{"operation":"OPTIMIZE"}}`), 0o600))
			if overwritten == 2 {
				r = l.openReplica()
			}

			state := r.inspect()
			if err := r.write(state.Revision + 1); !state.IsDamaged || !errors.Is(err, replica.ErrNeedsLoad) {
				t.Fatalf("the state is %+v, and a write returns %v", state, err)
			}
			must(t, errors.Join(r.write(state.Revision+1), r.write(state.Revision+2, 4)))
			if r.inspect().IsDamaged || l.openReplica().inspect().IsDamaged {
				t.Error("the loss is reported again")
			}
		})
	}
}

func TestADeltaRestoreThatKeepsTheStateCausesOneLoad(t *testing.T) {
	const domains = `{"protocol":{"minReaderVersion":3,"minWriterVersion":7,"readerFeatures":["timestampNtz"],` +
		`"writerFeatures":["timestampNtz","domainMetadata"]}}`
	const restore, optimize = `{"commitInfo":{"operation":"RESTORE"}}`, `{"commitInfo":{"operation":"OPTIMIZE"}}`
	for name, c := range map[string]struct {
		commits   []string
		isDamaged bool
	}{
		"a restore":                    {[]string{restore}, true},
		"a restore and a compaction":   {[]string{restore, optimize}, true},
		"compactions without restores": {[]string{optimize, optimize}, false},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLake(t, plainDelta)
			r := l.openReplica()
			must(t, r.write(1))
			must(t, os.WriteFile(l.commitPath("shop/orders", 1), []byte(domains), 0o600))
			must(t, errors.Join(r.write(2, 1), r.write(3, 2)))
			for i, commit := range c.commits {
				must(t, os.WriteFile(l.commitPath("shop/orders", 4+i), []byte(commit), 0o600))
			}

			if r.inspect().IsDamaged != c.isDamaged || l.openReplica().inspect().IsDamaged != c.isDamaged {
				t.Fatalf("the table is damaged: %t", !c.isDamaged)
			}
			if c.isDamaged && !errors.Is(r.write(4), replica.ErrNeedsLoad) {
				t.Fatal("a write does not ask for a load")
			}
			must(t, errors.Join(r.write(4), r.write(5, 3)))
			if r.inspect().IsDamaged || l.openReplica().inspect().IsDamaged {
				t.Error("the loss is reported again")
			}
		})
	}
}

func TestADeltaResetGetsItsCheckpointAfterAKill(t *testing.T) {
	l := newLake(t, deltaVectors)
	r := l.openReplica()
	must(t, errors.Join(r.write(1), r.write(2, 1), r.write(3, 2)))
	must(t, os.WriteFile(l.commitPath("shop/orders", 2), []byte(`{"commitInfo":{"operation":"OPTIMIZE"}}`), 0o600))
	revision := r.inspect().Revision
	if err := r.write(revision + 1); !errors.Is(err, replica.ErrNeedsLoad) {
		t.Fatalf("a write after the loss returns %v", err)
	}
	must(t, r.write(revision+1))

	// A kill right after the reset leaves the log without these files.
	folder := filepath.Dir(l.commitPath("shop/orders", 0))
	must(t, os.Remove(filepath.Join(folder, "00000000000000000003.checkpoint.parquet")))
	must(t, os.Remove(filepath.Join(folder, "_last_checkpoint")))
	must(t, l.openReplica().write(revision+2, 4))
	must(t, l.openReplica().write(revision+3, 5))

	checkpoints, err := filepath.Glob(filepath.Join(folder, "*.checkpoint.parquet"))
	if err != nil || len(checkpoints) != 1 || filepath.Base(checkpoints[0]) != "00000000000000000004.checkpoint.parquet" {
		t.Errorf("the checkpoints are %v, %v; want only that of the first commit after the kill", checkpoints, err)
	}
}

func TestWithDomainsACommitLeavesTheMetadataAlone(t *testing.T) {
	l := newLake(t, plainDelta)
	r := l.openReplica()
	must(t, r.write(1))
	const feature = `{"protocol":{"minReaderVersion":3,"minWriterVersion":7,"readerFeatures":["timestampNtz"],` +
		`"writerFeatures":["timestampNtz","domainMetadata"]}}`
	must(t, os.WriteFile(l.commitPath("shop/orders", 1), []byte(feature), 0o600))

	for revision := range int64(10) { // of which the last gets a checkpoint
		must(t, r.write(revision+2))
	}

	commit, err := os.ReadFile(l.commitPath("shop/orders", 3))
	must(t, err)
	if strings.Contains(string(commit), "metaData") {
		t.Errorf("a commit has %s", commit)
	}
	must(t, os.Remove(l.commitPath("shop/orders", 11)))
	if state := l.openReplica().inspect(); state.Revision != 10 || state.IsDamaged {
		t.Errorf("the checkpoint has the state %+v", state)
	}
}

func TestMissingStatisticsAreTakenFromTheFiles(t *testing.T) {
	l := newLake(t, deltaVectors)
	l.start().commit(named(1, "a"), named(2, "b"), named(3, "c"))
	commits, _ := filepath.Glob(filepath.Join(l.folder, topic, "_delta_log", "*.json"))
	last := commits[len(commits)-1]
	text, err := os.ReadFile(last)
	must(t, err)
	must(t, os.WriteFile(last, regexp.MustCompile(`"stats":".*?}",`).ReplaceAll(text, nil), 0o600))

	l.start().commit(tombstone(2))

	text, err = os.ReadFile(l.commitPath(topic, len(commits)))
	must(t, err)
	for _, want := range []string{"deletionVector", `\"numRecords\":3`, `\"maxValues\":{\"id\":3`} {
		if !strings.Contains(string(text), want) {
			t.Errorf("the commit lacks %s: %s", want, text)
		}
	}
}

func TestSparkSharesADeltaTable(t *testing.T) {
	tier.In(t, tier.Oracle)
	t.Parallel()
	l := newLake(t, deltaVectors)
	table := "delta.`" + filepath.Join(l.folder, topic) + "`"
	row := func(id int, name, at string) record { return upsert(id, "name", text, name, "at", zonedTimestamp, at) }
	s := l.start()
	s.commit(row(1, "a", "9999-12-31T23:59:59.999999Z"), row(2, "b", "2024-02-29T10:00:00Z"), row(3, "c", "2024-02-29T10:00:00Z"))
	s.commit(row(4, "d", "1969-12-31T23:59:59.5Z"), tombstone(3))

	// Its files have INT96 timestamps, and the checkpoint of its last commit has statistics only as structs.
	_, err := testenv.SparkWith(t, "delta", "OPTIMIZE "+table, "ALTER TABLE "+table+" SET TBLPROPERTIES (delta.checkpointInterval = 1, "+
		"delta.checkpoint.writeStatsAsJson = false, delta.checkpoint.writeStatsAsStruct = true, delta.feature.domainMetadata = 'supported')")
	must(t, err)
	l.start().commit(named(1, "A"))
	l.start().commit(named(4, "D"))

	got, err := testenv.SparkWith(t, "delta", "SELECT id, name, string(at) FROM "+table)
	must(t, err)
	want := []string{"1|A|9999-12-31 23:59:59.999999", "2|b|2024-02-29 10:00:00", "4|D|1969-12-31 23:59:59.5"}
	if !slices.Equal(got, want) {
		t.Errorf("Spark reads %q, want %q", got, want)
	}
}

func TestSparkRefusesAHudiTimeWhoseFilesAreGone(t *testing.T) {
	tier.In(t, tier.Oracle)
	t.Parallel()
	l := newLake(t, plainHudi)
	want := l.writeAndClean()
	view := "CREATE TEMPORARY VIEW notes USING hudi OPTIONS (path '" + filepath.Join(l.folder, topic) + "'"

	if got, err := testenv.SparkWith(t, "hudi", view+")", "SELECT id FROM notes"); err != nil || len(got) != len(want) {
		t.Errorf("Spark reads %d of %d rows: %.3000v", len(got), len(want), err)
	}

	_, err := testenv.SparkWith(t, "hudi", view+", as.of.instant '20200101000000000')", "SELECT id FROM notes")
	wantError(t, err, "Cleaner cleaned up the timestamp")
}
