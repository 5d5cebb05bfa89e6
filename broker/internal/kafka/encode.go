package kafka

import (
	"encoding/binary"
	"fmt"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/store"
)

// encodedResponse is an encoded response with its size and header. Large record batches are not copied into buf. They
// are sent between two parts of it.
type encodedResponse struct {
	buf           []byte
	inserts       []insert // in the order of their positions
	insertedBytes int
}

// insert is data that is sent between two parts of encodedResponse.buf.
type insert struct {
	position  int // how many bytes of buf are sent before the data
	bytes     []byte
	fileRange *commitlog.Range // nil if there are bytes
}

// minInsertBytes is the size from which bytes are inserted instead of copied.
const minInsertBytes = 16 << 10

func (e *encodedResponse) size() int { return len(e.buf) + e.insertedBytes }

// appendBytes copies small bytes, and inserts large ones, which must not change until the response is sent.
func (e *encodedResponse) appendBytes(b []byte) {
	if len(b) < minInsertBytes {
		e.buf = append(e.buf, b...)
		return
	}
	e.inserts = append(e.inserts, insert{position: len(e.buf), bytes: b})
	e.insertedBytes += len(b)
}

// appendRange inserts a range of a file.
func (e *encodedResponse) appendRange(r *commitlog.Range) {
	e.inserts = append(e.inserts, insert{position: len(e.buf), fileRange: r})
	e.insertedBytes += r.Size()
}

// encodeResponse encodes a response, using the memory of dst. batches are the record batches of a Fetch that are not in
// its body.
func encodeResponse(dst []byte, correlationID int32, body kmsg.Response, batches []partitionBatches) (encodedResponse, error) {
	if fetch, ok := body.(*kmsg.FetchResponse); ok {
		return encodeFetchResponse(dst, correlationID, fetch, batches), nil
	}

	buf, err := appendResponse(dst, correlationID, body)
	return encodedResponse{buf: buf}, err
}

// appendResponse appends a response with its size and header.
func appendResponse(dst []byte, correlationID int32, body kmsg.Response) ([]byte, error) {
	start := len(dst)
	dst = append(dst, 0, 0, 0, 0) // the size
	dst = binary.BigEndian.AppendUint32(dst, uint32(correlationID))
	// The header of ApiVersions never has tagged fields: a client must be able to read it before it knows our
	// versions.
	if body.IsFlexible() && kmsg.Key(body.Key()) != kmsg.ApiVersions {
		dst = append(dst, 0)
	}

	if dst = body.AppendTo(dst); dst == nil {
		return nil, fmt.Errorf("the response to %s has a string that is too long for Kafka's protocol", kmsg.NameForKey(body.Key()))
	}
	binary.BigEndian.PutUint32(dst[start:], uint32(len(dst)-start-4))
	return dst, nil
}

// partitionBatches are the record batches of one partition of a Fetch, if at least one of them is sent from a file.
// Then RecordBatches of the partition is empty.
type partitionBatches struct {
	partition *kmsg.FetchResponseTopicPartition
	pieces    []store.Piece
	size      int
}

// fetchEncoder encodes the response to a Fetch as kmsg does, except that it does not copy large record
// batches. It writes no tagged fields, because we fill in none.
type fetchEncoder struct {
	encodedResponse
	version    int16
	isFlexible bool
	batches    []partitionBatches // not encoded yet
}

func encodeFetchResponse(
	dst []byte, correlationID int32, body *kmsg.FetchResponse, batches []partitionBatches,
) encodedResponse {
	e := fetchEncoder{version: body.Version, isFlexible: body.IsFlexible(), batches: batches}
	e.buf = append(dst, 0, 0, 0, 0) // the size
	e.buf = binary.BigEndian.AppendUint32(e.buf, uint32(correlationID))
	e.appendNoTags()

	e.appendBody(body)
	binary.BigEndian.PutUint32(e.buf[len(dst):], uint32(e.size()-len(dst)-4))
	return e.encodedResponse
}

func (e *fetchEncoder) appendBody(body *kmsg.FetchResponse) {
	if e.version >= 1 {
		e.buf = kbin.AppendInt32(e.buf, body.ThrottleMillis)
	}
	if e.version >= 7 {
		e.buf = kbin.AppendInt16(e.buf, body.ErrorCode)
		e.buf = kbin.AppendInt32(e.buf, body.SessionID)
	}

	e.appendArrayLength(len(body.Topics))
	for i := range body.Topics {
		e.appendTopic(&body.Topics[i])
	}
	e.appendNoTags()
}

func (e *fetchEncoder) appendTopic(t *kmsg.FetchResponseTopic) {
	switch {
	case e.version >= 13:
		e.buf = append(e.buf, t.TopicID[:]...)
	case e.isFlexible:
		e.buf = kbin.AppendCompactString(e.buf, t.Topic)
	default:
		e.buf = kbin.AppendString(e.buf, t.Topic)
	}

	e.appendArrayLength(len(t.Partitions))
	for i := range t.Partitions {
		e.appendPartition(&t.Partitions[i])
	}
	e.appendNoTags()
}

func (e *fetchEncoder) appendPartition(p *kmsg.FetchResponseTopicPartition) {
	e.buf = kbin.AppendInt32(e.buf, p.Partition)
	e.buf = kbin.AppendInt16(e.buf, p.ErrorCode)
	e.buf = kbin.AppendInt64(e.buf, p.HighWatermark)
	if e.version >= 4 {
		e.buf = kbin.AppendInt64(e.buf, p.LastStableOffset)
	}
	if e.version >= 5 {
		e.buf = kbin.AppendInt64(e.buf, p.LogStartOffset)
	}
	if e.version >= 4 {
		e.appendArrayLength(len(p.AbortedTransactions))
		for _, t := range p.AbortedTransactions {
			e.buf = kbin.AppendInt64(e.buf, t.ProducerID)
			e.buf = kbin.AppendInt64(e.buf, t.FirstOffset)
			e.appendNoTags()
		}
	}
	if e.version >= 11 {
		e.buf = kbin.AppendInt32(e.buf, p.PreferredReadReplica)
	}

	if len(e.batches) > 0 && e.batches[0].partition == p {
		e.appendBytesLength(e.batches[0].size)
		e.appendPieces(e.batches[0].pieces)
		e.batches = e.batches[1:]
	} else {
		e.appendBytesLength(len(p.RecordBatches))
		e.appendBytes(p.RecordBatches)
	}
	e.appendNoTags()
}

func (e *fetchEncoder) appendPieces(pieces []store.Piece) {
	for i := range pieces {
		if p := &pieces[i]; p.Bytes != nil {
			e.appendBytes(p.Bytes)
		} else {
			e.appendRange(&p.Range)
		}
	}
}

func (e *fetchEncoder) appendArrayLength(n int) {
	if e.isFlexible {
		e.buf = kbin.AppendCompactArrayLen(e.buf, n)
	} else {
		e.buf = kbin.AppendArrayLen(e.buf, n)
	}
}

func (e *fetchEncoder) appendBytesLength(n int) {
	if e.isFlexible {
		e.buf = kbin.AppendUvarint(e.buf, uint32(n+1))
	} else {
		e.buf = kbin.AppendInt32(e.buf, int32(n))
	}
}

// appendNoTags writes that there are no tagged fields, in versions that can have some.
func (e *fetchEncoder) appendNoTags() {
	if e.isFlexible {
		e.buf = append(e.buf, 0)
	}
}
