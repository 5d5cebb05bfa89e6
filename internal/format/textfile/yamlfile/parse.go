package yamlfile

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/penstockio/penstock/internal/format/textfile"
)

// File is a parsed file.
type File struct {
	Documents []*yaml.Node // the roots of those that are not empty

	// Warnings name the settings that have no value, although one seems to be meant.
	Warnings []string
}

// Parse parses a text that [textfile.Decode] has returned.
func Parse(text []byte) (f File, err error) {
	if err := textfile.CheckUTF8(text); err != nil {
		return f, err
	}

	for decoder := yaml.NewDecoder(bytes.NewReader(text)); ; {
		var document yaml.Node
		switch err := decoder.Decode(&document); {
		case errors.Is(err, io.EOF):
			return f, nil
		case err != nil:
			return f, explain(err, text)
		}

		root := document.Content[0]
		if err := f.check(root); err != nil {
			return f, err
		}
		if root.Tag != "!!null" {
			f.Documents = append(f.Documents, root)
		}
	}
}

var tabIndentation = regexp.MustCompile(`(?m)^ *\t`)

// explain returns an error of the parser with its likely remedy.
func explain(err error, text []byte) error {
	if strings.Contains(err.Error(), "anchor") { // it may repeat the value
		return errors.New("a value begins with * or &: put it in quotes")
	}

	remedy := "a value with ${, * or a colon may need quotes"
	switch {
	case bytes.HasPrefix(text, []byte("```")):
		remedy = "remove the lines with ```, which are Markdown"
	case tabIndentation.Match(text):
		remedy = "YAML is indented with spaces, not with tabs"
	case bytes.ContainsRune(text, '\u00a0'):
		remedy = "it has a no-break space (U+00A0), which YAML does not take for a space"
	}
	return fmt.Errorf("%s; %s", strings.TrimPrefix(err.Error(), "yaml: "), remedy)
}

var standardTags = []string{"!!str", "!!int", "!!float", "!!bool", "!!null", "!!timestamp", "!!binary", "!!merge"}

// check looks at all values in a node, and adds to the warnings.
func (f *File) check(n *yaml.Node) error {
	for i, child := range n.Content {
		if child.Kind != yaml.ScalarNode {
			if err := f.check(child); err != nil {
				return err
			}
			continue
		}

		subject, comment := "an item of the list", child.LineComment
		if n.Kind == yaml.MappingNode {
			key := n.Content[i-i%2]
			subject, comment = fmt.Sprintf("the value of %.100s", key.Value), cmp.Or(comment, key.LineComment)
		}
		isEmpty := child.Tag == "!!null" && child.Value == ""
		switch {
		case !slices.Contains(standardTags, child.ShortTag()):
			return fmt.Errorf("line %d: %s begins with !: put it in quotes", child.Line, subject)
		case isEmpty && child.Anchor != "":
			f.warnOfLostValue(child, subject, "&")
		case isEmpty && comment != "" && !strings.HasPrefix(comment, "# "):
			f.warnOfLostValue(child, subject, "#")
		}
	}
	return nil
}

func (f *File) warnOfLostValue(n *yaml.Node, subject, start string) {
	f.Warnings = append(f.Warnings,
		fmt.Sprintf("line %d: %s begins with %s, so YAML takes it for no value: put it in quotes", n.Line, subject, start))
}
