// Package settingname lets a message call a setting by the name that its user knows.
//
// The user of a connector has written database.password, but the user of a pipeline has written a URL and a file. So a
// pipeline adds [Key] to the configurations of its connectors, which says where each setting comes from. Code that
// mentions a setting in a message asks for its name here. Outside a pipeline, that name is the setting itself.
//
// A worker runs many connectors, and gets the names of one with [In]. A plugin process runs one connector at a time, so
// package serve calls [Use], and the plugin's code calls [Of] without passing a configuration around.
package settingname

import (
	"maps"
	"slices"
	"strings"
	"sync/atomic"
)

// Key is the setting that has the [Names] of a connector.
const Key = "penstock.setting.names"

// These are the places of settings, besides the keys of a pipeline file, such as source.ssh.host.
const (
	URL          = "url"        // several parts of the URL
	URLPart      = "url."       // precedes a part, such as host
	URLParameter = "url.query." // precedes the name of a parameter
	Config       = "config"     // the user has written the setting itself
)

// Names has the place of each setting that the user of a pipeline has a name for. It is empty for other connectors.
type Names map[string]string

// In returns the names in a connector's configuration.
func In(config map[string]string) Names {
	names := Names{}
	for entry := range strings.SplitSeq(config[Key], ",") {
		if setting, place, isValid := strings.Cut(entry, " "); isValid {
			names[setting] = place
		}
	}
	return names
}

// String returns the value of [Key]. It has no equals signs, since workers would take what follows "password=" for a
// secret.
func (n Names) String() string {
	var entries []string
	for _, setting := range slices.Sorted(maps.Keys(n)) {
		entries = append(entries, setting+" "+n[setting])
	}
	return strings.Join(entries, ",")
}

// Of returns the name of a setting, such as "the URL's password".
func (n Names) Of(setting string) string {
	switch place := n[setting]; {
	case place == "", place == Config:
		return setting
	case place == URL:
		return "the URL"
	case strings.HasPrefix(place, URLParameter):
		return "the URL's parameter " + place[len(URLParameter):]
	case strings.HasPrefix(place, URLPart):
		return "the URL's " + place[len(URLPart):]
	default:
		return place
	}
}

// List returns the names of some settings, with commas between them.
func (n Names) List(settings []string) string {
	var names []string
	for _, setting := range settings {
		names = append(names, n.Of(setting))
	}
	return strings.Join(names, ", ")
}

// Assignment returns what precedes a value of a setting, such as "database.sslmode=" or "?sslmode=".
func (n Names) Assignment(setting string) string {
	switch place := n[setting]; {
	case place == "", place == Config:
		return setting + "="
	case strings.HasPrefix(place, URLParameter):
		return "?" + place[len(URLParameter):] + "="
	case place == URL, strings.HasPrefix(place, URLPart):
		return n.Of(setting) + " "
	default:
		return place + ": "
	}
}

// Phrase is like Of for the messages that follow Kafka's, which say "configuration" before a setting.
func (n Names) Phrase(setting string) string {
	if name := n.Of(setting); name != setting {
		return name
	}
	return "configuration " + setting
}

// Label returns what precedes a message about a plugin's setting, such as "fetch.size: ". In a pipeline, only the
// settings under config and the parameters of the URL have a label, since the user may have written many of those.
func (n Names) Label(setting string) string {
	if place := n[setting]; len(n) == 0 || place == Config || strings.HasPrefix(place, URLParameter) {
		return n.Of(setting) + ": "
	}
	return ""
}

var ofProcess atomic.Value // Names

// Use sets the names of this plugin process to those in a configuration.
func Use(config map[string]string) { ofProcess.Store(In(config)) }

func current() Names {
	names, _ := ofProcess.Load().(Names)
	return names
}

// Of calls [Names.Of] with the names of this process.
func Of(setting string) string { return current().Of(setting) }

// Assignment calls [Names.Assignment] with the names of this process.
func Assignment(setting string) string { return current().Assignment(setting) }

// Phrase calls [Names.Phrase] with the names of this process.
func Phrase(setting string) string { return current().Phrase(setting) }

// Label calls [Names.Label] with the names of this process.
func Label(setting string) string { return current().Label(setting) }
