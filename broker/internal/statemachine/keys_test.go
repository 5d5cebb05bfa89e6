package statemachine

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"testing"

	"github.com/penstockio/penstock/broker/internal/index"
)

func openIndex(t *testing.T) *index.DB {
	t.Helper()
	db, err := index.Open(index.Options{
		Dir:           t.TempDir(),
		MemTableBytes: 1 << 20,
		CacheBytes:    1 << 20,
		Log:           slog.New(slog.NewTextHandler(io.Discard, nil)),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := db.Close(); err != nil {
			t.Error(err)
		}
	})
	return db
}

func keysOf(p index.Prefix) Keys {
	return Keys{FormatVersion: 1, Prefixes: []index.Prefix{p}}
}

// contents returns all keys with a prefix, and their values.
func contents(t *testing.T, db *index.DB, p index.Prefix) map[string]string {
	t.Helper()
	all := map[string]string{}
	err := keysOf(p).Each(db, func(key, value []byte) error {
		all[string(key)] = string(value)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// batchRecorder makes index batches and remembers them.
type batchRecorder struct {
	db      *index.DB
	batches []*index.Batch
}

func (r *batchRecorder) newBatch() *index.Batch {
	b := r.db.NewBatch()
	r.batches = append(r.batches, b)
	return b
}

func TestSnapshotIsRestoredKeyByKey(t *testing.T) {
	original := openIndex(t)
	b := original.NewBatch()
	for i := range 5000 {
		for _, p := range []index.Prefix{index.PrefixTopic, index.PrefixGroup} {
			key, value := fmt.Appendf([]byte{byte(p)}, "%d", i), bytes.Repeat([]byte{byte(i)}, i%700)
			if err := b.Set(key, value); err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := original.Commit(b); err != nil {
		t.Fatal(err)
	}

	var snapshot bytes.Buffer
	at := original.Snapshot()
	if err := errors.Join(keysOf(index.PrefixTopic).Snapshot(at, &snapshot), at.Close()); err != nil {
		t.Fatal(err)
	}
	restored := openIndex(t)
	r := &batchRecorder{db: restored}
	if err := keysOf(index.PrefixTopic).Restore(1, bytes.NewReader(snapshot.Bytes()), r.newBatch); err != nil {
		t.Fatal(err)
	}
	for _, b := range r.batches {
		if err := restored.Commit(b); err != nil {
			t.Fatal(err)
		}
	}

	if len(r.batches) < 2 {
		t.Errorf("%d bytes went into %d batches", snapshot.Len(), len(r.batches))
	}
	want, got := contents(t, original, index.PrefixTopic), contents(t, restored, index.PrefixTopic)
	if len(want) != 5000 || !maps.Equal(got, want) {
		t.Errorf("%d keys became %d, or other values", len(want), len(got))
	}
	if n := len(contents(t, restored, index.PrefixGroup)); n != 0 {
		t.Errorf("%d keys of another prefix were restored", n)
	}
}

func TestDamagedSnapshotsAreRefused(t *testing.T) {
	db := openIndex(t)
	keys := keysOf(index.PrefixTopic)
	good := []byte{2, 1, 'm', 'k', 'v'}

	for name, damaged := range map[string][]byte{
		"cut in the value":  good[:4],
		"cut in the length": good[:1],
		"another prefix":    {2, 1, 'g', 'k', 'v'},
		"no key":            {0, 1, 'v'},
		"huge":              {0xff, 0xff, 0xff, 0xff, 0xff, 0x0f, 1, 'm'},
	} {
		r := &batchRecorder{db: db}
		if err := keys.Restore(1, bytes.NewReader(damaged), r.newBatch); err == nil {
			t.Errorf("%s was accepted", name)
		}
		for _, b := range r.batches {
			b.Close()
		}
	}

	if err := keys.Restore(2, bytes.NewReader(good), db.NewBatch); err == nil {
		t.Error("a newer version was accepted")
	}
}
