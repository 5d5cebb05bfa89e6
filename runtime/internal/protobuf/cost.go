package protobuf

import (
	"errors"
	"fmt"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/penstockio/penstock/runtime/schemas"
)

// The compiler can't be stopped, and it searches lists wherever it looks for a field, a value or a name in another
// file. So its work is estimated before it begins.

// Limits of a schema together with all files that it imports. At each of them, compiling takes a few seconds at most.
const (
	maxTokens         = 300_000 // a usual file of 1 MB without comments has 250,000
	maxImports        = 5000
	maxMemberSearches = 300_000_000 // members of messages and enums that are looked at
	maxFileSearches   = 5_000_000   // files in which a name is looked for
)

// Limits of the parts of a file.
const (
	maxMessageDepth    = 32  // as in protoc
	maxExtensionRanges = 100 // of a message; the compiler copies them for each extension
	maxOptionPath      = 32  // fields in the name of an option
	maxOptionDepth     = 200 // messages in each other in the value of an option

	maxOptionTextSize = 32 << 20 // see optionTextSize
)

// How many bytes of a descriptor count as a token, and how many of encoded options as a value.
const (
	bytesPerToken = 3
	bytesPerValue = 4
)

// cost counts what the work of compiling a schema depends on.
type cost struct {
	tokens       int
	imports      int
	members      int // fields, values, reservations and other parts of messages and enums
	widest       int // the most members of one message or enum
	extendables  int // messages and extensions, which are all looked at to find an extension by its number
	optionValues int

	files map[string]*fileCost
}

// fileCost is what it takes to resolve the names in one file.
type fileCost struct {
	descriptor *descriptorpb.FileDescriptorProto
	names      int // that must be resolved
	depth      int // of its messages

	exported int // see exportedFiles; 0: not known yet
}

func (c *cost) addTokens(n int) error {
	if c.tokens += n; c.tokens > maxTokens {
		return fmt.Errorf("it has more than %d tokens, together with the files that it imports", maxTokens)
	}
	return nil
}

// addFile counts a file that is not linked yet. It returns an error if a part of it is above a limit.
func (c *cost) addFile(name string, file *descriptorpb.FileDescriptorProto) error {
	if c.imports += max(len(file.GetDependency()), len(file.GetPublicDependency())); c.imports > maxImports {
		return fmt.Errorf("it has more than %d imports, together with the files that it imports", maxImports)
	}

	f := &fileCost{descriptor: file}
	c.files[name] = f
	return c.addPart(f, file.ProtoReflect(), 0)
}

// addPart counts a part of a descriptor with all that is in it. depth is the number of messages around it.
func (c *cost) addPart(f *fileCost, part protoreflect.Message, depth int) (err error) {
	c.addOptionValues(f, len(part.GetUnknown())/bytesPerValue)

	switch p := part.Interface().(type) {
	case *descriptorpb.DescriptorProto:
		depth++
		f.depth = max(f.depth, depth)
		c.extendables++
		c.addMembers(len(p.Field) + len(p.ReservedRange) + len(p.ReservedName))
		err = checkMessage(p, depth)
	case *descriptorpb.EnumDescriptorProto:
		c.addMembers(len(p.Value) + len(p.ReservedRange) + len(p.ReservedName))
	case *descriptorpb.ExtensionRangeOptions:
		c.addMembers(len(p.Declaration) + len(p.UninterpretedOption))
	case *descriptorpb.FieldDescriptorProto:
		if p.Extendee != nil {
			c.extendables++
			c.members++
		}
		err = f.addNames(p.GetTypeName(), p.GetExtendee())
	case *descriptorpb.MethodDescriptorProto:
		err = f.addNames(p.GetInputType(), p.GetOutputType())
	case *descriptorpb.UninterpretedOption:
		return c.addOption(f, p)
	}
	if err != nil {
		return err
	}

	forEachValue(part, func(field protoreflect.FieldDescriptor, value protoreflect.Value) {
		if field.Message() != nil && err == nil {
			err = c.addPart(f, value.Message(), depth)
		}
	})
	return err
}

// forEachValue calls visit with the value of each field of a message, or with each element of a list, or with each key
// and value of a map.
func forEachValue(message protoreflect.Message, visit func(protoreflect.FieldDescriptor, protoreflect.Value)) {
	for field, value := range message.Range {
		switch {
		case field.IsList():
			for i := range value.List().Len() {
				visit(field, value.List().Get(i))
			}
		case field.IsMap():
			for key, element := range value.Map().Range {
				visit(field.MapKey(), key.Value())
				visit(field.MapValue(), element)
			}
		default:
			visit(field, value)
		}
	}
}

