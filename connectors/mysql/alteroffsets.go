package mysql

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/mysql/internal/binlog"
	"github.com/penstockio/penstock/connectors/mysql/internal/config"
	"github.com/penstockio/penstock/connectors/mysql/internal/offsets"
	"github.com/penstockio/penstock/connectors/mysql/internal/server"
)

const offsetFormAdvice = `An offset looks like {"file": "binlog.000012", "pos": 4}`

// offsetsAt implements [connectapi.Source.OffsetsAt].
func offsetsAt(ctx context.Context, cfg Config, at time.Time) ([]connectapi.Position, error) {
	s, err := config.New(cfg.Raw)
	if err != nil {
		return nil, err
	}
	conn, err := server.Connect(ctx, &s.Connection)
	if err != nil {
		return nil, err
	}
	defer conn.Close()

	boundary, err := boundaryAtTimeOrEnd(ctx, conn, at)
	if err != nil {
		return nil, err
	}

	o := offsets.Offset{Seconds: cmp.Or(at, time.Now()).Unix(), Extension: offsets.Extension{SnapshotState: cdc.NewSnapshotState()}}
	if err := o.PlaceAt(boundary, conn); err != nil {
		return nil, err
	}
	return []connectapi.Position{{Partition: s.Partition(), Offset: o.Stored()}}, nil
}

func boundaryAtTimeOrEnd(ctx context.Context, conn *server.Conn, at time.Time) (server.Boundary, error) {
	if !at.IsZero() {
		return conn.BoundaryAtTime(ctx, at)
	}

	end, err := conn.LogEnd()
	if err != nil {
		return server.Boundary{}, err
	}
	return conn.BoundaryAt(ctx, end)
}

// alterOffsets implements [connectapi.Source.AlterOffsets]. The server stores no offsets, so it only checks them.
// Deleting needs no server, and is also allowed for the partition of an earlier topic.prefix.
func alterOffsets(ctx context.Context, cfg Config, to []connectapi.Position, _ bool) (bool, error) {
	for _, position := range to {
		if position.Offset == "" {
			continue
		}
		if err := checkNewOffset(ctx, cfg, position); err != nil {
			return false, err
		}
	}
	return true, nil
}

func checkNewOffset(ctx context.Context, cfg Config, to connectapi.Position) error {
	s, err := config.New(cfg.Raw)
	if err != nil {
		return err
	}
	if to.Partition != s.Partition() {
		return fmt.Errorf("it does not read the partition %s; use %s, which has its topic.prefix", to.Partition, s.Partition())
	}
	if s.SnapshotMode == "always" || !s.Streams {
		return fmt.Errorf("with snapshot.mode=%s the binlog is not read from an offset; set it to initial first", s.SnapshotMode)
	}

	fields, err := to.Offset.Fields()
	if err == nil {
		err = offsets.CheckFields(fields)
	}
	if err != nil {
		return fmt.Errorf("reading the offset: %w. %s", err, offsetFormAdvice)
	}

	conn, err := server.Connect(ctx, &s.Connection)
	if err != nil {
		return err
	}
	defer conn.Close()

	o, err := offsets.Decode(to.Offset, conn.ParseGTIDs)
	if err != nil {
		return fmt.Errorf("reading the offset: %w. %s%s", err, offsetFormAdvice, adviceForGTIDs(ctx, conn, &o))
	}
	if err := checkUnfinishedSnapshots(&o, fields); err != nil {
		return err
	}
	if err := checkAgainstLog(ctx, s, conn, &o); err != nil {
		return fmt.Errorf("%w%s", err, adviceForGTIDs(ctx, conn, &o))
	}
	return nil
}

