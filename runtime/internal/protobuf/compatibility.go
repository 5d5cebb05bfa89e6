package protobuf

import (
	"fmt"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/penstockio/penstock/runtime/schemas"
)

// comparison compares files, and then their messages. All messages of a file share the limits of one comparison.
type comparison struct {
	*schemas.Comparison[protoreflect.Descriptor]
}

// CheckReads implements [schemas.Parsed].
func (s *Schema) CheckReads(writer schemas.Parsed) []schemas.Problem {
	compare := func(
		c *schemas.Comparison[protoreflect.Descriptor], reader, writer protoreflect.Descriptor, path string,
	) {
		switch reader := reader.(type) {
		case protoreflect.FileDescriptor:
			comparison{c}.compareFiles(reader, writer.(protoreflect.FileDescriptor))
		case protoreflect.MessageDescriptor:
			comparison{c}.compareMessages(indexed(reader), indexed(writer.(protoreflect.MessageDescriptor)), path)
		}
	}
	return schemas.Compare[protoreflect.Descriptor](s.File, writer.(*Schema).File, compare)
}

func (c comparison) compareFiles(reader, writer protoreflect.FileDescriptor) {
	if reader.Package() != writer.Package() {
		c.Add("PACKAGE_CHANGED", "#/", "The package is %q in the {reader} schema and %q in the {writer} schema",
			reader.Package(), writer.Package())
	}

	messages := byName(reader.Messages())
	for i := range writer.Messages().Len() {
		written := writer.Messages().Get(i)
		path := "#/" + string(written.Name())
		if remaining := messages[written.Name()]; remaining != nil {
			c.Compare(remaining, written, path)
		} else {
			c.Add("MESSAGE_REMOVED", path,
				"The {reader} schema is missing a message at path '%s' that is in the {writer} schema", path)
		}
	}
}

// indexedMessage is a message with maps of its parts. The compiler's descriptors search through all of them.
type indexedMessage struct {
	protoreflect.MessageDescriptor
	byNumber map[protoreflect.FieldNumber]protoreflect.FieldDescriptor
	oneofs   map[protoreflect.Name]protoreflect.OneofDescriptor
	messages map[protoreflect.Name]protoreflect.MessageDescriptor
}

func indexed(m protoreflect.MessageDescriptor) indexedMessage {
	byNumber := make(map[protoreflect.FieldNumber]protoreflect.FieldDescriptor, m.Fields().Len())
	for i := range m.Fields().Len() {
		byNumber[m.Fields().Get(i).Number()] = m.Fields().Get(i)
	}
	return indexedMessage{m, byNumber, byName(m.Oneofs()), byName(m.Messages())}
}

// descriptorList is a list such as [protoreflect.MessageDescriptors].
type descriptorList[D protoreflect.Descriptor] interface {
	Len() int
	Get(i int) D
}

func byName[D protoreflect.Descriptor](list descriptorList[D]) map[protoreflect.Name]D {
	descriptors := make(map[protoreflect.Name]D, list.Len())
	for i := range list.Len() {
		descriptors[list.Get(i).Name()] = list.Get(i)
	}
	return descriptors
}

func (c comparison) add(kind, path, format string, args ...any) {
	c.Add(kind, path, "%s at path '%s'", fmt.Sprintf(format, args...), path)
}

func (c comparison) compareMessages(reader, writer indexedMessage, path string) {
	if !c.Spend(len(reader.byNumber) + len(reader.messages) + len(writer.byNumber) + len(writer.messages)) {
		return
	}
	c.compareOneofs(reader, writer, path)

	fields := writer.Fields()
	for i := range fields.Len() {
		written := fields.Get(i)
		fieldPath := fmt.Sprintf("%s/%d", path, written.Number())
		field := reader.byNumber[written.Number()]
		switch {
		case field != nil:
			c.compareField(field, written, fieldPath)
		case written.Cardinality() == protoreflect.Required:
			c.add("REQUIRED_FIELD_REMOVED", fieldPath,
				"The {reader} schema is missing the required field %s", written.Name())
		}
	}

	for i := range reader.Fields().Len() {
		field := reader.Fields().Get(i)
		if field.Cardinality() == protoreflect.Required && writer.byNumber[field.Number()] == nil {
			c.add("REQUIRED_FIELD_ADDED", fmt.Sprintf("%s/%d", path, field.Number()),
				"The {writer} schema is missing the required field %s", field.Name())
		}
	}

	nested := writer.Messages()
	for i := range nested.Len() {
		message := nested.Get(i)
		if message.IsMapEntry() {
			continue
		}

		messagePath := path + "/" + string(message.Name())
		if remaining := reader.messages[message.Name()]; remaining != nil {
			c.Compare(remaining, message, messagePath)
		} else {
			c.add("MESSAGE_REMOVED", messagePath, "The {reader} schema is missing a message of the {writer} schema")
		}
	}
}

// realOneof returns the oneof of a field, or nil. It ignores the synthetic oneof of an optional proto3 field.
func realOneof(field protoreflect.FieldDescriptor) protoreflect.OneofDescriptor {
	if oneof := field.ContainingOneof(); oneof != nil && !oneof.IsSynthetic() {
		return oneof
	}
	return nil
}

