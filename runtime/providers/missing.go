package providers

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/penstockio/penstock/internal/settingname"
)

// Kafka Connect passes a reference to an unknown provider on as text, since some connectors have placeholders of that form. In a
// pipeline, that would log in with the reference as the password, and blame the password. It happens easily: penstock sync has
// the providers env and file by itself, and a server in the same data directory has none.

// usualProvider is a provider that the manual knows under a name.
type usualProvider struct {
	class string
	limit func(Reference) string // returns the parameter that lets it read a reference, and no more
}

func allowPath(r Reference) string { return "allowed.paths=" + r.Path }

var usualProviders = map[string]usualProvider{
	"env":   {"EnvVarConfigProvider", func(r Reference) string { return "allowlist.pattern=" + regexp.QuoteMeta(r.Key) }},
	"file":  {"FileConfigProvider", allowPath},
	"dir":   {"DirectoryConfigProvider", allowPath},
	"vault": {"VaultConfigProvider", func(Reference) string { return "address=URL" }},
}

var onlyReference = regexp.MustCompile(`^\$\{[\w.-]+:[^}]+\}$`)

// needsProvider reports whether a reference in the value of a key can't be meant as text. That is only known of a pipeline's
// connectors, which have names.
func needsProvider(names settingname.Names, key, value string, r Reference) bool {
	_, isUsual := usualProviders[r.Provider]
	switch {
	case len(names) == 0:
		return false
	case hasSecretName(key, nil):
		return isUsual || onlyReference.MatchString(value)
	}
	return isUsual && names[key] != "" && names[key] != settingname.Config
}

// adviseOn returns the error for a reference whose provider is missing, with the settings that add it.
func (p *Providers) adviseOn(r Reference) error {
	const problem = "it refers to a provider that this worker does not have"
	usual, isUsual := usualProviders[r.Provider]
	if !isUsual {
		return fmt.Errorf("%s. Add the config provider %s to the server's %s", problem, r.Provider, KeyPrefix)
	}

	var names []string
	if p != nil {
		names = slices.Sorted(maps.Keys(p.byName))
	}
	prefix := KeyPrefix + "." + r.Provider
	return fmt.Errorf("%s. To add that config provider, start the server with the settings %s=%s %s.class=%s %s.param.%s",
		problem, KeyPrefix, strings.Join(append(names, r.Provider), ","), prefix, usual.class, prefix, usual.limit(r))
}
