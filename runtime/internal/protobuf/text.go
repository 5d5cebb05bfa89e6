package protobuf

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
)

// fileText returns the text of a file without comments. Names of types and options are as the descriptor has them: in one
// that was only parsed they are as they were written.
func fileText(file *descriptorpb.FileDescriptorProto) string {
	w := &writer{}
	w.file(file)
	return w.String()
}

// normalizedText returns the text of a linked file in a fixed order.
func normalizedText(file *descriptorpb.FileDescriptorProto) string {
	w := &writer{isSorted: true}
	w.file(file)
	return w.String()
}

// writer writes the text of a file. Everything is laid out as Confluent's registry does it.
type writer struct {
	lines    []string
	indent   string
	isSorted bool   // normalize the order; messages and enums keep theirs, since clients use message indexes
	isProto2 bool   // then every field has a label
	scope    string // full name of the enclosing message or package, with a leading dot
}

func (w *writer) String() string { return strings.Join(w.lines, "\n") + "\n" }

func (w *writer) line(format string, args ...any) {
	for line := range strings.SplitSeq(fmt.Sprintf(format, args...), "\n") {
		w.lines = append(w.lines, w.indent+line)
	}
}

// block writes lines between braces.
func (w *writer) block(head string, write func()) {
	w.line("%s {", head)
	start := len(w.lines)
	w.indent += "  "
	write()
	w.indent = w.indent[2:]

	if len(w.lines) == start {
		w.lines[start-1] += "}"
		return
	}
	w.line("}")
}

// paragraphs calls each function. It puts an empty line between what they write.
func (w *writer) paragraphs(writes ...func()) {
	hasText := false
	for _, write := range writes {
		start := len(w.lines)
		write()
		if len(w.lines) == start {
			continue
		}
		if hasText {
			w.lines = slices.Insert(w.lines, start, "")
		}
		hasText = true
	}
}

func (w *writer) file(file *descriptorpb.FileDescriptorProto) {
	w.isProto2 = file.GetSyntax() == "" || file.GetSyntax() == "proto2"
	if file.GetPackage() != "" {
		w.scope = "." + file.GetPackage()
	}

	w.paragraphs(
		func() { w.fileHead(file) },
		func() { w.imports(file) },
		func() { w.optionLines(file.GetOptions()) },
		func() { w.types(file.GetMessageType(), file.GetEnumType()) },
		func() { w.extensions(file.GetExtension()) },
		func() {
			for _, service := range file.GetService() {
				w.service(service)
			}
		},
	)
}

func (w *writer) fileHead(file *descriptorpb.FileDescriptorProto) {
	switch {
	case file.GetSyntax() == "editions":
		w.line("edition = %q;", strings.TrimPrefix(file.GetEdition().String(), "EDITION_"))
	case file.GetSyntax() != "":
		w.line("syntax = %q;", file.GetSyntax())
	}
	if file.GetPackage() != "" {
		w.line("package %s;", file.GetPackage())
	}
}

func (w *writer) optionLines(options optionsMessage) {
	for _, option := range w.options(options) {
		w.line("option %s;", option)
	}
}

func (w *writer) imports(file *descriptorpb.FileDescriptorProto) {
	var ordinary, public []string
	for i, name := range file.GetDependency() {
		if slices.Contains(file.GetPublicDependency(), int32(i)) {
			public = append(public, "public "+quoted(name))
		} else {
			ordinary = append(ordinary, quoted(name))
		}
	}

	if w.isSorted {
		slices.Sort(ordinary)
		slices.Sort(public)
	}
	for _, name := range append(ordinary, public...) {
		w.line("import %s;", name)
	}
}

func (w *writer) types(messages []*descriptorpb.DescriptorProto, enums []*descriptorpb.EnumDescriptorProto) {
	for _, message := range messages {
		if !message.GetOptions().GetMapEntry() {
			w.block("message "+message.GetName(), func() { w.message(message) })
		}
	}
	for _, enum := range enums {
		w.block("enum "+enum.GetName(), func() { w.enum(enum) })
	}
}

