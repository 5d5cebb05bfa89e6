package verify

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// A server may allow fewer connections than a scan has readers. A reader that can't connect therefore gives its keys back to the
// cutter and leaves the scan, and the other readers go on. The last reader is the table itself. It only reads when all others have
// left, so its errors are not caused by them, and end the scan. That is also how a scan notices an outage.
//
// A reader waits while its range is repaired or rechecked. So those requests can have the connection that it has just closed.

// refusedError is the error of a reader that has had no connection, and has given its keys back.
type refusedError struct{ error }

func (e refusedError) Unwrap() error { return e.error }

// openReaders adds the readers that the scan lacks, as far as they can be opened. Any lasting error shows when the table reads.
func (s *rangeScan) openReaders(ctx context.Context) {
	wanted := s.table.limiter.readers
	for s.cutter != nil && wanted > 1 && len(s.readers) < wanted {
		reader, err := s.table.openSibling(ctx)
		if err != nil {
			return
		}
		if s.piecesPerRange > 0 && reader.addTarget(ctx) != nil {
			reader.Close()
			return
		}
		s.readers = append(s.readers, reader)
	}
}

// withReaders calls read with all readers at once. If some are refused, it does so again with those that are left.
func (s *rangeScan) withReaders(ctx context.Context, read func(context.Context, *Table) error) error {
	for len(s.readers) > 0 {
		before := len(s.readers)
		s.readerCount.Store(int32(before))

		reading, ctx := errgroup.WithContext(ctx)
		for i, reader := range s.readers {
			reading.Go(func() error {
				err := read(ctx, reader)
				if _, isRefused := errors.AsType[refusedError](err); !isRefused {
					return err
				}
				reader.Close()
				s.readers[i] = nil
				s.readerCount.Add(-1)
				return nil
			})
		}

		err := reading.Wait()
		s.readers = slices.DeleteFunc(s.readers, func(reader *Table) bool { return reader == nil })
		if err != nil || len(s.readers) == before {
			return err
		}
	}

	s.readerCount.Store(1)
	return read(ctx, s.table)
}

// limited calls read with one reader's share of the rate, as soon as the limiter allows it.
func (s *rangeScan) limited(ctx context.Context, read func(rowsPerSecond int) error) error {
	return s.table.limiter.read(ctx, int(s.readerCount.Load()), read)
}

func (s *rangeScan) close() {
	for _, reader := range s.readers {
		reader.Close()
	}
}

// openSibling returns another session with the source, which makes the same texts. The caller closes it.
func (t *Table) openSibling(ctx context.Context) (*Table, error) {
	other := &Table{pipeline: t.pipeline, key: t.key}
	err := other.openSource(ctx)
	if err == nil && !isSameDefinition(t.Definition, other.Definition) {
		err = tablescan.ErrChanged
	}
	if err == nil {
		err = inSource(other.Source.Limit(ctx, t.limits))
	}
	if err != nil {
		other.Close()
		return nil, err
	}
	return other, nil
}

func isSameDefinition(a, b *tablestream.Definition) bool {
	first, firstErr := json.Marshal(a)
	second, secondErr := json.Marshal(b)
	return firstErr == nil && secondErr == nil && bytes.Equal(first, second)
}

// addTarget adds a session with the target to a sibling.
func (t *Table) addTarget(ctx context.Context) (err error) {
	if t.Target.Scanner, err = t.pipeline.OpenTarget(ctx, t.key.Target); err == nil {
		_, err = t.Target.OpenTarget(ctx, t.key.Topic, t.Definition)
	}
	return err
}