// compareOneofs finds oneofs that would lose data: only one field of a oneof can have a value, so fields that could have
// values at the same time must not come into the same one.
func (c comparison) compareOneofs(reader, writer indexedMessage, path string) {
	for i := range reader.Oneofs().Len() {
		oneof := reader.Oneofs().Get(i)
		if oneof.IsSynthetic() {
			continue
		}

		// A field's origin is its oneof in the writer, or else the field itself. Different origins can be set together.
		origins := map[protoreflect.Descriptor]bool{}
		for j := range oneof.Fields().Len() {
			written := writer.byNumber[oneof.Fields().Get(j).Number()]
			if written == nil {
				continue
			}
			if before := realOneof(written); before != nil {
				origins[before] = true
			} else {
				origins[written] = true
			}
		}

		if len(origins) > 1 {
			c.add("FIELDS_MOVED_TO_ONEOF", path+"/"+string(oneof.Name()),
				"The {reader} schema has fields in one oneof that can have values at the same time in the {writer} "+
					"schema,")
		}
	}

	for i := range writer.Oneofs().Len() {
		if oneof := writer.Oneofs().Get(i); !oneof.IsSynthetic() {
			c.compareMembers(reader, oneof, path+"/"+string(oneof.Name()))
		}
	}
}

// compareMembers finds fields that were removed from a oneof. A reader can't tell a value that it does not know from no
// value, so this is only possible for all fields at once, together with the oneof.
func (c comparison) compareMembers(reader indexedMessage, oneof protoreflect.OneofDescriptor, path string) {
	var removed []protoreflect.FieldDescriptor
	for i := range oneof.Fields().Len() {
		member := oneof.Fields().Get(i)
		if reader.byNumber[member.Number()] == nil {
			removed = append(removed, member)
		}
	}

	remaining := reader.oneofs[oneof.Name()]
	isRemoved := remaining == nil && len(removed) == oneof.Fields().Len()
	if isRemoved {
		return
	}
	for _, member := range removed {
		c.add("ONEOF_FIELD_REMOVED", fmt.Sprintf("%s/%d", path, member.Number()),
			"The {reader} schema is missing the field %s of a oneof", member.Name())
	}
}

func (c comparison) compareField(reader, writer protoreflect.FieldDescriptor, path string) {
	if reader.IsMap() && writer.IsMap() {
		c.compareField(reader.MapKey(), writer.MapKey(), path)
		c.compareField(reader.MapValue(), writer.MapValue(), path)
		return
	}

	readerKind, writerKind := wireKind(reader), wireKind(writer)
	isNumber := readerKind != textValue && readerKind != messageValue && readerKind != mapValue
	switch {
	case readerKind != writerKind:
		c.add("FIELD_KIND_CHANGED", path,
			"The type of a field is %s in the {reader} schema and %s in the {writer} schema",
			typeName(reader), typeName(writer))
	case reader.Cardinality() == protoreflect.Required && writer.Cardinality() != protoreflect.Required:
		c.add("REQUIRED_FIELD_ADDED", path, "The field %s is required only in the {reader} schema", reader.Name())
	case isNumber && reader.Cardinality() != writer.Cardinality():
		c.add("FIELD_NUMERIC_LABEL_CHANGED", path,
			"The number %s is %s in the {reader} schema and %s in the {writer} schema",
			reader.Name(), reader.Cardinality(), writer.Cardinality())
	case readerKind == messageValue:
		if localName(reader.Message()) != localName(writer.Message()) {
			c.add("FIELD_NAMED_TYPE_CHANGED", path,
				"The type of a field is %s in the {reader} schema and %s in the {writer} schema",
				typeName(reader), typeName(writer))
			return
		}
		c.Compare(reader.Message(), writer.Message(), path)
	}
}

func typeName(field protoreflect.FieldDescriptor) string {
	switch {
	case field.IsMap():
		return "a map"
	case field.Message() != nil:
		return string(field.Message().FullName())
	}
	return field.Kind().String()
}

// localName returns the name of a message without the package of its file.
func localName(message protoreflect.MessageDescriptor) string {
	return strings.TrimPrefix(string(message.FullName()), string(message.ParentFile().Package())+".")
}

// valueKind groups the types whose values can be read as one another.
type valueKind int

const (
	varintValue valueKind = iota
	zigzagValue
	textValue
	fixed32Value
	fixed64Value
	floatValue
	doubleValue
	messageValue
	mapValue
)

func wireKind(field protoreflect.FieldDescriptor) valueKind {
	if field.IsMap() {
		return mapValue
	}
	switch field.Kind() {
	case protoreflect.Sint32Kind, protoreflect.Sint64Kind:
		return zigzagValue
	case protoreflect.StringKind, protoreflect.BytesKind:
		return textValue
	case protoreflect.Fixed32Kind, protoreflect.Sfixed32Kind:
		return fixed32Value
	case protoreflect.Fixed64Kind, protoreflect.Sfixed64Kind:
		return fixed64Value
	case protoreflect.FloatKind:
		return floatValue
	case protoreflect.DoubleKind:
		return doubleValue
	case protoreflect.MessageKind, protoreflect.GroupKind:
		return messageValue
	}
	return varintValue // int32, int64, uint32, uint64, bool and enums
}
