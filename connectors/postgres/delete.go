package postgres

import (
	"context"
	"errors"
	"fmt"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
)

// deleteConnector implements [connectapi.Source.Delete]. It drops the slot and the publications that the connector has made.
func deleteConnector(ctx context.Context, cfg Config, committed []connectapi.Position) error {
	s, err := newSettings(cfg)
	if err != nil {
		return err
	}
	if !s.DropsOnDelete {
		return nil
	}

	conn, err := s.target.Connect(ctx)
	if err != nil {
		return s.slotLeftError(err)
	}
	defer conn.Close()

	c, err := s.survey(conn, nil)
	if err != nil {
		return s.slotLeftError(err)
	}
	slot, err := conn.Slot(s.Slot)
	switch {
	case err != nil:
		return s.slotLeftError(err)
	case slot == nil || s.checkSlotKind(slot) != nil: // the connector has never used it
	case !s.hasMadeSlot(c, committed):
		return s.slotLeftError(errors.New("the connector has not made it"))
	default:
		if err := s.dropSlot(ctx, conn); err != nil {
			return s.slotLeftError(err)
		}
	}
	return errors.Join(s.dropPublication(conn, c.main), s.dropPublication(conn, c.inserts))
}

func (s *settings) slotLeftError(reason error) error {
	return fmt.Errorf("slot %s was not dropped: %w. As long as it exists, the server at %s keeps its log for it, which fills the "+
		"disk. If nobody needs it, run %s there", s.Slot, reason, s.target.Address(), server.DropSlotSQL(s.Slot))
}

// hasMadeSlot reports whether the connector has created its slot. The offset says so, unless none was stored, or the
// offsets were reset.
func (s *settings) hasMadeSlot(c *coverage, committed []connectapi.Position) bool {
	for _, position := range committed {
		if o, err := decodeOffset(position.Offset); err == nil && o.MadeSlot == s.Slot {
			return true
		}
	}
	return s.isSlotOfPrefix || c.main != nil && c.main.Comment == s.commentWithSlot()
}

func (s *settings) dropSlot(ctx context.Context, conn *server.Conn) error {
	slot, err := s.awaitSlot(ctx, conn)
	if slot == nil {
		return err
	}
	return conn.DropSlot(s.Slot)
}

// dropPublication drops a publication that a connector has made, unless another slot may need it. It may be nil.
func (s *settings) dropPublication(conn *server.Conn, p *server.Publication) error {
	if !isOurs(p) {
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
	if err != nil {
		return fmt.Errorf("publication %s was not dropped: %w. It keeps no log. If nobody needs it, run %s", p.Name, err, statement)
	}
	return nil
}
