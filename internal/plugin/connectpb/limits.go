package connectpb

import (
	"fmt"

	"google.golang.org/protobuf/encoding/protowire"
	pb "google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// MaxActivityBytes is how much of a task's activity the worker keeps. That is more than a status shows, because a
// secret that is cut in two could not be hidden.
const MaxActivityBytes = 16 << 10

// Limits of the metrics that a report has for targets, such as tables. Each value is a series in Prometheus.
const (
	MaxTargetValues = 10_000 // values of all targets together
	MaxTargetBytes  = 256    // of the name of a target
)

// Limits bound received messages, except for batches. They are checked before anything is decoded, because a decoded
// message can take a hundred times the memory of its encoding.
//
// Batches need no limits here: their rows are not copied, and decoding counts their positions and offsets.
type Limits struct {
	Bytes  int // of one encoded message
	Memory int // estimate of what one message takes once it is decoded, in bytes
}

// LimitError is returned for a message that was not decoded because it exceeds a limit.
type LimitError struct {
	Message string // the message's type, or, for a message of a stream, its field that is set
	What    string // what there is too much of
	Size    int    // how much was found before the check ended
	Limit   int
}

func (e *LimitError) Error() string {
	return fmt.Sprintf("it sent a %s message of %d %s or more, where at most %d are allowed",
		e.Message, e.Size, e.What, e.Limit)
}

const (
	messageMemory = 256 // bytes that a decoded message takes at least, about
	valueMemory   = 24  // bytes that any other decoded value takes in addition to its encoding, about

	// maxNesting is how deep messages may be nested. A struct within a struct takes two levels: a Field and
	// its Schema.
	maxNesting = 256
)

// check returns a *LimitError if an encoded message of m's type exceeds the limits.
func (l *Limits) check(encoded []byte, m pb.Message) error {
	message := m.ProtoReflect().Descriptor()
	if len(encoded) > l.Bytes {
		return &LimitError{
			Message: contentName(encoded, message),
			What:    "bytes",
			Size:    len(encoded),
			Limit:   l.Bytes,
		}
	}

	estimate := memoryEstimate{limit: l.Memory}
	if estimate.add(encoded, message, 0) {
		return nil
	}
	if estimate.isTooDeep {
		return &LimitError{
			Message: contentName(encoded, message),
			What:    "levels",
			Size:    maxNesting + 1,
			Limit:   maxNesting,
		}
	}
	return &LimitError{
		Message: contentName(encoded, message),
		What:    "bytes once decoded",
		Size:    estimate.total,
		Limit:   l.Memory,
	}
}

// contentName returns what a message is about. For a message of a stream that is the name of the field that
// is set, such as schema, and for others the name of the type.
func contentName(encoded []byte, message protoreflect.MessageDescriptor) string {
	if message.Oneofs().Len() == 1 {
		if number, _, n := protowire.ConsumeTag(encoded); n > 0 {
			if field := message.Fields().ByNumber(number); field != nil {
				return string(field.Name())
			}
		}
	}
	return string(message.Name())
}

// memoryEstimate adds up what an encoded message would take in memory if it were decoded.
type memoryEstimate struct {
	total     int
	limit     int
	isTooDeep bool
}

// add adds a message with all that it contains. It returns false as soon as a limit is exceeded. Malformed parts are
// ignored: the decoder refuses them later.
func (e *memoryEstimate) add(encoded []byte, message protoreflect.MessageDescriptor, depth int) bool {
	if depth > maxNesting {
		e.isTooDeep = true
		return false
	}
	if e.total += messageMemory; e.total > e.limit {
		return false
	}

	for len(encoded) > 0 {
		number, wireType, n := protowire.ConsumeTag(encoded)
		if n < 0 {
			return true
		}
		encoded = encoded[n:]
		size := protowire.ConsumeFieldValue(number, wireType, encoded)
		if size < 0 {
			return true
		}
		if e.total += valueMemory + size; e.total > e.limit {
			return false
		}

		field := message.Fields().ByNumber(number)
		if field != nil && field.Message() != nil && wireType == protowire.BytesType {
			content, _ := protowire.ConsumeBytes(encoded[:size])
			if !e.add(content, field.Message(), depth+1) {
				return false
			}
		}
		encoded = encoded[size:]
	}
	return true
}
