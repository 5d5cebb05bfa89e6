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
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/postgres/internal/captures"
	"github.com/penstockio/penstock/connectors/postgres/internal/config"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
	"github.com/penstockio/penstock/connectors/postgres/internal/shapes"
	"github.com/penstockio/penstock/connectors/postgres/internal/versions"
	"github.com/penstockio/penstock/internal/wait"
)

// OpenScanner implements [connectapi.ScanOpener].
func (t *task) OpenScanner(ctx context.Context) (connectapi.Scanner, error) {
	return t.driver.OpenScanner(ctx)
}

// Dialect implements [sourcedb.DialectNamer].
func (*task) Dialect() string { return tablestream.PostgreSQL }

// tableRead reads a table beside the stream.
type tableRead struct {
	*tableScan
	request   sourcedb.TableRead
	invisible []uint32 // transactions that were streamed, and that queries may have yet to see
	earlier   []uint32 // see [task.earlierWritersOf]

	settings    *config.Settings
	factory     *captures.Factory
	publication *server.Publication // or nil
	version     sourcedb.Version
}

// PrepareRead implements [sourcedb.TableReader]. It sends no query, since the stream and all other reads would wait for that.
func (s *stream) PrepareRead(r sourcedb.TableRead) (sourcedb.ReadFunc, error) {
	table := s.coverage.Table(r.Number)
	if table == nil {
		return nil, tablescan.ErrChanged
	}

	read := tableRead{
		tableScan:   &tableScan{table: table, needsOriginals: r.NeedsOriginals},
		request:     r,
		settings:    s.settings,
		factory:     s.factory.Fork(),
		publication: s.coverage.PublicationOf(table, s.offset.Publications),
	}
	read.version, _ = s.replicas.Known(table.ID, table.OID)
	if r.NeedsStreamed {
		read.invisible = slices.Clone(s.incremental.streamed)
	}
	if r.NeedsUnstreamed {
		read.earlier = s.earlierWritersOf(table.OID)
	}

	first := s.conn
	return func(ctx context.Context, emit func(*sourcedb.Table, *sourcedb.Row) error) error {
		err := first.WithSibling(ctx, func(conn *server.Conn) error {
			read.conn = conn
			if err := read.awaitVisibility(ctx); err != nil {
				return err
			}
			if err := read.awaitEarlierWriters(ctx); err != nil {
				return err
			}
			if err := conn.InSnapshot(func(server.Visibility) error { return read.plan() }); err != nil {
				return err
			}
			return cdc.ReadChunks(ctx, read, r.ChunkRows, emit)
		})

		switch isDataException := strings.HasPrefix(server.Code(err), "22"); {
		case errors.Is(err, server.ErrTableChanged):
			return tablescan.ErrChanged
		case isDataException && read.job.Condition != "":
			return sourcedb.ErrLookupRefused
		}
		return err
	}, nil
}

// plan completes the scan with the columns and rows that the stream has of the table.
func (r tableRead) plan() error {
	request := r.request
	definitions, err := r.conn.Definitions(r.table.OID)
	d := definitions[r.table.OID]
	if d == nil {
		return cmp.Or(err, error(tablescan.ErrChanged))
	}
	d.ComputesGenerated = versions.NoteOf(r.version).ComputesGenerated

	shape := withJSONArrays(shapes.Shape{Relation: d.Relation(r.table, r.publication), Definition: d}, r.version)
	rules := r.settings.RulesFor(r.table.ID, shape.Names(), relational.Lineage{})
	if r.capture, err = r.factory.NewCapture(r.conn, shape, rules); err != nil {
		return err
	}
	r.capture.KeepsDimensions = true

	filter, err := r.conn.RowFilter(r.publication, r.table)
	if err != nil {
		return err
	}
	r.job = sourcedb.Job{Table: request.Table, TableNumber: request.Number, Condition: lookupCondition(request, d)}
	r.chunker, err = r.conn.NewChunker(r.table, d, d.Key, filter, r.job.Condition, rangeCondition(request))
	return err
}

func rangeCondition(r sourcedb.TableRead) string {
	return r.RangeCondition(tablestream.PostgreSQL, server.QuoteName)
}

