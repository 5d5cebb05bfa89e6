package pipelinefile

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/providers"
)

// Kafka Connect knows only flat settings, so a connector that is a pipeline names each value by its path in the file, as in
// targets.lake.url. A path may also end at a list or a mapping, whose value is then a text in YAML or JSON. All functions here
// follow the fields of [api.Pipeline], and the decoder of files reads the values. So a new key of the file is a setting too.

// These make a connector a pipeline.
const (
	ClassKey = "connector.class"
	Class    = "pipeline"
)

// maxSettingsBytes is lower than MaxBytes, since the stored record has the settings beside the file.
const maxSettingsBytes = MaxBytes / 2

// connectKeys are the settings that tools for Kafka Connect give each connector. They are no part of the file.
var connectKeys = []string{ClassKey, "connector.plugin.version", "tasks.max"}

// IsClassOf reports whether the configuration of a connector is that of a pipeline.
func IsClassOf(settings map[string]string) bool {
	return strings.TrimSpace(settings[ClassKey]) == Class
}

// SettingError is a mistake in one setting.
type SettingError struct {
	Setting string
	Err     error
}

func (e *SettingError) Error() string {
	return providers.HideSalts(fmt.Sprintf("%.200s: %v", e.Setting, e.Err))
}

// ParseSettings returns the file that some settings stand for. Like [Parse], it checks keys and types. Its error joins a
// [SettingError] for each mistake.
func ParseSettings(settings map[string]string) (p api.Pipeline, _ error) {
	size := 0
	for name, value := range settings {
		size += len(name) + len(value)
	}
	if size > maxSettingsBytes {
		return p, errors.Join(&SettingError{ClassKey, fmt.Errorf("the settings of a pipeline may have %d KiB: use patterns, "+
			"or divide it into several", maxSettingsBytes>>10)})
	}

	root := &yaml.Node{Kind: yaml.MappingNode}
	each := decoder{room: 2 * MaxBytes}
	var problems []error
	for _, name := range fileSettings(settings) {
		path, value, err := parseSetting(settings, name)
		if err == nil { // by itself, so that the error belongs to one setting
			alone := &yaml.Node{Kind: yaml.MappingNode}
			insert(alone, path, value)
			err = each.decode(alone, reflect.ValueOf(new(api.Pipeline)).Elem(), "")
		}
		if err != nil {
			problems = append(problems, &SettingError{name, err})
			continue
		}
		insert(root, path, value)
	}

	all := decoder{room: 2 * MaxBytes}
	if err := all.decode(root, reflect.ValueOf(&p).Elem(), ""); err != nil {
		problems = append(problems, &SettingError{ClassKey, err})
	}
	return p, errors.Join(problems...)
}

// fileSettings returns the sorted names of the settings that are a part of the file.
func fileSettings(settings map[string]string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(settings)), func(name string) bool { return slices.Contains(connectKeys, name) })
}

// parseSetting returns the place of a setting in the file, and its value.
func parseSetting(settings map[string]string, name string) (path []string, value *yaml.Node, _ error) {
	path, t, err := splitName(name)
	if err != nil {
		return nil, nil, err
	}
	if path[0] == "copy" {
		return nil, nil, errors.New("only penstock copy can set it: remove it")
	}
	for length := 1; length < len(path); length++ {
		outer := strings.Join(path[:length], ".")
		if _, isGiven := settings[outer]; isGiven {
			return nil, nil, fmt.Errorf("the setting %s stands for all that is below it: give the value there, or split that setting", outer)
		}
	}

	value, err = parseValue(settings[name], t)
	return path, value, err
}

