package rocketmq

import (
	"cmp"
	"encoding/binary"
	"errors"
	"io"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/penstockio/penstock/broker/internal/leangrpc"
)

const (
	maxSendBytes           = 32 << 20
	maxRequestBytes        = 1 << 20
	maxReceiveRequestBytes = 64 << 10

	// pieceBytes is how much of a large request is reserved and read at once.
	pieceBytes = 256 << 10

	// requestOverhead is what a request counts for besides its bytes.
	requestOverhead = 2 << 10

	// A field of two bytes can take more than a hundred when it is decoded. So the fields of all but small requests are
	// counted first.
	maxUncountedBytes = 4 << 10
	maxFields         = 100_000
	bytesOfField      = 200
)

var errBrokenRequest = refuse(v2.Code_BAD_REQUEST, "the request is incomplete, or not a message of the protocol")

// read reads the request of a method that has one.
func (c *caller) read(req proto.Message, limit int) error {
	if !c.memory.takeFirst(requestOverhead) {
		return c.refuseForMemory()
	}

	size, err := c.readSize(limit)
	if err != nil {
		return err
	}
	return c.readBody(req, size)
}

// peek waits for the next bytes of a request.
func (c *caller) peek(n int) ([]byte, error) {
	data, err := c.stream.Peek(n)
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return nil, errBrokenRequest
	}
	return data, err
}

// readSize waits for the prefix of the next message, and returns the size in it.
func (c *caller) readSize(limit int) (int, error) {
	header, err := c.peek(leangrpc.PrefixBytes)
	if err != nil {
		return 0, err
	}
	if header[0] != 0 {
		return 0, refuse(v2.Code_UNSUPPORTED, "requests must not be compressed")
	}

	size := int64(binary.BigEndian.Uint32(header[1:]))
	if size <= int64(limit) {
		return int(size), nil
	}
	c.server.metrics.refuse(refusedSize)
	code := v2.Code_PAYLOAD_TOO_LARGE
	if limit == maxSendBytes {
		code = v2.Code_MESSAGE_BODY_TOO_LARGE
	}
	return 0, refuse(code, "the request has %d bytes, and the limit is %d", size, limit)
}

// readBody reads and decodes the message whose size readSize has returned.
func (c *caller) readBody(req proto.Message, size int) error {
	c.requestBytes = size
	if !c.memory.takeFirst(int64(min(size, 2*leangrpc.Window))) { // one window is read, and the client sends the next
		return c.refuseForMemory()
	}

	for read := min(size, leangrpc.Window); ; {
		data, err := c.peek(leangrpc.PrefixBytes + read)
		if err != nil {
			return err
		}
		if read == size {
			c.stream.Discard(len(data))
			return c.decode(req, data[leangrpc.PrefixBytes:])
		}

		piece := min(size-read, pieceBytes)
		if err := c.memory.takeMore(c.ctx(), int64(piece)); err != nil {
			return err
		}
		read += piece
	}
}

func (c *caller) decode(req proto.Message, data []byte) error {
	if len(data) > maxUncountedBytes {
		fields := countFields(req.ProtoReflect().Descriptor(), data)
		if fields > maxFields {
			c.server.metrics.refuse(refusedSize)
			return refuse(v2.Code_PAYLOAD_TOO_LARGE, "the request has more than %d fields", maxFields)
		}
		if decoded := fields * bytesOfField; decoded > leangrpc.Window {
			if err := c.memory.takeMore(c.ctx(), int64(decoded)); err != nil {
				return err
			}
		}
	}

	if (proto.UnmarshalOptions{DiscardUnknown: true}).Unmarshal(data, req) != nil {
		c.server.metrics.refuse(refusedUndecodable)
		return errBrokenRequest
	}
	return nil
}

// countFields returns how many fields an encoded message has at all levels, up to its first error. No message of the
// protocol contains itself, so the depth is small.
func countFields(of protoreflect.MessageDescriptor, data []byte) (count int) {
	for len(data) > 0 && count <= maxFields {
		number, kind, n := protowire.ConsumeField(data)
		if n < 0 {
			break
		}
		count++

		if field := of.Fields().ByNumber(number); field != nil && kind == protowire.BytesType {
			_, _, tagSize := protowire.ConsumeTag(data)
			value, _ := protowire.ConsumeBytes(data[tagSize:])
			if field.Message() != nil {
				count += countFields(field.Message(), value)
			}
		}
		data = data[n:]
	}
	return count
}

// expectEnd returns an error if more follows the request. The stream would keep that for as long as the request waits.
func (c *caller) expectEnd() error {
	if _, err := c.stream.Peek(1); !errors.Is(err, io.EOF) {
		return cmp.Or(err, errBrokenRequest)
	}
	return nil
}

func (c *caller) refuseForMemory() error {
	c.memory.release()
	c.server.metrics.refuse(refusedMemory)
	return refuse(v2.Code_TOO_MANY_REQUESTS, "too many requests are in flight (rocketmq.request.memory.bytes)")
}
