package protobuf

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"

	"github.com/bufbuild/protocompile"
	"github.com/bufbuild/protocompile/linker"
	"github.com/bufbuild/protocompile/parser"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/penstockio/penstock/runtime/schemas"
)

// fileName is the name of the schema in errors. Other schemas can't import it by this name.
const fileName = "schema"

// Schema is a Protobuf schema. It never changes after Parse has returned it.
type Schema struct {
	File protoreflect.FileDescriptor // with everything that it imports

	text       string
	descriptor *descriptorpb.FileDescriptorProto
}

// Parse parses a schema. Dependencies are the files that it imports. Google's well-known types and Confluent's types need
// none.
func Parse(text string, dependencies []schemas.Dependency) (*Schema, error) {
	files := newFileSet(dependencies)
	source, err := files.add(fileName, text)
	if err == nil {
		err = files.cost.check()
	}
	if err != nil {
		return nil, err
	}
	s := &Schema{}
	if source.ParseResult != nil {
		s.text = sourceText(source.ParseResult) // before the compiler changes it
	}

	compiler := protocompile.Compiler{
		Resolver:       protocompile.WithStandardImports(protocompile.ResolverFunc(files.find)),
		MaxParallelism: 1,
	}

	linked, err := compiler.Compile(context.Background(), fileName)
	if err != nil {
		return nil, err
	}

	s.File = linked[0]
	if s.descriptor, err = descriptorOf(linked[0]); err != nil {
		return nil, err
	}
	if err := checkOptionTexts(s.descriptor); err != nil {
		return nil, err
	}
	if s.text == "" {
		s.text = fileText(s.descriptor)
	}
	return s, nil
}

// sourceText returns the text of a file that was only parsed.
func sourceText(source parser.Result) string {
	file := proto.CloneOf(source.FileDescriptorProto())
	if declaration := source.AST().Syntax; declaration != nil { // descriptors leave "proto2" out
		file.Syntax = proto.String(declaration.Syntax.AsString())
	}
	return fileText(file)
}

// descriptorOf returns the descriptor of a file. Options that other files define are decoded, which they are not in a
// descriptor that a client has sent.
func descriptorOf(file linker.File) (*descriptorpb.FileDescriptorProto, error) {
	encoded, err := proto.MarshalOptions{Deterministic: true}.Marshal(protodesc.ToFileDescriptorProto(file))
	if err != nil {
		return nil, err
	}
	descriptor := &descriptorpb.FileDescriptorProto{}
	options := proto.UnmarshalOptions{Resolver: linker.ResolverFromFile(file)}
	return descriptor, options.Unmarshal(encoded, descriptor)
}

// Canonical implements [schemas.Parsed].
func (s *Schema) Canonical() string { return s.text }

// Normalized returns the text with full names and everything in a fixed order where the order has no meaning.
func (s *Schema) Normalized() string { return normalizedText(s.descriptor) }

// Format implements [schemas.Parsed]. The form "serialized" is the descriptor in base64.
func (s *Schema) Format(name string) (string, error) {
	if name != "serialized" {
		return s.text, nil
	}
	encoded, err := proto.MarshalOptions{Deterministic: true}.Marshal(s.descriptor)
	return base64.StdEncoding.EncodeToString(encoded), err
}

// Validate implements [schemas.Parsed]. It refuses a file that defines nothing.
func (s *Schema) Validate() error {
	if s.File.Messages().Len()+s.File.Enums().Len()+s.File.Extensions().Len()+s.File.Services().Len() == 0 {
		return errors.New("it defines no message, enum or service")
	}
	return nil
}

// Message returns the message that message indexes lead to: the first is the number of a message of the file, and each
// further one that of a message in the one before.
func (s *Schema) Message(indexes []int) (protoreflect.MessageDescriptor, error) {
	var message protoreflect.MessageDescriptor
	messages := s.File.Messages()
	for _, i := range indexes {
		if i < 0 || i >= messages.Len() {
			return nil, fmt.Errorf("the schema has no message with the indexes %v", indexes)
		}
		message = messages.Get(i)
		messages = message.Messages()
	}

	if message == nil {
		return nil, errors.New("no message is named")
	}
	return message, nil
}
