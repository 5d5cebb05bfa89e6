package connectpb

import (
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
	pb "google.golang.org/protobuf/proto"
)

// The fields that have the data of scans.
const (
	ScanRequestField protowire.Number = 2
	ScanReplyField   protowire.Number = 1
)

// Pooled receives a message that mostly consists of one large field of type bytes, such as the rows of a load. If the message has
// only that field, the codec leaves Msg empty, and Data refers to a buffer of the pool. That saves a copy and a collection.
type Pooled struct {
	Msg   pb.Message
	Field protowire.Number

	Data   []byte // nil if the message is in Msg
	buffer mem.Buffer
}

// Release returns the memory of Data to the pool. If it is never called, the garbage collector takes that memory.
func (p *Pooled) Release() {
	if p.buffer != nil {
		p.buffer.Free()
	}
	p.Data, p.buffer = nil, nil
}

// unmarshal reports false if a message has to be decoded as usual.
func (p *Pooled) unmarshal(data mem.BufferSlice) bool {
	const minBytes = 16 << 10 // a small message is cheap to copy
	if data.Len() < minBytes || !isSingleField(data, p.Field) {
		return false
	}

	p.buffer = data.MaterializeToBuffer(Buffers)
	p.Data, _ = findField(p.buffer.ReadOnlyData(), p.Field) // its tag and its length were checked
	return true
}
