package postgres

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/postgres/internal/captures"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
	"github.com/penstockio/penstock/internal/wait"
)

// tableScan is the [sourcedb.Scan] for one definition of a table, within the transaction that a session is in.
type tableScan struct {
	conn      *server.Conn
	job       sourcedb.Job
	table     *server.Table
	capture   *captures.Capture
	chunker   *server.Chunker
	chunkRows int
	ownSelect string // the user's statement, whose result is one chunk

	needsOriginals bool // see sourcedb.TableRead

	// intercept, unless it is nil, gets the cells of each row first. A row that it takes is not encoded.
	intercept func(cells [][]byte) (isTaken bool, err error)
}

func (s *tableScan) NextBound(within sourcedb.Chunk, rows int) (sourcedb.Bound, error) {
	return s.chunker.NextBound(s.conn, server.Range{After: within.After, Last: within.Last}, rows)
}

func (s *tableScan) Read(_ context.Context, c sourcedb.Chunk, emit func(*sourcedb.Table, *sourcedb.Row) error) error {
	return s.selectRows(s.conn, c, emit, func() {})
}

// selectRows reads a chunk of a table that is held, so its columns have the types of the capture. If it can't use a row, it calls
// abort before the rest of the result is skipped.
func (s *tableScan) selectRows(conn *server.Conn, c sourcedb.Chunk, emit func(*sourcedb.Table, *sourcedb.Row) error, abort func()) error {
	query, names := s.ownSelect, s.capture.Names()

	var places []int
	findPlaces := func(selected []string) error {
		for _, name := range names {
			place := slices.Index(selected, name)
			if place < 0 && slices.Contains(s.capture.Events.KeyNames, name) {
				return fmt.Errorf("the SELECT lacks the column %s, which is part of the key", name)
			}
			if place < 0 {
				s.capture.ShowMissingColumn(name)
			}
			places = append(places, place)
		}
		return nil
	}
	var formats []int16
	if query == "" {
		query, formats = s.chunker.Query(names, server.Range{After: c.After, Last: c.Last, Kind: c.Kind}), s.capture.Formats()
	}

	if s.needsOriginals {
		formats = nil
	}

	var row sourcedb.Row
	readRow := func(cells [][]byte) error {
		if s.intercept != nil {
			if isTaken, err := s.intercept(cells); isTaken || err != nil {
				return err
			}
		}

		table, err := s.capture.ReadRow(&row, cells, places, formats != nil)
		if err == nil && s.needsOriginals {
			s.capture.AddAllOriginals(&row, cells, places)
		}
		if err == nil {
			err = emit(table, &row)
		}
		return err
	}

	return conn.SelectAnyText(query, formats, findPlaces, func(cells [][]byte) error {
		err := readRow(cells)
		if err != nil {
			abort()
		}
		return err
	})
}

// viewScan is the [sourcedb.Scan] that reads a table over the sessions of a view.
type viewScan struct {
	*tableScan
	task    *task
	readers []*server.Conn
}

// NextBound makes the chunk the rest of the table if the server can't tell its end. Its reader then finds out whether
// something is wrong with that.
func (s *viewScan) NextBound(within sourcedb.Chunk, rows int) (bound sourcedb.Bound, err error) {
	const attempts = 5
	if s.ownSelect != "" {
		return nil, nil
	}

	conn := s.task.conn
	for range attempts {
		err = conn.ReadBriefly(func() (err error) {
			bound, err = s.chunker.NextBound(conn, server.Range{After: within.After}, rows)
			return err
		})
		if server.Code(err) != server.CodeLockTimeout {
			break
		}
	}
	if err == nil || conn.IsBroken() {
		return bound, err
	}

	s.task.log.Warn("the rest of a table is read as one chunk", "table", s.job.Table.String(), "code", server.Code(err))
	return nil, nil
}

func (s *viewScan) Read(ctx context.Context, c sourcedb.Chunk, emit func(*sourcedb.Table, *sourcedb.Row) error) error {
	conn := s.readers[c.Reader]
	defer context.AfterFunc(ctx, conn.Abort)()

	err := s.hold(conn)
	if err == nil {
		err = s.selectRows(conn, c, emit, conn.Abort) // the rest of the result may be large
	}
	if err != nil {
		conn.Disconnect() // the view is only closed when the earlier rows have been taken, and its lock must not last until then
		return failure(s.task.settings, s.job, err)
	}

	// An ALTER TABLE that waits for the snapshot would make all writers wait, so the table is released after each chunk.
	return conn.ReleaseLocks()
}

// AwaitLockRequest implements [sourcedb.LockWatcher].
func (s *viewScan) AwaitLockRequest(ctx context.Context) error {
	if s.task.settings.LockingMode == "shared" { // the user wants the lock to be kept
		<-ctx.Done()
		return ctx.Err()
	}
	return awaitLockRequest(ctx, s.task.conn, s.table)
}

// awaitLockRequest returns nil when a session on the server of another one waits to alter a table.
func awaitLockRequest(ctx context.Context, other *server.Conn, table *server.Table) error {
	const interval = 100 * time.Millisecond
	for wait.Sleep(ctx, interval) {
		var isAwaited bool
		err := other.WithSibling(ctx, func(conn *server.Conn) (err error) { // the session outlasts the chunk
			isAwaited, err = conn.IsAwaited(table)
			return err
		})
		if isAwaited || err != nil {
			return err
		}
	}
	return ctx.Err()
}

// hold locks the table against changes of its definition. Except for a table stream, it waits as long as that takes, and
// says so.
func (s *viewScan) hold(conn *server.Conn) error {
	for hasWaited := false; ; hasWaited = true {
		err := s.chunker.Hold(conn, s.capture.Names())
		if server.Code(err) != server.CodeLockTimeout {
			if hasWaited {
				s.task.status.SetWaiting("")
			}
			return err
		}

		if err := conn.ReleaseLocks(); err != nil {
			return err
		}
		if s.task.replicas != nil { // all other tables are waiting too
			return fmt.Errorf("%s has locked it for longer than snapshot.lock.timeout.ms", conn.LockHolders(s.table))
		}
		s.task.status.SetWaiting(fmt.Sprintf("a lock that %s has on table %s", conn.LockHolders(s.table), s.job.Table))
	}
}

// holdUntilClosed locks the table in all sessions until the view is closed.
func (s *viewScan) holdUntilClosed(ctx context.Context) error {
	for _, conn := range s.readers {
		stopAborting := context.AfterFunc(ctx, conn.Abort)
		err := s.hold(conn)
		stopAborting()
		if err != nil {
			return failure(s.task.settings, s.job, err)
		}

		if err := conn.KeepLocks(); err != nil {
			return err
		}
	}
	return nil
}