// PrepareKeySearch implements [sourcedb.KeySearcher].
func (s *stream) PrepareKeySearch(r sourcedb.TableRead, n int) (func(context.Context) (sourcedb.Bound, error), error) {
	t := s.coverage.Table(r.Number)
	if t == nil {
		return nil, tablescan.ErrChanged
	}

	first := s.conn
	return func(ctx context.Context) (key sourcedb.Bound, err error) {
		err = first.WithSibling(ctx, func(conn *server.Conn) error {
			return conn.InSnapshot(func(server.Visibility) (err error) {
				key, err = searchKey(conn, t, r, n)
				return err
			})
		})
		if errors.Is(err, server.ErrTableChanged) {
			return nil, tablescan.ErrChanged
		}
		return key, err
	}, nil
}

// searchKey does the work of PrepareKeySearch within a transaction.
func searchKey(conn *server.Conn, t *server.Table, r sourcedb.TableRead, n int) (sourcedb.Bound, error) {
	definitions, err := conn.Definitions(t.OID)
	d := definitions[t.OID]
	switch {
	case d == nil:
		return nil, cmp.Or(err, error(tablescan.ErrChanged))
	case len(d.Key) == 0 || d.Columns[d.Key[0]].Name != r.RangeColumn || !d.Columns[d.Key[0]].CanBoundRanges():
		return nil, sourcedb.ErrNoRanges
	}

	chunker, err := conn.NewChunker(t, d, d.Key[:1], rangeCondition(r))
	if err == nil {
		err = chunker.Hold(conn, []string{r.RangeColumn})
	}
	if err == nil {
		err = conn.PreferKeyOrder()
	}
	switch {
	case err != nil:
		return nil, err
	case n == 0:
		return chunker.HighestKey(conn)
	}
	return chunker.NextBoundAmongMatches(conn, server.Range{}, n)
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

// awaitEarlierWriters returns when none of the earlier transactions still writes the table. A standby can't tell which tables they
// write, so it waits for all of them.
func (r tableRead) awaitEarlierWriters(ctx context.Context) error {
	const patience = time.Minute
	for started := time.Now(); len(r.earlier) > 0; {
		seen, err := r.conn.Visibility()
		if err != nil {
			return err
		}
		r.earlier = slices.DeleteFunc(r.earlier, seen.Has)

		if len(r.earlier) > 0 && !r.conn.IsStandby {
			writers, err := r.conn.WritersOf(r.table)
			if err != nil {
				return err
			}
			r.earlier = slices.DeleteFunc(r.earlier, func(xid uint32) bool { return !slices.Contains(writers, xid) })
		}

		switch {
		case len(r.earlier) == 0:
		case time.Since(started) > patience:
			return fmt.Errorf("waiting for the end of open transactions: %s", r.conn.DescribeTransaction(r.earlier[0]))
		case !wait.Sleep(ctx, 100*time.Millisecond):
			return ctx.Err()
		}
	}
	return nil
}

// NextBound makes a lookup one chunk, and also a narrow range.
func (r tableRead) NextBound(within sourcedb.Chunk, rows int) (bound sourcedb.Bound, err error) {
	if r.job.Condition != "" || r.request.IsOneChunk(r.chunker.KeyNames()) {
		return nil, nil
	}

	nextBound := r.chunker.NextBound
	if rangeCondition(r.request) != "" && r.chunker.HasKey() {
		nextBound = r.chunker.NextBoundAmongMatches
	}
	err = r.holding(func() (err error) {
		bound, err = nextBound(r.conn, server.Range{After: within.After, Last: within.Last}, rows)
		return err
	})
	return bound, err
}

// Read reads each chunk in a transaction of its own, so that it holds up neither VACUUM nor ALTER TABLE for long.
func (r tableRead) Read(_ context.Context, c sourcedb.Chunk, emit func(*sourcedb.Table, *sourcedb.Row) error) error {
	return r.holding(func() error { return r.selectRows(r.conn, c, emit, r.conn.Abort) })
}

func (r tableRead) holding(read func() error) error {
	return r.conn.InSnapshot(func(server.Visibility) error {
		if err := r.chunker.Hold(r.conn, r.capture.Names()); err != nil {
			return err
		}
		if rangeCondition(r.request) != "" { // without statistics, as after pg_upgrade, each range might read all pages
			if err := r.conn.PreferKeyOrder(); err != nil {
				return err
			}
		}
		return read()
	})
}

// lookupCondition returns the condition for the rows that a read needs, or "" if it has to read all.
func lookupCondition(r sourcedb.TableRead, d *server.Definition) string {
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
