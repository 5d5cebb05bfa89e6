package protorow

import (
	"fmt"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// fieldNumbers gives numbers to the fields of a message. Fields of the earlier version of the message keep theirs.
type fieldNumbers struct {
	earlier protoreflect.MessageDescriptor // nil: the fields are numbered by their position

	highest protowire.Number // that the message has used
	limit   protowire.Number // new numbers must be below it
}

func newFieldNumbers(earlier protoreflect.MessageDescriptor) *fieldNumbers {
	n := &fieldNumbers{earlier: earlier, limit: protowire.MaxValidNumber + 1}
	if earlier == nil {
		return n
	}

	for i := range earlier.Fields().Len() {
		n.highest = max(n.highest, earlier.Fields().Get(i).Number())
	}
	for _, ranges := range []protoreflect.FieldRanges{earlier.ReservedRanges(), earlier.ExtensionRanges()} {
		for i := range ranges.Len() {
			start, end := ranges.Get(i)[0], ranges.Get(i)[1]
			if end > protowire.MaxValidNumber { // "to max" leaves the numbers before it
				n.limit = min(n.limit, start)
			} else {
				n.highest = max(n.highest, end-1)
			}
		}
	}
	return n
}

// of returns the number of a field.
func (n *fieldNumbers) of(name string) (protowire.Number, error) {
	if n.earlier != nil {
		if field := n.earlier.Fields().ByName(protoreflect.Name(name)); field != nil {
			return field.Number(), nil
		}
	}

	n.highest++
	if n.highest >= protowire.FirstReservedNumber && n.highest <= protowire.LastReservedNumber {
		n.highest = protowire.LastReservedNumber + 1
	}
	if n.highest >= n.limit {
		return 0, fmt.Errorf("the latest version of the schema leaves no number for a new field in the message %s", n.earlier.FullName())
	}
	return n.highest, nil
}

// maxReservedBytes limits what reserved returns for a whole schema. One earlier message can stand for many new ones.
const maxReservedBytes = 4 << 20

// reserved returns the lines that keep numbers from being used again: those that the earlier version has, and one for each
// field that was dropped. The earlier ones stay as they are, so that a message that has not changed keeps its text.
func (n *fieldNumbers) reserved(indent string, names map[string]bool) string {
	if n.earlier == nil {
		return ""
	}

	var text strings.Builder
	for _, ranges := range []protoreflect.FieldRanges{n.earlier.ReservedRanges(), n.earlier.ExtensionRanges()} {
		for i := range ranges.Len() {
			start, end := ranges.Get(i)[0], ranges.Get(i)[1]
			fmt.Fprintf(&text, "%sreserved %d to %d;\n", indent, start, end-1)
		}
	}
	for i := range n.earlier.Fields().Len() {
		if field := n.earlier.Fields().Get(i); !names[string(field.Name())] {
			fmt.Fprintf(&text, "%sreserved %d;\n", indent, field.Number())
		}
	}
	for i := range n.earlier.ReservedNames().Len() {
		if name := string(n.earlier.ReservedNames().Get(i)); !names[name] {
			fmt.Fprintf(&text, "%sreserved %s;\n", indent, quoted(name))
		}
	}
	return text.String()
}

// earlierRoot returns the message with a full name in an earlier version of a schema, or nil.
func earlierRoot(file protoreflect.FileDescriptor, name string) protoreflect.MessageDescriptor {
	message := file.Messages().ByName(protoreflect.Name(simpleName(name)))
	if message == nil || string(message.FullName()) != name {
		return nil
	}
	return message
}

// earlierMessage returns the earlier version of the message for a struct, or nil. That is the type that the field had. A new
// field can have a message that the other fields use.
func (w *messageWriter) earlierMessage(s *connectapi.Schema, field, name string) protoreflect.MessageDescriptor {
	if w.earlier == nil {
		return nil
	}
	if f := w.earlier.Fields().ByName(protoreflect.Name(field)); f != nil {
		if f.IsMap() {
			f = f.MapValue()
		}
		if f.Message() != nil {
			return f.Message()
		}
	}
	if s.Name() == "" { // the name is only a count
		return nil
	}
	if message := w.earlier.Messages().ByName(protoreflect.Name(name)); message != nil && !message.IsMapEntry() {
		return message
	}
	return nil
}
