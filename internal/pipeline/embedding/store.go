package embedding

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/sstable"

	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/wait"
)

// The format of the records and of the local copy is described in docs/internals/formats/vectors.md.
const (
	formatVersion = 1
	headerBytes   = 10
)

// progressKey is shorter than a hash.
var progressKey = []byte("progress")

// Topic is the compacted topic that has the vectors of a pipeline.
type Topic interface {
	// Read creates the topic if it is missing, and calls each with its records from an offset on. They are valid during the call.
	Read(ctx context.Context, from int64, each func(r Record, offset int64) error) error

	// Append returns the offset after the records.
	Append(ctx context.Context, records []Record) (end int64, err error)
}

// Record is a record of a [Topic]. A nil value removes its key.
type Record struct{ Key, Value []byte }

// Store keeps vectors by the hashes of their texts. The topic lets them survive the loss of a worker. But a topic can't be searched
// by key, and millions of vectors do not fit into memory, so the store reads them from a copy on the worker's disk.
type Store struct {
	topic Topic
	dir   string
	log   *slog.Logger

	opened      chan struct{} // closed when db has all records of the topic
	db          *pebble.DB
	openFailure atomic.Pointer[error]
	isDamaged   atomic.Bool

	mu      sync.Mutex
	waiting []Record // for the next write

	writing    sync.Mutex
	progress   progress
	lastWarned time.Time
}

// progress is stored in the local copy, in one batch with the records that it describes.
type progress struct {
	Offset    int64     `json:"offset"`     // of the first record of the topic that the copy lacks
	Kept      int64     `json:"kept"`       // vectors, by the last cleanup
	Added     int64     `json:"added"`      // since then
	CleanedAt time.Time `json:"cleaned_at"` // or when the copy was created
}

type storedVector struct {
	hash tablestream.TextHash
	Result
}

func newStore(cfg Config) *Store {
	return &Store{topic: cfg.Topic, dir: cfg.Dir, log: cfg.Log, opened: make(chan struct{})}
}

// open tries until it has succeeded, or ctx ends. Going on without the topic could cost a call for each row.
func (s *Store) open(ctx context.Context) {
	for backoff := (wait.Backoff{First: 200 * time.Millisecond, Max: 10 * time.Second}); ; {
		err := s.openCopy()
		if err == nil {
			err = s.catchUp(ctx)
		}
		if err == nil {
			close(s.opened)
			return
		}

		if s.openFailure.Store(&err); !wait.Sleep(ctx, backoff.Next()) {
			return
		}
	}
}

func (s *Store) describeWait() Wait {
	if err := s.openFailure.Load(); err != nil {
		return Wait{Reason: fmt.Sprintf("its stored vectors can't be read: %v", *err), IsFailing: true}
	}
	return Wait{Reason: "its stored vectors are being read"}
}

// openCopy replaces a copy that can't be opened by an empty one.
func (s *Store) openCopy() (err error) {
	if s.db != nil {
		return nil
	}
	if err := os.MkdirAll(s.dir, 0o700); err != nil {
		return err
	}

	if s.db, err = pebble.Open(s.dir, s.options()); err != nil {
		s.log.Warn("the local copy of the stored vectors can't be opened, and is made again", "error", err)
		if err := errors.Join(os.RemoveAll(s.dir), os.MkdirAll(s.dir, 0o700)); err != nil {
			return err
		}
		if s.db, err = pebble.Open(s.dir, s.options()); err != nil {
			return err
		}
	}

	s.progress = progress{CleanedAt: time.Now()}
	if text, closer, err := s.db.Get(progressKey); err == nil {
		_ = json.Unmarshal(text, &s.progress) // else the topic is read from its beginning
		return closer.Close()
	}
	return nil
}

func (s *Store) options() *pebble.Options {
	const memTableBytes, cacheBytes = 8 << 20, 8 << 20
	options := &pebble.Options{
		FormatMajorVersion:          pebble.FormatFlushableIngest,
		DisableWAL:                  true, // the topic is the log
		MemTableSize:                memTableBytes,
		MemTableStopWritesThreshold: 3,
		CacheSize:                   cacheBytes + 2*memTableBytes, // Pebble takes memtables out of it
		L0CompactionThreshold:       8,
		L0StopWritesThreshold:       1000,
		MaxOpenFiles:                256,
		CompactionConcurrencyRange:  func() (int, int) { return 1, 1 },
		Logger:                      pebbleLogger{s},
		EventListener: &pebble.EventListener{
			BackgroundError: func(err error) { pebbleLogger{s}.Errorf("%v", err) },
			DataCorruption:  func(pebble.DataCorruptionInfo) { s.isDamaged.Store(true) },
		},
	}
	for i := range options.Levels {
		options.Levels[i].FilterPolicy = bloom.FilterPolicy(10)
		options.Levels[i].Compression = func() *sstable.CompressionProfile { return sstable.NoCompression } // floats hardly shrink
	}
	return options
}

