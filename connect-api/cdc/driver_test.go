package cdc_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
)

// newPeople returns a store with the documents 1 to 5, and a stopped worker for it.
func newPeople(keysAndValues ...string) (*store, *worker) {
	db := newStore("people")
	for _, id := range []string{"1", "2", "3", "4", "5"} {
		db.put("people", document{"id": id})
	}

	config := map[string]string{"topic.prefix": "p"}
	for pair := range slices.Chunk(keysAndValues, 2) {
		config[pair[0]] = pair[1]
	}
	return db, newWorker(newSource(db), config)
}

// onceAt returns a hook that calls do when a snapshot first reads a document.
func onceAt(id string, do func() error) func(document) error {
	isDone := false
	return func(d document) error {
		if d["id"] != id || isDone {
			return nil
		}
		isDone = true
		return do()
	}
}

func wantEvents(t *testing.T, got []string, want ...string) {
	t.Helper()
	if got := strings.ReplaceAll(strings.Join(got, ", "), "p.db.people ", ""); got != strings.Join(want, ", ") {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestInterruptedSnapshotGoesOnAfterTheChangesInBetween(t *testing.T) {
	db, w := newPeople()
	db.onFetch = onceAt("3", func() error {
		db.put("people", document{"id": "1", "a": "x"})
		db.put("people", document{"id": "5", "b": "y"})
		return errAway
	})

	w.start()
	defer w.stop()

	wantEvents(t, w.take(7), "r id=1", "r id=2", "u a=x id=1", "u b=y id=5", "r id=3", "r id=4", "r b=y id=5")
}

func TestFatalErrorInTheFirstSnapshotFailsTheTaskWhichResumesThere(t *testing.T) {
	db, w := newPeople()
	db.onFetch = onceAt("3", func() error { return errors.New("no such privilege") })

	w.start()
	before, err := w.readUntil(func([]string) bool { return false })
	w.stop()
	w.start()
	defer w.stop()

	if failed, ok := errors.AsType[*cdc.JobError](err); !ok || failed.Job.Table.Name != "people" {
		t.Errorf("the task has ended with %v", err)
	}
	wantEvents(t, append(before, w.take(3)...), "r id=1", "r id=2", "r id=3", "r id=4", "r id=5")
}

func TestChangesBeforeTheFenceAreAppliedToTheChunk(t *testing.T) {
	db, w := newPeople("snapshot.include.collection.list", "none", "incremental.snapshot.chunk.size", "3")
	db.onFetch = onceAt("3", func() error {
		db.put("people", document{"id": "1", "a": "x"})
		db.delete("people", "2")
		return nil
	})
	w.start()
	defer w.stop()

	w.signal(`{"type": "execute-snapshot", "data": {"data-collections": ["db.people"]}}`)

	wantEvents(t, w.take(6), "u a=x id=1", "d", "r a=x id=1", "r id=3", "r id=4", "r id=5")
}

func TestFatalErrorInTheSnapshotOfASignalEndsOnlyThat(t *testing.T) {
	for _, kind := range []string{"incremental", "blocking"} {
		t.Run(kind, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				db, w := newPeople("snapshot.include.collection.list", "none")
				db.onFetch = onceAt("1", func() error {
					db.put("people", document{"id": "6"})
					return errors.New("no such privilege")
				})
				w.start()
				defer w.stop()

				w.signal(`{"id": "s", "type": "execute-snapshot", ` +
					`"data": {"type": "` + kind + `", "data-collections": ["db.people"]}}`)
				events := w.take(1)
				time.Sleep(2 * time.Second) // on the clock of synctest, until the next report

				wantEvents(t, events, "c id=6")
				if got := w.activity(); !strings.Contains(got, "signal s has failed") {
					t.Errorf("the activity is %q", got)
				}
			})
		})
	}
}

func TestMaskAppliesToValuesWithinADocument(t *testing.T) {
	cfg, err := cdc.NormalizeModes[cdc.Config](map[string]string{
		"topic.prefix":                            "p",
		"column.mask.with.2.chars":                "db.t.address.street",
		"column.truncate.to.3.chars":              "db.t.address.city",
		"column.mask.hash.v2.MD5.with.salt.hello": "db.t.address.zip",
	})
	must(err)
	s, err := cdc.NewSettings(cfg, "database")
	must(err)

	for field, want := range map[string]string{"street": "**", "city": "wor", "zip": "fc5e038d38a57032085441e7fe7010b0"} {
		mask := s.MaskOf(sourcedb.TableID{Namespace: "db", Name: "t"}, "address."+field)
		if got := string(mask.Apply([]byte("world"))); got != want {
			t.Errorf("%s: got %q, want %q", field, got, want)
		}
	}
}

//tier:race Its goroutines share state.
