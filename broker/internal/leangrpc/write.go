package leangrpc

import (
	"bytes"
	"container/list"
	"errors"
	"os"
	"runtime"
	"sync"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

const (
	// maxDataBytes limits the buffer for messages. When it has so many bytes, they wait.
	maxDataBytes = 64 << 10

	// maxBufferBytes limits the buffer for all frames. Beyond it the server stops reading, since most frames cause a reply.
	maxBufferBytes = 4 * maxDataBytes
)

type pooledBuffer [maxDataBytes + 2*maxFrameBytes]byte

var buffers = sync.Pool{New: func() any { return new(pooledBuffer) }}

// writer is the part of a connection that sends. The connection's lock guards it.
type writer struct {
	out     *http2.Framer // writes to buffer, which can't fail
	encoder *hpack.Encoder
	block   bytes.Buffer // of the encoder

	buffer      []byte
	pooled      *pooledBuffer // where buffer began
	isFlushing  bool
	isLingering bool
	hasRoom     *sync.Cond

	sendWindow   int64
	streamWindow int64     // for new streams
	queue        list.List // of *Stream, which take turns at sending
}

// bufferWriter appends frames to the buffer, and sees to it that they are flushed.
type bufferWriter struct{ *Conn }

func (w bufferWriter) Write(frame []byte) (int, error) {
	if w.phase == closed {
		return len(frame), nil
	}

	if w.pooled == nil {
		w.pooled = buffers.Get().(*pooledBuffer)
		w.buffer = w.pooled[:0]
	}
	w.buffer = append(w.buffer, frame...)
	if !w.isFlushing {
		w.isFlushing = true
		w.tasks.Go(w.flush)
	}
	return len(frame), nil
}

// enqueue adds a stream to the end of the queue, if it has unsent bytes and is not there yet.
func (w *writer) enqueue(s *Stream) {
	if s.place == nil && len(s.unsent) > 0 {
		s.place = w.queue.PushBack(s)
	}
}

func (w *writer) dequeue(s *Stream) {
	if s.place != nil {
		w.queue.Remove(s.place)
		s.place = nil
	}
}

// writeData writes a frame for one stream after the other, while the windows and the buffer have room.
func (w *writer) writeData() {
	for w.queue.Len() > 0 && w.sendWindow > 0 && len(w.buffer) < maxDataBytes {
		s := w.queue.Front().Value.(*Stream)
		w.dequeue(s)
		n := min(int64(len(s.unsent)), s.sendWindow, w.sendWindow, maxFrameBytes)
		if n <= 0 { // it is queued again when its window grows
			continue
		}

		_ = w.out.WriteData(s.id, false, s.unsent[:n])
		s.sendWindow -= n
		w.sendWindow -= n
		s.noteSent(int(n))
	}
}

// flush writes the buffer to the socket until it stays empty.
func (c *Conn) flush() {
	var err error
	for {
		runtime.Gosched() // so that the handlers which are about to respond share the system call

		c.mu.Lock()
		if errors.Is(err, os.ErrDeadlineExceeded) {
			c.close(ErrWriteStalled)
		} else if err != nil {
			c.close(err)
		}
		frames, pooled := c.buffer, c.pooled
		c.buffer, c.pooled = nil, nil
		c.hasRoom.Broadcast()
		if len(frames) == 0 || c.phase == closed {
			c.isFlushing = false
			c.closeIfDrained()
			c.mu.Unlock()
			return
		}
		c.writeData()
		c.mu.Unlock()

		if err = c.socket.SetWriteDeadline(time.Now().Add(c.config.StallTimeout)); err == nil {
			_, err = c.socket.Write(frames)
		}
		buffers.Put(pooled)
	}
}
