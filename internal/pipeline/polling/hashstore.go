package polling

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/internal/pipeline/keyhash"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/source"
	"github.com/penstockio/penstock/internal/pipeline/source/tableread"
	"github.com/penstockio/penstock/internal/pipeline/spec/pollspec"
)

// hashStore keeps the hashes of the rows that the targets have. Its position stands for that of a log.
type hashStore struct {
	store    *keyhash.Store // nil in a copy and in a dry run
	position keyhash.Position
	failure  atomic.Pointer[storeError] // that a reader's hashes have met; it ends the task
}

// open opens the hashes at the position. If they are lost, each table is resynced when its first round finds that.
func (s *hashStore) open(prefix string, log *slog.Logger) (err error) {
	if s.store, err = keyhash.Open(filepath.Join(hashesFolder(), pollspec.FolderOf(prefix)), s.position, log); err == nil {
		s.noteSent()
	}
	return err
}

// noteSent moves the position behind the changes that the store has committed.
func (s *hashStore) noteSent() { s.position = s.store.Position() }

// dropUnless removes the hashes of the tables that are gone, and returns those tables.
func (s *hashStore) dropUnless(exists func(sourcedb.TableID) bool) (dropped []sourcedb.TableID, _ error) {
	if s.store == nil {
		return nil, nil
	}

	for _, name := range s.store.Tables() {
		namespace, own, _ := strings.Cut(name, "\x00")
		if id := (sourcedb.TableID{Namespace: namespace, Name: own}); !exists(id) {
			dropped = append(dropped, id)
			if err := s.store.Drop(name); err != nil {
				return dropped, ofStore(err)
			}
		}
	}
	return dropped, nil
}

// advance makes all writes to the store durable, and moves to a new position.
func (s *hashStore) advance() error {
	if err := s.store.Advance(); err != nil {
		return ofStore(err)
	}
	s.position = s.store.Position()
	return nil
}

func (s *hashStore) progressOf(id sourcedb.TableID) (p progress) {
	_ = json.Unmarshal(s.store.Note(storeName(id)), &p) // without a note, the table is resynced
	return p
}

// beginLoad prepares the store for the hashes of a load. Those for all targets replace the earlier ones.
func (s *hashStore) beginLoad(l source.PolledLoad, mark cursorMark, sequence int64) error {
	id := idOf(l.Table)
	next := s.progressOf(id)
	if l.IsForAll || next.Version != l.Version {
		// Without a note, the next round resyncs the other targets too.
		if err := s.store.Drop(storeName(id)); err != nil || !l.IsForAll {
			return ofStore(err)
		}
	}

	pass := s.store.Begin(storeName(id))
	defer pass.Close()
	if l.IsForAll {
		next = progress{Version: l.Version, ComparedAt: time.Now(), Mark: mark}
		pass.BeginFirstLoad(storedLoad(l), sequence)
	} else {
		pass.BeginLoad(storedLoad(l), sequence)
	}
	return next.saveIn(pass)
}

// endLoad notes that some targets have all rows. The next poll finds out in which rows they may differ from the store.
func (s *hashStore) endLoad(l source.PolledLoad, sequence int64) error {
	id := idOf(l.Table)
	next, isFirst := s.progressOf(id), s.store.IsFilling(storeName(id))
	pass := s.store.Begin(storeName(id))
	defer pass.Close()

	if !pass.EndLoad(storedLoad(l), sequence) {
		return progress{}.saveIn(pass) // the next round resyncs the table
	}
	if l.HasKey {
		return next.saveIn(pass)
	}

	summaries, err := pass.Summaries(storedLoad(l))
	if err != nil {
		return ofStore(err)
	}
	for i, summary := range summaries {
		var loaded content
		if err := json.Unmarshal(summary, &loaded); err != nil {
			return ofStore(err)
		}
		if isFirst && i == 0 {
			next.Content = loaded
		}
		next.Content.IsInDoubt = next.Content != loaded
	}
	return next.saveIn(pass)
}

// add stores the hashes of some loaded rows. It may be called from any goroutine.
func (s *hashStore) add(ctx context.Context, h load.Hashes) error {
	const usualEntryBytes = 20
	b := keyhash.Batch{
		Load:    keyhash.Load{Generation: h.Generation, Receivers: h.Targets},
		Range:   h.Range,
		Read:    h.Lease,
		Rows:    make([]keyhash.Row, 0, len(h.Entries)/usualEntryBytes),
		IsLast:  h.IsLast,
		Summary: h.Summary,
	}
	add := func(key []byte, hash uint64) { b.Rows = append(b.Rows, keyhash.Row{Key: key, Hash: hash}) }
	if err := tableread.EachEntry(h.Entries, add); err != nil {
		return err
	}

	err := s.store.Add(ctx, storeName(idOf(h.Table)), b)
	if err == nil || errors.Is(err, ctx.Err()) {
		return err
	}
	s.failure.Store(&storeError{err})
	return ofStore(err)
}
