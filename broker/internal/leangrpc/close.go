package leangrpc

import (
	"errors"
	"fmt"
	"io"
	"math"
	"time"

	"golang.org/x/net/http2"
)

// stopReading closes the connection after an error of the goroutine that reads.
func (c *Conn) stopReading(err error) {
	if errors.Is(err, io.EOF) {
		err = nil
	} else if code, isViolation := violationIn(err); isViolation {
		err = fmt.Errorf("%w: %w", ErrProtocol, err)
		c.sendLastGoAway(code, err)
	}

	c.mu.Lock()
	c.close(err)
	c.mu.Unlock()
	c.startHandlers()
}

// violationIn reports whether an error of reading is the client's fault, and returns its code.
func violationIn(err error) (http2.ErrCode, bool) {
	if e, ok := errors.AsType[http2.ConnectionError](err); ok {
		return http2.ErrCode(e), true
	}
	if e, ok := errors.AsType[http2.StreamError](err); ok {
		return e.Code, true
	}
	return http2.ErrCodeFrameSize, errors.Is(err, http2.ErrFrameTooLarge)
}

// violation returns the error for a client that has broken a rule.
func violation(code http2.ErrCode, what string) error {
	return fmt.Errorf("%s: %w", what, http2.ConnectionError(code))
}

// sendLastGoAway tells the client why the connection ends, and waits a moment until it is written.
func (c *Conn) sendLastGoAway(code http2.ErrCode, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()

	_ = c.out.WriteGoAway(c.acceptedID, code, []byte(err.Error()))
	c.after(lingerTime, func() { c.close(err) })
	for c.isFlushing && c.phase != closed {
		c.hasRoom.Wait()
	}
}

// goAwayPing follows the first GOAWAY. When the client has answered it, all its streams have arrived.
var goAwayPing = [8]byte{'g', 'o', 'a', 'w', 'a', 'y'}

// goAway begins to close the connection without losing a request. The caller holds c.mu, as for all methods below.
func (c *Conn) goAway() {
	const pingTimeout = 5 * time.Second

	if c.phase == handshaking {
		c.close(nil)
	} else if c.phase == open {
		c.phase = announcing
		_ = c.out.WriteGoAway(math.MaxInt32, http2.ErrCodeNo, nil)
		_ = c.out.WritePing(false, goAwayPing)
		c.after(pingTimeout, c.refuseNewStreams)
	}
}

func (c *Conn) refuseNewStreams() {
	if c.phase == announcing {
		c.phase = draining
		_ = c.out.WriteGoAway(c.acceptedID, http2.ErrCodeNo, nil)
	}
}

// forgetStream stops counting a stream that has ended, and whose handler is done.
func (c *Conn) forgetStream() {
	if c.running--; c.running == 0 {
		c.idleSince = time.Now()
		c.closeIfDrained()
	}
	c.tasks.Done()
}

// closeIfDrained closes a draining connection lingerTime after its last response. The delay lets the client close it
// first. Otherwise unread frames could make TCP drop the last responses.
func (c *Conn) closeIfDrained() {
	if c.phase == draining && c.running == 0 && !c.isFlushing && !c.isLingering {
		c.isLingering = true
		c.after(lingerTime, func() { c.close(nil) })
	}
}

// closeOnStall returns a timer that closes the connection with an error, unless it is stopped in time.
func (c *Conn) closeOnStall(err error) *time.Timer {
	return time.AfterFunc(c.config.StallTimeout, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.close(err)
	})
}

// after calls f with c.mu held after a time, and cancels the previous such call.
func (c *Conn) after(d time.Duration, f func()) {
	if c.closeTimer != nil {
		c.closeTimer.Stop()
	}
	if c.phase == closed {
		return
	}
	c.closeTimer = time.AfterFunc(d, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		f()
	})
}

// close ends all streams and closes the socket. Only the first call counts.
func (c *Conn) close(err error) {
	if c.phase == closed {
		return
	}

	c.phase, c.err = closed, err
	if c.closeTimer != nil {
		c.closeTimer.Stop()
	}
	for _, s := range c.streams {
		s.end()
	}
	c.hasRoom.Broadcast()
	c.tasks.Go(func() { _ = c.socket.Close() }) // with TLS it writes
}
