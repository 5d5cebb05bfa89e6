package dial

import (
	"net"
	"sync/atomic"
	"syscall"
	"time"
)

const (
	gatherTime      = 2 * time.Millisecond
	gatherBytes     = 64 << 10
	maxQuickReads   = 4
	readBufferBytes = 256 << 10

	// A flow of backlogBytes without a break is taken for a backlog. Its messages gather for longer, while each read still has
	// at least minBacklogReadBytes. A steady flow of small transactions has less, and keeps its latency.
	backlogGatherTime   = 10 * time.Millisecond
	backlogBytes        = 1 << 20
	minBacklogReadBytes = 16 << 10

	// A stream has a steady flow after steadyReads small reads within steadyGap of each other. A reader that then sets a deadline
	// within maxDeadlineGather is collecting changes for its next flush, and has no use for them earlier. So its messages gather
	// until deadlineMargin before that deadline, which leaves it the time to decode them.
	steadyReads       = 8
	steadyGap         = 100 * time.Millisecond
	maxDeadlineGather = 60 * time.Millisecond
	deadlineMargin    = 6 * time.Millisecond

	// busyLowWaterMark is the low-water mark between the reads of a busy socket. Without it, each packet would wake Go's
	// poller although nobody reads, both during a pause and while the reader works on the last messages.
	busyLowWaterMark = 1 << 20
)

// gatheringConn is the socket of a source. A server writes each change by itself, and a result in pieces of a few
// kilobytes. To wake up for each would cost about as much as all other work. So after some small reads in quick
// succession, messages are left to gather for a moment. This happens below TLS, whose reads return one message each
// however many have come.
//
// A pause ignores the read deadline. So a read with a short deadline may time out although messages have come.
type gatheringConn struct {
	net.Conn
	buffer, unread []byte
	isTCP          bool // a tunnel or a Unix socket may buffer too little for a long pause
	hasRequests    bool
	hasWritten     atomic.Bool // since the last read
	deadline       atomic.Pointer[time.Time]

	readAt     time.Time
	quickReads int
	smallReads int           // in a row, see steadyReads
	flowBytes  int           // since the last break
	pause      time.Duration // before the next read, from readAt
}

// GatherStream returns a socket for a stream of changes, whose reads wake the process less often.
func GatherStream(conn net.Conn) net.Conn { return newGatheringConn(conn) }

// GatherResults is like GatherStream for a session with requests. It only pauses within large responses.
func GatherResults(conn net.Conn) net.Conn {
	c := newGatheringConn(conn)
	c.hasRequests = true
	return c
}

func newGatheringConn(conn net.Conn) *gatheringConn {
	_, isTCP := conn.(*net.TCPConn)
	return &gatheringConn{Conn: conn, buffer: make([]byte, readBufferBytes), isTCP: isTCP}
}

func (c *gatheringConn) Read(p []byte) (int, error) {
	if len(c.unread) == 0 {
		if len(p) >= 2*gatherBytes { // a reader without TLS has a large buffer of its own
			return c.gather(p)
		}

		n, err := c.gather(c.buffer)
		if n == 0 {
			return 0, err
		}
		c.unread = c.buffer[:n]
	}

	n := copy(p, c.unread)
	c.unread = c.unread[n:]
	return n, nil
}

func (c *gatheringConn) Write(p []byte) (int, error) {
	c.hasWritten.Store(true)
	return c.Conn.Write(p)
}

func (c *gatheringConn) SetReadDeadline(t time.Time) error {
	c.deadline.Store(&t)
	return c.Conn.SetReadDeadline(t)
}

// gather reads the socket, after a pause if it is busy or has a steady flow.
func (c *gatheringConn) gather(p []byte) (int, error) {
	wasBusy := c.isBusy()
	if c.hasWritten.Swap(false) && c.hasRequests {
		c.flowBytes, c.pause = 0, 0
	}
	pause := c.steadyPause(time.Now())
	if wasBusy {
		pause = max(pause, c.pause-time.Since(c.readAt))
	} else if pause > 0 {
		setLowWaterMark(c.Conn, busyLowWaterMark)
	}
	if wasBusy || pause > 0 {
		time.Sleep(pause)
		setLowWaterMark(c.Conn, 1)
	}

	n, err := c.Conn.Read(p)
	if n == 0 {
		return 0, err
	}

	if c.noteRead(n, time.Now()); c.isBusy() {
		setLowWaterMark(c.Conn, busyLowWaterMark)
	}
	return n, nil
}

// steadyPause returns how long the messages of a steady flow may gather before the next read.
func (c *gatheringConn) steadyPause(now time.Time) time.Duration {
	deadline := c.deadline.Load()
	isSteady := !c.hasRequests && c.smallReads >= steadyReads && now.Sub(c.readAt) < steadyGap
	if !isSteady || deadline == nil || deadline.Before(now) || deadline.Sub(now) > maxDeadlineGather {
		return 0
	}
	return max(deadline.Sub(now)-deadlineMargin, 0)
}

// noteRead chooses the pause after a read of n bytes.
func (c *gatheringConn) noteRead(n int, now time.Time) {
	c.smallReads++
	if n >= gatherBytes || now.Sub(c.readAt) > steadyGap {
		c.smallReads = 0
	}

	c.quickReads, c.flowBytes = c.quickReads+1, c.flowBytes+n
	if wasBreak := n < gatherBytes && now.Sub(c.readAt) > 3*gatherTime; wasBreak {
		c.quickReads, c.flowBytes = 0, 0
	}

	switch c.readAt = now; {
	case c.hasRequests && n < 2*gatherBytes:
		c.pause = gatherTime
	case n >= gatherBytes: // more may be waiting
		c.pause = 0
	case c.isTCP && c.flowBytes >= backlogBytes && n >= minBacklogReadBytes:
		c.pause = backlogGatherTime
	default:
		c.pause = gatherTime
	}
}

func (c *gatheringConn) isBusy() bool {
	if c.hasRequests {
		return c.isTCP && c.flowBytes >= readBufferBytes
	}
	return c.quickReads >= maxQuickReads
}

// setLowWaterMark sets the number of bytes from which a socket counts as readable. A tunnel has no such mark.
func setLowWaterMark(conn net.Conn, bytes int) {
	socket, isSocket := conn.(syscall.Conn)
	if !isSocket {
		return
	}
	if raw, err := socket.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { _ = syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVLOWAT, bytes) })
	}
}
