package postgres

import (
	"cmp"
	"errors"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/postgres/internal/config"
)

func TestEveryKeyOfDebeziumIsAcceptedOrRefusedWithAReason(t *testing.T) {
	config := configDef(t)

	for name, values := range debeziumKeys(t) {
		other, isOther := otherKeyFor(name)
		if findKey(config, name) == nil && !isOther {
			t.Errorf("%s is not known", name)
		}

		for _, value := range slices.DeleteFunc(values, func(value string) bool { return value == "" }) {
			value, mustBeRefused := strings.CutPrefix(value, "!")
			err := checkValue(name, value)
			if other.Refused != "" && findKey(config, name) == nil {
				err = errors.New(name + ": " + other.Refused)
			}

			if (err != nil) != mustBeRefused || err != nil && !strings.Contains(err.Error(), name) {
				t.Errorf("%s=%s: got the error %v; want one that names the key: %t", name, value, err, mustBeRefused)
			}
		}
	}
}

func TestDefaultsThatDifferFromDebeziumsAreListed(t *testing.T) {
	config, document := configDef(t), readFile(t, "DIFFERENCES.md")

	for name, values := range debeziumKeys(t) {
		key := findKey(config, name)
		if key == nil || name == "topic.naming.strategy" { // its default is Debezium's under another name
			continue
		}

		isListed := strings.Contains(document, "| `"+name+"` | `"+values[0]+"`")
		if ours := *cmp.Or(key.Default, new("")); ours != values[0] && !isListed {
			t.Errorf("%s has the default %q, and %q in Debezium, but DIFFERENCES.md does not list it", name, ours, values[0])
		}
	}
}

// debeziumKeys returns the keys in testdata/debezium-keys.txt with their values.
func debeziumKeys(t *testing.T) map[string][]string {
	keys := map[string][]string{}
	for line := range strings.Lines(readFile(t, "testdata/debezium-keys.txt")) {
		if name, values, _ := strings.Cut(strings.TrimSpace(line), "="); !strings.HasPrefix(name, "#") {
			keys[name] = strings.Split(values, "|")
		}
	}
	return keys
}

// checkValue returns what is wrong with a minimal configuration that also has this value.
func checkValue(name, value string) error {
	values := map[string]string{"database.hostname": "h", "database.user": "u", "database.dbname": "d", "topic.prefix": "p"}
	values[name] = value

	_, err := config.New(values)
	return err
}

func findKey(config *connectapi.ConfigDef, name string) *connectapi.ConfigKey {
	for _, key := range config.Keys() {
		if key.Name == name || key.OldName == name {
			return &key
		}
	}
	return nil
}

func otherKeyFor(name string) (connectapi.OtherKey, bool) {
	for _, key := range Source.OtherKeys {
		if regexp.MustCompile("^(" + key.Pattern + ")$").MatchString(name) {
			return key, true
		}
	}
	return connectapi.OtherKey{}, false
}

func configDef(t *testing.T) *connectapi.ConfigDef {
	definition, err := Source.Definition()
	if err != nil {
		t.Fatal(err)
	}
	return definition.Config
}

func readFile(t *testing.T, path string) string {
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
