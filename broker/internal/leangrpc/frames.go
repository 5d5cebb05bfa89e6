package leangrpc

import (
	"math"

	"golang.org/x/net/http2"
)

// readFrames handles the client's frames until there is an error, or a handler has left that to another goroutine.
func (c *Conn) readFrames() {
	for {
		frame, err := c.in.ReadFrame()
		if err == nil {
			err = c.handle(frame)
		}
		if err != nil {
			c.stopReading(err)
			return
		}

		if s := c.completed; s != nil {
			c.completed = nil
			if !c.runAttached(s) {
				return
			}
		}
	}
}

// runAttached runs a handler in the goroutine that reads, and reports whether the handler has stayed attached. If
// not, another goroutine reads now.
func (c *Conn) runAttached(s *Stream) bool {
	s.serve()

	c.mu.Lock()
	defer c.mu.Unlock()
	if c.attached != s {
		return false
	}
	c.attached = nil
	return true
}

func (c *Conn) handle(frame http2.Frame) error {
	if fragment, ok := frame.(headerFragment); ok {
		if err := c.headers.read(fragment); err != nil || !fragment.HeadersEnded() {
			return err
		}
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	for len(c.buffer) > maxBufferBytes && c.phase != closed {
		c.hasRoom.Wait()
	}
	if c.phase == closed {
		return errClosed
	}

	switch f := frame.(type) {
	case *http2.HeadersFrame, *http2.ContinuationFrame:
		return c.onHeaders(&c.headers.request)
	case *http2.DataFrame:
		return c.onData(f)
	case *http2.WindowUpdateFrame:
		return c.onWindowUpdate(f)
	case *http2.RSTStreamFrame:
		s, err := c.streamOf(f)
		if s != nil {
			s.end()
		}
		return err
	case *http2.SettingsFrame:
		return c.onSettings(f)
	case *http2.PingFrame:
		c.onPing(f)
	case *http2.PushPromiseFrame:
		return violation(http2.ErrCodeProtocol, "a client can't push")
	}
	return nil
}

// startHandlers starts a goroutine for each new stream whose handler has not run yet.
func (c *Conn) startHandlers() {
	for _, s := range c.unstarted {
		if !s.isStarted {
			s.isStarted = true
			go s.serve()
		}
	}
	clear(c.unstarted)
	c.unstarted = c.unstarted[:0]
}

// streamOf returns the stream of a frame, or nil if that has ended. The caller holds c.mu, as for all methods below.
func (c *Conn) streamOf(f http2.Frame) (*Stream, error) {
	id := f.Header().StreamID
	if id > c.lastID || id%2 == 0 {
		return nil, violation(http2.ErrCodeProtocol, "a frame is for a stream that was not opened")
	}
	return c.streams[id], nil
}

func (c *Conn) onHeaders(r *request) error {
	if r.id <= c.lastID || r.id%2 == 0 {
		return violation(http2.ErrCodeProtocol, "HEADERS do not open a new stream")
	}
	c.lastID = r.id
	if c.phase == draining || c.running >= c.config.MaxStreams {
		_ = c.out.WriteRSTStream(r.id, http2.ErrCodeRefusedStream)
		return nil
	}

	c.acceptedID = r.id
	if httpStatus, refusal := r.check(c.config); refusal != nil {
		c.writeHeaders(r.id, httpStatus, refusal)
		if !r.isComplete {
			_ = c.out.WriteRSTStream(r.id, http2.ErrCodeNo)
		}
		return nil
	}

	s := newStream(c, r)
	c.streams[s.id] = s
	c.running++
	c.tasks.Add(1)
	c.unstarted = append(c.unstarted, s)
	return nil
}

func (c *Conn) onData(f *http2.DataFrame) error {
	size := int(f.Length) // with the padding
	if c.received += size; c.received >= connectionWindow/4 {
		_ = c.out.WriteWindowUpdate(0, uint32(c.received))
		c.received = 0
	}

	s, err := c.streamOf(f)
	switch {
	case s == nil:
		return err
	case s.isComplete:
		return violation(http2.ErrCodeStreamClosed, "DATA follows the end of a request")
	case size > s.receiveWindow:
		return violation(http2.ErrCodeFlowControl, "DATA exceeds the window of its stream")
	}

	s.receiveWindow -= size
	if s.outcome == nil {
		s.unread = append(s.unread, f.Data()...)
	}
	s.isComplete = f.StreamEnded()
	s.wake()
	if s.isComplete && !s.isStarted {
		s.isStarted, c.completed, c.attached = true, s, s
	}
	return nil
}

func (c *Conn) onWindowUpdate(f *http2.WindowUpdateFrame) error {
	window := &c.sendWindow
	if f.StreamID != 0 {
		s, err := c.streamOf(f)
		if s == nil {
			return err
		}
		window = &s.sendWindow
		c.enqueue(s)
	}

	if *window += int64(f.Increment); *window > math.MaxInt32 {
		return violation(http2.ErrCodeFlowControl, "a window is too large")
	}
	c.writeData()
	return nil
}

func (c *Conn) onSettings(f *http2.SettingsFrame) error {
	if f.IsAck() {
		return nil
	}

	before := c.streamWindow
	err := f.ForeachSetting(func(setting http2.Setting) error {
		if setting.ID == http2.SettingInitialWindowSize {
			c.streamWindow = int64(setting.Val)
		} else if setting.ID == http2.SettingHeaderTableSize {
			c.encoder.SetMaxDynamicTableSize(setting.Val)
		}
		return setting.Valid()
	})
	if err != nil {
		return err
	}
	_ = c.out.WriteSettingsAck()

	if change := c.streamWindow - before; change != 0 {
		for _, s := range c.streams {
			s.sendWindow += change
			c.enqueue(s)
		}
		c.writeData()
	}
	return nil
}

func (c *Conn) onPing(f *http2.PingFrame) {
	if !f.IsAck() {
		_ = c.out.WritePing(true, f.Data)
	} else if f.Data == goAwayPing {
		c.refuseNewStreams()
	}
}
