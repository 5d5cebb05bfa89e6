package leangrpc

import (
	"context"
	"net/http"
	"slices"

	"golang.org/x/net/http2"
	"google.golang.org/grpc/status"
)

// maxKeptBytes is how much Send copies, in place of waiting for the client. A goroutine that waits would take more.
const maxKeptBytes = 2 << 10

// Send sends messages, each with its prefix. It waits until the client's windows have let nearly all of them through.
func (s *Stream) Send(messages []byte) error {
	s.conn.mu.Lock()
	defer s.conn.mu.Unlock()

	for len(s.unsent) > 0 && len(s.unsent)+len(messages) > maxKeptBytes {
		s.wait()
	}
	s.beginSending(messages)
	for len(s.unsent) > maxKeptBytes {
		s.wait()
	}
	s.unsent = slices.Clone(s.unsent)

	if s.hasEnded {
		return context.Canceled
	}
	return nil
}

// Reply sends small messages and the status OK, for a handler that returns ErrLater. It does not wait.
func (s *Stream) Reply(messages []byte) {
	s.conn.mu.Lock()
	defer s.conn.mu.Unlock()

	s.beginSending(messages)
	s.unsent = slices.Clone(s.unsent)
	s.finish(statusOK)
}

// beginSending writes as much of messages as there is room for. The caller holds the lock, as for all methods below.
func (s *Stream) beginSending(messages []byte) {
	c := s.conn
	if s.hasEnded || len(messages) == 0 {
		return
	}
	if !s.hasHeaders {
		s.hasHeaders = true
		c.writeHeaders(s.id, http.StatusOK, nil)
	}

	if len(s.unsent) > 0 {
		messages = slices.Concat(s.unsent, messages)
	}
	s.unsent = messages
	c.enqueue(s)
	c.writeData()
	if len(s.unsent) > 0 && s.sendStall == nil {
		s.sendStall = c.closeOnStall(ErrWriteStalled)
	}
}

// noteSent drops the bytes that were written, and sends the status after the last ones.
func (s *Stream) noteSent(n int) {
	if s.unsent = s.unsent[n:]; len(s.unsent) > 0 {
		s.conn.enqueue(s)
		if len(s.unsent) <= maxKeptBytes {
			s.wake()
		}
		return
	}

	s.clearUnsent()
	if s.outcome != nil {
		s.sendOutcome()
	}
}

func (s *Stream) clearUnsent() {
	if s.sendStall != nil {
		s.sendStall.Stop()
	}
	s.unsent, s.sendStall = nil, nil
	s.wake()
}

// finish records the handler's status, and sends it as soon as all messages are sent.
func (s *Stream) finish(outcome *status.Status) {
	s.outcome, s.unread = outcome, nil
	if s.hasEnded {
		s.conn.forgetStream()
	} else if len(s.unsent) == 0 {
		s.sendOutcome()
	}
}

func (s *Stream) sendOutcome() {
	httpStatus := http.StatusOK
	if s.hasHeaders {
		httpStatus = 0
	}
	s.conn.writeHeaders(s.id, httpStatus, s.outcome)
	if !s.isComplete {
		_ = s.conn.out.WriteRSTStream(s.id, http2.ErrCodeNo)
	}
	s.end()
}
