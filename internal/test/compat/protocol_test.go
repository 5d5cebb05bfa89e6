package compat

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bufbuild/protocompile"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/penstockio/penstock/internal/test/testenv"
)

func TestPluginProtocolIsKept(t *testing.T) {
	t.Parallel()
	resolver := &protocompile.SourceResolver{ImportPaths: []string{filepath.Join(testenv.Root(), "connect-api", "connectpb")}}
	compiler := protocompile.Compiler{Resolver: protocompile.WithStandardImports(resolver)}
	files, err := compiler.Compile(t.Context(), "connect.proto")
	check(t, err)

	current := facts{}
	addServices(current, files[0].Services())
	addMessages(current, files[0].Messages())
	addEnums(current, files[0].Enums())

	expectKept(t, "protocol.txt", current)
}

func addServices(current facts, services protoreflect.ServiceDescriptors) {
	describe := func(message protoreflect.MessageDescriptor, isStream bool) string {
		if isStream {
			return "stream " + string(message.Name())
		}
		return string(message.Name())
	}

	for i := range services.Len() {
		methods := services.Get(i).Methods()
		for j := range methods.Len() {
			m := methods.Get(j)
			current["rpc "+string(m.FullName())] = fmt.Sprintf("(%s) returns (%s)",
				describe(m.Input(), m.IsStreamingClient()), describe(m.Output(), m.IsStreamingServer()))
		}
	}
}

func addMessages(current facts, messages protoreflect.MessageDescriptors) {
	for i := range messages.Len() {
		message := messages.Get(i)
		for j := range message.Fields().Len() {
			field := message.Fields().Get(j)
			current["field "+localName(field)] = describeField(field)
		}
		addMessages(current, message.Messages())
		addEnums(current, message.Enums())
	}
}

func describeField(field protoreflect.FieldDescriptor) string {
	text := field.Kind().String()
	switch {
	case field.Message() != nil:
		text = localName(field.Message())
	case field.Enum() != nil:
		text = localName(field.Enum())
	}

	switch {
	case field.Cardinality() == protoreflect.Repeated:
		text = "repeated " + text
	case field.HasOptionalKeyword():
		text = "optional " + text
	case field.ContainingOneof() != nil:
		text += " in oneof " + string(field.ContainingOneof().Name())
	}
	return fmt.Sprint(field.Number(), " ", text)
}

func addEnums(current facts, enums protoreflect.EnumDescriptors) {
	for i := range enums.Len() {
		enum := enums.Get(i)
		for j := range enum.Values().Len() {
			value := enum.Values().Get(j)
			current["enum "+localName(enum)+"."+string(value.Name())] = fmt.Sprint(value.Number())
		}
	}
}

// localName returns a name without its package.
func localName(d protoreflect.Descriptor) string {
	return strings.TrimPrefix(string(d.FullName()), string(d.ParentFile().Package())+".")
}