// pebbleLogger keeps Pebble from ending the process for the sake of a cache.
type pebbleLogger struct{ *Store }

func (pebbleLogger) Infof(string, ...any) {}

func (l pebbleLogger) Errorf(format string, args ...any) {
	l.log.Debug("the local copy of the stored vectors has an error", "error", fmt.Sprintf(format, args...))
}

func (l pebbleLogger) Fatalf(format string, args ...any) {
	l.Errorf(format, args...)
	l.isDamaged.Store(true)
}

// catchUp adds the records that other workers have written, or that a kill has removed from the copy.
func (s *Store) catchUp(ctx context.Context) error {
	const recordsInBatch = 1000
	var records []Record
	end := s.progress.Offset

	err := s.topic.Read(ctx, end, func(r Record, offset int64) (err error) {
		records, end = append(records, Record{bytes.Clone(r.Key), bytes.Clone(r.Value)}), offset+1
		if len(records) >= recordsInBatch {
			err, records = s.apply(records, end), nil
		}
		return err
	})
	if err != nil {
		return err
	}
	return s.apply(records, end)
}

// apply writes records to the copy.
func (s *Store) apply(records []Record, end int64) (err error) {
	batch := s.db.NewBatch()
	defer func() { _ = batch.Close() }() // that only releases its memory

	for _, r := range records {
		switch {
		case len(r.Key) != len(tablestream.TextHash{}):
		case r.Value == nil:
			err = errors.Join(err, batch.Delete(r.Key, nil))
		default:
			err = errors.Join(err, batch.Set(r.Key, r.Value, nil))
			s.progress.Added++
		}
	}

	s.progress.Offset = end
	text, _ := json.Marshal(s.progress) // numbers always can be
	return errors.Join(err, batch.Set(progressKey, text, nil), batch.Commit(pebble.NoSync))
}

// get returns a pending result unless a vector with so many dimensions is stored.
func (s *Store) get(hash tablestream.TextHash, dimensions int) Result {
	value, closer, err := s.db.Get(hash[:])
	if err != nil {
		return Result{}
	}
	defer closer.Close()

	if len(value) != headerBytes+4*dimensions || value[0] != formatVersion {
		return Result{}
	}
	return Result{State(value[1]), bytes.Clone(value[headerBytes:])}
}

// put returns when the vectors are stored, or when that has failed. Concurrent calls share a write.
func (s *Store) put(vectors []storedVector) {
	s.mu.Lock()
	for _, v := range vectors {
		value := binary.BigEndian.AppendUint64([]byte{formatVersion, byte(v.State)}, uint64(time.Now().UnixMilli()))
		s.waiting = append(s.waiting, Record{v.hash[:], append(value, v.Vector...)})
	}
	s.mu.Unlock()

	s.writing.Lock()
	defer s.writing.Unlock()

	s.mu.Lock()
	records := s.waiting
	s.waiting = nil
	s.mu.Unlock()

	if err := s.write(records); err != nil && time.Since(s.lastWarned) > time.Minute {
		s.lastWarned = time.Now()
		s.log.Warn("vectors could not be stored, so their texts may be embedded again", "error", err)
	}
}

// write adds records to the topic and to the copy. The caller holds the lock for writing.
func (s *Store) write(records []Record) error {
	if len(records) == 0 {
		return nil
	}

	const timeout = 10 * time.Second
	ctx, cancel := context.WithTimeout(context.Background(), timeout) // they are paid for, so a stop waits for them
	defer cancel()

	end, err := s.topic.Append(ctx, records)
	if err != nil {
		end = s.progress.Offset
	}
	return errors.Join(err, s.apply(records, end))
}

// close removes a damaged copy.
func (s *Store) close() {
	if s.db == nil {
		return
	}

	var err error
	if s.isDamaged.Load() {
		err = errors.Join(s.db.Close(), os.RemoveAll(s.dir))
	} else if _, err = s.db.AsyncFlush(); err == nil { // a full disk must not keep the worker from stopping
		err = s.db.Close()
	}
	if err != nil {
		s.log.Debug("the local copy of the stored vectors was not closed cleanly", "error", err)
	}
}

// IsDamaged reports whether the embedder should be replaced, so that the local copy of its vectors is made again.
func (e *Embedder) IsDamaged() bool { return e.store.isDamaged.Load() }
