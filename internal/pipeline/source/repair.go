package source

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"sync/atomic"

	"github.com/cespare/xxhash/v2"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/requests/reads"
	"github.com/penstockio/penstock/internal/pipeline/source/rules"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// A repair sends rows again while the stream goes on:
//
//  1. A watch begins to note the keys whose changes the stream sends.
//  2. The rows are read, with all changes that were sent before.
//  3. The stream reaches the end of the log. A row whose key the watch lacks is now exactly as it was read, and is sent.

// watch notes the keys of a stream's changes. Except for end, it belongs to the task's goroutine.
type watch struct {
	definition *tablestream.Definition
	encoder    *tablescan.Encoder
	hashes     map[uint64]struct{} // nil: any key may have changed
	key        []byte
	hasEnded   atomic.Bool
}

// end lets the stream forget the watch, which may be nil.
func (w *watch) end() {
	if w != nil {
		w.hasEnded.Store(true)
	}
}

func (w *watch) has(key tablescan.Tuple) bool {
	if len(w.definition.Key) == 0 {
		key = key.WithoutOriginals()
	}

	_, isNoted := w.hashes[xxhash.Sum64String(string(key))]
	return isNoted || w.hashes == nil
}

func (w *watch) note(d *tablestream.Definition, c *streamformat.Change) {
	if !w.tryToNote(d, c) {
		w.hashes = nil
	}
}

// tryToNote notes the key of a change. It reports false if it has no room for that, or can't tell the key.
func (w *watch) tryToNote(d *tablestream.Definition, c *streamformat.Change) bool {
	const maxKeys = 1 << 20
	if d != w.definition || w.hashes == nil || len(w.hashes) >= maxKeys || w.encoder.KeyNeedsOriginals() {
		return false
	}

	read := w.encoder.RowWithOriginals
	if c.Op == streamformat.Delete && len(d.Key) > 0 {
		read = w.encoder.KeyWithOriginals
	}
	row, err := read(c.Row, c.Originals)
	if err != nil {
		return false
	}
	if w.key = row.AppendKey(w.key[:0], d.Key); len(d.Key) == 0 {
		w.key = append(w.key[:0], tablescan.Tuple(w.key).WithoutOriginals()...)
	}
	w.hashes[xxhash.Sum64(w.key)] = struct{}{}
	return true
}

// noteChange records the key of a change in the stream's watches. With nil, it marks all keys as changed.
func (s *tableStream) noteChange(c *streamformat.Change) {
	if len(s.watches) == 0 {
		return
	}

	s.watches = slices.DeleteFunc(s.watches, func(w *watch) bool { return w.hasEnded.Load() })
	for _, w := range s.watches {
		if c == nil {
			w.hashes = nil
		} else {
			w.note(s.definition, c)
		}
	}
}

func (s *scanSession) beginWatch(ctx context.Context) (*watch, error) {
	return s.beginWatchIn(ctx, func(stream *tableStream) *[]*watch { return &stream.watches })
}

// beginWatchIn adds a new watch to one of the stream's lists.
func (s *scanSession) beginWatchIn(ctx context.Context, listOf func(*tableStream) *[]*watch) (*watch, error) {
	encoder, err := tablescan.NewEncoder(s.definition, s.limits)
	if err != nil {
		return nil, err
	}

	w := &watch{definition: s.definition, encoder: encoder, hashes: map[uint64]struct{}{}}
	_, err = onStream(ctx, s, atOnce, func(_ context.Context, _ Log, stream *tableStream) (struct{}, error) {
		list := listOf(stream)
		*list = append(slices.DeleteFunc(*list, func(w *watch) bool { return w.hasEnded.Load() }), w)
		return struct{}{}, nil
	})
	if err != nil {
		w.end()
	}
	return w, err
}

func (s *scanSession) findChanged(ctx context.Context, keys []tablescan.Tuple) ([]int, error) {
	w := s.watch
	return onStream(ctx, s, atOnce, func(_ context.Context, _ Log, stream *tableStream) (changed []int, _ error) {
		isWatched := slices.Contains(stream.watches, w)
		for i, key := range keys {
			if !isWatched || w.has(key) {
				changed = append(changed, i)
			}
		}
		return changed, nil
	})
}

// maxRepairBytes limits the rows that are held at a time.
const maxRepairBytes = 32 << 20

var errRepairTooLarge = errors.New("the rows of a repair take too much memory")

// repair sends the rows with some keys to all targets, and deletes for the keys without one.
func (s *scanSession) repair(ctx context.Context, r *reads.Request) error {
	return s.readForRepair(ctx, r, func(ctx context.Context, stream *tableStream, unchanged []tablescan.Tuple, rows repairedRows) error {
		e := s.engine
		e.Cascades.NoteRepaired(e.Cascades, stream.route.Topic, unchanged)
		for _, key := range unchanged {
			if _, err := e.changes.addRepair(ctx, stream, key, rows[key], 0); err != nil {
				return err
			}
		}
		return nil
	})
}

