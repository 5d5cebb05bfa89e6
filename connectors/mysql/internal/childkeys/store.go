package childkeys

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
)

// Config has what a [Store] depends on.
type Config struct {
	Topic    Topic
	Position *Position // in the task's offset; the store keeps it up to date
	Secret   string    // is needed besides the offset to read the store; may be empty
	Folder   string    // for the cache; empty: a temporary one
	Log      *slog.Logger
}

// Store has the keys and foreign keys of the rows of some tables. It is not safe for concurrent use.
//
// Its changes return no errors. The first error is kept, and returned by [Store.Err] and by all methods that return one.
type Store struct {
	journal     *journal
	cache       *cache
	isTemporary bool // of the cache

	tables     map[schema.TableID]*Table
	bySerial   map[uint32]*Table
	children   map[schema.TableID][]Child // by parent; nil if it is outdated
	lastSerial uint32
	version    int
}

// These are the operations in the journal. Each is followed by the serial of a table, and by a blob.
const (
	saveTable     = 't' // the table as JSON, which has no links if it is removed
	truncateTable = 'x'
	putRow        = 'p' // a blob for each column
	deleteRow     = 'd' // likewise
)

// Open returns the store at a position. It returns [ErrLost] if the topic lacks records for that. A zero position begins
// an empty store.
func Open(ctx context.Context, cfg Config) (_ *Store, err error) {
	if cfg.Position.Salt == "" {
		*cfg.Position = Position{Salt: rand.Text(), Chain: newChain()}
		defer func() {
			if err != nil {
				*cfg.Position = Position{}
			}
		}()
	}
	s := &Store{tables: map[schema.TableID]*Table{}, bySerial: map[uint32]*Table{}}
	if s.journal, err = newJournal(cfg); err != nil {
		return nil, err
	}

	if s.isTemporary = cfg.Folder == ""; s.isTemporary {
		cfg.Folder = filepath.Join(os.TempDir(), "child-keys-"+rand.Text())
	}
	var isCurrent bool
	if s.cache, isCurrent, err = openCache(cfg); err != nil {
		return nil, fmt.Errorf("opening the keys of child rows in %s: %w", cfg.Folder, err)
	}
	if isCurrent {
		err = s.cache.eachTable(s.applyTable)
	} else {
		err = s.journal.read(ctx, s.applyRecord)
	}
	if err != nil {
		return nil, errors.Join(err, s.cache.close(nil))
	}
	return s, nil
}

func (s *Store) applyRecord(data []byte) error {
	for in := connectapi.NewReader(data); in.Len() > 0; {
		op, serial, blob := in.Int(), uint32(in.Int()), in.Blob()
		t := s.bySerial[serial]
		switch {
		case in.Err() != nil:
			return in.Err()
		case op == saveTable:
			s.cache.saveTable(serial, blob)
			if err := s.applyTable(blob); err != nil {
				return err
			}
		case t == nil:
			return fmt.Errorf("table %d is not known", serial)
		case op == truncateTable:
			s.cache.truncate(t)
		default:
			s.cache.changeRow(t, decodeRow(nil, blob), op == putRow)
		}
	}
	return s.cache.err
}

func (s *Store) applyTable(encoded []byte) error {
	t := &Table{}
	if err := json.Unmarshal(encoded, t); err != nil {
		return err
	}

	if old := s.bySerial[t.Serial]; old != nil {
		delete(s.tables, old.ID)
	}
	s.register(t)
	return nil
}

func (s *Store) register(t *Table) {
	s.lastSerial, s.children = max(s.lastSerial, t.Serial), nil
	s.version++
	if len(t.Links) > 0 {
		s.tables[t.ID], s.bySerial[t.Serial] = t, t
		return
	}

	delete(s.tables, t.ID)
	delete(s.bySerial, t.Serial)
	s.cache.removeTable(t)
}

// Version returns a number that changes whenever a table does, apart from its rows.
func (s *Store) Version() int { return s.version }

// Save stores a changed table. It removes a table without links.
func (s *Store) Save(t *Table) {
	s.SaveLayout(t)
	s.register(t)
}

// SaveLayout is a cheaper Save for a table whose name and links have stayed.
func (s *Store) SaveLayout(t *Table) {
	encoded, _ := json.Marshal(t) // texts and numbers always can be
	s.journal.add(saveTable, t.Serial, encoded)
	s.cache.saveTable(t.Serial, encoded)
	s.version++
}

// Truncate removes all rows of a table.
func (s *Store) Truncate(t *Table) {
	s.journal.add(truncateTable, t.Serial, nil)
	s.cache.truncate(t)
}

// Change replaces a row of a table that has a layout. before is nil for an insert, and after is nil for a delete.
func (s *Store) Change(t *Table, before, after Row) {
	if before != nil {
		s.journal.addRow(deleteRow, t.Serial, before)
		s.cache.changeRow(t, before, false)
	}
	if after != nil {
		s.journal.addRow(putRow, t.Serial, after)
		s.cache.changeRow(t, after, true)
	}
}

// Spill adds a record to the topic if enough changes wait for one. It must be called often during a series of changes.
func (s *Store) Spill() error {
	s.journal.spill()
	return s.Err()
}

// Err returns the first error of the cache.
func (s *Store) Err() error {
	if s.cache.err != nil {
		return fmt.Errorf("keeping the keys of child rows in %s: %w", s.cache.folder, s.cache.err)
	}
	return nil
}

// Commit is called between two transactions. The next call of [Store.Checkpoint] moves the position there.
func (s *Store) Commit() { s.journal.commit() }

// HasUncommitted reports whether the store has changed since the last call of Commit.
func (s *Store) HasUncommitted() bool { return s.journal.hasUncommitted }

// Checkpoint adds a record with the committed changes to the topic, and moves the position after it.
func (s *Store) Checkpoint() { s.journal.checkpoint() }

// Compact begins a new chain with the present rows, if most of the journal is about rows that are gone. It is called
// between two transactions, and calls makeRoom after each record.
func (s *Store) Compact(makeRoom func() error) error {
	var rows int64
	for _, t := range s.tables {
		rows += cmp.Or(t.Layout, &Layout{}).Rows
	}
	if s.HasUncommitted() || !s.journal.isWasteful(rows) {
		return nil
	}

	return s.journal.rewrite(makeRoom, func(next func() error) error {
		for _, t := range s.Tables() {
			encoded, _ := json.Marshal(t)
			s.journal.add(saveTable, t.Serial, encoded)
			err := s.cache.eachRow(t, func(row Row) error {
				s.journal.addRow(putRow, t.Serial, row)
				return next()
			})
			if err := cmp.Or(err, next()); err != nil {
				return err
			}
		}
		return nil
	})
}

// Close closes the store. The next one can use its cache if the position has all changes.
func (s *Store) Close() error {
	s.journal.close()
	if s.isTemporary || s.journal.hasUncommitted || s.journal.hasCommitted || s.cache.err != nil {
		return s.cache.close(nil)
	}
	return s.cache.close(s.journal.position)
}

func appendRow(dst []byte, row Row) []byte {
	for _, text := range row {
		dst = connectapi.AppendBlob(dst, text)
	}
	return dst
}

// decodeRow appends the texts in some data to a row. They share its memory.
func decodeRow(row Row, data []byte) Row {
	for in := connectapi.NewReader(data); in.Len() > 0 && in.Err() == nil; {
		row = append(row, in.Blob())
	}
	return row
}