func (w *writer) message(message *descriptorpb.DescriptorProto) {
	scope := w.scope
	w.scope += "." + message.GetName()
	defer func() { w.scope = scope }()

	const maxNumber = 536870911 // the largest field number
	types := fieldTypes{
		entries:   map[string]*descriptorpb.DescriptorProto{},
		groups:    map[string]*descriptorpb.DescriptorProto{},
		isWritten: map[string]bool{},
	}

	types.find(message)
	w.paragraphs(
		func() {
			for _, r := range inOrder(w, message.GetReservedRange(), byStart) {
				w.line("reserved %s;", rangeText(r.GetStart(), r.GetEnd()-1, maxNumber))
			}
			for _, name := range inOrder(w, message.GetReservedName(), cmp.Compare) {
				w.line("reserved %s;", quoted(name))
			}
		},
		func() { w.optionLines(message.GetOptions()) },
		func() { w.fields(message, types) },
		func() { w.oneofs(message, types) },
		func() {
			for _, r := range inOrder(w, message.GetExtensionRange(), byStart) {
				numbers := rangeText(r.GetStart(), r.GetEnd()-1, maxNumber)
				w.line("extensions %s%s;", numbers, bracketed(w.options(r.GetOptions())))
			}
		},
		func() { w.extensions(message.GetExtension()) },
		func() {
			nested := slices.DeleteFunc(slices.Clone(message.GetNestedType()), func(m *descriptorpb.DescriptorProto) bool {
				return types.groups[m.GetName()] != nil
			})
			w.types(nested, message.GetEnumType())
		},
	)
}

// fieldTypes are the messages that are written together with the fields of their type, by their names.
type fieldTypes struct {
	entries map[string]*descriptorpb.DescriptorProto // of maps
	groups  map[string]*descriptorpb.DescriptorProto

	// isWritten has the groups that were written. If two fields wrote one, each level of groups would double the text.
	isWritten map[string]bool
}

func (t fieldTypes) find(message *descriptorpb.DescriptorProto) {
	groupNames := map[string]bool{}
	for _, field := range message.GetField() {
		if isGroup(field) {
			groupNames[simpleName(field.GetTypeName())] = true
		}
	}

	for _, nested := range message.GetNestedType() {
		switch {
		case nested.GetOptions().GetMapEntry():
			t.entries[nested.GetName()] = nested
		case groupNames[nested.GetName()]:
			t.groups[nested.GetName()] = nested
		}
	}
}

func isGroup(field *descriptorpb.FieldDescriptorProto) bool {
	return field.GetType() == descriptorpb.FieldDescriptorProto_TYPE_GROUP
}

func simpleName(name string) string { return name[strings.LastIndexByte(name, '.')+1:] }

// isInOneof reports whether a field belongs to a oneof, other than the synthetic one of an optional proto3 field.
func isInOneof(field *descriptorpb.FieldDescriptorProto) bool {
	return field.OneofIndex != nil && !field.GetProto3Optional()
}

func byNumber(a, b *descriptorpb.FieldDescriptorProto) int {
	return cmp.Compare(a.GetNumber(), b.GetNumber())
}

func byStart[R interface{ GetStart() int32 }](a, b R) int {
	return cmp.Compare(a.GetStart(), b.GetStart())
}

// inOrder returns the elements sorted if w writes a normalized text, and otherwise unchanged.
func inOrder[E any](w *writer, elements []E, compare func(a, b E) int) []E {
	if !w.isSorted {
		return elements
	}
	return slices.SortedStableFunc(slices.Values(elements), compare)
}

func (w *writer) fields(message *descriptorpb.DescriptorProto, types fieldTypes) {
	for _, field := range inOrder(w, message.GetField(), byNumber) {
		if !isInOneof(field) {
			w.field(field, types, true)
		}
	}
}

func (w *writer) oneofs(message *descriptorpb.DescriptorProto, types fieldTypes) {
	members := make([][]*descriptorpb.FieldDescriptorProto, len(message.GetOneofDecl()))
	for _, field := range inOrder(w, message.GetField(), byNumber) {
		if isInOneof(field) {
			members[field.GetOneofIndex()] = append(members[field.GetOneofIndex()], field)
		}
	}

	// A oneof without members only says that a field is optional.
	members = slices.DeleteFunc(members, func(fields []*descriptorpb.FieldDescriptorProto) bool { return len(fields) == 0 })
	members = inOrder(w, members, func(a, b []*descriptorpb.FieldDescriptorProto) int { return byNumber(a[0], b[0]) })
	for _, fields := range members {
		oneof := message.GetOneofDecl()[fields[0].GetOneofIndex()]
		w.block("oneof "+oneof.GetName(), func() {
			w.paragraphs(
				func() { w.optionLines(oneof.GetOptions()) },
				func() {
					for _, field := range fields {
						w.field(field, types, false)
					}
				},
			)
		})
	}
}

