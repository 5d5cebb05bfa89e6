package mysql

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/mysql/internal/captures"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
	"github.com/penstockio/penstock/connectors/mysql/internal/server"
	"github.com/penstockio/penstock/connectors/mysql/internal/values"
)

// A group of small tables is read as ranges.go describes, but many tables share a transaction, and take their locks and check
// their definitions in one request. The rows still cost two round trips for each table, since only a prepared statement returns
// exact values. So a few connections share the group. A table that meets any obstacle is left to the usual readers.

const (
	maxGroupReaders    = 8
	minTablesPerReader = 12
	maxGroupedRows     = 4000 // of a table, whose estimate may be far too low

	// maxShareTime bounds how long an ALTER TABLE waits for a group, and with it the writers of its table.
	maxShareTime = 2 * time.Second
)

// groupedScan is the [sourcedb.Scan] of a table whose rows are in memory.
type groupedScan struct {
	capture *captures.Capture
	index   int             // in its group
	rows    *values.Fetched // nil until they are read
}

func (*groupedScan) NextBound(sourcedb.Chunk, int) (sourcedb.Bound, error) { return nil, nil }

func (g *groupedScan) Read(_ context.Context, _ sourcedb.Chunk, emit func(*sourcedb.Table, *sourcedb.Row) error) error {
	return g.capture.Values.ReadFetched(g.rows, func(row *sourcedb.Row) error { return emit(g.capture.Events, row) })
}

// ReadGroup implements [sourcedb.GroupReader].
func (s *rangeSession) ReadGroup(ctx context.Context, tables []sourcedb.RangeTable, isExact []bool) ([]sourcedb.Scan, sourcedb.Place, error) {
	wanted := make([]*captures.Capture, len(tables))
	for i, t := range tables {
		var definition *schema.Table
		if isExact[i] || t.IsJoined || json.Unmarshal(t.Details, &definition) != nil || definition == nil {
			continue
		}
		if err := s.awaitPlace(t.Place); err != nil {
			return nil, sourcedb.Place{}, err
		}
		if capture, err := s.captureOf(definition); err == nil {
			wanted[i] = capture
		}
	}

	scans := s.fetchGroup(wanted, s.withOwnConnections(ctx))
	end, err := s.logEnd()
	return scans, end, err
}

// FetchTables is ReadGroup for a copy.
func (s *polledSession) FetchTables(ctx context.Context, scans []sourcedb.Scan) ([]sourcedb.Scan, error) {
	wanted := make([]*captures.Capture, len(scans))
	for i, scan := range scans {
		if polled, isOpen := scan.(*polledScan); isOpen && (!s.isFrozen || s.pool != nil) {
			wanted[i] = polled.capture
		}
	}

	if s.pool == nil {
		return s.fetchGroup(wanted, s.withOwnConnections(ctx)), nil
	}
	for _, capture := range wanted {
		if capture != nil {
			s.pool.held.note(touchTableSQL(capture.Definition.ID))
		}
	}
	return s.fetchGroup(wanted, s.withPooledConnections()), nil
}

// connectionLender calls work with a connection that is within a transaction. It may be called concurrently.
type connectionLender func(work func(*server.Conn) error) error

// withOwnConnections begins a transaction for each share. Its snapshot begins with the first rows, and so is newer than all locks.
func (s *rangeSession) withOwnConnections(ctx context.Context) connectionLender {
	return func(work func(*server.Conn) error) error {
		conn, err := s.conn.Another(ctx)
		if err != nil {
			return err
		}
		defer conn.Close()

		if err := conn.Exec(append(rangeSettings(), "START TRANSACTION READ ONLY")...); err != nil {
			return err
		}
		defer time.AfterFunc(maxShareTime, conn.Abort).Stop()
		return work(conn)
	}
}

// withPooledConnections gives a share an idle connection of the pool, or else lets it wait for that of the session.
func (s *polledSession) withPooledConnections() connectionLender {
	var own sync.Mutex
	return func(work func(*server.Conn) error) error {
		if conn := s.pool.borrowIdle(); conn != nil {
			defer s.pool.takeBack(conn)
			return work(conn)
		}

		own.Lock()
		defer own.Unlock()
		return errors.Join(work(s.conn), s.End())
	}
}

// fetchGroup returns a scan or nil for each capture, which may be nil too.
func (s *rangeSession) fetchGroup(wanted []*captures.Capture, withConnection connectionLender) []sourcedb.Scan {
	var group []*groupedScan
	for i, capture := range wanted {
		if capture != nil && !capture.Values.HasComputedColumns() && s.settings.SnapshotChunkRows == 0 {
			group = append(group, &groupedScan{capture: capture, index: i})
		}
	}

	var fetchedBytes atomic.Int64
	reserve := func(bytes int) bool { return fetchedBytes.Add(int64(bytes)) <= cdc.ChunkBytes }

	var running sync.WaitGroup
	for share := range slices.Chunk(group, max(minTablesPerReader, (len(group)+maxGroupReaders-1)/maxGroupReaders)) {
		running.Go(func() { // a table meets its error again when it is read alone
			_ = withConnection(func(conn *server.Conn) error { return fetchShare(conn, share, reserve) })
		})
	}
	running.Wait()

	scans := make([]sourcedb.Scan, len(wanted))
	for _, g := range group {
		if g.rows != nil && g.rows.Len() <= maxGroupedRows {
			scans[g.index] = g
		}
	}
	return scans
}

// fetchShare reads some tables, and starts on no further one after maxShareTime.
func fetchShare(conn *server.Conn, share []*groupedScan, reserve func(int) bool) error {
	began := time.Now()
	ids := make([]schema.TableID, len(share))
	for i, g := range share {
		ids[i] = g.capture.Definition.ID
	}
	for i, id := range conn.EachTable(ids, touchTableSQL, server.DefinitionQuery) {
		if err := explainRead(conn, share[i].capture.Definition, conn.Exec(touchTableSQL(id))); err != nil {
			return err
		}
	}

	for i, g := range share {
		if time.Since(began) > maxShareTime {
			break
		}

		query := fmt.Sprintf("SELECT %s FROM %s LIMIT %d", g.capture.Values.SelectList(), server.QuoteTable(ids[i]), maxGroupedRows+1)
		rows, err := values.Fetch(conn.Client, query, reserve)
		if err != nil {
			return err
		}
		g.rows = rows
	}
	return nil
}