// repairedRows has an update for each key that has a row.
type repairedRows map[tablescan.Tuple]streamformat.Change

// repairFunc sends the rows of some keys that have not changed since they were read. It runs on the task's goroutine.
type repairFunc func(ctx context.Context, stream *tableStream, unchanged []tablescan.Tuple, rows repairedRows) error

// readForRepair reads the rows with the keys of a request, and passes them to send in parts. Repairs take turns, since one would
// leave a key to the stream for which another has just sent an older row.
func (s *scanSession) readForRepair(ctx context.Context, r *reads.Request, send repairFunc) error {
	if len(s.definition.Key) == 0 {
		return tablescan.ErrNoKey
	}
	if err := s.engine.repairing.Lock(ctx); err != nil {
		return err
	}
	defer s.engine.repairing.Unlock()

	for keys, size := r.Keys, len(r.Keys); len(keys) > 0; {
		switch err := s.repairSome(ctx, r, keys[:min(size, len(keys))], send); {
		case errors.Is(err, errRepairTooLarge) && size > 1:
			size = max(size/4, 1)
		case err != nil:
			return err
		default:
			keys = keys[min(size, len(keys)):]
		}
	}
	return nil
}

func (s *scanSession) repairSome(ctx context.Context, r *reads.Request, keys []tablescan.Tuple, send repairFunc) error {
	d := s.definition
	filter, err := r.Filter(d, &tablescan.Match{Values: keys})
	if err != nil {
		return err
	}
	w, err := s.beginWatch(ctx)
	if err != nil {
		return err
	}
	defer w.end()

	rows, size := repairedRows{}, 0
	read := sourcedb.TableRead{NeedsStreamed: true, NeedsOriginals: w.encoder.KeyNeedsOriginals(), Filter: filter}
	err = s.read(ctx, read, r.RowsPerSecond, func(encoded streamformat.Change, texts *tablescan.Row) error {
		if size += len(encoded.Row) + len(encoded.Originals); size > maxRepairBytes && len(rows) > 0 {
			return errRepairTooLarge
		}

		update := streamformat.Change{Op: streamformat.Update, Row: bytes.Clone(encoded.Row)}
		if s.engine.settings.SendsOriginals {
			update.Originals = bytes.Clone(encoded.Originals)
		}
		rows[tablescan.Tuple(texts.AppendKey(nil, d.Key))] = update
		return nil
	})
	if err != nil {
		return err
	}

	_, err = onStream(ctx, s, atEndOfLog, func(ctx context.Context, _ Log, stream *tableStream) (none struct{}, _ error) {
		if w.hashes == nil || !slices.Contains(stream.watches, w) {
			return none, tablescan.ErrChanged
		}

		if err := send(ctx, stream, slices.DeleteFunc(slices.Clone(keys), w.has), rows); err != nil {
			return none, err
		}
		return none, s.engine.outbox.Flush(ctx)
	})
	return err
}

// addRepair adds an update, or a delete if that has no row. With the generation of a comparison, only its target takes that.
// It reports false for a key that no row of the source can have, which only a load can remove.
func (w *ChangeWriter) addRepair(
	ctx context.Context, s *tableStream, key tablescan.Tuple, change streamformat.Change, generation int64,
) (isAdded bool, _ error) {
	d := s.definition
	encodedKey, isValid := tablescan.EncodeKey(d, key)
	e := Event{Operation: sourcedb.Update}
	if isValid {
		e.Key = connectapi.NewValue(d.KeySchema(), encodedKey)
	}

	switch {
	case change.Row != nil:
		e.After = connectapi.NewValue(d.RowSchema(), change.Row)
	case isValid:
		change, e.Operation, e.Before = streamformat.Change{Op: streamformat.Delete, Row: encodedKey}, sourcedb.Delete, e.Key
	default:
		return false, nil
	}

	if size := len(change.Row) + len(change.Originals); size > w.settings.MaxRowBytes {
		return false, w.settings.RowTooLarge(rules.NameKey(d, e.Key), size)
	}
	if generation != 0 {
		w.out.appendFor(generation, s, &change, insertSlot, nil)
		return true, w.out.outbox.FlushIfFull(ctx)
	}

	w.out.appendChange(s, &change, insertSlot)
	if w.events != nil && s.document == nil {
		if err := w.mirror(s, e); err != nil {
			return false, err
		}
	}
	return true, w.out.outbox.FlushIfFull(ctx)
}
