package rocketmq

import (
	"fmt"
	"runtime/debug"
	"time"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// service returns the methods that the server has. gRPC answers all others with Unimplemented.
func (s *Server) service() *grpc.ServiceDesc {
	return &grpc.ServiceDesc{
		ServiceName: v2.MessagingService_ServiceDesc.ServiceName,
		Streams: []grpc.StreamDesc{
			unary(s, "QueryRoute", s.queryRoute),
			unary(s, "SendMessage", s.sendMessage),
			unary(s, "RecallMessage", s.recallMessage),
			unary(s, "EndTransaction", s.endTransaction),

			{StreamName: "Telemetry", Handler: s.serveTelemetry, ClientStreams: true, ServerStreams: true},
			unary(s, "Heartbeat", s.heartbeat),
			unary(s, "NotifyClientTermination", s.notifyClientTermination),

			unary(s, "QueryAssignment", s.queryAssignment),
			receiving(s, s.receiveMessage),
			unary(s, "AckMessage", s.ackMessage),
			unary(s, "ChangeInvisibleDuration", s.changeInvisibleDuration),
			unary(s, "ForwardMessageToDeadLetterQueue", s.forwardMessageToDeadLetterQueue),
		},
	}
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
// error, the client gets a response that has only its status.
func unary[Req, Resp any, ReqPtr pointerTo[Req], RespPtr response[Resp]](
	s *Server, name string, handle func(*caller, ReqPtr) (RespPtr, error),
) grpc.StreamDesc {
	count := s.metrics.counterFor(name)
	limit := maxRequestBytes
	if name == "SendMessage" {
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

	handler := func(_ any, stream grpc.ServerStream) error {
		growStack(0)
		c := s.newCaller(name, stream)
		defer c.memory.release()

		resp, err := serve(c)
		if err != nil {
			resp = new(Resp)
		}
		if resp.GetStatus() == nil {
			setStatus(resp, s.statusOf(err))
		}
		count(resp.GetStatus().Code)
		return c.respond(resp)
	}
	return grpc.StreamDesc{StreamName: name, Handler: handler}
}

// growStack makes the stack large enough for a request in one step, while it has few frames to copy. The garbage collector
// shrinks the stacks of idle stream workers, and growing them deep in a handler takes 5% of the CPU. Call it with 0.
//
//go:noinline
func growStack(index int) byte {
	var frame [6 << 10]byte
	if index > 0 { // the compiler can't tell, so it keeps the frame
		return frame[index]
	}
	return 0
}

// refusalDelay is how long a refusal of ReceiveMessage is held back. Go's push consumer asks again after 20 ms.
const refusalDelay = time.Second

// receiving returns the method ReceiveMessage. The handler sends its responses with caller.send, the status first, and
// returns the code of that status. If it returns an error instead, it must not have sent anything: the client gets the
// error's status after refusalDelay.
func receiving(s *Server, handle func(*caller, *v2.ReceiveMessageRequest) (v2.Code, error)) grpc.StreamDesc {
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

	handler := func(_ any, stream grpc.ServerStream) error {
		c := s.newCaller(name, stream)
		defer c.memory.release()

		code, err := serve(c)
		if err == nil {
			count(code)
			return nil
		}

		status := s.statusOf(err)
		count(status.Code)
		c.pause(refusalDelay)
		return c.send(&v2.ReceiveMessageResponse{Content: &v2.ReceiveMessageResponse_Status{Status: status}})
	}
	return grpc.StreamDesc{StreamName: name, Handler: handler, ServerStreams: true}
}

// maxUnreadPauses limits the requests that pause before they are read. gRPC buffers a window for each.
const maxUnreadPauses = 512

// pause holds a response back, but for no more than half the time that the client still waits.
func (c *caller) pause(d time.Duration) {
	if c.requestBytes == 0 {
		defer c.server.unreadPauses.Add(-1)
		if c.server.unreadPauses.Add(1) > maxUnreadPauses {
			return
		}
	}
	if deadline, ok := c.ctx.Deadline(); ok {
		d = min(d, time.Until(deadline)/2)
	}

	select {
	case <-time.After(d):
	case <-c.ctx.Done():
	case <-c.server.draining.Done():
	}
}

func setStatus(resp proto.Message, status *v2.Status) {
	m := resp.ProtoReflect()
	m.Set(m.Descriptor().Fields().ByName("status"), protoreflect.ValueOfMessage(status.ProtoReflect()))
}

// catchPanic turns a panic into an error, so that it ends one request and not the broker. It must be deferred.
func (s *Server) catchPanic(err *error) {
	if cause := recover(); cause != nil {
		s.metrics.panics.Inc()
		*err = fmt.Errorf("panic: %v\n%s", cause, debug.Stack())
	}
}
