package eventwriter

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/keyhash"
	"github.com/penstockio/penstock/internal/pipeline/scopes"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/internal/wait"
)

// After a resync, consumers may still have rows that the source no longer has. To find them on any worker, a compacted
// topic stores each key that was sent, with the generation of the latest load at that time. A sweep reads that topic into a
// set on disk, and sends deletes for the keys of other generations. Only the table that is swept waits meanwhile.

const (
	noGeneration = -1
	maxSweeps    = 4    // at once
	sweepBatch   = 4096 // keys
)

// sweep is the stored intent to delete vanished keys.
type sweep struct {
	Keeps      int64                   `json:"keeps"` // the generation whose keys stay
	Sequence   int64                   `json:"sequence"`
	Millis     int64                   `json:"millis"`
	KeyLayout  int64                   `json:"key_layout,omitempty"`
	Definition *tablestream.Definition `json:"definition"`
	HidingID   string                  `json:"hiding,omitempty"`
	Fields     fieldNames              `json:"fields,omitempty"`
	Scope      *tablestream.Scope      `json:"scope,omitempty"` // nil: all keys
}

func (t *table) beginSweep(keeps, millis int64) {
	s := &t.state
	s.Sweep = &sweep{
		Keeps:      keeps,
		Sequence:   s.nextSequence(millis),
		Millis:     millis,
		KeyLayout:  s.KeyLayout,
		Definition: s.Definition,
		HidingID:   s.HidingID,
		Fields:     s.Fields,
	}
	t.mustSeek = true
}

// startSweep carries out the table's sweep in the background, if one is stored and due.
func (t *table) startSweep(ctx context.Context) {
	k, w := t.task, t.state.Sweep
	if w == nil || w != t.stored.Sweep || t.isSweeping || k.sweeps >= maxSweeps || time.Now().Before(t.retryAt) {
		return
	}

	t.isSweeping, k.sweeps = true, k.sweeps+1
	k.background.Go(func() {
		err := t.runSweep(ctx, w)

		k.mu.Lock()
		defer k.mu.Unlock()

		t.isSweeping, k.sweeps = false, k.sweeps-1
		if err != nil {
			t.fail(fmt.Errorf("deleting its vanished keys: %w", err))
			return
		}
		t.state.Sweep, t.isDirty = nil, true
		t.clearFailure()
	})
}

func (t *table) runSweep(ctx context.Context, w *sweep) (err error) {
	k := t.task
	topic := k.Spec.KeysTopic(w.Definition.Name)
	vanished, err := keyhash.NewSet(filepath.Join(k.Folder, topic), k.Log)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, vanished.Close()) }()

	within, err := scopes.NewFilter(cmp.Or(w.Scope, &tablestream.Scope{}), w.Definition)
	if err != nil {
		return err
	}

	kept, layout := connectapi.AppendInt(nil, w.Keeps), connectapi.AppendInt(nil, w.KeyLayout)
	err = k.readTopic(ctx, topic, func(r *kgo.Record) error {
		switch key, hasLayout := bytes.CutPrefix(r.Key, layout); {
		case !hasLayout, !within.HasChange(w.Definition, &streamformat.Change{Op: streamformat.Delete, Row: key}):
			return nil
		case r.Value == nil || bytes.Equal(r.Value, kept):
			return vanished.Remove(key)
		default:
			return vanished.Add(key)
		}
	})
	if err != nil {
		return err
	}
	if k.hidesKey(w.Definition, w.HidingID) {
		return vanished.EachBatch(sweepBatch, t.discardKeys)
	}
	return vanished.EachBatch(sweepBatch, func(keys [][]byte) error { return t.deleteKeys(ctx, w, keys) })
}

// discardKeys removes some keys that the rules now hide from the topic of keys. Their deletes would show them once more, so
// consumers get none.
func (t *table) discardKeys(keys [][]byte) error {
	k := t.task
	k.mu.Lock()
	defer k.mu.Unlock()

	t.reportMissing("lack the deletes for its former keys, since the rules now hide a column of those. " +
		"Remove the rows with clear keys from the consumers")

	topic := k.Spec.KeysTopic(t.state.Sweep.Definition.Name)
	for _, key := range keys {
		k.store.produce(k.work, &kgo.Record{Topic: topic, Key: t.storedKey(key)}, k.store.noteResult)
	}
	return k.store.commit(k.work)
}

// deleteKeys sends the deletes for some keys, as soon as consumers have room for them.
func (t *table) deleteKeys(ctx context.Context, w *sweep, keys [][]byte) error {
	k := t.task
	k.mu.Lock()
	for t.isQueueFull() || k.Pause.IsPaused() {
		k.mu.Unlock()
		if !wait.Sleep(ctx, checkpointInterval) {
			return ctx.Err()
		}
		k.mu.Lock()
	}
	defer k.mu.Unlock()

	e, err := t.envelopeOf(w.Definition, w.Fields, w.HidingID)
	if err = errors.Join(err, ctx.Err()); err != nil {
		return err
	}

	for _, key := range keys {
		if _, isDeleted := t.deletedKeys[string(t.storedKey(key))]; !isDeleted {
			ev := event{envelope: e, op: streamformat.Delete, key: key, millis: w.Millis, sequence: w.Sequence}
			t.pending = append(t.pending, ev)
		}
	}
	return t.send(k.work)
}
