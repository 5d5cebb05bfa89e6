package keyhash

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"

	"github.com/penstockio/penstock/internal/wait"
)

// batchBytes is the size at which a batch is written.
const batchBytes = 512 << 10

// damageFile is the file that makes the next call of Open replace the store.
const damageFile = "DAMAGED"

// Store has the keys and hashes of some tables. After an error it must be closed.
type Store struct {
	db           *pebble.DB
	header       header
	tables       map[string]*tableRecord
	acknowledged atomic.Int64
	isSpooling   atomic.Bool // the last rows were spooled, and not given entries

	// These let Add run beside the other methods. They are locked in this order.
	closing  sync.RWMutex // guards isClosed
	inUse    wait.Mutexes // for the record and the entries of each table
	tablesMu sync.Mutex   // for changes of the map, and for Add
	isClosed bool
}

func (s *Store) lock(table string) { _ = s.inUse.Lock(context.Background(), table) } // that context never ends

// Position is how far the changes of a store have got.
type Position struct {
	ID       string // of the store
	Sequence int64
}

var errUnusable = errors.New("the store does not describe what was sent")

// Open opens or creates the store in a folder. sent is the last position whose changes are known to have arrived, or zero.
func Open(folder string, sent Position, log *slog.Logger) (*Store, error) {
	s, err := open(folder, sent, log)
	if errors.Is(err, errUnusable) || errors.Is(err, errMalformed) || errors.Is(err, os.ErrNotExist) || pebble.IsCorruptionError(err) {
		log.Warn("the stored hashes of rows are discarded", "folder", folder, "error", err)
		if err = os.RemoveAll(folder); err == nil {
			s, err = open(folder, sent, log)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("opening the hashes of rows in %s: %w", folder, err)
	}
	return s, nil
}

func open(folder string, sent Position, log *slog.Logger) (*Store, error) {
	if _, err := os.Stat(filepath.Join(folder, damageFile)); err == nil {
		return nil, errMalformed
	}
	if err := os.MkdirAll(folder, 0o700); err != nil {
		return nil, err
	}

	// Each batch also has records that sort before and after all rows. A file with both would overlap all others, and
	// each compaction of a load would rewrite rows that are in order already.
	o := options(folder, log)
	span := pebble.KeyRange{Start: []byte(rowPrefix), End: withPrefix(spoolPrefix).UpperBound}
	o.Experimental.SpanPolicyFunc = pebble.MakeStaticSpanPolicyFunc(bytes.Compare, span, pebble.SpanPolicy{})

	// The files of the first level are soon written again, and so are spooled rows.
	s := &Store{tables: map[string]*tableRecord{}}
	o.Levels[0].Compression = func() *sstable.CompressionProfile { return sstable.NoCompression }
	o.Levels[1].Compression = func() *sstable.CompressionProfile {
		if s.isSpooling.Load() {
			return sstable.NoCompression
		}
		return sstable.SnappyCompression
	}

	db, err := pebble.Open(folder, o)
	if err != nil {
		return nil, err
	}

	s.db = db
	if err := s.recover(sent); err != nil {
		return nil, errors.Join(err, db.Close())
	}
	return s, nil
}

func options(folder string, log *slog.Logger) *pebble.Options {
	const memTableBytes, cacheBytes = 4 << 20, 4 << 20
	return &pebble.Options{
		FormatMajorVersion: pebble.FormatFlushableIngest,
		MemTableSize:       memTableBytes,
		CacheSize:          cacheBytes + 2*memTableBytes, // Pebble takes memtables out of it
		MaxOpenFiles:       256,
		Logger:             logger{log},
		EventListener: &pebble.EventListener{DataCorruption: func(pebble.DataCorruptionInfo) {
			_ = os.WriteFile(filepath.Join(folder, damageFile), nil, 0o600) // the read fails in any case
		}},
	}
}

type logger struct{ log *slog.Logger }

func (logger) Infof(string, ...any)                {}
func (l logger) Errorf(format string, args ...any) { l.log.Warn(fmt.Sprintf(format, args...)) }
func (logger) Fatalf(format string, args ...any) {
	panic("storing the hashes of rows: " + fmt.Sprintf(format, args...))
}

// recover reads the tables, and doubts the changes after a position.
func (s *Store) recover(sent Position) error {
	headerErr := s.scan(withPrefix(headerKey), func(_, value []byte) error { return decodeRecord(value, &s.header) })
	tablesErr := s.scan(withPrefix(tablePrefix), func(key, value []byte) error {
		t := &tableRecord{}
		s.tables[string(key)] = t
		return decodeRecord(value, t)
	})

	switch err := errors.Join(headerErr, tablesErr); {
	case err != nil:
		return err
	case s.header == header{}:
		s.header = header{Version: version, ID: rand.Text(), Sequence: sent.Sequence}
	case s.header.Version > version || s.header.ID != sent.ID || s.header.Sequence < sent.Sequence:
		return errUnusable
	}

	s.header.Version = version
	for name, t := range s.tables {
		var err error
		if t.Loads.EmptiedAt > sent.Sequence {
			err = s.Drop(name)
		} else if t.Sequence > sent.Sequence {
			err = s.doubt(name, func(_ []byte, e entry) bool { return e.sequence > sent.Sequence })
		}
		if err != nil {
			return err
		}
	}
	s.Acknowledge(sent.Sequence)
	return s.Advance()
}

func decodeRecord(data []byte, into any) error {
	if json.Unmarshal(data, into) != nil {
		return errMalformed
	}
	return nil
}

func withPrefix(letter string) *pebble.IterOptions {
	return &pebble.IterOptions{LowerBound: []byte(letter), UpperBound: []byte{letter[0] + 1}}
}

// scan calls each with the keys within some bounds, without the lower bound, which is their prefix.
func (s *Store) scan(bounds *pebble.IterOptions, each func(key, value []byte) error) error {
	it, err := s.db.NewIter(bounds)
	if err != nil {
		return err
	}
	for ok := it.First(); ok && err == nil; ok = it.Next() {
		err = each(it.Key()[len(bounds.LowerBound):], it.Value())
	}
	return errors.Join(err, it.Close())
}

// doubt makes some entries of a table equal no row.
func (s *Store) doubt(name string, matches func(key []byte, e entry) bool) error {
	p := s.newPass(name, s.tables[name])
	defer p.free()

	err := p.each(func(key []byte, e entry) error {
		if !matches(key, e) {
			return nil
		}
		p.putInDoubt(key, e)
		return p.writeIfFull()
	})
	if err != nil {
		return err
	}
	return p.Commit()
}

// Close closes the store. All its passes must be closed.
func (s *Store) Close() error {
	s.closing.Lock()
	defer s.closing.Unlock()

	s.isClosed = true
	return s.db.Close()
}

// Position returns the position after the last commit.
func (s *Store) Position() Position { return Position{s.header.ID, s.header.Sequence} }

// Acknowledge says that Open will never get a lower sequence number, so that earlier tombstones can go.
func (s *Store) Acknowledge(sequence int64) { s.acknowledged.Store(sequence) }

// IsAcknowledged reports whether the present position is acknowledged.
func (s *Store) IsAcknowledged() bool { return s.acknowledged.Load() >= s.header.Sequence }

// Advance moves to a new position, without a change. It makes all earlier writes durable.
func (s *Store) Advance() error {
	b := s.db.NewBatch()
	defer func() { _ = b.Close() }()

	s.header.Sequence++
	putRecord(b, headerKey, s.header)
	return b.Commit(pebble.Sync)
}

// putRecord can't fail, since the records are valid JSON, and the batches have no index.
func putRecord(b *pebble.Batch, key string, record any) {
	data, _ := json.Marshal(record)
	_ = b.Set([]byte(key), data, nil)
}

// Tables returns the names of the tables.
func (s *Store) Tables() []string { return slices.Sorted(maps.Keys(s.tables)) }

// HasDoubts reports whether a table needs a complete pass, since it is not known how some of its rows have arrived.
// The table must have a pass.
func (s *Store) HasDoubts(name string) bool { return s.tables[name] != nil && s.tables[name].HasDoubts }

// Note returns what was given to [Pass.SetNote], or nil.
func (s *Store) Note(name string) json.RawMessage {
	if t := s.tables[name]; t != nil {
		return t.Note
	}
	return nil
}

// Drop forgets a table, if the store has it.
func (s *Store) Drop(name string) error {
	t := s.tables[name]
	if t == nil {
		return nil
	}
	s.lock(name)
	defer s.inUse.Unlock(name)

	s.tablesMu.Lock()
	delete(s.tables, name)
	s.tablesMu.Unlock()

	b := s.db.NewBatch()
	err := errors.Join(
		b.DeleteRange(rowsOf(t.Number), rowsOf(t.Number+1), nil),
		b.DeleteRange(readsOf(t.Number), readsOf(t.Number+1), nil),
		b.DeleteRange(spoolOf(t.Number, 0), spoolOf(t.Number+1, 0), nil),
		b.Delete([]byte(tablePrefix+name), nil),
	)
	return errors.Join(err, b.Commit(pebble.Sync), b.Close())
}
