package connectors

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/internal/format/textfile"
	"github.com/penstockio/penstock/internal/format/textfile/yamlfile"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/providers"
)

const (
	nameKey  = "name"
	classKey = "connector.class"
)

// Definition is a connector as a file describes it.
type Definition struct {
	Name   string     `json:"name"`
	Config api.Config `json:"config"`

	initialState    string
	fromEnvironment map[string][]string // by key, the values that have replaced ${ENV:…}
}

// parseDefinitions returns the connectors in the text of a file, of which there must be at least one. Its warnings and errors
// contain no values.
func parseDefinitions(path string, text []byte) (definitions []Definition, warnings []string, err error) {
	switch extension := strings.ToLower(filepath.Ext(path)); {
	case extension == ".properties":
		definitions = make([]Definition, 1)
		definitions[0].Config, err = providers.ParseSettings(string(text))
		warnings = textfile.WarnOfQuotes(definitions[0].Config)
	case extension == ".json" || json.Valid(text):
		definitions, err = parseJSON(text)
	default:
		definitions, warnings, err = parseYAML(text)
	}
	if err != nil {
		return nil, nil, err
	}
	if len(definitions) == 0 {
		return nil, nil, errors.New("it describes no connector")
	}

	for i := range definitions {
		if err := definitions[i].complete(); err != nil {
			return nil, nil, err
		}
	}
	return definitions, warnings, nil
}

// parseJSON parses JSON as YAML. It encodes it again first, since the YAML parser does not know all of JSON's escapes.
func parseJSON(content []byte) ([]Definition, error) {
	if err := textfile.CheckUTF8(content); err != nil {
		return nil, err
	}
	var value any
	if syntax, ok := errors.AsType[*json.SyntaxError](json.Unmarshal(content, &value)); ok {
		return nil, fmt.Errorf("line %d: %w", 1+bytes.Count(content[:syntax.Offset], []byte("\n")), syntax)
	}

	decoder := json.NewDecoder(bytes.NewReader(content))
	decoder.UseNumber()
	if err := decoder.Decode(&value); err != nil {
		return nil, err
	}
	var encoded bytes.Buffer
	if err := client.NewJSONEncoder(&encoded).Encode(value); err != nil {
		return nil, err
	}
	definitions, _, err := parseYAML(encoded.Bytes()) // JSON has nothing to warn of
	return definitions, err
}

// parseYAML parses documents that each hold a connector, or a list of them.
func parseYAML(content []byte) (definitions []Definition, warnings []string, err error) {
	file, err := yamlfile.Parse(content)
	if err != nil {
		return nil, nil, err
	}

	for _, root := range file.Documents {
		nodes := []*yaml.Node{root}
		if root.Kind == yaml.SequenceNode {
			nodes = root.Content
		}
		for _, node := range nodes {
			d, err := decodeDefinition(node)
			if err != nil {
				return nil, nil, err
			}
			definitions = append(definitions, d)
		}
	}
	return definitions, file.Warnings, nil
}

// decodeDefinition decodes the body of POST /connectors, the answer to GET /connectors/{name}, or a bare configuration.
func decodeDefinition(node *yaml.Node) (d Definition, err error) {
	members, err := decodeMembers(node)
	if err != nil {
		return d, err
	}
	if _, hasConfig := members["config"]; !hasConfig {
		d.Config, err = decodeConfig(node)
		return d, err
	}

	for name, member := range members {
		switch name {
		case "config":
			d.Config, err = decodeConfig(&member)
		case nameKey:
			d.Name, err = decodeText(name, &member)
		case "initial_state":
			d.initialState, err = decodeText(name, &member)
		case "tasks", "type":
		default:
			err = fmt.Errorf(`%q is not allowed beside "config": move it in there`, name)
		}
		if err != nil {
			return d, err
		}
	}
	return d, nil
}

func decodeMembers(node *yaml.Node) (members map[string]yaml.Node, err error) {
	if cmp.Or(node.Alias, node).Kind != yaml.MappingNode {
		return nil, errors.New(`a connector must look like {"name": "…", "config": {"connector.class": "…"}}`)
	}
	err = node.Decode(&members)
	return members, err
}

func decodeConfig(node *yaml.Node) (api.Config, error) {
	members, err := decodeMembers(node)
	if err != nil {
		return nil, err
	}

	config, isPipeline := api.Config{}, pipelinefile.IsClassOf(map[string]string{classKey: members[classKey].Value})
	for key, member := range members {
		switch {
		case member.ShortTag() == "!!null":
		case isPipeline && cmp.Or(member.Alias, &member).Kind != yaml.ScalarNode:
			config[key], err = encodeNested(key, &member)
		default:
			config[key], err = decodeText(key, &member)
		}
		if err != nil {
			return nil, err
		}
	}
	return config, nil
}

// encodeNested returns a list or a mapping as the text in YAML that a setting of a pipeline takes.
func encodeNested(key string, node *yaml.Node) (string, error) {
	text, err := yaml.Marshal(cmp.Or(node.Alias, node))
	if err != nil {
		return "", fmt.Errorf("the value of %s can't be written as one text: put it in quotes", key)
	}
	return strings.TrimSuffix(string(text), "\n"), nil
}

// decodeText returns a value as it is written, so that 1.10 and 007 stay what they are.
func decodeText(key string, node *yaml.Node) (string, error) {
	node = cmp.Or(node.Alias, node)
	if node.Kind != yaml.ScalarNode {
		return "", fmt.Errorf("the value of %s must be a string, number or boolean: put it in quotes", key)
	}
	if node.ShortTag() == "!!null" {
		return "", nil
	}
	return node.Value, nil
}

// complete checks a definition, and gives it the configuration that a worker would store.
func (d *Definition) complete() (err error) {
	if inner := d.Config[nameKey]; inner != "" && d.Name != "" && inner != d.Name {
		return fmt.Errorf("connector %s has the name %s in its configuration: remove one of them", d.Name, inner)
	}
	d.Config[nameKey] = cmp.Or(d.Name, d.Config[nameKey])

	d.fromEnvironment = map[string][]string{}
	for key, value := range d.Config {
		if d.Config[key], d.fromEnvironment[key], err = client.ExpandEnvironment(value); err != nil {
			return fmt.Errorf("%s: %w", key, err)
		}
	}
	delete(d.fromEnvironment, nameKey) // names are printed

	d.Name = strings.TrimSpace(d.Config[nameKey])
	d.Config[nameKey] = d.Name
	switch {
	case d.Name == "":
		return errors.New(`a connector has no "name"`)
	case d.Config[classKey] == "":
		return fmt.Errorf("connector %s has no %s", d.Name, classKey)
	case !slices.Contains([]string{"", "RUNNING", "PAUSED", "STOPPED"}, strings.ToUpper(d.initialState)):
		return fmt.Errorf("the initial_state of %s must be RUNNING, PAUSED or STOPPED, not %s", d.Name, d.initialState)
	}
	return nil
}

// escapeEnvironment returns a configuration as it has to be written in a file, so that ExpandEnvironment restores it.
func escapeEnvironment(config api.Config) api.Config {
	escaped := api.Config{}
	for key, value := range config {
		escaped[key] = client.EnvironmentReference.ReplaceAllString(value, "$$${0}")
	}
	return escaped
}
