package mysql

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/mysql/internal/config"
	"github.com/penstockio/penstock/connectors/mysql/internal/server"
	"github.com/penstockio/penstock/internal/pipeline/polling"
	"github.com/penstockio/penstock/internal/wait"
)

// snapshotPool is the [polling.Pool]. It begins a transaction in each of its connections, and keeps them all if a mark proves that
// their snapshots are equal (see [server.Conn.QuietMark]). On a busy server that fails, and it keeps one.
//
// A connection is lost if its read is cut off, as for an ALTER TABLE that waits. It can only be replaced while the mark holds.
type snapshotPool struct {
	ctx      context.Context
	settings *config.Settings
	size     int
	held     *heldLocks
	mark     string // empty if there is none

	// free has the connections that nobody has borrowed, and nil for each one that is lost.
	free chan *server.Conn

	mu       sync.Mutex
	observer *server.Conn // reads the mark. All other connections are aborted with it
}

var errSnapshotLost = errors.New("the copy has lost a connection with its snapshot, and the source was written since. Run the copy " +
	"again. With --consistent it outlasts an outage of a target, and with --no-snapshot it reads at different moments")

var errAfterSnapshot = errors.New("it was created, rebuilt or truncated after the copy had taken its snapshot. Run the copy again")

func openSnapshotPool(ctx context.Context, s *config.Settings, wanted int) (polling.Pool, error) {
	observer, err := server.Connect(ctx, &s.Connection)
	if err != nil {
		return nil, err
	}
	p := &snapshotPool{ctx: ctx, settings: s, observer: observer, held: &heldLocks{}}

	conns, err := p.connectAll(wanted)
	if err == nil {
		conns, err = p.freezeAll(conns)
	}
	if err != nil {
		observer.Close()
		return nil, fmt.Errorf("taking the snapshot of the copy: %w", err)
	}

	p.size, p.free = len(conns), make(chan *server.Conn, len(conns))
	for _, conn := range conns {
		p.free <- conn
	}
	if p.held.isNeeded() {
		go p.held.watch(ctx, observer)
	}
	return p, nil
}

func (p *snapshotPool) connect() (*server.Conn, error) {
	conn, err := p.observer.Another(p.ctx)
	if err != nil {
		return nil, err
	}
	if err := conn.Exec(slices.Concat(rangeSettings(), polledSettings(p.settings))...); err != nil {
		conn.Close()
		return nil, err
	}
	p.held.addConnection(conn)
	return conn, nil
}

// connectAll returns at least one connection. If the server allows fewer than are wanted, it leaves some for other work.
func (p *snapshotPool) connectAll(wanted int) ([]*server.Conn, error) {
	const spares = 2 // for the task, and for watching locks
	conns, failures := make([]*server.Conn, wanted), make([]error, wanted)
	var connecting sync.WaitGroup
	for i := range conns {
		connecting.Go(func() { conns[i], failures[i] = p.connect() })
	}
	connecting.Wait()

	switch conns = slices.DeleteFunc(conns, func(conn *server.Conn) bool { return conn == nil }); {
	case len(conns) == 0:
		return nil, failures[0]
	case len(conns) < wanted:
		return keepFirst(conns, max(len(conns)-spares, 1)), nil
	}
	return conns, nil
}

func keepFirst(conns []*server.Conn, count int) []*server.Conn {
	for _, conn := range conns[count:] {
		conn.Close()
	}
	return conns[:count]
}

// freezeAll returns those of some connections that it has given one snapshot.
func (p *snapshotPool) freezeAll(conns []*server.Conn) ([]*server.Conn, error) {
	const attempts, pause = 8, 5 * time.Millisecond
	for range attempts {
		mark, err := p.observer.QuietMark()
		if err != nil {
			return nil, err
		}

		if mark != "" {
			if isEqual, err := p.freezeAt(mark, conns...); isEqual || err != nil {
				p.mark = mark
				return conns, err
			}
		}
		wait.Sleep(p.ctx, pause)
	}
	return keepFirst(conns, 1), freeze(conns[0])
}

// freezeAt begins a snapshot in each connection, and reports whether those are the snapshot of a mark.
func (p *snapshotPool) freezeAt(mark string, conns ...*server.Conn) (bool, error) {
	failures := make([]error, len(conns))
	var freezing sync.WaitGroup
	for i, conn := range conns {
		freezing.Go(func() { failures[i] = freeze(conn) })
	}
	freezing.Wait()

	if err := errors.Join(failures...); err != nil {
		return false, err
	}
	return p.observer.IsAtMark(mark)
}

func freeze(conn *server.Conn) error {
	return conn.Exec("START TRANSACTION WITH CONSISTENT SNAPSHOT, READ ONLY", "SAVEPOINT no_tables")
}

// releaseTables gives up the metadata locks of a frozen connection. An ALTER TABLE that waits for them would make all writers wait.
func releaseTables(conn *server.Conn) error { return conn.Exec("ROLLBACK TO SAVEPOINT no_tables") }

func (p *snapshotPool) Size() int { return p.size }

func (p *snapshotPool) Borrow(ctx context.Context, status *cdc.Status) (_ polling.Session, err error) {
	var conn *server.Conn
	select {
	case conn = <-p.free:
	case <-ctx.Done():
		return nil, ctx.Err()
	}

	if conn == nil || conn.IsAborted() {
		if conn, err = p.replace(); err != nil {
			p.free <- nil
			return nil, &sourcedb.RangeError{Err: err}
		}
	}

	stop := context.AfterFunc(ctx, conn.Abort)
	session := &polledSession{rangeSession: newRangeSession(p.settings, conn, status), isFrozen: true, pool: p}
	session.release = func() {
		stop()
		p.takeBack(conn)
	}
	return session, nil
}

// borrowIdle returns a connection if one is free at once, and otherwise nil.
func (p *snapshotPool) borrowIdle() *server.Conn {
	select {
	case conn := <-p.free:
		if conn == nil {
			p.free <- nil
		}
		return conn
	default:
		return nil
	}
}

// replace returns a new connection with the pool's snapshot.
func (p *snapshotPool) replace() (*server.Conn, error) {
	p.mu.Lock()
	defer p.mu.Unlock()

	conn, err := p.connect()
	if err != nil {
		return nil, fmt.Errorf("the copy has lost its snapshot: %w. Run the copy again", err)
	}
	if isEqual, _ := p.freezeAt(p.mark, conn); !isEqual { // after an error nothing is proved either
		conn.Close()
		return nil, errSnapshotLost
	}
	return conn, nil
}

// takeBack keeps a connection if it still has its transaction, which only then has the savepoint.
func (p *snapshotPool) takeBack(conn *server.Conn) {
	if releaseTables(conn) != nil {
		conn.Abort()
		conn = nil
	}
	p.free <- conn
}

func (p *snapshotPool) Close() {
	for range p.size {
		if conn := p.borrowIdle(); conn != nil {
			conn.Close()
		}
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	p.observer.Close()
}
