package pipelinefile

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/format/textfile"
	"github.com/penstockio/penstock/internal/format/textfile/yamlfile"
	"github.com/penstockio/penstock/rest/api"
)

// MaxBytes limits a file, also after its aliases are expanded. The stored record has it about twice.
const MaxBytes = 256 << 10

var errTooLarge = fmt.Errorf("a pipeline may have %d KiB: use patterns, or divide it into several", MaxBytes>>10)

// Parse reads a file in YAML or JSON. It checks keys and types; see [Check] for the values.
func Parse(text []byte) (p api.Pipeline, err error) {
	if len(text) > MaxBytes {
		return p, errTooLarge
	}

	root, err := parseDocument(textfile.Decode(text))
	if err != nil {
		return p, err
	}
	if root == nil {
		return p, errors.New("it is empty: a pipeline needs a name, a source and targets")
	}

	d := decoder{room: 2 * MaxBytes}
	err = d.decode(root, reflect.ValueOf(&p).Elem(), "")
	return p, err
}

// parseDocument returns the only document in a text, or nil if the text is empty.
func parseDocument(text []byte) (*yaml.Node, error) {
	file, err := yamlfile.Parse(asYAML(text))
	switch {
	case err != nil || len(file.Documents) == 0:
		return nil, err
	case len(file.Warnings) > 0:
		return nil, errors.New(file.Warnings[0])
	case len(file.Documents) > 1:
		return nil, errors.New("it has more than one document: give each pipeline a file of its own")
	}
	return file.Documents[0], nil
}

var jsonString = regexp.MustCompile(`"(?:[^"\\]|\\.)*"`)

// asYAML returns a file without those escapes of JSON that the YAML library refuses.
func asYAML(text []byte) []byte {
	if !json.Valid(text) || !utf8.Valid(text) {
		return text
	}
	return jsonString.ReplaceAllFunc(text, func(quoted []byte) []byte {
		var value string
		_ = json.Unmarshal(quoted, &value) // it is valid
		return strconv.AppendQuote(nil, value)
	})
}

// decoder fills structs by the names that their fields have in JSON. Unlike the library's, it keeps numbers as they were written,
// and its errors have no values.
type decoder struct {
	room int // bytes that may still be decoded
}

// errorAt returns an error with the line of a node. A node that was made from a setting's name or plain value has no line.
func errorAt(n *yaml.Node, format string, args ...any) error {
	if n.Line == 0 {
		return fmt.Errorf(format, args...)
	}
	return fmt.Errorf("line %d: %s", n.Line, fmt.Sprintf(format, args...))
}

// decode sets v to a node. path is the keys that lead to it.
func (d *decoder) decode(n *yaml.Node, v reflect.Value, path string) error {
	if n.Kind == yaml.AliasNode {
		n = n.Alias
	}
	if d.room -= 1 + len(n.Value); d.room < 0 {
		return errTooLarge
	}

	const maxLevels = 32 // an alias can contain itself
	if strings.HasPrefix(path, "documents.") && strings.Count(path, ".embed.") > maxLevels {
		return errorAt(n, "%.100s… is a cycle, or has too many levels: a field can't embed itself", path)
	}

	isMask := v.Kind() == reflect.String && (strings.HasPrefix(path, "mask.") || strings.HasPrefix(path, "tables.mask."))
	switch kind := v.Kind(); {
	case path == "tables.columns" && (n.Tag == "!!null" || n.Value == "" && len(n.Content) == 0): // that would let all columns through
		return errorAt(n, "%s is empty, or has an empty name: name some columns, or leave the key out to take all", path)
	case n.Tag == "!!null" && n.Value != "" && isMask: // there it names a mask
		v.SetString(tablestream.Nulled)
		return nil
	case n.Tag == "!!null":
		return nil
	case kind == reflect.Struct || kind == reflect.Map:
		return d.decodeMapping(n, v, path)
	case kind == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		return d.decode(n, v.Elem(), path)
	case kind == reflect.Slice:
		return d.decodeList(n, v, path)
	case n.Kind != yaml.ScalarNode:
		return errorAt(n, "%s must be a single value; one that begins with { or [ needs quotes", path)
	case kind == reflect.String:
		v.SetString(n.Value)
		return nil
	case kind == reflect.Bool && n.Tag != "!!bool":
		return errorAt(n, "%s must be true or false", path)
	case kind == reflect.Bool:
		v.SetBool(strings.EqualFold(n.Value, "true"))
		return nil
	}

	number, err := strconv.ParseInt(n.Value, 10, 32)
	if err != nil {
		return errorAt(n, "%s must be a whole number", path)
	}
	v.SetInt(number)
	return nil
}

