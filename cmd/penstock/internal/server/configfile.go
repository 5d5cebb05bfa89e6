package server

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/penstockio/penstock/internal/format/textfile"
	"github.com/penstockio/penstock/internal/format/textfile/yamlfile"
	"github.com/penstockio/penstock/runtime/providers"
)

// readFile adds the settings of a configuration file.
func (s *Settings) readFile(file string) error {
	content, err := os.ReadFile(file)
	if err != nil {
		return fmt.Errorf("reading the configuration: %w", err)
	}

	switch extension := filepath.Ext(file); strings.ToLower(extension) {
	case ".properties":
		err = s.addProperties(file, string(content))
	case ".yaml", ".yml":
		err = s.addYAML(file, textfile.Decode(content))
	default:
		err = fmt.Errorf("its name must end in .properties or .yaml, not %q", extension)
	}
	if err != nil {
		return fmt.Errorf("reading the configuration %s: %w", file, err)
	}
	return nil
}

func (s *Settings) warn(file string, warnings ...string) {
	for _, warning := range warnings {
		s.warnings = append(s.warnings, file+": "+warning)
	}
}

func (s *Settings) addProperties(file, text string) error {
	values, err := providers.ParseSettings(text)
	if err != nil {
		return err
	}
	s.merge(values, file)
	s.warn(file, textfile.WarnOfQuotes(values)...)

	// After a comment, a byte order mark does not count. So this is how versions without textfile have read the file. In UTF-16
	// they have found no settings.
	if undecoded, _ := providers.ParseSettings("#\n" + text); undecoded["data-dir"] != values["data-dir"] {
		s.formerDataDir = cmp.Or(undecoded["data-dir"], DefaultDataDir)
	}

	asWritten, err := providers.ParseProperties(text)
	s.blanks = map[string]string{}
	for key, value := range asWritten {
		if value != values[key] {
			s.blanks[key] = strings.TrimPrefix(value, values[key])
		}
	}
	return err
}

// keepFormerPaths goes back to the paths that earlier versions have read from the file, where those are in use. A server
// that has its data there must not start empty in another folder.
func (s *Settings) keepFormerPaths() {
	s.keepBlanksOfPaths()

	named := s.Get("data-dir", DefaultDataDir)
	isResolved := !strings.Contains(named, "${")
	if s.formerDataDir == "" || !isResolved || hasData(named) || !hasData(s.formerDataDir) {
		return
	}
	s.warn(s.origins["data-dir"], fmt.Sprintf("data-dir=%[1]s has no data, so %[2]s is used, as by earlier versions, which "+
		"missed the setting in a file with a byte order mark or in UTF-16: set data-dir=%[2]s, or stop the server and move "+
		"the data to %[1]s", named, s.formerDataDir))
	s.values["data-dir"], s.formerDataDir = s.formerDataDir, ""
}

// hasData reports whether a folder is the data directory of a broker. See docs/internals/formats/commit-log.md.
func hasData(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, "meta"))
	return err == nil
}

// keepBlanksOfPaths puts the blanks back at the end of a value if a file or folder of that name exists.
func (s *Settings) keepBlanksOfPaths() {
	for key, blanks := range s.blanks {
		if _, err := os.Lstat(s.values[key] + blanks); err != nil {
			continue
		}
		s.values[key] += blanks
		delete(s.blanks, key)
		s.warn(s.origins[key], key+" ends with a space, which is kept since that path exists: "+
			"rename the path, or remove the space to use the one without it")
	}
}

func (s *Settings) addYAML(file string, text []byte) error {
	parsed, err := yamlfile.Parse(text)
	if err != nil || len(parsed.Documents) == 0 {
		return err
	}
	s.warn(file, parsed.Warnings...)
	if len(parsed.Documents) > 1 {
		s.warn(file, "only the first document is read: remove the line --- after it")
	}

	keepAsText(parsed.Documents[0])
	var tree map[string]any
	if err := parsed.Documents[0].Decode(&tree); err != nil {
		return err
	}
	values := map[string]string{}
	flatten("", tree, values)
	s.merge(values, file)
	return nil
}

// keepAsText marks all numbers and dates in a YAML node as strings, so that they stay as they were written. Otherwise
// the password 012345 would be read as an octal number, and become 5349.
func keepAsText(n *yaml.Node) {
	switch n.Tag {
	case "!!int", "!!float", "!!timestamp":
		n.Tag = "!!str"
	}
	for _, child := range n.Content {
		keepAsText(child)
	}
}

// flatten adds a YAML value to values. The keys of nested maps are joined by dots, and the elements of lists
// by commas.
func flatten(key string, value any, values map[string]string) {
	switch v := value.(type) {
	case map[string]any:
		for name, element := range v {
			flatten(strings.TrimPrefix(key+"."+name, "."), element, values)
		}
	case []any:
		elements := make([]string, len(v))
		for i, element := range v {
			elements[i] = fmt.Sprint(element)
		}
		values[key] = strings.Join(elements, ",")
	case nil:
		values[key] = ""
	default:
		values[key] = fmt.Sprint(v)
	}
}
