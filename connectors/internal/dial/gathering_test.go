package dial

import (
	"errors"
	"io"
	"net"
	"os"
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

func TestASingleByteWakesTheReaderOfABusySocket(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = listener.Close() }()
	go func() {
		if echo, err := listener.Accept(); err == nil {
			_, _ = io.Copy(echo, echo)
			_ = echo.Close()
		}
	}()

	socket, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = socket.Close() }()
	conn, message := newGatheringConn(socket), []byte{0}

	for i := range 100 {
		conn.pause = 0 // without a pause, the read usually has to wait for the echo
		deadlineErr := conn.SetDeadline(time.Now().Add(time.Minute))
		_, writeErr := conn.Write([]byte{byte(i)})
		_, readErr := conn.Read(message)

		if err := errors.Join(deadlineErr, writeErr, readErr); err != nil || message[0] != byte(i) {
			t.Fatalf("message %d is %v, %v", i, message, err)
		}
	}
}

func TestOnlyABacklogOverTCPGathersForLonger(t *testing.T) {
	for name, test := range map[string]struct {
		isTCP        bool
		reads, bytes int
		gap, want    time.Duration
	}{
		"a backlog":               {true, 100, 30_000, gatherTime, backlogGatherTime},
		"a backlog in a tunnel":   {false, 100, 30_000, gatherTime, gatherTime},
		"a reader that is behind": {true, 100, readBufferBytes, gatherTime, 0},
		"a short burst":           {true, 10, 30_000, gatherTime, gatherTime},
		"small transactions":      {true, 10_000, 1000, gatherTime, gatherTime},
		"large rows now and then": {true, 100, 30_000, time.Second, gatherTime},
	} {
		conn := gatheringConn{isTCP: test.isTCP}

		for range test.reads {
			conn.noteRead(test.bytes, conn.readAt.Add(test.gap))
		}

		if conn.pause != test.want {
			t.Errorf("%s: the pause is %v, want %v", name, conn.pause, test.want)
		}
	}
}

// responder is a socket that always has 8 KB to read.
type responder struct{ net.Conn }

func (responder) Read([]byte) (int, error)    { return 8 << 10, nil }
func (responder) Write(p []byte) (int, error) { return len(p), nil }

func TestOnlyLargeResponsesGather(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		conn := GatherResults(responder{})
		conn.(*gatheringConn).isTCP = true

		for i, size := range []int{200 << 10, 200 << 10, 1 << 20, 8 << 10} {
			began := time.Now()
			_, writeErr := conn.Write([]byte("query"))
			_, readErr := io.ReadFull(conn, make([]byte, size))

			if err := errors.Join(writeErr, readErr); err != nil || (time.Since(began) > 0) != (size == 1<<20) {
				t.Errorf("response %d of %d bytes has taken %v (%v)", i, size, time.Since(began), err)
			}
		}
	})
}

// ticker is a socket on which a byte arrives each 5 ms.
type ticker struct {
	net.Conn
	began, deadline time.Time
	sent, reads     int
}

func (c *ticker) SetReadDeadline(t time.Time) error {
	c.deadline = t
	return nil
}

func (c *ticker) Read([]byte) (int, error) {
	const interval = 5 * time.Millisecond
	next := c.began.Add(time.Duration(c.sent+1) * interval)
	if next.After(c.deadline) {
		time.Sleep(time.Until(c.deadline))
		return 0, os.ErrDeadlineExceeded
	}

	time.Sleep(time.Until(next))
	n := int(time.Since(c.began)/interval) - c.sent
	c.sent, c.reads = c.sent+n, c.reads+1
	return n, nil
}

func TestASteadyFlowGathersUntilANearDeadlineAndLosesNothingByIt(t *testing.T) {
	const periods = 20
	for _, period := range []time.Duration{52 * time.Millisecond, time.Second} {
		synctest.Test(t, func(t *testing.T) {
			socket := &ticker{began: time.Now()}
			conn, buffer := newGatheringConn(socket), make([]byte, readBufferBytes)

			for range periods {
				deadline := time.Now().Add(period)
				err := conn.SetReadDeadline(deadline)
				for err == nil {
					var n int
					if n, err = conn.Read(buffer); n > 1 && time.Until(deadline) > maxDeadlineGather {
						t.Fatalf("%d messages have gathered long before the deadline", n)
					}
				}

				arrived := int(deadline.Sub(socket.began) / (5 * time.Millisecond))
				if !time.Now().Equal(deadline) || socket.sent != arrived {
					t.Fatalf("%v after the deadline, %d of %d messages are read", time.Since(deadline), socket.sent, arrived)
				}
			}

			if period < maxDeadlineGather && socket.reads > 3*periods+steadyReads {
				t.Errorf("%d periods of %v have taken %d reads", periods, period, socket.reads)
			}
		})
	}
}