func (d *decoder) decodeList(n *yaml.Node, v reflect.Value, path string) error {
	items := n.Content
	switch isOfTexts := v.Type().Elem().Kind() == reflect.String; {
	case n.Tag == "!!bool" && strings.HasSuffix(path, ".adopt"):
		if strings.EqualFold(n.Value, "true") {
			v.Set(reflect.ValueOf([]string{"*"}))
		}
		return nil
	case n.Kind == yaml.ScalarNode && isOfTexts:
		items = []*yaml.Node{n}
	case n.Kind != yaml.SequenceNode:
		return errorAt(n, "%s must be a list", path)
	case len(items) == 0 && (path == "tables" || strings.HasSuffix(path, ".tables")):
		return errorAt(n, "%s is an empty list: name some tables, or leave the key out to take all", path)
	}

	v.Set(reflect.MakeSlice(v.Type(), len(items), len(items)))
	for i, item := range items {
		if err := d.decode(item, v.Index(i), path); err != nil {
			return err
		}
	}
	return nil
}

func (d *decoder) decodeMapping(n *yaml.Node, v reflect.Value, path string) error {
	where := path
	if path == "" {
		where = "the pipeline"
	}

	var known []string
	if v.Kind() == reflect.Map {
		v.Set(reflect.MakeMap(v.Type()))
	} else {
		known = keysOf(v.Type())
	}
	if n.Kind != yaml.MappingNode && known != nil {
		return errorAt(n, "%s must be a mapping with the keys %s", where, strings.Join(known, ", "))
	}
	if n.Kind != yaml.MappingNode {
		return errorAt(n, "%s must be a mapping of names to values", where)
	}

	seen := map[string]bool{}
	for pair := range slices.Chunk(n.Content, 2) {
		key, name := pair[0], pair[0].Value
		switch {
		case strings.Contains(name, "://"):
			return errorAt(key, "a key in %s looks like a URL: write url: before it, with a blank after the colon", where)
		case seen[name]:
			return errorAt(key, "%s has the key %.60q twice", where, name)
		case known != nil && !slices.Contains(known, name):
			return errorAt(key, "%s has the unknown key %.60q%s", where, name, adviseOnKey(name, known))
		}
		seen[name] = true
		d.room -= len(name)

		var value reflect.Value
		if known == nil {
			value = reflect.New(v.Type().Elem()).Elem()
		} else {
			value = v.Field(slices.Index(known, name))
		}
		if err := d.decode(pair[1], value, strings.TrimPrefix(path+"."+name, ".")); err != nil {
			return err
		}
		if known == nil {
			v.SetMapIndex(reflect.ValueOf(name), value)
		}
	}
	return nil
}

// adviseOnKey returns the end of the message about an unknown key. It suggests a known key only if that is similar.
func adviseOnKey(name string, known []string) string {
	keys := "Its keys are " + strings.Join(known, ", ")
	nearest, edits := connectapi.Nearest(name, known)

	switch {
	case strings.Contains(name, ")") && !strings.Contains(name, "("):
		return `. Within { }, a value with a comma needs quotes, as in "numeric(10,2)"`
	case edits <= max(len(name)/3, 2):
		return "; did you mean " + nearest + "? " + keys
	case slices.Contains(known, "config"):
		return ". " + keys + ". Settings of the connector go under config"
	}
	return ". " + keys
}
