package pipelinefile

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/providers"
)

// Masked returns a pipeline with [hidden] in place of its secrets. References stay. keysOf returns the settings of the plugin of
// a target or of SourceName, which tell further secrets. It may be nil, or return nil.
func Masked(p api.Pipeline, keysOf func(name string) *connectapi.ConfigDef) api.Pipeline {
	return replaceSecrets(p, keysOf, func(_, _ string) string { return connectapi.Hidden })
}

var notInVariable = regexp.MustCompile(`[^A-Z0-9]+`)

// WithVariables returns a pipeline with references to environment variables in place of its secrets, and the names of these.
func WithVariables(p api.Pipeline) (_ api.Pipeline, variables []string) {
	p = replaceSecrets(p, nil, func(name, key string) string {
		if name == SourceName {
			name = "db"
		}
		variable := notInVariable.ReplaceAllString(strings.ToUpper(name+"_"+key), "_")
		variables = append(variables, variable)
		return "${env:" + variable + "}"
	})
	slices.Sort(variables)
	return p, variables
}

// replaceSecrets returns a copy of a pipeline. replace gets the name of a target or SourceName, and the key of a secret.
func replaceSecrets(
	p api.Pipeline, keysOf func(string) *connectapi.ConfigDef, replace func(name, key string) string,
) api.Pipeline {
	replaceIn := func(name, url string, config map[string]string) (string, map[string]string) {
		var keys *connectapi.ConfigDef
		if keysOf != nil {
			keys = keysOf(name)
		}

		masked := providers.Mask(config, keys)
		for key, value := range masked {
			if value != config[key] && strings.Contains(value, connectapi.Hidden) {
				masked[key] = replace(name, key)
			}
		}
		return replaceInURL(url, func(key string) string { return replace(name, key) }), masked
	}

	p = EditSources(p, func(part string, s *api.PipelineSource) { s.URL, s.Config = replaceIn(part, s.URL, s.Config) })
	if len(p.Source.Connector) > 0 {
		p.Source.URL = ""
		_, p.Source.Connector = replaceIn(SourceConnectorName, "", p.Source.Connector)
	}
	if registry := &p.Source.SchemaRegistry; strings.Contains(*registry, "@") {
		*registry = replaceInURL(*registry, func(key string) string { return replace(SourceName, "registry_"+key) })
	}

	p.Targets, p.Models = maps.Clone(p.Targets), replaceModelSecrets(p.Models, replace)
	for name, target := range p.Targets {
		url, config := replaceIn(name, target.URL, target.Config)
		if target.Config = config; len(target.Connector) > 0 {
			_, target.Connector = replaceIn(name, "", target.Connector)
		}
		if target.URL != "" {
			target.URL = url
		}
		if reference.ReplaceAllString(target.Secret, "") != "" {
			target.Secret = replace(name, "secret")
		}
		if strings.Contains(target.SchemaRegistry, "@") {
			target.SchemaRegistry = replaceInURL(target.SchemaRegistry, func(key string) string { return replace(name, "registry_"+key) })
		}
		p.Targets[name] = target
	}
	return p
}

// MaskedURL returns a URL with [hidden] in place of its secrets.
func MaskedURL(text string) string {
	return replaceInURL(text, func(string) string { return connectapi.Hidden })
}

// replaceInURL replaces the password of a URL, its secret parameters, and the path of a webhook. Of a malformed URL it leaves
// nothing.
func replaceInURL(text string, replace func(key string) string) string {
	u, err := ParseURL(text)
	if err != nil {
		return connectapi.Hidden
	}

	secrets := map[span]string{u.password: "password"}
	for name, masked := range providers.Mask(u.Query, nil) {
		if masked != u.Query[name] || providers.IsSecretParameter(name, u.Query[name]) {
			secrets[u.values[name]] = name
		}
	}

	lastFirst := func(a, b span) int { return b.start - a.start }
	for _, s := range slices.SortedFunc(maps.Keys(secrets), lastFirst) {
		if reference.ReplaceAllString(text[s.start:s.end], "") != "" {
			text = text[:s.start] + replace(secrets[s]) + text[s.end:]
		}
	}
	if strings.HasPrefix(u.Scheme, WebhookPrefix) {
		text = providers.ReplaceWebhookPath(text, func(string) string { return replace("path") })
	}
	return text
}
