package pipelinefile

import (
	"reflect"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/penstockio/penstock/rest/api"
)

// anyName stands for a name that the user chooses, as in targets.NAME.url.
const anyName = "NAME"

// SettingKeys describes the settings of the class pipeline. No key has a default value, since a form would send it, and the file
// refuses some keys for some sources and targets. The documentation names the default instead.
func SettingKeys() []api.ConfigKey {
	keys := []api.ConfigKey{describeSetting(ClassKey)}
	var add func(prefix string, section reflect.Type, outer []reflect.Type)
	add = func(prefix string, section reflect.Type, outer []reflect.Type) {
		for i, key := range keysOf(section) {
			name, t := prefix+key, section.Field(i).Type
			if name == "copy" || name == "way_back" { // only commands set these
				continue
			}

			keys = append(keys, describeSetting(name))
			if t.Kind() == reflect.Map {
				name, t = name+"."+anyName, t.Elem()
			}
			if t.Kind() == reflect.Struct && !slices.Contains(outer, t) {
				add(name+".", t, append(slices.Clip(outer), t))
			}
		}
	}
	add("", reflect.TypeFor[api.Pipeline](), nil)

	for i := range keys {
		keys[i].Order, keys[i].OrderInGroup = i, i
	}
	return keys
}

// SettingKey describes one setting, such as targets.lake.url. It reports false if the file has no such key.
func SettingKey(name string) (_ api.ConfigKey, exists bool) {
	key := describeSetting(name)
	return key, key.Documentation != ""
}

var markdownLink = regexp.MustCompile(`\[([^\]]*)\]\([^)]*\)`)

func describeSetting(name string) api.ConfigKey {
	key := api.ConfigKey{
		Name:        name,
		Type:        "STRING",
		Required:    name == ClassKey || name == "name",
		Importance:  "LOW",
		Group:       new("Pipeline"),
		Width:       "LONG",
		DisplayName: name,
		Dependents:  []string{},
	}
	if slices.Contains(connectKeys, name) {
		if key.Documentation = "A pipeline accepts it for the tools of Kafka Connect, and ignores it."; name == ClassKey {
			key.Documentation, key.Importance = "With pipeline, the other settings are the paths of a pipeline file.", "HIGH"
		}
		return key
	}

	path, t, err := splitName(name)
	if err != nil {
		return key
	}
	doc, section := docOf(path)
	if doc.meaning == "" {
		return key
	}

	key.Documentation = markdownLink.ReplaceAllString(doc.meaning, "$1")
	if strings.HasPrefix(doc.byDefault, required) {
		key.Importance = "HIGH"
	} else if doc.byDefault != "" {
		key.Documentation += " Default: " + doc.byDefault + "."
	}
	if len(path) > 1 {
		key.Group = &section
	}

	switch t.Kind() {
	case reflect.Bool, reflect.Pointer:
		key.Type = "BOOLEAN"
	case reflect.Int, reflect.Int32, reflect.Int64:
		key.Type = "INT"
	case reflect.Slice, reflect.Map, reflect.Struct:
		key.Documentation += " Write it in YAML or JSON."
	default:
	}
	return key
}

// docOf returns what the reference says about the last key in a path that is no name of the user's, and the title of its section.
func docOf(path []string) (doc keyDoc, section string) {
	t := reflect.TypeFor[api.Pipeline]()
	for _, key := range path {
		if t.Kind() == reflect.Map {
			t = t.Elem()
			continue
		}

		field := slices.Index(keysOf(t), key)
		if field < 0 {
			return keyDoc{}, ""
		}
		doc, section, t = sectionDocs[t].keys[key], sectionDocs[t].title, t.Field(field).Type
	}
	return doc, section
}

var pathInText = regexp.MustCompile(`[\w-]+(?:\.[\w-]+)+`)

// SettingFor returns the name of the setting that a message about a file concerns. That is a setting which the user has given,
// or one that is missing. If the message concerns the whole pipeline, it is [ClassKey].
func SettingFor(settings map[string]string, m api.PlanMessage) string {
	first, _, _ := strings.Cut(m.Message, " ")
	paths := []string{m.Path, strings.TrimSuffix(first, ":")}
	if m.Subject != "" { // a plugin names a setting anywhere in its text, and else means its server
		part := m.Subject
		if part != SourceName && !strings.HasPrefix(part, sourcesKey+".") {
			part = "targets." + part
		}
		isElsewhere := func(path string) bool { return !strings.HasPrefix(path, part+".") }
		paths = slices.DeleteFunc(pathInText.FindAllString(m.Message, -1), isElsewhere)
		paths = append(paths, part+".url", part+".connector")
	}

	names := fileSettings(settings)
	for _, path := range paths {
		path, _, _ = strings.Cut(path, "[") // as in tables[2].where
		for _, name := range names {
			if name == path || strings.HasPrefix(path, name+".") {
				return name
			}
		}
	}
	words := strings.FieldsFunc(m.Message, func(r rune) bool { return r != '_' && !unicode.IsLetter(r) })
	for _, path := range paths {
		for _, name := range names { // as in "targets.lake: keep needs another mode"
			if key, isBelow := strings.CutPrefix(name, path+"."); isBelow && slices.Contains(words, key) {
				return name
			}
		}
	}
	for _, path := range paths {
		if _, exists := SettingKey(path); exists {
			return path
		}
	}
	return ClassKey
}
