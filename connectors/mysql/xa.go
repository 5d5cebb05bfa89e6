package mysql

import (
	"context"
	"slices"

	"github.com/penstockio/penstock/connectors/mysql/internal/binlog"
)

const (
	maxPreparedBytes = 16 << 20
	maxPrepared      = 10_000
)

// preparedTransactions remembers the XA transactions that wait for their decision. It is only a cache: one that is
// missing, such as after a restart or a snapshot, is looked for in the log. So the offset never waits for a decision.
type preparedTransactions struct {
	byXID map[string]*binlog.Transaction
	bytes int
}

func (p *preparedTransactions) add(t *binlog.Transaction) {
	if p.byXID == nil {
		p.byXID = map[string]*binlog.Transaction{}
	}

	p.take(t.XID)
	if len(p.byXID) >= maxPrepared {
		return
	}

	kept := t.Copy(maxPreparedBytes - p.bytes)
	p.byXID[t.XID] = kept
	p.bytes += kept.MemorySize()
}

// take removes a transaction and returns it, or nil.
func (p *preparedTransactions) take(xid string) *binlog.Transaction {
	t := p.byXID[xid]
	if t != nil {
		delete(p.byXID, xid)
		p.bytes -= t.MemorySize()
	}
	return t
}

// findPrepared returns the rows that an XA COMMIT commits, or nil if they are not in the log. It searches the files from
// the commit backwards.
//
// MariaDB logs a decision before it carries it out. After a crash in between, the transaction is still prepared, and is
// decided a second time, in a later file. If the first decision was a commit, too, findPrepared returns that.
func (s *stream) findPrepared(ctx context.Context, commit *binlog.Transaction) (*binlog.Transaction, error) {
	if t := s.prepared.take(commit.XID); t != nil {
		return t, nil
	}

	defer s.status.ShowWork("searching the binlog for the rows of XA transaction " + commit.XID)()
	files, err := s.conn.LogFiles()
	if err != nil {
		return nil, err
	}

	for _, end := range slices.Backward(files) {
		start := binlog.Position{File: end.File, Pos: binlog.FirstEvent}
		if s.conn.Order.IsBefore(commit.Start, end) {
			end = commit.Start
		}

		var last *binlog.Transaction // an XID may be used again
		err := s.conn.ScanLog(ctx, start, end, func(t *binlog.Transaction) {
			mayBeUndone := t.Outcome == binlog.XARolledBack && t.Start.File != commit.Start.File
			if t.XID == commit.XID && !mayBeUndone {
				last = t.Copy(maxPreparedBytes)
			}
		})
		switch {
		case err != nil:
			return nil, err
		case last == nil:
		case last.Outcome == binlog.XAPrepared, last.Outcome == binlog.XACommitted && last.Start.File != commit.Start.File:
			return last, nil
		default:
			return nil, nil
		}
	}
	return nil, nil
}
