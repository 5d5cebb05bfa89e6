package postgres

import (
	"cmp"

	"github.com/penstockio/penstock/connectors/postgres/internal/pgoutput"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
)

// replay is the start of a stream whose slot is behind the offset. That is normal after a restart or a crash. But a server
// that was restored from a copy of its disk looks the same, and has another log at those positions. So the stream begins
// earlier: the last transaction that was sent must come again, and no other change may follow before the offset. Until
// then nothing is confirmed.
type replay struct {
	isRunning bool
	expected  pgoutput.Transaction // zero once it has come, or if the slot no longer has it
}

// planReplay returns where the stream starts.
func (s *stream) planReplay(slot *server.Slot) pgoutput.LSN {
	o := &s.offset
	if o.QuietFrom == 0 || s.settings.OnMismatch == "trust_slot" {
		o.ForgetLast()
	}
	if s.hasDetachingPartitions() { // an old change of one would make the server take it for a partition again
		o.ForgetLast()
	}

	if o.Last.Commit >= slot.Confirmed {
		s.replay.expected = o.Last
	}
	start := cmp.Or(s.replay.expected.Commit, max(o.QuietFrom, slot.Confirmed))
	s.replay.isRunning = start < o.Position
	return min(start, o.Position)
}

// checkReplay looks at a message that is not within a transaction.
func (s *stream) checkReplay(m *pgoutput.Message) error {
	r, position := &s.replay, m.LSN
	switch m.Kind {
	case pgoutput.Nothing:
		return nil
	case pgoutput.Begin:
		position = m.Transaction.Commit
	}

	switch {
	case m.Kind == pgoutput.Begin && m.Transaction == r.expected:
		r.expected = pgoutput.Transaction{}
	case r.expected.Commit != 0 && (m.Kind == pgoutput.Begin || position > r.expected.Commit):
		return s.logDiffers("does not have the last transaction that was sent", r.expected)
	case position >= s.offset.Position:
		r.isRunning = false
		s.acks.Allow(s.offset.History)
	}
	return nil
}

// checkPartial makes sure that a transaction which was half sent is the next one to come. It looks at a message that is
// not within a transaction.
func (s *stream) checkPartial(m *pgoutput.Message) error {
	p := &s.offset.Partial
	if p.Commit == 0 || m.Kind == pgoutput.Nothing {
		return nil
	}

	expected := pgoutput.Transaction{XID: p.XID, Commit: p.Commit, Micros: p.Micros}
	isMissing := m.LSN > expected.Commit
	if m.Kind == pgoutput.Begin {
		isMissing = m.Transaction.Commit >= s.offset.Position && m.Transaction != expected
	}
	if isMissing {
		return s.logDiffers("does not have the transaction of which a part was sent", expected)
	}
	return nil
}

func (s *stream) logDiffers(how string, tx pgoutput.Transaction) error {
	return replacedLog(s.settings, "the WAL of the server at %s %s (%d at %s). The server was restored from a backup, so consumers "+
		"have other rows than it has", s.conn.Address(), how, tx.XID, tx.Commit)
}
