package slots

import (
	"context"
	"fmt"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/postgres/internal/config"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
	"github.com/penstockio/penstock/internal/wait"
)

// CheckKind returns an error if the connector can't use a slot, whatever its position.
func CheckKind(s *config.Settings, slot *server.Slot) error {
	var problem string
	switch {
	case slot.Plugin == "":
		problem = "is a physical slot, which a standby or a backup uses"
	case slot.Database != s.Target.Database:
		problem = "belongs to the database " + slot.Database
	case slot.Plugin != "pgoutput":
		problem = "has the plugin " + slot.Plugin + ", but the connector reads pgoutput"
	case slot.IsTwoPhase:
		problem = "was made with two_phase, so it sends transactions before they commit"
	case slot.IsTemporary && !slot.IsSynced:
		problem = "is a temporary slot of another session"
	default:
		return nil
	}

	return connectapi.ConfigError("slot.name", fmt.Errorf("slot %s %s. Choose another slot.name, or if nobody needs it, run %s",
		s.Slot, problem, server.DropSlotSQL(s.Slot)))
}

// CheckHolder returns an error if a slot is in use.
func CheckHolder(s *config.Settings, slot *server.Slot) error {
	if slot.HolderPID == 0 {
		return nil
	}

	other, isPenstock := strings.CutPrefix(slot.HolderApplication, server.ApplicationPrefix)
	if isPenstock && slot.HolderApplication != s.Target.Application {
		return connectapi.ConfigError("slot.name", fmt.Errorf("the connector %s reads slot %s. Each connector needs a slot of its "+
			"own: choose another slot.name, or stop the other connector", other, s.Slot))
	}
	return fmt.Errorf("slot %s is in use by process %d (%s), so %w. If that is a session whose client is gone, end it with "+
		"SELECT pg_terminate_backend(%[2]d)", s.Slot, slot.HolderPID, slot.HolderApplication, server.ErrNotYet)
}

// Await returns the connector's slot, or nil if there is none. It gives the last session a moment to release it.
func Await(ctx context.Context, s *config.Settings, conn *server.Conn) (*server.Slot, error) {
	const patience = 2 * time.Second

	for started := time.Now(); ; {
		slot, err := conn.Slot(s.Slot)
		if slot == nil {
			return nil, err
		}
		if err := CheckKind(s, slot); err != nil {
			return nil, err
		}
		if slot.IsSynced && conn.IsStandby {
			return nil, fmt.Errorf("slot %s on %s is a copy that can be read once that standby is promoted, so %w",
				s.Slot, conn.Address(), server.ErrNotYet)
		}

		if err = CheckHolder(s, slot); err == nil {
			return slot, nil
		}
		if time.Since(started) > patience || !wait.Sleep(ctx, 20*time.Millisecond) {
			return nil, err
		}
	}
}

// DescribeLoss returns the reason why the server has invalidated a slot, with the setting that prevents it.
func DescribeLoss(name string, slot *server.Slot) string {
	cause := "it kept more log than max_slot_wal_keep_size allows; raise that"
	switch slot.LostReason {
	case "rows_removed":
		cause = "the primary has removed rows that it needed; set hot_standby_feedback=on and primary_slot_name on the standby"
	case "wal_level_insufficient":
		cause = "the primary ran without wal_level=logical; set that"
	case "idle_timeout":
		cause = "it was not read for longer than idle_replication_slot_timeout; raise that"
	}
	if slot.LostReason != "" {
		cause += " (" + slot.LostReason + ")"
	}
	return "the server has invalidated slot " + name + ": " + cause
}

// Drop drops the connector's slot, if it exists.
func Drop(ctx context.Context, s *config.Settings, conn *server.Conn) error {
	slot, err := Await(ctx, s, conn)
	if slot == nil {
		return err
	}
	return conn.DropSlot(s.Slot)
}