func rangeText(first, last, maxNumber int32) string {
	switch {
	case first == last:
		return strconv.Itoa(int(first))
	case last >= maxNumber:
		return fmt.Sprintf("%d to max", first)
	}
	return fmt.Sprintf("%d to %d", first, last)
}

// scalarNames has the names of the scalar types.
var scalarNames = map[descriptorpb.FieldDescriptorProto_Type]string{
	descriptorpb.FieldDescriptorProto_TYPE_DOUBLE:   "double",
	descriptorpb.FieldDescriptorProto_TYPE_FLOAT:    "float",
	descriptorpb.FieldDescriptorProto_TYPE_INT64:    "int64",
	descriptorpb.FieldDescriptorProto_TYPE_UINT64:   "uint64",
	descriptorpb.FieldDescriptorProto_TYPE_INT32:    "int32",
	descriptorpb.FieldDescriptorProto_TYPE_FIXED64:  "fixed64",
	descriptorpb.FieldDescriptorProto_TYPE_FIXED32:  "fixed32",
	descriptorpb.FieldDescriptorProto_TYPE_BOOL:     "bool",
	descriptorpb.FieldDescriptorProto_TYPE_STRING:   "string",
	descriptorpb.FieldDescriptorProto_TYPE_BYTES:    "bytes",
	descriptorpb.FieldDescriptorProto_TYPE_UINT32:   "uint32",
	descriptorpb.FieldDescriptorProto_TYPE_SFIXED32: "sfixed32",
	descriptorpb.FieldDescriptorProto_TYPE_SFIXED64: "sfixed64",
	descriptorpb.FieldDescriptorProto_TYPE_SINT32:   "sint32",
	descriptorpb.FieldDescriptorProto_TYPE_SINT64:   "sint64",
}

func typeText(field *descriptorpb.FieldDescriptorProto) string {
	if name, ok := scalarNames[field.GetType()]; ok && field.GetTypeName() == "" {
		return name
	}
	return field.GetTypeName()
}

func (w *writer) field(field *descriptorpb.FieldDescriptorProto, types fieldTypes, hasLabel bool) {
	name := simpleName(field.GetTypeName())
	isOwnType := field.GetTypeName() == name || field.GetTypeName() == w.scope+"."+name
	label, fieldType := "", typeText(field)
	isRepeated := field.GetLabel() == descriptorpb.FieldDescriptorProto_LABEL_REPEATED
	switch {
	case isRepeated && isOwnType && types.entries[name] != nil:
		parts := types.entries[name].GetField()
		fieldType = "map<" + typeText(parts[0]) + ", " + typeText(parts[1]) + ">"
	case isRepeated:
		label = "repeated "
	case field.GetLabel() == descriptorpb.FieldDescriptorProto_LABEL_REQUIRED:
		label = "required "
	case hasLabel && (w.isProto2 || field.GetProto3Optional()):
		label = "optional "
	}

	if group := types.groups[name]; group != nil && isGroup(field) && !types.isWritten[name] {
		types.isWritten[name] = true
		w.block(fmt.Sprintf("%sgroup %s = %d", label, name, field.GetNumber()), func() { w.message(group) })
		return
	}

	options := w.options(field.GetOptions())
	if field.DefaultValue != nil {
		value := field.GetDefaultValue()
		isText := field.GetType() == descriptorpb.FieldDescriptorProto_TYPE_STRING ||
			field.GetType() == descriptorpb.FieldDescriptorProto_TYPE_BYTES
		if isText {
			value = quoted(value)
		}
		options = append(options, "default = "+value)
	}
	if name := field.GetJsonName(); name != "" && name != DefaultJSONName(field.GetName()) {
		options = append(options, "json_name = "+quoted(name))
	}
	w.line("%s%s %s = %d%s;", label, fieldType, field.GetName(), field.GetNumber(), bracketed(options))
}