// splitName returns the keys that lead to a setting, and the type of its value. The names in a mapping of texts may have dots,
// as in source.config.database.ssl.mode. The path ends at a key that the file does not have, which the decoder then explains.
func splitName(name string) (path []string, t reflect.Type, _ error) {
	const maxKeys = 100 // embedded fields can be nested

	t = reflect.TypeFor[api.Pipeline]()
	for rest, hasMore := name, true; hasMore; {
		if len(path) == maxKeys {
			return nil, nil, errors.New("it has too many levels")
		}

		key := rest
		switch kind := t.Kind(); {
		case kind == reflect.Slice:
			return nil, nil, fmt.Errorf("%s is a list: give all of it in one setting, as YAML or JSON", strings.Join(path, "."))
		case kind != reflect.Struct && kind != reflect.Map:
			return nil, nil, fmt.Errorf("%s has a single value, and no keys below it", strings.Join(path, "."))
		case kind == reflect.Map && t.Elem().Kind() == reflect.String:
			t, hasMore = t.Elem(), false
		case kind == reflect.Map:
			key, rest, hasMore = strings.Cut(rest, ".")
			t = t.Elem()
		default:
			key, rest, hasMore = strings.Cut(rest, ".")
			field := slices.Index(keysOf(t), key)
			if field < 0 {
				return append(path, key), reflect.TypeFor[string](), nil
			}
			t = t.Field(field).Type
		}
		path = append(path, key)
	}
	return path, t, nil
}

// parseValue returns what a file would have in the place of a setting's value. A text is taken as it is, so it needs no quotes.
// A list of texts may also be written with commas, as is usual in Kafka Connect.
func parseValue(text string, t reflect.Type) (*yaml.Node, error) {
	if t.Kind() == reflect.String {
		return textNode(text), nil
	}

	trimmed := strings.TrimSpace(text)
	isListOfTexts := t.Kind() == reflect.Slice && t.Elem().Kind() == reflect.String
	isYAML := strings.ContainsAny(trimmed, "[]{}\"'\n") || strings.HasPrefix(trimmed, "- ")
	switch {
	case strings.EqualFold(trimmed, "true"), strings.EqualFold(trimmed, "false"):
		return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!bool", Value: trimmed}, nil
	case trimmed == "":
	case isListOfTexts && !isYAML:
		list := &yaml.Node{Kind: yaml.SequenceNode}
		for item := range strings.SplitSeq(trimmed, ",") {
			list.Content = append(list.Content, textNode(strings.TrimSpace(item)))
		}
		return list, nil
	default:
		root, err := parseDocument([]byte(text))
		if err == nil && isListOfTexts && root != nil && root.Kind == yaml.ScalarNode {
			err = errors.New(`write a list as a, b or as ["a", "b"]`) // one long name would hide no column
		}
		if err != nil || root != nil {
			return root, err
		}
	}
	return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!null"}, nil
}

func textNode(text string) *yaml.Node {
	return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: text}
}

// insert puts a value into a tree of mappings. Paths must come in the order of their names, and none may begin with another.
func insert(mapping *yaml.Node, path []string, value *yaml.Node) {
	for _, key := range path[:len(path)-1] {
		if end := len(mapping.Content); end == 0 || mapping.Content[end-2].Value != key {
			mapping.Content = append(mapping.Content, textNode(key), &yaml.Node{Kind: yaml.MappingNode})
		}
		mapping = mapping.Content[len(mapping.Content)-1]
	}
	mapping.Content = append(mapping.Content, textNode(path[len(path)-1]), value)
}

// settingIn returns what a file has in the place of a setting, as that setting's value. It reports false if the file has nothing
// there.
func settingIn(p api.Pipeline, name string) (text string, isSet bool) {
	path, _, err := splitName(name)
	if err != nil {
		return "", false
	}

	v, isEntry := reflect.ValueOf(p), false
	for _, key := range path {
		if isEntry = v.Kind() == reflect.Map; isEntry {
			v = v.MapIndex(reflect.ValueOf(key))
		} else if field := slices.Index(keysOf(v.Type()), key); field >= 0 {
			v = v.Field(field)
		} else {
			return "", false
		}
		if !v.IsValid() {
			return "", false
		}
	}
	if !isEntry && isEmpty(v) {
		return "", false
	}
	return formatValue(v), true
}

func isEmpty(v reflect.Value) bool {
	switch v.Kind() {
	case reflect.Map, reflect.Slice:
		return v.Len() == 0
	case reflect.Struct:
		for _, field := range v.Fields() {
			if !isEmpty(field) {
				return false
			}
		}
		return true
	default:
		return v.IsZero()
	}
}

func formatValue(v reflect.Value) string {
	if v.Kind() == reflect.String {
		return v.String()
	}

	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(v.Interface()) // texts and numbers always can be
	return strings.TrimSpace(text.String())
}

