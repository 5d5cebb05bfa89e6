package rocketmq

import (
	"errors"
	"fmt"
	"runtime/debug"
	"time"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/penstockio/penstock/broker/internal/leangrpc"
)

const sendMethod = "SendMessage"

// method serves a stream. Its error is a status of gRPC.
type method struct {
	name  string
	serve func(*caller) error
}

// newMethods returns the methods that the server has, by their paths.
func (s *Server) newMethods() map[string]method {
	byPath := map[string]method{}
	for _, m := range []method{
		unary(s, "QueryRoute", s.queryRoute),
		unary(s, sendMethod, s.sendMessage),
		unary(s, "RecallMessage", s.recallMessage),
		unary(s, "EndTransaction", s.endTransaction),

		{"Telemetry", s.serveTelemetry},
		unary(s, "Heartbeat", s.heartbeat),
		unary(s, "NotifyClientTermination", s.notifyClientTermination),

		unary(s, "QueryAssignment", s.queryAssignment),
		receiving(s, s.receiveMessage),
		unary(s, "AckMessage", s.ackMessage),
		unary(s, "ChangeInvisibleDuration", s.changeInvisibleDuration),
		unary(s, "ForwardMessageToDeadLetterQueue", s.forwardMessageToDeadLetterQueue),
	} {
		byPath["/"+v2.MessagingService_ServiceDesc.ServiceName+"/"+m.name] = m
	}
	return byPath
}

func (c *connection) handle(stream *leangrpc.Stream) error {
	m, exists := c.server.methods[stream.Method]
	if !exists {
		return status.Errorf(codes.Unimplemented, "this broker has no method %.200q", stream.Method)
	}
	if m.name != sendMethod { // most sends never wait, see gatherer
		stream.Detach()
	}
	return m.serve(c.newCaller(m.name, stream))
}

// pointerTo is a message of the protocol whose struct is T.
type pointerTo[T any] interface {
	*T
	proto.Message
}

// response is a message of the protocol that has a status.
type response[T any] interface {
	pointerTo[T]
	GetStatus() *v2.Status
}

// unary returns a method with one request and one response. A response without a status gets OK. If the handler returns an
// error, the client gets a response that has only its status. A handler that returns leangrpc.ErrLater must send
// the response, count it and release its memory itself.
func unary[Req, Resp any, ReqPtr pointerTo[Req], RespPtr response[Resp]](
	s *Server, name string, handle func(*caller, ReqPtr) (RespPtr, error),
) method {
	count := s.metrics.counterFor(name)
	limit := maxRequestBytes
	if name == sendMethod {
		limit = maxSendBytes
	}

	serve := func(c *caller) (resp RespPtr, err error) {
		defer s.catchPanic(&err)

		req := ReqPtr(new(Req))
		if err := c.begin(req, limit); err != nil {
			return nil, err
		}
		return handle(c, req)
	}

	handler := func(c *caller) error {
		resp, err := serve(c)
		if errors.Is(err, leangrpc.ErrLater) {
			return err
		}

		defer c.memory.release()
		if err != nil {
			resp = new(Resp)
		}
		if resp.GetStatus() == nil {
			setStatus(resp, s.statusOf(err))
		}
		count(resp.GetStatus().Code)
		return c.respond(resp)
	}
	return method{name, handler}
}

// refusalDelay is how long a refusal of ReceiveMessage is held back. Go's push consumer asks again after 20 ms.
const refusalDelay = time.Second

// receiving returns the method ReceiveMessage. The handler sends its responses with caller.send, the status first, and
// returns the code of that status. If it returns an error instead, it must not have sent anything: the client gets the
// error's status after refusalDelay.
func receiving(s *Server, handle func(*caller, *v2.ReceiveMessageRequest) (v2.Code, error)) method {
	const name = "ReceiveMessage"
	count := s.metrics.counterFor(name)

	serve := func(c *caller) (code v2.Code, err error) {
		defer s.catchPanic(&err)

		req := &v2.ReceiveMessageRequest{}
		if err := c.begin(req, maxReceiveRequestBytes); err != nil {
			return 0, err
		}
		if err := c.expectEnd(); err != nil {
			return 0, err
		}
		c.memory.release() // the request may wait for long, and the number of those that do has its own limit
		return handle(c, req)
	}

	handler := func(c *caller) error {
		defer c.memory.release()

		code, err := serve(c)
		if err == nil {
			count(code)
			return nil
		}

		refusal := s.statusOf(err)
		count(refusal.Code)
		c.pause(refusalDelay)
		return c.send(&v2.ReceiveMessageResponse{Content: &v2.ReceiveMessageResponse_Status{Status: refusal}})
	}
	return method{name, handler}
}

// maxUnreadPauses limits the requests that pause before they are read. Their streams buffer a window each.
const maxUnreadPauses = 512

// pause holds a response back, but for no more than half the time that the client still waits.
func (c *caller) pause(d time.Duration) {
	if c.requestBytes == 0 {
		defer c.server.unreadPauses.Add(-1)
		if c.server.unreadPauses.Add(1) > maxUnreadPauses {
			return
		}
	}
	if deadline, ok := c.ctx().Deadline(); ok {
		d = min(d, time.Until(deadline)/2)
	}

	select {
	case <-time.After(d):
	case <-c.ctx().Done():
	case <-c.server.draining.Done():
	}
}

func setStatus(resp proto.Message, to *v2.Status) {
	m := resp.ProtoReflect()
	m.Set(m.Descriptor().Fields().ByName("status"), protoreflect.ValueOfMessage(to.ProtoReflect()))
}

// catchPanic turns a panic into an error, so that it ends one request and not the broker. It must be deferred.
func (s *Server) catchPanic(err *error) {
	if cause := recover(); cause != nil {
		s.metrics.panics.Inc()
		*err = fmt.Errorf("panic: %v\n%s", cause, debug.Stack())
	}
}
