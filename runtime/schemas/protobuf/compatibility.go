package protobuf

import (
	"fmt"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/penstockio/penstock/runtime/schemas"
)

// comparison compares messages.
type comparison struct {
	*schemas.Comparison[protoreflect.MessageDescriptor]
}

// CheckReads implements [schemas.Parsed].
func (s *Schema) CheckReads(writer schemas.Parsed) []schemas.Problem {
	reader, written := s.File, writer.(*Schema).File
	var problems []schemas.Problem
	if reader.Package() != written.Package() {
		problems = append(problems, schemas.Problem{
			Kind: "PACKAGE_CHANGED",
			Path: "#/",
			Text: fmt.Sprintf("The package is %q in the {reader} schema and %q in the {writer} schema",
				reader.Package(), written.Package()),
		})
	}

	messages := written.Messages()
	for i := range messages.Len() {
		message := messages.Get(i)
		problems = append(problems, compareMessage(reader.Messages().ByName(message.Name()), message)...)
	}
	return problems
}

// compareMessage returns the problems of a message that the writer's file has. The reader's is nil if it was removed.
func compareMessage(reader, writer protoreflect.MessageDescriptor) []schemas.Problem {
	path := "#/" + string(writer.Name())
	if reader == nil {
		return []schemas.Problem{removedMessage(path)}
	}

	compare := func(
		c *schemas.Comparison[protoreflect.MessageDescriptor],
		reader, writer protoreflect.MessageDescriptor,
		path string,
	) {
		comparison{c}.compare(reader, writer, path)
	}

	problems := schemas.Compare(reader, writer, compare)
	for i := range problems {
		problems[i].Path = path + problems[i].Path
		problems[i].Text = strings.ReplaceAll(problems[i].Text, rootPath, path)
	}
	return problems
}

// rootPath stands for the path of the message with which a comparison has begun.
const rootPath = "{root}"

func removedMessage(path string) schemas.Problem {
	return schemas.Problem{
		Kind: "MESSAGE_REMOVED",
		Path: path,
		Text: fmt.Sprintf("The {reader} schema is missing a message at path '%s' that is in the {writer} schema", path),
	}
}

func (c comparison) add(kind, path, format string, args ...any) {
	c.Add(kind, path, "%s at path '%s'", fmt.Sprintf(format, args...), rootPath+path)
}

func (c comparison) compare(reader, writer protoreflect.MessageDescriptor, path string) {
	c.compareOneofs(reader, writer, path)

	fields := writer.Fields()
	for i := range fields.Len() {
		written := fields.Get(i)
		fieldPath := fmt.Sprintf("%s/%d", path, written.Number())
		field := reader.Fields().ByNumber(written.Number())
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
		if field.Cardinality() == protoreflect.Required && fields.ByNumber(field.Number()) == nil {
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
		if remaining := reader.Messages().ByName(message.Name()); remaining != nil {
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
func (c comparison) compareOneofs(reader, writer protoreflect.MessageDescriptor, path string) {
	for i := range reader.Oneofs().Len() {
		oneof := reader.Oneofs().Get(i)
		if oneof.IsSynthetic() {
			continue
		}

		// A field's origin is its oneof in the writer, or else the field itself. Different origins can be set together.
		origins := map[protoreflect.Descriptor]bool{}
		for j := range oneof.Fields().Len() {
			written := writer.Fields().ByNumber(oneof.Fields().Get(j).Number())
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
func (c comparison) compareMembers(
	reader protoreflect.MessageDescriptor, oneof protoreflect.OneofDescriptor, path string,
) {
	var removed []protoreflect.FieldDescriptor
	for i := range oneof.Fields().Len() {
		member := oneof.Fields().Get(i)
		if reader.Fields().ByNumber(member.Number()) == nil {
			removed = append(removed, member)
		}
	}

	remaining := reader.Oneofs().ByName(oneof.Name())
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
