package postgres

import (
	"context"
	"errors"
	"fmt"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connectors/postgres/internal/config"
	"github.com/penstockio/penstock/connectors/postgres/internal/offsets"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
	"github.com/penstockio/penstock/connectors/postgres/internal/slots"
)

const offsetFormAdvice = `An offset looks like {"lsn": 24023128}; SELECT '0/16E9058'::pg_lsn - '0/0' gives such a number`

// offsetsAt implements [connectapi.Source.OffsetsAt].
func offsetsAt(ctx context.Context, cfg Config, at time.Time) ([]connectapi.Position, error) {
	if !at.IsZero() {
		return nil, errors.New("a replication slot can't go back to a time, since the server removes what it has confirmed. " +
			"To send rows again, use penstock connector snapshot")
	}
	s, err := config.New(cfg.Raw)
	if err != nil {
		return nil, err
	}
	conn, err := s.Connect(ctx)
	if err != nil {
		return nil, err
	}
	defer conn.Close()

	o := offsets.Offset{Micros: time.Now().UnixMicro(), Extension: offsets.Extension{SnapshotState: cdc.NewSnapshotState()}}
	if o.Position, err = conn.LogEnd(); err != nil {
		return nil, err
	}
	return []connectapi.Position{{Partition: s.Partition(), Offset: o.Stored()}}, nil
}

// alterOffsets implements [connectapi.Source.AlterOffsets]. It only checks them, since the slot follows the offset.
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
	if !s.Streams {
		return fmt.Errorf("with snapshot.mode=%s no slot is read; set it to initial first", s.SnapshotMode)
	}

	o, err := offsets.DecodeStrictly(to.Offset)
	if err != nil {
		return fmt.Errorf("reading the offset: %w. %s", err, offsetFormAdvice)
	}
	if o.HasUnfinishedSnapshot {
		return nil // the task begins anew
	}

	conn, err := s.Connect(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	return checkAgainstSlot(s, conn, &o)
}

func checkAgainstSlot(s *config.Settings, conn *server.Conn, o *offsets.Offset) error {
	slot, err := conn.Slot(s.Slot)
	if err != nil {
		return err
	}

	switch {
	case slot == nil:
		return fmt.Errorf("slot %s does not exist on %s, so no offset can be read from. Check slot.name, or %s",
			s.Slot, conn.Address(), s.NewSnapshotAdvice())
	case slot.IsLost:
		return fmt.Errorf("%s. To go on, %s", slots.DescribeLoss(s.Slot, slot), s.NewSnapshotAdvice())
	case o.Position > slot.LogEnd:
		return fmt.Errorf("the offset is at %s (%d), but the server's WAL ends at %s (%d)",
			o.Position, int64(o.Position), slot.LogEnd, int64(slot.LogEnd))
	case o.Position < slot.Confirmed && !o.LacksCommit && !acceptsGapAfter(s, o):
		return fmt.Errorf("the offset is at %s (%d), but slot %s has nothing before %s (%d), and a slot can't go back. "+
			"To send rows again, use penstock connector snapshot",
			o.Position, int64(o.Position), s.Slot, slot.Confirmed, int64(slot.Confirmed))
	}
	return slots.CheckKind(s, slot)
}
