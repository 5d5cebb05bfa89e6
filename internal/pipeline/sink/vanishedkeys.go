package sink

import (
	"context"
	"encoding/gob"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strconv"

	"github.com/cespare/xxhash/v2"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

const (
	bucketCount = 256
	chunkRows   = 1024 // how many rows a bucket keeps in memory
)

// survivesScan reports whether a key of a type is written again exactly from the text that a scan has for it.
func survivesScan(t *table.Type) bool {
	exact := []table.Kind{table.Bool, table.String, table.Enum, table.UUID, table.Bytes}
	return t.Kind.IsInteger() || t.Kind.HasDate() || t.Kind == table.Decimal && t.HasScale || slices.Contains(exact, t.Kind)
}

// vanishedKeySearch finds the keys that a history shows as present, although the resync of their scope has not brought them.
// It must be closed.
//
// Such a key's last row is older than the load, follows the last truncation, and is no delete. A scan returns the rows in any
// order, and there may be billions. So the rows go into buckets by the hashes of their keys. The buckets wait in a temporary
// file, and one at a time is read into memory.
type vanishedKeySearch struct {
	Table      *replica.Table
	Definition *tablestream.Definition
	Scope      *replica.Scope

	LoadedAfter int64 // the last _row_number before the load
	LastID      int64 // later rows are left from an interrupted write, and will be overwritten

	truncatedAt int64
	buckets     [bucketCount]eventBucket
	file        *os.File // with the chunks of all buckets; nil until one is full
	size        int64
}

// historyEvent is a row of the history.
type historyEvent struct {
	Key      tablescan.Tuple
	ID       int64
	IsDelete bool
}

type eventBucket struct {
	events []historyEvent
	chunks []*io.SectionReader
}

// Scan reads the rows in the scope.
func (s *vanishedKeySearch) Scan(ctx context.Context, target replica.ScopeScanner) error {
	const idAt, opAt = 0, 1
	read := []replica.Column{idAt: *s.Table.ColumnWith(replica.RoleID), opAt: *s.Table.ColumnWith(replica.RoleOp)}
	var keyAt []int
	for _, i := range s.Definition.Key {
		keyAt, read = append(keyAt, len(read)), append(read, s.Table.Columns[i])
	}

	return target.ScanScope(ctx, s.Table, read, s.Scope, func(row *tablescan.Row) error {
		id, err := strconv.ParseInt(string(row.Text(idAt)), 10, 64)
		if err != nil || id > s.LastID {
			return err
		}
		if string(row.Text(opAt)) == "t" {
			s.truncatedAt = max(s.truncatedAt, id)
			return nil
		}

		for i, column := range s.Definition.Key {
			if !s.Scope.HasText(column, row.Text(keyAt[i])) {
				return nil
			}
		}
		return s.add(historyEvent{tablescan.Tuple(row.AppendKey(nil, keyAt)), id, string(row.Text(opAt)) == "d"})
	})
}

func (s *vanishedKeySearch) add(e historyEvent) (err error) {
	b := &s.buckets[xxhash.Sum64String(string(e.Key))%bucketCount]
	if b.events = append(b.events, e); len(b.events) < chunkRows {
		return nil
	}

	if s.file == nil {
		if s.file, err = os.CreateTemp("", "penstock-keys-"); err != nil {
			return fmt.Errorf("making a file for its keys: %w. Set TMPDIR to a folder that can be written", err)
		}
		os.Remove(s.file.Name())
	}
	if err := gob.NewEncoder(s.file).Encode(b.events); err != nil {
		return fmt.Errorf("writing its keys to a temporary file: %w", err)
	}

	start := s.size
	s.size, err = s.file.Seek(0, io.SeekCurrent)
	b.events, b.chunks = b.events[:0], append(b.chunks, io.NewSectionReader(s.file, start, s.size-start))
	return err
}

// EachKey passes on the vanished keys, as encoded structs. Their order is the same for the same history.
func (s *vanishedKeySearch) EachKey(emit func(key []byte) error) error {
	for i := range s.buckets {
		last, err := s.buckets[i].lastEvents()
		if err != nil {
			return fmt.Errorf("reading its keys from a temporary file: %w", err)
		}
		maps.DeleteFunc(last, func(_ tablescan.Tuple, e historyEvent) bool {
			return e.IsDelete || e.ID < s.truncatedAt || e.ID > s.LoadedAfter
		})

		for _, tuple := range slices.Sorted(maps.Keys(last)) {
			key, isValid := tablescan.EncodeKey(s.Definition, tuple)
			if !isValid {
				return fmt.Errorf("%w: one of its keys can't be written again", replica.ErrNeedsLoad)
			}
			if err := emit(key); err != nil {
				return err
			}
		}
	}
	return nil
}

func (b *eventBucket) lastEvents() (map[tablescan.Tuple]historyEvent, error) {
	last := map[tablescan.Tuple]historyEvent{}
	take := func(events []historyEvent) {
		for _, e := range events {
			if e.ID > last[e.Key].ID {
				last[e.Key] = e
			}
		}
	}

	take(b.events)
	for _, chunk := range b.chunks {
		var events []historyEvent
		if err := gob.NewDecoder(chunk).Decode(&events); err != nil {
			return nil, err
		}
		take(events)
	}
	return last, nil
}

// Close removes the temporary file.
func (s *vanishedKeySearch) Close() {
	if s.file != nil {
		s.file.Close()
	}
}
