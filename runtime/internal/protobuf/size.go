package protobuf

import (
	"errors"
	"fmt"
	"iter"
	"strings"

	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/penstockio/penstock/runtime/schemas"
)

const (
	maxBraces   = 100    // that are open at once; far above the 32 levels to which messages can be nested
	maxWordSize = 10_000 // outside of comments and strings
	maxDots     = 300    // in the name of a type or an option; a package can have 100
)

// countTokens returns the number of words, strings and signs in a text. It refuses text for which the parser itself
// would take very much memory or time.
func countTokens(text string) (int, error) {
	tokens, braces, dots := 0, 0, 0
	for token := range tokensOf(text) {
		tokens++
		switch token {
		case "{", "[", "<", "(":
			braces++
		case "}", "]", ">", ")":
			braces = max(braces-1, 0)
		case ".":
			dots++
		}
		if strings.Contains(";=,:{}", token) { // no name goes on after these
			dots = 0
		}

		switch {
		case braces > maxBraces:
			return 0, fmt.Errorf("more than %d braces are open at once", maxBraces)
		case dots > maxDots:
			return 0, fmt.Errorf("a name has more than %d parts", maxDots)
		case len(token) > maxWordSize && isLetter(token[0]):
			return 0, fmt.Errorf("a word has more than %d letters", maxWordSize)
		}
	}
	return tokens, nil
}

// tokensOf returns the words, strings and signs of a text, without its white space and comments.
func tokensOf(text string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for text != "" {
			size := 1
			if rest, ok := skipCommentOrString(text); ok {
				size = len(text) - len(rest)
			}
			for isLetter(text[0]) && size < len(text) && isLetter(text[size]) {
				size++
			}

			token := text[:size]
			text = text[size:]
			isBlank := token[0] <= ' ' || token[0] == '/' && size > 1
			if !isBlank && !yield(token) {
				return
			}
		}
	}
}

// isLetter reports whether a byte can be part of a word or a number.
func isLetter(c byte) bool {
	return 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9' || c == '_'
}

// breakLongLines returns a text with the same meaning and shorter lines. The parser counts the columns before each
// comment, import and reserved name, which is slow in a long line. A short text stays as it is, with the positions of
// its errors.
func breakLongLines(text string) string {
	const shortText, shortLine = 32 << 10, 1000
	if len(text) <= shortText {
		return text
	}

	var broken strings.Builder
	column := 0
	for text != "" {
		rest, isSkipped := skipCommentOrString(text)
		if !isSkipped {
			rest = text[1:]
		}
		piece := text[:len(text)-len(rest)]
		broken.WriteString(piece)
		text = rest

		column += len(piece)
		canBreak := isSkipped || piece == ";" || piece == ","
		switch {
		case strings.HasSuffix(piece, "\n"):
			column = 0
		case column > shortLine && canBreak:
			broken.WriteByte('\n')
			column = 0
		}
	}
	return broken.String()
}

// checkExtensions refuses statements "extensions" with many ranges and long options. The parser copies the options for each
// range.
func checkExtensions(text string) error {
	const maxCopiedBytes = 256 << 10

	copied, ranges, braces := 0, 0, 0 // ranges is 0 outside of such a statement
	for text != "" {
		rest, isSkipped := skipCommentOrString(text)
		if !isSkipped {
			rest = text[1:]
		}

		switch c := text[0]; {
		case ranges == 0 && strings.HasPrefix(text, "extensions"):
			ranges, braces = 1, 0
		case ranges == 0 || isSkipped:
		case c == '[':
			braces++
		case c == ']':
			braces--
		case braces == 0 && c == ',':
			ranges++
		case braces <= 0 && (c == ';' || c == '{' || c == '='): // or it was a name
			ranges = 0
		}

		if braces > 0 && ranges > 0 {
			copied += (ranges - 1) * (len(text) - len(rest))
		}
		if copied > maxCopiedBytes {
			return errors.New("its extensions have too many ranges for so many options")
		}
		text = rest
	}
	return nil
}

// skipCommentOrString returns what follows the comment or the string with which a text begins, if it begins with one.
func skipCommentOrString(text string) (rest string, ok bool) {
	switch {
	case strings.HasPrefix(text, "//"):
		_, rest, _ = strings.Cut(text, "\n")
		return rest, true
	case strings.HasPrefix(text, "/*"):
		_, rest, _ = strings.Cut(text[2:], "*/")
		return rest, true
	case text[0] != '"' && text[0] != '\'':
		return text, false
	}

	for i := 1; i < len(text); i++ {
		switch text[i] {
		case '\\':
			i++
		case text[0], '\n':
			return text[i+1:], true
		}
	}
	return "", true
}

// checkNames refuses files whose names would take very much memory: every part of a message has a full name, which begins
// with those of all messages around it.
func checkNames(file *descriptorpb.FileDescriptorProto) error {
	c := nameChecker{}
	scope := len(file.GetPackage())
	c.enums(scope, file.GetEnumType())
	c.fields(scope, file.GetExtension())
	c.messages(scope, file.GetMessageType())
	c.services(scope, file.GetService())
	switch {
	case c.longest > schemas.MaxNameSize:
		return fmt.Errorf("a full name has more than %d letters", schemas.MaxNameSize)
	case c.size > schemas.MaxNamesSize:
		return fmt.Errorf("its full names have more than %d MB together", schemas.MaxNamesSize>>20)
	}
	return nil
}

// nameChecker measures full names. In its methods, scope is the length of the enclosing full name.
type nameChecker struct{ longest, size int }

// add counts a name and returns the length of the full name.
func (c *nameChecker) add(scope int, name string) int {
	full := scope + 1 + len(name)
	c.longest = max(c.longest, full)
	c.size += full
	return full
}

func (c *nameChecker) messages(scope int, messages []*descriptorpb.DescriptorProto) {
	for _, m := range messages {
		inner := c.add(scope, m.GetName())
		c.fields(inner, m.GetField())
		c.fields(inner, m.GetExtension())
		c.enums(inner, m.GetEnumType())
		c.messages(inner, m.GetNestedType())
		for _, oneof := range m.GetOneofDecl() {
			c.add(inner, oneof.GetName())
		}
	}
}

func (c *nameChecker) fields(scope int, fields []*descriptorpb.FieldDescriptorProto) {
	for _, f := range fields {
		c.add(scope, f.GetName())
	}
}

func (c *nameChecker) enums(scope int, enums []*descriptorpb.EnumDescriptorProto) {
	for _, e := range enums {
		inner := c.add(scope, e.GetName())
		for _, v := range e.GetValue() {
			c.add(inner, v.GetName())
		}
	}
}

func (c *nameChecker) services(scope int, services []*descriptorpb.ServiceDescriptorProto) {
	for _, s := range services {
		inner := c.add(scope, s.GetName())
		for _, method := range s.GetMethod() {
			c.add(inner, method.GetName())
		}
	}
}
