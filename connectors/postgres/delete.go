package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/postgres/internal/config"
	"github.com/penstockio/penstock/connectors/postgres/internal/offsets"
	"github.com/penstockio/penstock/connectors/postgres/internal/publications"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
	"github.com/penstockio/penstock/connectors/postgres/internal/slots"
)

// deleteConnector implements [connectapi.Source.Delete]. It drops the slot and the publications that the connector has made.
func deleteConnector(ctx context.Context, cfg Config, committed []connectapi.Position) error {
	s, err := config.New(cfg.Raw)
	if err != nil {
		return err
	}
	if !s.DropsOnDelete {
		return nil
	}

	conn, err := s.Target.Connect(ctx)
	if err != nil {
		return slotLeftError(s, err)
	}
	defer conn.Close()

	c, err := publications.Survey(s, conn, nil)
	if err != nil {
		return slotLeftError(s, err)
	}
	slot, err := conn.Slot(s.Slot)
	switch {
	case err != nil:
		return slotLeftError(s, err)
	case slot == nil || slots.CheckKind(s, slot) != nil: // the connector has never used it
	case !hasMadeSlot(s, c, committed):
		return slotLeftError(s, errors.New("the connector has not made it"))
	default:
		if err := slots.Drop(ctx, s, conn); err != nil {
			return slotLeftError(s, err)
		}
	}
	return errors.Join(dropPublication(s, conn, c, c.Main), dropPublication(s, conn, c, c.Inserts))
}

func slotLeftError(s *config.Settings, reason error) error {
	return fmt.Errorf("slot %s was not dropped: %w. As long as it exists, the server at %s keeps its WAL for it, which fills the "+
		"disk. If nobody needs it, run %s there", s.Slot, reason, s.Target.Address(), server.DropSlotSQL(s.Slot))
}

// hasMadeSlot reports whether the connector has created its slot. The offset says so, unless none was stored, or the
// offsets were reset.
func hasMadeSlot(s *config.Settings, c *publications.Coverage, committed []connectapi.Position) bool {
	for _, position := range committed {
		if o, err := offsets.Decode(position.Offset); err == nil && o.MadeSlot == s.Slot {
			return true
		}
	}
	return s.IsSlotOfPrefix || c.Main != nil && c.Main.Comment == publications.CommentWithSlot(s)
}

// dropPublication drops a publication that a connector has made, unless another slot may need it. It may be nil.
func dropPublication(s *config.Settings, conn *server.Conn, c *publications.Coverage, p *server.Publication) error {
	if !publications.IsOurs(p) {
		return nil
	}
	statement := "DROP PUBLICATION IF EXISTS " + server.QuoteName(p.Name)

	readers, err := conn.PossibleReaders(p.Name, s.Slot)
	switch {
	case err == nil && readers != "":
		err = fmt.Errorf("it may be read through the slots %s", readers)
	case err == nil:
		err = conn.Exec(statement)
	}

	// The statement takes a lock for each member, and with default settings the server has room for only some thousand.
	if server.Code(err) == server.CodeOutOfMemory {
		removalErr := c.RemoveMembers(conn, p)
		if err = conn.Exec(statement); err != nil {
			return fmt.Errorf("publication %s was not dropped: %w. It keeps no log. If nobody needs it, remove a hundred tables "+
				"at a time with ALTER PUBLICATION ... DROP TABLE, and then run %s", p.Name, cmp.Or(removalErr, err), statement)
		}
	}
	if err != nil {
		return fmt.Errorf("publication %s was not dropped: %w. It keeps no log. If nobody needs it, run %s", p.Name, err, statement)
	}
	return nil
}
