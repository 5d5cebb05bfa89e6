package control

import (
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/features"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/settingname"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/plugins"
)

// namedPart is the source or a target of a pipeline, with the names that its user has for the settings of its plugin.
type namedPart struct {
	path  string // in the file
	class *plugins.ConnectorClass
	names settingname.Names
}

// findPart returns a target, or the source for pipelinefile.SourceName. It reports false if no plugin takes the part's
// URL.
func findPart(file api.Pipeline, name string, classes []*plugins.ConnectorClass) (_ namedPart, isFound bool) {
	e := features.FindPart(file, name, classes)
	if e.Class == nil || e.Reading == pipelinefile.FromConnector {
		return namedPart{}, false
	}
	path, server, config := e.Path, "", e.Target.Config
	if e.IsSource {
		server, config = e.Name, e.Source.Config
	}

	names := settingname.Names{
		streamspec.RulesKey:      "tables",
		streamspec.DocumentsKey:  "documents",
		streamspec.SecretKey:     "mask_secret",
		"replica.identity":       pipelinefile.SourcePart(server) + "." + identityParameter,
		"replica.schema.changes": "schema_changes",
		"replica.mode":           path + ".mode",
		"replica.adopt":          path + ".adopt",
		TablesKey:                path + ".tables",
		"ssh.host":               path + ".ssh.host",
		"ssh.user":               path + ".ssh.user",
		"ssh.key.file":           path + ".ssh.key_file",
		"ssh.known.hosts":        path + ".ssh.known_hosts",
		"tasks.max":              path + ".tasks",
	}
	for setting, template := range e.Settings {
		if place := placeInURL(template); place != "" && names[setting] == "" {
			names[setting] = place
		}
	}
	for setting := range config {
		if e.HasSetting(setting) || names[setting] != "" {
			names[setting] = settingname.Config
		}
	}
	return namedPart{path, e.Class, names}, true
}

// placeInURL returns the place of a setting whose template in a [connectapi.Endpoint] uses a part of the URL, or else "".
func placeInURL(template string) string {
	parts := connectapi.Endpoint{Settings: map[string]string{"": template}}.Parts()
	parts = slices.DeleteFunc(parts, func(part string) bool {
		return slices.Contains([]string{"pipeline", "id", "number", "site"}, part)
	})

	switch {
	case len(parts) == 0:
		return ""
	case len(parts) > 1 || parts[0] == "query":
		return settingname.URL
	}
	return settingname.URLPart + parts[0]
}

// addSettingNames tells the connectors of a pipeline what their messages should call their settings.
func (in Input) addSettingNames(configs map[string]map[string]string) {
	for name, config := range configs {
		if !in.HasServers {
			name, _, _ = strings.Cut(name, ".") // a follower has the names of its target
		}
		if part, isFound := findPart(in.File, name, in.Classes); isFound && config != nil {
			config[settingname.Key] = part.names.String()
		}
	}
}