// checkMessage returns an error for a message that is too costly, or that could not be written as text.
func checkMessage(m *descriptorpb.DescriptorProto, depth int) error {
	switch {
	case depth > maxMessageDepth:
		return fmt.Errorf("its messages are nested deeper than %d", maxMessageDepth)
	case len(m.GetExtensionRange()) > maxExtensionRanges:
		return fmt.Errorf("message %s has more than %d ranges for extensions", m.GetName(), maxExtensionRanges)
	case m.GetOptions().GetMapEntry() && len(m.GetField()) != 2:
		return fmt.Errorf("message %s is the entry of a map, so it must have a key and a value", m.GetName())
	}

	for _, field := range m.GetField() {
		hasOneof := field.GetOneofIndex() >= 0 && int(field.GetOneofIndex()) < len(m.GetOneofDecl())
		if field.OneofIndex != nil && !hasOneof {
			return fmt.Errorf("field %s belongs to a oneof that message %s does not have", field.GetName(), m.GetName())
		}
	}
	return nil
}

func (c *cost) addMembers(n int) {
	c.members += n
	c.widest = max(c.widest, n)
}

// addOptionValues counts values of options. Each can name an extension.
func (c *cost) addOptionValues(f *fileCost, n int) {
	c.optionValues += n
	f.names += n
}

func (c *cost) addOption(f *fileCost, option *descriptorpb.UninterpretedOption) error {
	const tokensPerValue = 2 // at least, as in a list

	if len(option.GetName()) > maxOptionPath {
		return fmt.Errorf("the name of an option has more than %d parts", maxOptionPath)
	}
	tokens, err := countTokens(option.GetAggregateValue()) // in a descriptor, it was not checked yet
	c.addOptionValues(f, len(option.GetName())+tokens/tokensPerValue)
	return err
}

// addNames counts the names of types that are not empty.
func (f *fileCost) addNames(names ...string) error {
	for _, name := range names {
		if len(name) > schemas.MaxNameSize {
			return fmt.Errorf("the name of a type has more than %d letters", schemas.MaxNameSize)
		}
		if name != "" {
			f.names++
		}
	}
	return nil
}

// check returns an error if compiling all files would take too long.
func (c *cost) check() error {
	if c.members*c.widest+c.optionValues*(c.widest+c.extendables) > maxMemberSearches {
		return fmt.Errorf("it has too many fields, values and options for a schema whose largest message or enum "+
			"has %d members: split that, or the schema", c.widest)
	}

	searches := 0
	for _, f := range c.files {
		visible := 1
		for _, name := range f.descriptor.GetDependency() {
			visible += c.exportedFiles(name)
		}
		scopes := f.depth + strings.Count(f.descriptor.GetPackage(), ".") + 2 // with the package and the root

		if searches += f.names * scopes * min(visible, maxFileSearches+1); searches > maxFileSearches {
			return errors.New("it has too many imports for so many types and options: " +
				"import fewer files, or fewer of them publicly")
		}
	}
	return nil
}

// exportedFiles returns in how many files a name is looked for because of one import. The compiler follows each way
// through public imports, also if it leads to a file again.
func (c *cost) exportedFiles(name string) int {
	f := c.files[name]
	if f == nil { // it is missing, or one of Google's
		return 1
	}
	if f.exported > 0 {
		return f.exported
	}

	// This also ends cycles, which the compiler refuses. Passing over an import is faster than a search.
	const importsPerSearch = 8
	imports := f.descriptor.GetDependency()
	f.exported = 1 + len(imports)/importsPerSearch
	for _, i := range f.descriptor.GetPublicDependency() {
		if i >= 0 && int(i) < len(imports) {
			f.exported = min(f.exported+c.exportedFiles(imports[i]), maxFileSearches+1)
		}
	}
	return f.exported
}

// checkOptionTexts refuses a linked file whose options would take very much memory as text. In a descriptor, one byte
// can stand for a long name.
func checkOptionTexts(file *descriptorpb.FileDescriptorProto) error {
	if optionTextSize(file.ProtoReflect(), 0) > maxOptionTextSize {
		return errors.New("its options have too many values for how long their names are and how deep they are nested")
	}
	return nil
}

// optionTextSize returns how many bytes it takes to write the custom options in a part of a descriptor. The text of a
// value is copied once for each of the values around it. level is their number, and 0 outside of custom options.
func optionTextSize(part protoreflect.Message, level int) (size int) {
	if level > maxOptionDepth { // encoding the descriptor would be slow, too
		return maxOptionTextSize + 1
	}

	forEachValue(part, func(field protoreflect.FieldDescriptor, value protoreflect.Value) {
		inner := level
		if level > 0 || field.IsExtension() {
			inner++
		}

		switch {
		case field.Message() != nil:
			size += inner*len(field.Name()) + optionTextSize(value.Message(), inner)
		case inner > 0:
			size += inner * (len(field.Name()) + len(scalarText(field, value)))
		}
	})
	return size
}
