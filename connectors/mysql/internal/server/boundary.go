package server

import (
	"context"
	"fmt"
	"io"
	"sort"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/penstockio/penstock/connectors/mysql/internal/binlog"
)

// Boundary is a place between two transactions, from which the log can be followed.
type Boundary struct {
	Position    binlog.Position
	Fingerprint binlog.Fingerprint // of the event before it, or at the start of a file, of the first one
	GTIDs       mysql.GTIDSet      // all up to there
	Seconds     int64              // of the transaction that ends there; 0 if none does

	// Next is the transaction that starts there, without its events. It is nil if the search did not read one.
	Next *binlog.Transaction
}

// BoundaryAt returns the last boundary at or before a position of the log. It reads the file up to there.
func (c *Conn) BoundaryAt(ctx context.Context, p binlog.Position) (Boundary, error) {
	return c.findBoundary(ctx, p.File, func(step binlog.Step) bool { return c.Order.IsBefore(p, step.Resume) })
}

// BoundaryAtTime returns the boundary before the first transaction at or after a time, or else the end of the log.
func (c *Conn) BoundaryAtTime(ctx context.Context, at time.Time) (Boundary, error) {
	file, err := c.fileAtTime(ctx, at)
	if err != nil {
		return Boundary{}, err
	}

	return c.findBoundary(ctx, file, func(step binlog.Step) bool {
		return step.Transaction != nil && !step.Transaction.IsOlderThan(at)
	})
}

// findBoundary reads the log from the start of a file. It stops before the first step that is too far, or at the end.
func (c *Conn) findBoundary(ctx context.Context, file string, isTooFar func(binlog.Step) bool) (b Boundary, err error) {
	end, err := c.LogEnd()
	if err != nil {
		return b, err
	}
	parser, err := c.QueryParser()
	if err != nil {
		return b, err
	}

	b.Position = binlog.Position{File: file, Pos: binlog.FirstEvent}
	if !c.Dialect.IsMariaDB { // the GTIDs of a loaded dump are only among the purged ones
		if b.GTIDs, err = c.PurgedGTIDs(b.Position); err != nil {
			return b, err
		}
	}

	err = c.ReadLog(ctx, binlog.Request{From: b.Position}, func(r *binlog.Reader) (err error) {
		if b.Fingerprint, err = r.FirstFingerprint(); err != nil {
			return err
		}
		return b.advance(binlog.NewScanner(r, parser), end, isTooFar)
	})
	if err == io.EOF {
		err = fmt.Errorf("%w: the server has stopped sending", mysql.ErrBadConn)
	}
	if err != nil {
		return b, fmt.Errorf("searching the binlog after %s: %w", b.Position, err)
	}

	if c.Dialect.IsMariaDB {
		b.GTIDs, err = c.MariaDBGTIDsAt(b.Position)
	}
	return b, err
}

func (b *Boundary) advance(scanner *binlog.Scanner, end binlog.Position, isTooFar func(binlog.Step) bool) error {
	for !scanner.HasReached(end) {
		step, err := scanner.Next()
		if err == nil && step.EarlierGTIDs != nil && b.GTIDs != nil {
			err = b.GTIDs.Update(step.EarlierGTIDs.String())
		}
		if err != nil {
			return err
		}
		if step.Resume.File == "" {
			continue
		}

		t := step.Transaction
		if isTooFar(step) {
			if t != nil {
				b.Next = t.Copy(0)
			}
			return nil
		}

		b.Position, b.Fingerprint, b.Seconds = step.Resume, step.Fingerprint, 0
		if t != nil {
			b.Seconds = int64(t.Seconds)
			if !t.GTID.IsZero() {
				t.GTID.AddTo(b.GTIDs)
			}
		}
	}
	return nil
}

// fileAtTime returns the file that the server was writing just before a time.
func (c *Conn) fileAtTime(ctx context.Context, at time.Time) (string, error) {
	files, err := c.LogFiles()
	if err != nil {
		return "", err
	}
	oldest, err := c.creationTime(ctx, files[0].File)
	if err != nil {
		return "", err
	}
	if at.Before(oldest) {
		return "", fmt.Errorf("the binlog does not reach back to %s: its oldest file, %s, begins at %s. "+
			"Choose a later time, or reset the offsets for a new snapshot",
			at.UTC().Format(time.RFC3339), files[0].File, oldest.UTC().Format(time.RFC3339))
	}

	i := sort.Search(len(files)-1, func(i int) bool {
		var next time.Time
		if err == nil {
			next, err = c.creationTime(ctx, files[i+1].File)
		}
		return next.Unix() >= at.Unix()
	})
	return files[i].File, err
}

// creationTime returns the second in which a file of the log was begun.
func (c *Conn) creationTime(ctx context.Context, file string) (created time.Time, err error) {
	start := binlog.Position{File: file, Pos: binlog.FirstEvent}
	err = c.ReadLog(ctx, binlog.Request{From: start}, func(r *binlog.Reader) error {
		for {
			e, err := r.Next()
			if err != nil {
				return fmt.Errorf("reading the start of %s: %w", file, err)
			}
			if e.Type == replication.FORMAT_DESCRIPTION_EVENT {
				created = time.Unix(int64(e.Seconds), 0)
				return nil
			}
		}
	})
	return created, err
}

// PositionAfter returns where the first transaction starts that is not among some GTIDs, or else the end of the log.
func (c *Conn) PositionAfter(ctx context.Context, gtids mysql.GTIDSet) (binlog.Position, error) {
	position, err := c.LogEnd()
	if err != nil {
		return position, err
	}
	parser, err := c.QueryParser()
	if err != nil {
		return position, err
	}

	err = c.ReadLog(ctx, binlog.Request{After: gtids, Heartbeat: time.Second}, func(r *binlog.Reader) error {
		for scanner := binlog.NewScanner(r, parser); ; {
			step, err := scanner.Next()
			if err != nil {
				return err
			}
			if step.Transaction != nil {
				position = step.Transaction.Start
				return nil
			}
		}
	})
	if err == io.EOF { // which also comes from a server that is shutting down
		err = c.Exec("DO 1")
	}
	return position, err
}
