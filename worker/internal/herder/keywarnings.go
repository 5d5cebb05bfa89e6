package herder

import (
	"fmt"
	"slices"

	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/runtime/providers"
)

// keyWarnings returns the warnings about the keys of a stored configuration that have no effect, or that it lacks.
func (s *statusReader) keyWarnings(name string, config map[string]string) []string {
	facts := s.catalog.factsOf(name, config)
	warnings := slices.Clone(facts.keyWarnings())

	// A new version of Penstock may bring a connector for a class that has run from a jar so far.
	if warning := s.runtime.UnusedJarWarning(config, facts.class); warning != "" {
		warnings = append(warnings, warning)
	}
	return warnings
}

// unusedKeyWarnings returns a warning for each of the first keys, except that the harmless ones share the last.
func unusedKeyWarnings(keys []runtime.UnusedKey) (warnings []string) {
	var harmless []string
	for _, key := range keys {
		if key.IsHarmless {
			harmless = append(harmless, providers.HideSalts(key.Name))
		} else {
			warnings = append(warnings, providers.HideSalts(key.Text))
		}
	}

	const maxShown = 50
	if more := len(warnings) - maxShown; more > 0 {
		warnings = append(warnings[:maxShown:maxShown], fmt.Sprintf("%d more keys have no effect; penstock connector validate shows all", more))
	}
	if len(harmless) > 0 {
		warnings = append(warnings, api.HarmlessKeysWarning(harmless))
	}
	return warnings
}
