package mysql

import (
	"context"
	"sync"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connectors/mysql/internal/binlog"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
	"github.com/penstockio/penstock/connectors/mysql/internal/server"
)

// viewGuard finds the tables that a view no longer shows as they were at its position. A transaction sees old rows,
// but in the table that has the name now. After gh-ost has swapped a table, that is a copy which was only half filled
// then. The server reports no error, and the definition may be the same, so only the log tells.
//
// It is safe for concurrent use.
type viewGuard struct {
	mu         sync.Mutex
	scanned    binlog.Position
	isReplaced map[schema.TableID]bool // has all tables of the snapshot
}

func newViewGuard(v *view, jobs cdc.Jobs) *viewGuard {
	g := &viewGuard{scanned: v.position, isReplaced: map[schema.TableID]bool{}}
	for _, job := range jobs {
		g.isReplaced[schema.FromCDC(job.Table)] = false
	}
	return g
}

// check returns errSchemaChanged if the view can't be used for a table. The connection must hold the table's metadata
// lock, so that all statements about the table are in the log.
func (g *viewGuard) check(ctx context.Context, conn *server.Conn, id schema.TableID) error {
	end, err := conn.LogEnd()
	if err != nil {
		return err
	}

	g.mu.Lock()
	defer g.mu.Unlock()
	if g.scanned.IsBefore(end) {
		if err := g.scanTo(ctx, conn, end); err != nil {
			return err
		}
	}

	if g.isReplaced[id] {
		return errSchemaChanged
	}
	return nil
}

func (g *viewGuard) scanTo(ctx context.Context, conn *server.Conn, end binlog.Position) error {
	changes, err := conn.ChangesBetween(ctx, g.scanned, end)

	// If a part of the log is lost, the stream reports that. A snapshot without a stream does not need that part.
	isLost := server.Code(err) == mysql.ER_MASTER_FATAL_ERROR_READING_BINLOG || server.IsDamage(err)
	if err != nil && !isLost {
		return err
	}

	for _, statement := range changes {
		for id := range g.isReplaced {
			if statement.MayReplaceRows(id) {
				g.isReplaced[id] = true
			}
		}
	}
	g.scanned = end
	return nil
}
