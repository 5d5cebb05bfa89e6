package mqtt

import (
	"errors"
	"net"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/penstockio/penstock/broker/internal/mqtt/packet"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/wait"
)

// sending is the part of a connection that its sender uses. The server's lock guards it.
type sending struct {
	isAccepted    bool // CONNACK has been sent
	isSubscribing bool // messages wait for a SUBACK
	isRunning     bool // there is a sender
	isBroken      bool // a write has failed, perhaps within a packet
	hasStopped    bool
	sender        sync.WaitGroup

	control        []byte   // acknowledgements that are to be sent
	controlTaken   latch    // for a reader that waits; nil: none does
	releases       []uint16 // for which PUBREL is to be sent, once the session's progress is durable
	unacknowledged int      // the client's messages of QoS 1

	completing map[uint16]struct{} // the identifiers that the client has released, until PUBCOMP is queued

	waitsForRoom, hasWaitedForRoom bool // see turn.isWorthReading

	since      int64 // the number of the last message before it has connected
	window     int   // how many messages may be in flight to the client
	maxPacket  int
	maxAliases int
	ownAliases map[string]uint32
	aliasBytes int64 // of those of the client
	nextFeed   int
}

const (
	// turnBytes is about how much is sent with one write.
	turnBytes = 64 << 10

	// maxControlBytes is how much may wait for a client before nothing more is read from it.
	maxControlBytes = 16 << 10
)

var writeBuffers = sync.Pool{New: func() any { return new([2 * turnBytes]byte) }}

// kick makes sure that the sender looks for something to send. The caller holds the server's lock.
func (c *conn) kick() {
	if !c.isRunning && c.isAccepted && !c.hasStopped {
		c.isRunning = true
		c.sender.Go(c.send)
	}
}

func (c *conn) beginSending() {
	s := c.server
	s.mu.Lock()
	defer s.mu.Unlock()

	if c.isAccepted = true; len(c.session.all)+len(c.session.flights) > 0 {
		c.kick()
	}
}

func (c *conn) stopSending() {
	c.server.mu.Lock()
	c.hasStopped = true
	c.server.mu.Unlock()
	c.sender.Wait()
}

// sendControl queues the packet that a function appends. That is called with the server's lock.
func (c *conn) sendControl(appendPacket func([]byte) []byte) {
	c.server.mu.Lock()
	defer c.server.mu.Unlock()
	c.control = appendPacket(c.control)
	c.kick()
}

// awaitSender waits while the client does not read its acknowledgements. It reports false if the connection ends first.
func (c *conn) awaitSender() bool {
	c.server.mu.Lock()
	var taken latch
	if len(c.control) > maxControlBytes {
		taken = make(latch)
		c.controlTaken = taken
	}
	c.server.mu.Unlock()
	return taken == nil || await(taken, c.ended)
}

// send takes turns until there is nothing to send.
func (c *conn) send() {
	s, t := c.server, &turn{conn: c}
	defer func() { s.outgoing.release(t.reserved) }()

	for {
		rights := c.rights()
		s.mu.Lock()
		hasWork := !wait.IsClosed(c.ended) && t.fill(rights)
		if c.isRunning = hasWork; !hasWork {
			t.dropBuffer()
			s.mu.Unlock()
			return
		}
		s.mu.Unlock()

		if err := t.finish(); err != nil {
			c.endFor(err)
		}
	}
}

// finish does what a turn has left for outside the lock: it writes, and then loads what the next turn needs.
func (t *turn) finish() error {
	c, s := t.conn, t.conn.server
	s.metrics.count(outcomeSent, t.sent)
	if t.stored != nil && !c.awaitCommit(t.stored) {
		return errBusy
	}
	if size := len(t.out); size > 0 {
		err := t.write()
		if t.dropBuffer(); err != nil {
			return err
		}
		c.pay(access.ConsumerByteRate, float64(size))
	}

	t.dropBuffer()
	s.outgoing.release(t.reserved)
	if t.reserved = 0; t.load == nil {
		return nil
	}
	if err := t.load(); err != nil {
		return errors.Join(packet.Errorf(packet.ServerBusy, "the broker can't read the messages now"), err)
	}
	return nil
}

// write sends the packets in pieces, so that a client on a slow link only has to get on.
func (t *turn) write() error {
	for piece := range slices.Chunk(t.out, 2*turnBytes) {
		if err := t.conn.write(piece, t.patience()); err != nil {
			return err
		}
	}
	return nil
}

// patience returns how long the client has for a write. That is short while it has memory that others may wait for.
func (t *turn) patience() time.Duration {
	s := t.conn.server
	if t.reserved > 0 && s.outgoing.isScarce() {
		return min(s.config.StallTimeout, scarcePatience)
	}
	return s.config.StallTimeout
}

func (c *conn) write(packets []byte, patience time.Duration) error {
	_ = c.stream.SetWriteDeadline(time.Now().Add(patience)) // Write fails too if the socket is closed
	_, err := c.stream.Write(packets)
	if err == nil {
		return nil
	}

	c.isBroken = true
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return packet.Errorf(packet.QuotaExceeded, "the client does not read what it is sent")
	}
	return &net.OpError{Op: "write", Err: err}
}

// acknowledge handles a PUBACK, PUBREC or PUBCOMP. Those for unknown identifiers are ignored.
func (c *conn) acknowledge(kind packet.Type, encoded []byte) error {
	s, se := c.server, c.session
	id, reason, err := packet.DecodeAck(encoded, c.version)
	if err != nil {
		return err
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	i := slices.IndexFunc(se.flights, func(f flight) bool { return f.packetID == id })
	if i < 0 {
		if kind == packet.TypePubRec && !reason.IsFailure() { // the client would keep the identifier for ever
			c.control = packet.AppendAck(c.control, c.version, packet.TypePubRel, id, packet.PacketIDNotFound)
			c.kick()
		}
		return nil
	}

	switch f := &se.flights[i]; {
	case (kind == packet.TypePubAck) != (f.qos == 1), kind == packet.TypePubComp && !f.isReleased:
		return nil
	case kind == packet.TypePubRec && !reason.IsFailure():
		if f.isReleased = true; !slices.Contains(c.releases, id) {
			c.releases = append(c.releases, id)
		}
	default:
		s.endFlight(se, i)
	}
	c.kick()
	return nil
}

// endFlight forgets a message that was in flight.
func (s *Server) endFlight(se *session, i int) {
	f := se.flights[i]
	if !f.isSent {
		se.unsent--
	}
	if f.group != nil {
		delete(f.group.lent, f.number)
	}
	s.noteProgress(se, f.group)

	// The oldest one ends most often.
	copy(se.flights[1:i+1], se.flights[:i])
	if se.flights[0], se.flights = (flight{}), se.flights[1:]; len(se.flights) == 0 {
		se.flights = nil
	}
}