// DefaultJSONName returns the name that a field has in JSON if none is given: without _, and with a capital
// letter after it.
func DefaultJSONName(name string) string {
	var b strings.Builder
	isAfterUnderscore := false
	for _, c := range name {
		switch {
		case c == '_':
		case isAfterUnderscore && c >= 'a' && c <= 'z':
			b.WriteRune(c - 'a' + 'A')
		default:
			b.WriteRune(c)
		}
		isAfterUnderscore = c == '_'
	}
	return b.String()
}

func (w *writer) enum(enum *descriptorpb.EnumDescriptorProto) {
	const maxNumber = 1<<31 - 1
	for _, r := range inOrder(w, enum.GetReservedRange(), byStart) {
		w.line("reserved %s;", rangeText(r.GetStart(), r.GetEnd(), maxNumber))
	}

	for _, name := range inOrder(w, enum.GetReservedName(), cmp.Compare) {
		w.line("reserved %s;", quoted(name))
	}

	for _, option := range w.options(enum.GetOptions()) {
		w.line("option %s;", option)
	}
	values := inOrder(w, enum.GetValue(), func(a, b *descriptorpb.EnumValueDescriptorProto) int {
		return cmp.Or(cmp.Compare(a.GetNumber(), b.GetNumber()), cmp.Compare(a.GetName(), b.GetName()))
	})
	for _, value := range values {
		w.line("%s = %d%s;", value.GetName(), value.GetNumber(), bracketed(w.options(value.GetOptions())))
	}
}

// extensions writes an "extend" block for each message that the fields extend.
func (w *writer) extensions(fields []*descriptorpb.FieldDescriptorProto) {
	extended := map[string][]*descriptorpb.FieldDescriptorProto{}
	for _, field := range fields {
		extended[field.GetExtendee()] = append(extended[field.GetExtendee()], field)
	}

	for _, name := range slices.Sorted(maps.Keys(extended)) {
		w.block("extend "+name, func() {
			for _, field := range extended[name] {
				w.field(field, fieldTypes{}, true)
			}
		})
	}
}

func (w *writer) service(service *descriptorpb.ServiceDescriptorProto) {
	w.block("service "+service.GetName(), func() {
		w.paragraphs(
			func() { w.optionLines(service.GetOptions()) },
			func() {
				for _, method := range service.GetMethod() {
					w.method(method)
				}
			},
		)
	})
}

func (w *writer) method(method *descriptorpb.MethodDescriptorProto) {
	request, response := method.GetInputType(), method.GetOutputType()
	if method.GetClientStreaming() {
		request = "stream " + request
	}
	if method.GetServerStreaming() {
		response = "stream " + response
	}

	head := fmt.Sprintf("rpc %s (%s) returns (%s)", method.GetName(), request, response)
	if len(w.options(method.GetOptions())) == 0 {
		w.line("%s;", head)
		return
	}
	w.block(head, func() { w.optionLines(method.GetOptions()) })
	w.lines[len(w.lines)-1] += ";"
}

// bracketed returns options in the form that follows a field.
func bracketed(options []string) string {
	if len(options) == 0 {
		return ""
	}
	if len(options) == 1 {
		return " [" + options[0] + "]"
	}
	return " [\n  " + strings.Join(options, ",\n  ") + "\n]"
}

// optionsMessage is a message such as FieldOptions.
type optionsMessage interface {
	proto.Message
	GetUninterpretedOption() []*descriptorpb.UninterpretedOption
}

// options returns each option as "name = value". Those of a file that was only parsed are not interpreted yet.
func (w *writer) options(options optionsMessage) []string {
	message := options.ProtoReflect()
	if !message.IsValid() {
		return nil
	}

	var texts, special []string
	for _, option := range options.GetUninterpretedOption() {
		text := uninterpretedText(option)
		if strings.HasPrefix(text, "default = ") || strings.HasPrefix(text, "json_name = ") {
			special = append(special, text)
		} else {
			texts = append(texts, text)
		}
	}

	slices.Sort(special)
	texts = append(texts, special...)
	for _, field := range populatedFields(message) {
		value := valueText(field, message.Get(field))
		switch {
		case field.Name() == "uninterpreted_option", field.Name() == "map_entry":
		case field.IsExtension():
			texts = append(texts, fmt.Sprintf("(%s) = %s", field.FullName(), value))
		default:
			texts = append(texts, fmt.Sprintf("%s = %s", field.Name(), value))
		}
	}

	if w.isSorted {
		slices.Sort(texts)
	}
	return texts
}

