package remoting

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/internal/message"
	"github.com/penstockio/penstock/broker/internal/parked"
	"github.com/penstockio/penstock/broker/internal/remoting/wire"
	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/internal/brokerinfo/messages"
)

// statusError is an error with one of RocketMQ's response codes. Its text is meant for the client.
type statusError struct {
	code int
	text string
}

func (e *statusError) Error() string { return e.text }

// refuse returns a *statusError. No argument may be the text of an error that was not written for clients.
func refuse(code int, format string, a ...any) error {
	return &statusError{code: code, text: strings.ToValidUTF8(fmt.Sprintf(format, a...), "\uFFFD")}
}

// statusOf returns what a client is told about an error. An error that it does not know goes into the log.
func (s *Server) statusOf(err error) (code int, remark string) {
	if e, ok := errors.AsType[*statusError](err); ok {
		return e.code, e.text
	}
	if e, ok := errors.AsType[*message.Error](err); ok {
		return wire.MessageIllegal, e.Reason
	}
	if e, ok := errors.AsType[*batch.Error](err); ok {
		return wire.MessageIllegal, e.Reason
	}
	if e, ok := errors.AsType[*messages.Error](err); ok {
		return wire.SystemError, e.Text
	}
	if e, ok := errors.AsType[*store.StorageError](err); ok { // the store has logged it
		if e.Reason == store.NoSpace {
			return wire.ServiceNotAvailable, "storage full"
		}
		return wire.ServiceNotAvailable, "storage has a problem: " + string(e.Reason)
	}
	if e, ok := errors.AsType[*kerr.Error](err); ok { // topics and groups write these for Kafka's clients
		return wire.SystemError, strings.TrimSuffix(err.Error(), ": "+e.Error())
	}

	switch {
	case errors.Is(err, parked.ErrLimit):
		return wire.SystemBusy, err.Error()
	case errors.Is(err, parked.ErrTooDistant):
		return wire.MessageIllegal, err.Error()
	case errors.Is(err, store.ErrNoQueue):
		return wire.TopicNotExist, "the topic was deleted"
	case errors.Is(err, store.ErrQueueClosed):
		return wire.NoPermission, "the queue is closed for writing"
	case errors.Is(err, store.ErrTooLarge):
		return wire.MessageIllegal, "the messages are too large to be stored at once"
	case errors.Is(err, store.ErrClosed), errors.Is(err, context.Canceled):
		return wire.ServiceNotAvailable, "the broker is shutting down"
	}

	s.failureLog.Log(s.log, slog.LevelError, "a request has failed", "error", err)
	return wire.SystemError, "the request has failed; the broker's log says why"
}
