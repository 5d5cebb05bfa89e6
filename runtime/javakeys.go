package runtime

import (
	"fmt"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/plugins"
)

// currentListNames turns the names of lists that Debezium 2 has dropped into those that replace them.
var currentListNames = strings.NewReplacer("whitelist", "include.list", "blacklist", "exclude.list")

// mistakenJavaKey describes a key that a Java connector does not declare, if it was most likely meant to be one that it does. It
// returns false for other keys. Java connectors read many without declaring them, so those get no warning.
func mistakenJavaKey(name string, cfg map[string]string, class *plugins.ConnectorClass, sections configSections) (UnusedKey, bool) {
	own := sections[len(sections)-1]
	isInSection := func(s configSection) bool { return !s.hasConnectorKeys() && strings.HasPrefix(name, s.prefix) }
	if !class.IsJava || own.find(name) >= 0 || slices.ContainsFunc(sections, isInSection) {
		return UnusedKey{}, false
	}

	meant := currentListNames.Replace(name)
	if own.find(meant) < 0 {
		known := make([]string, len(own.keys))
		for i, key := range own.keys {
			known[i] = key.Name
		}

		const maxEdits, minLength = 2, 8
		var edits int
		if meant, edits = connectapi.Nearest(name, known); edits > maxEdits || len(name) < minLength {
			return UnusedKey{}, false
		}
	}

	key := UnusedKey{Name: name, Text: fmt.Sprintf("%s is no key of this connector; did you mean %s?", name, meant)}
	isProtective := slices.ContainsFunc(protectiveWords, func(word string) bool { return strings.Contains(meant, word) })
	if _, isSet := cfg[meant]; isProtective && !isSet {
		key.IsRefused = true
		key.Text += " (It would select or protect data, so the connector is refused instead of running without it.)"
	}
	return key, true
}
