package herder

import (
	"cmp"
	"hash/maphash"
	"maps"
	"sync"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/runtime/plugins"
	"github.com/penstockio/penstock/runtime/providers"
	"github.com/penstockio/penstock/runtime/transform"
)

// configCache remembers what follows from each connector's configuration. Tools and consoles ask for all statuses every
// few seconds, and one large configuration must not make that slow.
type configCache struct {
	mu      sync.Mutex
	entries map[string]*configFacts // by connector
}

// configFacts has what follows from a stored configuration. Each is worked out when it is first needed, and must not be
// changed. It is safe for concurrent use.
type configFacts struct {
	config map[string]string
	class  *plugins.ConnectorClass
	keys   *connectapi.ConfigDef

	keyWarnings func() []string
	ownTopics   func() []string
	secrets     func() *providers.Resolved
	masked      func() map[string]string
	changes     func() transform.Changes // of a source

	mu     sync.Mutex
	traces map[uint64]string // without secrets, by the hash of the original; "" if that has none
}

var traceSeed = maphash.MakeSeed()

// hide returns a trace without the secrets of the configuration. It remembers maxTraces results at most.
func (f *configFacts) hide(trace string, maxTraces int) string {
	hash := maphash.String(traceSeed, trace)
	f.mu.Lock()
	shown, isKnown := f.traces[hash]
	f.mu.Unlock()

	if !isKnown {
		if shown = f.secrets().Hide(trace); shown == trace {
			shown = ""
		}

		f.mu.Lock()
		if f.traces == nil || len(f.traces) >= maxTraces {
			f.traces = map[uint64]string{}
		}
		f.traces[hash] = shown
		f.mu.Unlock()
	}
	return cmp.Or(shown, trace)
}

func (c *catalog) factsOf(name string, config map[string]string) *configFacts {
	class, keys := c.runtime.Plugins().Select(plugins.SelectorOf(config)), c.runtime.KeysOf(config)
	cache := &c.configCache
	cache.mu.Lock()
	facts := cache.entries[name]
	cache.mu.Unlock()
	if facts != nil && facts.class == class && facts.keys == keys && maps.Equal(facts.config, config) {
		return facts
	}

	facts = &configFacts{
		config:      config,
		class:       class,
		keys:        keys,
		keyWarnings: sync.OnceValue(func() []string { return unusedKeyWarnings(c.runtime.UnusedKeys(config)) }),
		ownTopics: sync.OnceValue(func() []string {
			return runtime.OwnTopics(config, cmp.Or(class, c.runtime.Plugins().Select(plugins.SelectorOf(config).AnyVersion())))
		}),
		secrets: sync.OnceValue(func() *providers.Resolved { return providers.LiteralSecrets(config, keys) }),
		masked:  sync.OnceValue(func() map[string]string { return providers.Mask(config, keys) }),
		changes: sync.OnceValue(func() transform.Changes { return changesOf(plugins.CapabilitiesOf(class), config) }),
	}
	connectors := c.configs.Count()

	cache.mu.Lock()
	defer cache.mu.Unlock()
	if cache.entries == nil || len(cache.entries) > 2*connectors { // most are of deleted connectors
		cache.entries = map[string]*configFacts{}
	}
	cache.entries[name] = facts
	return facts
}