// SettingsOf returns the settings that stand for a file. Those of the former settings that still apply stay as they were written,
// so a tool that compares them with its own sees only what was really changed. former may be nil.
func SettingsOf(p api.Pipeline, former map[string]string) map[string]string {
	settings := map[string]string{ClassKey: Class}
	before, _ := ParseSettings(former) // a setting with a mistake is written anew
	for name, written := range former {
		old, wasSet := settingIn(before, name)
		switch now, isSet := settingIn(p, name); {
		case slices.Contains(connectKeys, name):
			settings[name] = written
		case isSet && old != now:
			settings[name] = now
		case isSet || !wasSet && hasParentIn(p, name):
			settings[name] = written
		}
	}

	addSettings(settings, "", reflect.ValueOf(p))
	return settings
}

// hasParentIn reports whether a file has the entries of mappings that a setting lies in, such as the target lake for
// targets.lake.adopt. Otherwise even an empty setting would bring that entry back.
func hasParentIn(p api.Pipeline, name string) bool {
	path, _, _ := splitName(name)
	for length := 2; length < len(path); length++ {
		_, container, _ := splitName(strings.Join(path[:length-1], "."))
		if _, isSet := settingIn(p, strings.Join(path[:length], ".")); !isSet && container.Kind() == reflect.Map {
			return false
		}
	}
	return true
}

// addSettings adds a setting for each value within v that none stands for yet.
func addSettings(settings map[string]string, name string, v reflect.Value) {
	if _, exists := settings[name]; exists && name != "" {
		return
	}

	prefix := strings.TrimPrefix(name+".", ".")
	hasDot := func(key reflect.Value) bool { return strings.Contains(key.String(), ".") }
	switch kind := v.Kind(); {
	case isEmpty(v):
		settings[name] = formatValue(v) // an entry of a mapping
	case kind == reflect.Struct:
		for i, key := range keysOf(v.Type()) {
			if !isEmpty(v.Field(i)) {
				addSettings(settings, prefix+key, v.Field(i))
			}
		}
	case kind == reflect.Map && (v.Type().Elem().Kind() == reflect.String || !slices.ContainsFunc(v.MapKeys(), hasDot)):
		for key, entry := range v.Seq2() {
			addSettings(settings, prefix+key.String(), entry)
		}
	case kind == reflect.Map: // no path can name its entries
		maps.DeleteFunc(settings, func(other, _ string) bool { return strings.HasPrefix(other, prefix) })
		settings[name] = formatValue(v)
	default:
		settings[name] = formatValue(v)
	}
}

// MaskedSettings returns settings with [hidden] wherever mask, such as [Masked], puts it into their file. A list or a mapping with
// a secret becomes JSON. Nothing tells what a setting with a mistake was meant to be, so all of its value is hidden.
func MaskedSettings(settings map[string]string, mask func(api.Pipeline) api.Pipeline) map[string]string {
	file, err := ParseSettings(settings)
	isWrong := map[string]bool{}
	for _, mistake := range SettingErrors(err) {
		isWrong[mistake.Setting] = true
	}

	masked, shown := mask(file), map[string]string{}
	for name, shownName := range providers.MaskedNames(settings) {
		plain, isSet := settingIn(file, name)
		switch hidden, _ := settingIn(masked, shownName); {
		case slices.Contains(connectKeys, name):
			shown[shownName] = settings[name]
		case isWrong[name] || isWrong[ClassKey]:
			shown[shownName] = connectapi.Hidden
		case isSet && hidden != plain:
			shown[shownName] = hidden
		default:
			shown[shownName] = settings[name]
		}
	}
	return shown
}

// SettingErrors returns the mistakes in an error of [ParseSettings], which may be nil.
func SettingErrors(err error) (mistakes []*SettingError) {
	if joined, isJoined := err.(interface{ Unwrap() []error }); isJoined {
		for _, part := range joined.Unwrap() {
			if mistake, isOfSetting := errors.AsType[*SettingError](part); isOfSetting {
				mistakes = append(mistakes, mistake)
			}
		}
	}
	return mistakes
}