// checkUnfinishedSnapshots refuses to take a snapshot to another position. Its jobs follow the renames in the log, and
// the rows that it has sent rely on the changes after them.
func checkUnfinishedSnapshots(o *offsets.Offset, fields relational.OffsetFields) error {
	hasJobs := fields["penstock_snapshot"] != nil || fields["penstock_incremental"] != nil
	if o.HasUnfinishedSnapshot || hasJobs && o.History == "" {
		return errors.New("the offset is in the middle of a snapshot, which cannot go on from another position. " +
			"Let it finish, or reset the offsets to begin it again. To give it up, send only file and pos, " +
			"and load the missing tables with `penstock connector snapshot`")
	}
	return nil
}

// checkAgainstLog returns an error unless all fields of an offset describe the same boundary of the server's log.
func checkAgainstLog(ctx context.Context, s *config.Settings, conn *server.Conn, o *offsets.Offset) error {
	boundary, err := requireBoundary(ctx, s, conn, o.Position)
	if err != nil {
		return err
	}

	if o.GTIDs != nil && (boundary.GTIDs == nil || !o.GTIDs.Equal(boundary.GTIDs)) {
		return fmt.Errorf("gtids is %q, but at %s the binlog has reached %q. To go by file and pos, leave gtids out",
			o.GTIDs, o.Position, boundary.GTIDs)
	}
	if o.Fingerprint.Start == 0 {
		return nil
	}

	if isFromSnapshot := o.Fingerprint.Start == binlog.FirstEvent; isFromSnapshot {
		fileStart := binlog.Position{File: o.Position.File, Pos: binlog.FirstEvent}
		if boundary, err = conn.BoundaryAt(ctx, fileStart); err != nil {
			return err
		}
	}
	if o.Fingerprint != boundary.Fingerprint {
		return fmt.Errorf("the field penstock does not describe %s: it was edited, or is from another log. "+
			"If the position is right, leave that field out", o.Position)
	}
	if o.Seconds != 0 && boundary.Seconds != 0 && o.Seconds != boundary.Seconds {
		return fmt.Errorf("a change of ts_sec has no effect; use `penstock connector offsets set %s --to TIME`", s.ConnectorName())
	}
	return nil
}

// requireBoundary returns the boundary at a position, or an error that names positions which would do.
func requireBoundary(ctx context.Context, s *config.Settings, conn *server.Conn, p binlog.Position) (b server.Boundary, err error) {
	files, err := conn.LogFiles()
	if err != nil {
		return b, err
	}

	i := slices.IndexFunc(files, func(end binlog.Position) bool { return end.File == p.File })
	if i < 0 {
		return b, fmt.Errorf("the file %q was purged or never existed. Choose one from %s to %s, "+
			"or reset the offsets for a new snapshot", p.File, files[0].File, files[len(files)-1].File)
	}
	if p.Pos > files[i].Pos {
		return b, fmt.Errorf("%s is beyond the end of the file, which is at %d. "+
			"For the end of the binlog, use `penstock connector offsets set %s --to latest`", p, files[i].Pos, s.ConnectorName())
	}

	b, err = conn.BoundaryAt(ctx, p)
	switch {
	case err != nil, p == b.Position, p == files[i]:
		return b, err
	case b.Next == nil:
		return b, fmt.Errorf("no transaction starts or ends at %s. Use pos %d", p, b.Position.Pos)
	case p.Pos == b.Next.BeginPos: // as in Debezium's offsets
		return b, nil
	}
	return b, fmt.Errorf("%s is inside a transaction. Use pos %d to read it, or pos %d to skip it",
		p, b.Next.Start.Pos, b.Next.End.Pos)
}

// adviceForGTIDs returns a sentence to append to an error, if the GTIDs of an offset lead to another position.
func adviceForGTIDs(ctx context.Context, conn *server.Conn, o *offsets.Offset) string {
	if o.GTIDs == nil {
		return ""
	}

	p, err := conn.PositionAfter(ctx, o.GTIDs)
	if err != nil || p == o.Position {
		return ""
	}
	return fmt.Sprintf(`. To go by gtids, send {"file": %q, "pos": %d}`, p.File, p.Pos)
}
