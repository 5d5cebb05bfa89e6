package rocketmq

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/internal/message"
	"github.com/penstockio/penstock/broker/internal/store"
)

// statusError is an error with one of RocketMQ's status codes. Its text is meant for the client.
type statusError struct {
	code v2.Code
	text string
}

func (e *statusError) Error() string { return e.text }

// refuse returns a *statusError. No argument may be the text of an error that was not written for clients.
func refuse(code v2.Code, format string, a ...any) error {
	return &statusError{code: code, text: strings.ToValidUTF8(fmt.Sprintf(format, a...), "\uFFFD")}
}

// statusOK is shared by all responses, and never modified.
var statusOK = &v2.Status{Code: v2.Code_OK, Message: "OK"}

// statusOf returns what a client is told about an error, or about nil. An error that it does not know goes into the log.
func (s *Server) statusOf(err error) *v2.Status {
	if err == nil {
		return statusOK
	}
	if e, ok := errors.AsType[*statusError](err); ok {
		return &v2.Status{Code: e.code, Message: e.text}
	}
	if e, ok := errors.AsType[*message.Error](err); ok {
		return &v2.Status{Code: e.Code, Message: e.Reason}
	}
	if e, ok := errors.AsType[*batch.Error](err); ok && e.Code == batch.CodeMessageTooLarge {
		return &v2.Status{Code: v2.Code_MESSAGE_BODY_TOO_LARGE, Message: e.Reason}
	}
	if e, ok := errors.AsType[*store.StorageError](err); ok { // the store has logged it
		if e.Reason == store.NoSpace {
			return &v2.Status{Code: v2.Code_INTERNAL_SERVER_ERROR, Message: "storage full"}
		}
		return &v2.Status{Code: v2.Code_INTERNAL_SERVER_ERROR, Message: "storage has a problem: " + string(e.Reason)}
	}

	switch {
	case errors.Is(err, store.ErrNoQueue):
		return &v2.Status{Code: v2.Code_TOPIC_NOT_FOUND, Message: "the topic was deleted"}
	case errors.Is(err, store.ErrQueueClosed):
		return &v2.Status{Code: v2.Code_FORBIDDEN, Message: "the queue is closed for writing"}
	case errors.Is(err, store.ErrTooLarge):
		return &v2.Status{Code: v2.Code_MESSAGE_BODY_TOO_LARGE, Message: "the messages are too large to be stored at once"}
	case errors.Is(err, store.ErrClosed):
		return &v2.Status{Code: v2.Code_INTERNAL_SERVER_ERROR, Message: "the broker is shutting down"}
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
		return &v2.Status{Code: v2.Code_PROXY_TIMEOUT, Message: "the request has timed out or was cancelled"}
	}

	s.failureLog.Log(s.log, slog.LevelError, "a request has failed", "error", err)
	return &v2.Status{Code: v2.Code_INTERNAL_SERVER_ERROR, Message: "the request has failed; the broker's log says why"}
}
