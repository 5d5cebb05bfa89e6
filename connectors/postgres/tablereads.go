package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
	"github.com/penstockio/penstock/internal/wait"
)

// OpenScanner implements [connectapi.ScanOpener].
func (t *task) OpenScanner(ctx context.Context) (connectapi.Scanner, error) {
	return t.driver.OpenScanner(ctx)
}

// Dialect implements [cdc.DialectNamer].
func (*task) Dialect() string { return tablestream.PostgreSQL }

// tableRead reads a table beside the stream.
type tableRead struct {
	*tableScan
	invisible []uint32 // transactions that were streamed, and that queries have yet to see
}

// PrepareRead implements [cdc.TableReader].
func (s *stream) PrepareRead(r cdc.TableRead) (cdc.ReadFunc, error) {
	if s.coverage.Table(r.Number) == nil {
		return nil, tablescan.ErrChanged
	}

	var read tableRead
	err := s.conn.InSnapshot(func(seen server.Visibility) error {
		if s.incremental.streamed = slices.DeleteFunc(s.incremental.streamed, seen.Has); r.NeedsStreamed {
			read.invisible = slices.Clone(s.incremental.streamed)
		}
		definitions, err := s.conn.Definitions(r.Number)
		if definitions[r.Number] == nil {
			return cmp.Or(err, error(tablescan.ErrChanged))
		}

		job := cdc.Job{Table: r.Table, TableNumber: r.Number, Condition: lookupCondition(r, definitions[r.Number])}
		read.tableScan, err = s.planTable(s.conn, job, definitions[r.Number])
		return err
	})
	if err != nil {
		return nil, err
	}

	first := s.conn
	read.needsOriginals, read.capture.KeepsDimensions = r.NeedsOriginals, true
	return func(ctx context.Context, emit func(*cdc.Table, *cdc.Row) error) error {
		err := first.WithSibling(ctx, func(conn *server.Conn) error {
			read.conn = conn
			if err := read.awaitVisibility(ctx); err != nil {
				return err
			}
			return cdc.ReadChunks(ctx, read, r.ChunkRows, emit)
		})

		switch isDataException := strings.HasPrefix(server.Code(err), "22"); {
		case errors.Is(err, server.ErrTableChanged):
			return tablescan.ErrChanged
		case isDataException && read.job.Condition != "":
			return cdc.ErrLookupRefused
		}
		return err
	}, nil
}

func (r tableRead) awaitVisibility(ctx context.Context) error {
	const patience = time.Minute
	for started := time.Now(); len(r.invisible) > 0; {
		seen, err := r.conn.Visibility()
		switch r.invisible = slices.DeleteFunc(r.invisible, seen.Has); {
		case err != nil, len(r.invisible) == 0:
			return err
		case time.Since(started) > patience:
			return fmt.Errorf("transaction %d is logged but not yet visible. Check the synchronous standbys", r.invisible[0])
		case !wait.Sleep(ctx, 10*time.Millisecond):
			return ctx.Err()
		}
	}
	return nil
}

// NextBound makes a lookup one chunk.
func (r tableRead) NextBound(within cdc.Chunk, rows int) (bound cdc.Bound, err error) {
	if r.job.Condition != "" {
		return nil, nil
	}
	err = r.holding(func() (err error) {
		bound, err = r.tableScan.NextBound(within, rows)
		return err
	})
	return bound, err
}

// Read reads each chunk in a transaction of its own, so that it holds up neither VACUUM nor ALTER TABLE for long.
func (r tableRead) Read(_ context.Context, c cdc.Chunk, emit func(*cdc.Table, *cdc.Row) error) error {
	return r.holding(func() error { return r.selectRows(r.conn, c, emit, r.conn.Abort) })
}

func (r tableRead) holding(read func() error) error {
	return r.conn.InSnapshot(func(server.Visibility) error {
		if err := r.chunker.Hold(r.conn, r.capture.Names()); err != nil {
			return err
		}
		return read()
	})
}

// lookupCondition returns the condition for the rows that a read needs, or "" if it has to read all.
func lookupCondition(r cdc.TableRead, d *server.Definition) string {
	find := func(name string) *server.Column {
		if i := slices.IndexFunc(d.Columns, func(c server.Column) bool { return c.Name == name }); i >= 0 {
			return &d.Columns[i]
		}
		return &server.Column{}
	}
	lookup, names := r.Lookup(func(name string, t *table.Type) bool { return find(name).CanBeFoundBy(t.Kind) })
	if lookup == nil {
		return ""
	}

	var columns []*server.Column
	for _, name := range names {
		columns = append(columns, find(name))
	}
	return server.OneOf(columns, lookup)
}
