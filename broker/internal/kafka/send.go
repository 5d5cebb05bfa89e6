package kafka

import (
	"net"
	"time"

	"github.com/penstockio/penstock/broker/commitlog"
)

// maxWriteBytes is how much of a response is written at once, and how much the client must read within
// Limits.WriteTimeout.
const maxWriteBytes = 256 << 10

// send sends a response. The client must read every maxWriteBytes of it within the timeout.
func (e *encodedResponse) send(netConn net.Conn, timeout time.Duration, pace *transfer) error {
	s := sender{netConn: netConn, timeout: timeout, pace: pace}
	sent := 0 // bytes of e.buf
	for i := range e.inserts {
		in := &e.inserts[i]
		before := e.buf[sent:in.position]
		sent = in.position

		if in.fileRange == nil {
			if err := s.write(before, in.bytes); err != nil {
				return err
			}
			continue
		}
		if err := s.write(before, nil); err != nil {
			return err
		}
		if err := s.writeRange(in.fileRange); err != nil {
			return err
		}
	}
	return s.write(e.buf[sent:], nil)
}

// sender writes to a connection with a deadline for every maxWriteBytes.
type sender struct {
	netConn   net.Conn
	timeout   time.Duration
	remaining int       // bytes that may still be written before the deadline must be moved
	pace      *transfer // measures how fast the client reads
}

// write writes a and then b. It writes the end of a and the beginning of b together, to save a system call.
func (s *sender) write(a, b []byte) error {
	for len(a) > 0 || len(b) > 0 {
		fromA := min(len(a), maxWriteBytes)
		fromB := min(len(b), maxWriteBytes-fromA)
		err := s.extendDeadline(fromA + fromB)
		if err != nil {
			return err
		}

		switch {
		case fromA > 0 && fromB > 0:
			both := net.Buffers{a[:fromA], b[:fromB]}
			_, err = both.WriteTo(s.netConn)
		case fromA > 0:
			_, err = s.netConn.Write(a[:fromA])
		default:
			_, err = s.netConn.Write(b[:fromB])
		}
		if err != nil {
			return err
		}

		s.pace.add(fromA+fromB, time.Now())
		a, b = a[fromA:], b[fromB:]
	}
	return nil
}

// writeRange sends a range of a file without copying it into memory. The connection is a socket: see
// conn.canSendFiles.
func (s *sender) writeRange(r *commitlog.Range) error {
	for position := 0; position < r.Size(); {
		n := min(r.Size()-position, maxWriteBytes)
		if err := s.extendDeadline(n); err != nil {
			return err
		}
		if err := r.SendTo(s.netConn.(*net.TCPConn), position, n); err != nil {
			return err
		}
		s.pace.add(n, time.Now())
		position += n
	}
	return nil
}

// extendDeadline is called before n bytes are written. It sets a new deadline if they would be more than maxWriteBytes
// since the last one.
func (s *sender) extendDeadline(n int) error {
	if s.remaining -= n; s.remaining >= 0 {
		return nil
	}
	s.remaining = maxWriteBytes - n
	return s.netConn.SetWriteDeadline(time.Now().Add(s.timeout))
}
