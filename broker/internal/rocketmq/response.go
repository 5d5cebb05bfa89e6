package rocketmq

import (
	"encoding/binary"
	"sync"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/proto"

	"github.com/penstockio/penstock/broker/internal/leangrpc"
)

const (
	// maxUnreadBytes is how much of large responses may wait for the client of one connection, besides its messages.
	maxUnreadBytes = 2 << 20

	// smallResponseBytes is the size of the responses that requestOverhead covers.
	smallResponseBytes = 2 << 10
)

type responseBuffer [smallResponseBytes]byte

var responseBuffers = sync.Pool{New: func() any { return new(responseBuffer) }}

// encode returns a message with its prefix. It uses the buffer if that is large enough.
func (b *responseBuffer) encode(m proto.Message) ([]byte, error) {
	data, err := proto.MarshalOptions{}.MarshalAppend(b[:leangrpc.PrefixBytes], m)
	if err != nil {
		return nil, err
	}
	binary.BigEndian.PutUint32(data[1:], uint32(len(data)-leangrpc.PrefixBytes))
	return data, nil
}

// send sends a message on a stream. It waits while the client has not read those before, and ends the connection if that
// takes too long.
func (c *caller) send(m proto.Message) error {
	buffer := responseBuffers.Get().(*responseBuffer)
	defer responseBuffers.Put(buffer)

	data, err := buffer.encode(m)
	if err != nil {
		return err
	}
	return c.stream.Send(data)
}

// respond sends the only response to a request. Large ones are counted while they wait, and a client that has too many
// unread gets only a status.
func (c *caller) respond(resp proto.Message) error {
	buffer := responseBuffers.Get().(*responseBuffer)
	defer responseBuffers.Put(buffer)

	data, err := buffer.encode(resp)
	if err != nil {
		return c.respondWithStatus(resp, err)
	}
	if len(data) > smallResponseBytes {
		if c.conn.unreadBytes.Load() > maxUnreadBytes {
			c.server.metrics.refuse(refusedUnread)
			return c.respondWithStatus(resp, refuse(v2.Code_TOO_MANY_REQUESTS, "the client has yet to read earlier responses"))
		}
		c.conn.unreadBytes.Add(int64(cap(data)))
		defer c.conn.unreadBytes.Add(-int64(cap(data)))
	}
	return c.stream.Send(data)
}

// respondWithStatus sends a response of the same type that has only the status of an error.
func (c *caller) respondWithStatus(resp proto.Message, err error) error {
	bare := resp.ProtoReflect().New().Interface()
	setStatus(bare, c.server.statusOf(err))
	return c.send(bare)
}