// populatedFields returns the fields of a message that have a value, by their numbers.
func populatedFields(message protoreflect.Message) []protoreflect.FieldDescriptor {
	var fields []protoreflect.FieldDescriptor
	message.Range(func(field protoreflect.FieldDescriptor, _ protoreflect.Value) bool {
		fields = append(fields, field)
		return true
	})
	slices.SortFunc(fields, func(a, b protoreflect.FieldDescriptor) int { return cmp.Compare(a.Number(), b.Number()) })
	return fields
}

func uninterpretedText(option *descriptorpb.UninterpretedOption) string {
	parts := make([]string, len(option.GetName()))
	for i, part := range option.GetName() {
		parts[i] = part.GetNamePart()
		if part.GetIsExtension() {
			parts[i] = "(" + part.GetNamePart() + ")"
		}
	}

	value := ""
	switch {
	case option.IdentifierValue != nil:
		value = option.GetIdentifierValue()
	case option.PositiveIntValue != nil:
		value = strconv.FormatUint(option.GetPositiveIntValue(), 10)
	case option.NegativeIntValue != nil:
		value = strconv.FormatInt(option.GetNegativeIntValue(), 10)
	case option.DoubleValue != nil:
		value = strconv.FormatFloat(option.GetDoubleValue(), 'g', -1, 64)
	case option.StringValue != nil:
		value = quoted(string(option.GetStringValue()))
	case option.AggregateValue != nil:
		value = "{ " + strings.TrimSpace(option.GetAggregateValue()) + " }"
	}
	return strings.Join(parts, ".") + " = " + value
}

// valueText returns the value of an option that was interpreted.
func valueText(field protoreflect.FieldDescriptor, value protoreflect.Value) string {
	switch {
	case field.IsMap():
		var entries []string
		value.Map().Range(func(key protoreflect.MapKey, element protoreflect.Value) bool {
			entries = append(entries, fmt.Sprintf("{ key: %s, value: %s }",
				scalarText(field.MapKey(), key.Value()), scalarText(field.MapValue(), element)))
			return true
		})
		slices.Sort(entries)
		return "[" + strings.Join(entries, ", ") + "]"

	case field.IsList():
		elements := make([]string, value.List().Len())
		for i := range elements {
			elements[i] = scalarText(field, value.List().Get(i))
		}
		return "[" + strings.Join(elements, ", ") + "]"
	}
	return scalarText(field, value)
}

func scalarText(field protoreflect.FieldDescriptor, value protoreflect.Value) string {
	switch field.Kind() {
	case protoreflect.StringKind:
		return quoted(value.String())
	case protoreflect.BytesKind:
		return quoted(string(value.Bytes()))
	case protoreflect.EnumKind:
		if known := field.Enum().Values().ByNumber(value.Enum()); known != nil {
			return string(known.Name())
		}
		return strconv.Itoa(int(value.Enum()))
	case protoreflect.MessageKind, protoreflect.GroupKind:
		var members []string
		value.Message().Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
			members = append(members, string(f.Name())+": "+valueText(f, v))
			return true
		})
		slices.Sort(members)
		return "{ " + strings.Join(members, ", ") + " }"
	}
	return fmt.Sprint(value.Interface())
}

// quoted returns a Protobuf string literal. Control characters other than newline get octal escapes. Bytes outside
// ASCII are written unchanged.
func quoted(text string) string {
	var b strings.Builder
	b.WriteByte('"')
	for _, c := range []byte(text) {
		switch {
		case c == '"' || c == '\\':
			b.WriteByte('\\')
			b.WriteByte(c)
		case c == '\n':
			b.WriteString(`\n`)
		case c < 0x20 || c == 0x7f:
			fmt.Fprintf(&b, `\%03o`, c)
		default:
			b.WriteByte(c)
		}
	}
	b.WriteByte('"')
	return b.String()
}
