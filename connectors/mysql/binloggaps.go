package mysql

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/penstockio/penstock/connectors/mysql/internal/binlog"
	"github.com/penstockio/penstock/connectors/mysql/internal/server"
)

// errDamaged makes the task connect again, because it may get past the damage.
var errDamaged = errors.New("a part of the binlog could not be read")

// handleDamage is called when the log after the offset cannot be read. It always returns an error.
//
// The log is first read a second time, since the network may be at fault. Then the offset moves to the next file, if
// the GTIDs show that no transaction is missing. Otherwise the log is lost.
func (t *task) handleDamage(ctx context.Context, cause error) error {
	readAgain := fmt.Errorf("%w: %s", errDamaged, cause.Error())
	if t.damagedAt != t.offset.Position {
		t.damagedAt = t.offset.Position
		return readAgain
	}

	files, err := t.conn.LogFiles()
	if err != nil {
		return err
	}
	lost := t.lostLog("a file of the binlog is damaged or was deleted (%v)", cause)
	next := slices.IndexFunc(files, func(end binlog.Position) bool {
		exists := end.Pos > 0
		return exists && t.conn.Order.IsBefore(t.offset.Position, binlog.Position{File: end.File})
	})
	if next < 0 {
		return lost
	}

	start, isComplete, err := t.hasReadAllBefore(ctx, files[next].File)
	if err != nil {
		return err
	}
	if !isComplete {
		return lost
	}

	t.log.Warn("a damaged part of the binlog is skipped, since the GTIDs show no transaction in it. Without sync_binlog=1, "+
		"a crash can keep committed changes out of the binlog", "from", t.offset.Position.String(), "to", start.Position.String())
	if err := t.offset.PlaceAt(start, t.conn); err != nil {
		return err
	}
	return readAgain
}

// checkGap is called when the server has left out the files before one. It returns an error unless they were empty.
func (t *task) checkGap(ctx context.Context, file string) error {
	_, isComplete, err := t.hasReadAllBefore(ctx, file)
	if err != nil || isComplete {
		return err
	}
	return t.lostLog(`a file is missing before %[1]s. If it had no changes, set the offset to {"file": %[1]q, "pos": 4}`, file)
}

// hasReadAllBefore returns the start of a file, and reports whether GTIDs prove that all before it was read.
func (t *task) hasReadAllBefore(ctx context.Context, file string) (start server.Boundary, _ bool, err error) {
	usesGTIDs, err := t.conn.UsesGTIDs()
	if err != nil || !usesGTIDs || t.offset.GTIDs == nil {
		return start, false, err
	}

	start, err = t.conn.BoundaryAt(ctx, binlog.Position{File: file, Pos: binlog.FirstEvent})
	switch {
	case server.IsDamage(err):
		return start, false, nil
	case err != nil || start.GTIDs == nil:
		return start, false, err
	case t.conn.Dialect.IsMariaDB: // its numbers may be out of order
		return start, t.offset.GTIDs.Equal(start.GTIDs), nil
	}
	return start, t.offset.GTIDs.Contain(start.GTIDs), nil
}
