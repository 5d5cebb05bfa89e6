package server

import (
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

// trickle is a socket on which a byte arrives each 10 µs.
type trickle struct {
	net.Conn
	began       time.Time
	sent, reads int
}

func (c *trickle) Read(p []byte) (int, error) {
	const interval = 10 * time.Microsecond
	time.Sleep(time.Until(c.began.Add(time.Duration(c.sent+1) * interval)))

	n := int(time.Since(c.began)/interval) - c.sent
	for i := range n {
		p[i] = byte(c.sent + i)
	}
	c.sent, c.reads = c.sent+n, c.reads+1
	return n, nil
}

func TestAReaderOfSingleMessagesKeepsUpWithFewReadsOfItsSocket(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		socket := &trickle{began: time.Now()}
		conn, message := newGatheringConn(socket), []byte{0}

		for i := range 10_000 {
			if _, err := io.ReadFull(conn, message); err != nil || message[0] != byte(i) {
				t.Fatalf("message %d is %v, %v", i, message, err)
			}
		}

		if lag := time.Since(socket.began) - 100*time.Millisecond; lag > gatherTime || socket.reads > 60 {
			t.Errorf("the reader is %v behind, after %d reads", lag, socket.reads)
		}
	})
}
