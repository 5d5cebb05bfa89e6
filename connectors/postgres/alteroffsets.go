package postgres

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
)

const offsetFormAdvice = `An offset looks like {"lsn": 24023128}; SELECT '0/16E9058'::pg_lsn - '0/0' gives such a number`

// offsetsAt implements [connectapi.Source.OffsetsAt].
func offsetsAt(ctx context.Context, cfg Config, at time.Time) ([]connectapi.Position, error) {
	if !at.IsZero() {
		return nil, errors.New("a replication slot can't go back to a time, since the server removes what it has confirmed. " +
			"To send rows again, use penstock connector snapshot")
	}
	s, err := newSettings(cfg)
	if err != nil {
		return nil, err
	}
	conn, err := s.connect(ctx)
	if err != nil {
		return nil, err
	}
	defer conn.Close()

	o := offset{micros: time.Now().UnixMicro(), extension: extension{SnapshotState: cdc.NewSnapshotState()}}
	if o.position, err = conn.LogEnd(); err != nil {
		return nil, err
	}
	return []connectapi.Position{{Partition: s.Partition(), Offset: o.encode()}}, nil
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
	s, err := newSettings(cfg)
	if err != nil {
		return err
	}
	if to.Partition != s.Partition() {
		return fmt.Errorf("it does not read the partition %s; use %s, which has its topic.prefix", to.Partition, s.Partition())
	}
	if !s.Streams {
		return fmt.Errorf("with snapshot.mode=%s no slot is read; set it to initial first", s.SnapshotMode)
	}

	o, err := decodeNewOffset(to.Offset)
	if err != nil {
		return fmt.Errorf("reading the offset: %w. %s", err, offsetFormAdvice)
	}
	if o.hasUnfinishedSnapshot {
		return nil // the task begins anew
	}

	conn, err := s.connect(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	return s.checkAgainstSlot(conn, &o)
}

// decodeNewOffset also finds the mistakes that decodeOffset tolerates.
func decodeNewOffset(given connectapi.Offset) (offset, error) {
	var fields relational.OffsetFields
	fields, err := given.Fields()
	if err != nil {
		return offset{}, err
	}

	for _, name := range slices.Sorted(maps.Keys(fields)) {
		hasPrefix := func(prefix string) bool { return strings.HasPrefix(name, prefix) }
		switch name {
		case "messageType", "last_snapshot_record":
		case "lsn", "lsn_proc", "lsn_commit", "lsn_events_processed", "txId", "ts_usec", "xmin":
			if _, err := strconv.ParseInt(fields.Text(name), 10, 64); err != nil && fields[name] != nil {
				return offset{}, fmt.Errorf("%s is %q, but must be a whole number", name, fields.Text(name))
			}
		default:
			if !slices.ContainsFunc([]string{"penstock", "snapshot", "transaction_", "incremental_snapshot_"}, hasPrefix) {
				return offset{}, fmt.Errorf("the field %q is not known", name)
			}
		}
	}

	o, err := decodeOffset(given)
	if err == nil && fields["penstock"] != nil && o.Partial.XID == 0 && fields.Number("lsn") != int64(o.position) {
		return o, errors.New("lsn differs from lsn_commit, which is the one that counts; change both, or send only lsn")
	}
	return o, err
}

func (s *settings) checkAgainstSlot(conn *server.Conn, o *offset) error {
	slot, err := conn.Slot(s.Slot)
	if err != nil {
		return err
	}

	switch {
	case slot == nil:
		return fmt.Errorf("slot %s does not exist on %s, so no offset can be read from. Check slot.name, or %s",
			s.Slot, conn.Address(), s.NewSnapshotAdvice())
	case slot.IsLost:
		return fmt.Errorf("%s. To go on, %s", describeLoss(s.Slot, slot), s.NewSnapshotAdvice())
	case o.position > slot.LogEnd:
		return fmt.Errorf("the offset is at %s (%d), but the server's log ends at %s (%d)",
			o.position, int64(o.position), slot.LogEnd, int64(slot.LogEnd))
	case o.position < slot.Confirmed && !o.lacksCommit && !s.acceptsGapAfter(o):
		return fmt.Errorf("the offset is at %s (%d), but slot %s has nothing before %s (%d), and a slot can't go back. "+
			"To send rows again, use penstock connector snapshot", o.position, int64(o.position), s.Slot, slot.Confirmed, int64(slot.Confirmed))
	}
	return s.checkSlotKind(slot)
}
