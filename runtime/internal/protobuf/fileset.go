package protobuf

import (
	"encoding/base64"
	"fmt"
	"strings"

	"github.com/bufbuild/protocompile"
	"github.com/bufbuild/protocompile/parser"
	"github.com/bufbuild/protocompile/reporter"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/penstockio/penstock/runtime/schemas"
)

// fileSet is a schema and the files that it imports. All of them are parsed before the first is linked, so that the
// cost of linking is known.
type fileSet struct {
	texts  map[string]string // of the dependencies
	parsed map[string]protocompile.SearchResult
	cost   cost
}

func newFileSet(dependencies []schemas.Dependency) *fileSet {
	s := &fileSet{
		texts:  map[string]string{},
		parsed: map[string]protocompile.SearchResult{},
		cost:   cost{files: map[string]*fileCost{}},
	}
	for _, d := range dependencies {
		s.texts[d.Name] = d.Text
	}
	return s
}

// add parses a file and those that it imports. It leaves it to the compiler to report the ones that are missing.
func (s *fileSet) add(name, text string) (protocompile.SearchResult, error) {
	file, err := s.parse(name, text)
	if err != nil {
		return file, err
	}
	s.parsed[name] = file

	descriptor := file.Proto
	if descriptor == nil {
		descriptor = file.ParseResult.FileDescriptorProto()
	}
	if err := checkNames(descriptor); err != nil {
		return file, err
	}
	if err := s.cost.addFile(name, descriptor); err != nil {
		return file, err
	}

	for _, path := range descriptor.GetDependency() {
		if err := s.addImport(path); err != nil {
			return file, err
		}
	}
	return file, nil
}

func (s *fileSet) addImport(path string) error {
	if _, isParsed := s.parsed[path]; isParsed {
		return nil
	}

	text, ok := s.texts[path]
	if !ok {
		text, ok = knownFile(path)
	}
	if !ok {
		return nil
	}
	_, err := s.add(path, text)
	return err
}

// find returns a file for the compiler.
func (s *fileSet) find(path string) (protocompile.SearchResult, error) {
	file, ok := s.parsed[path]
	if !ok {
		return file, fmt.Errorf("the schema must have a reference with the name %s", path)
	}
	return file, nil
}

// parse parses the text of a file, or decodes its descriptor.
func (s *fileSet) parse(name, text string) (file protocompile.SearchResult, err error) {
	if encoded, err := base64.StdEncoding.DecodeString(strings.TrimSpace(text)); err == nil && len(encoded) > 0 {
		file.Proto, err = s.decode(name, encoded)
		return file, err
	}

	if err := checkExtensions(text); err != nil {
		return file, err
	}
	tokens, err := countTokens(text)
	if err == nil {
		err = s.cost.addTokens(tokens)
	}
	if err != nil {
		return file, err
	}

	handler := reporter.NewHandler(nil)
	node, err := parser.Parse(name, strings.NewReader(breakLongLines(text)), handler)
	if err != nil {
		return file, err
	}
	file.ParseResult, err = parser.ResultFromAST(node, true, handler)
	return file, err
}

func (s *fileSet) decode(name string, encoded []byte) (*descriptorpb.FileDescriptorProto, error) {
	if err := s.cost.addTokens(len(encoded) / bytesPerToken); err != nil {
		return nil, err
	}

	file := &descriptorpb.FileDescriptorProto{}
	if err := proto.Unmarshal(encoded, file); err != nil {
		return nil, fmt.Errorf("a schema in base64 must be a FileDescriptorProto: %w", err)
	}
	file.Name = proto.String(name)
	setJSONNames(file.GetExtension(), file.GetMessageType())
	return file, nil
}

// setJSONNames sets the default JSON name on all fields that have none. The compiler needs them, but the descriptors
// in the code that protoc generates for Python lack them.
func setJSONNames(fields []*descriptorpb.FieldDescriptorProto, messages []*descriptorpb.DescriptorProto) {
	for _, field := range fields {
		if field.JsonName == nil {
			field.JsonName = proto.String(DefaultJSONName(field.GetName()))
		}
	}
	for _, message := range messages {
		setJSONNames(message.GetField(), nil)
		setJSONNames(message.GetExtension(), message.GetNestedType())
	}
}
