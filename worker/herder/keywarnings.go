package herder

import (
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/runtime/plugins"
	"github.com/penstockio/penstock/runtime/providers"
)

// keyWarningCache remembers the warnings about each connector's unused keys. Tools ask for all statuses every few seconds,
// and one large configuration must not make that slow.
type keyWarningCache struct {
	mu      sync.Mutex
	entries map[string]keyWarningEntry // by connector
}

type keyWarningEntry struct {
	config   map[string]string
	class    *plugins.ConnectorClass
	warnings []string
}

// keyWarnings returns the warnings about the keys of a stored configuration that have no effect.
func (h *Herder) keyWarnings(name string, config map[string]string) []string {
	cache := &h.keyWarningCache
	class := h.cfg.Runtime.Plugins().Select(plugins.SelectorOf(config))

	cache.mu.Lock()
	entry, isKnown := cache.entries[name]
	cache.mu.Unlock()
	if isKnown && entry.class == class && maps.Equal(entry.config, config) {
		return slices.Clone(entry.warnings)
	}

	warnings := unusedKeyWarnings(h.cfg.Runtime.UnusedKeys(config))
	connectors := len(h.cfg.Configs.Names())

	cache.mu.Lock()
	defer cache.mu.Unlock()
	if cache.entries == nil || len(cache.entries) > 2*connectors { // most are of deleted connectors
		cache.entries = map[string]keyWarningEntry{}
	}
	cache.entries[name] = keyWarningEntry{config, class, slices.Clone(warnings)}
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
