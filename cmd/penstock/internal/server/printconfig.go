package server

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/penstockio/penstock/broker"
	"github.com/penstockio/penstock/internal/installation"
	"github.com/penstockio/penstock/rest/alerts"
	"github.com/penstockio/penstock/runtime/providers"
	"github.com/penstockio/penstock/worker"
)

// print writes the configuration with which a node would run, as a .properties file. A comment above each key says
// where its value comes from. Secrets are hidden.
func (s *Settings) print(w io.Writer, p parts) error {
	defaults := defaultValues(p)
	defaults["audit.dir"] = s.auditDir()
	given := providers.Mask(s.values, nil)
	keys := maps.Clone(defaults)
	maps.Copy(keys, given)
	converterKeys := s.converterKeys()
	escaper := strings.NewReplacer(`\`, `\\`, "\n", `\n`, "\r", `\r`)

	for _, key := range slices.Sorted(maps.Keys(keys)) {
		value, origin := defaults[key], "a default"
		if v, isGiven := given[key]; isGiven {
			value, origin = v, s.origins[key]
		}
		_, isKnown := defaults[key]
		isKnown = isKnown || slices.Contains(restSecurityKeys(), key)
		wasReadByJoin := key == "join" && s.hasJoined
		isOfConverter := p.worker && slices.Contains(converterKeys, key)
		if !isKnown && !wasReadByJoin && !isOfConverter && !hasOpenPrefix(key) {
			origin += ", and nothing reads it"
		}

		text := fmt.Sprintf("# from %s\n%s=%s\n", origin, key, escaper.Replace(value))

		// The output may be used as a configuration. A converter in it would then replace the one that the group uses.
		isConverter := key == "key.converter" || key == "value.converter"
		if isConverter && s.values[key] == "" {
			text = fmt.Sprintf("# %s is the one that the group recorded at its first start\n", key)
		}
		if _, err := io.WriteString(w, text); err != nil {
			return err
		}
	}
	return nil
}

// defaultValues returns the defaults of the keys that a node prints even if they are not set.
func defaultValues(p parts) map[string]string {
	defaults := map[string]string{
		"log.level":        "info",
		"log.format":       "text",
		"shutdown.timeout": defaultShutdownTimeout,
	}

	for _, key := range alerts.Keys() {
		defaults[key.Name] = *key.Default
	}

	if p.broker {
		defaults["data-dir"] = DefaultDataDir
		defaults["listeners"] = "" // of /health and /metrics; none by default
		defaults["response.http.headers.config"] = ""
		defaults["access.control.allow.origin"] = ""
		defaults["access.control.allow.methods"] = ""
		defaults[providers.KeyPrefix] = ""
		defaults["broker.listeners"] = defaultBrokerListeners
		defaults["broker.advertised.listeners"] = ""
		defaults["broker.backup.dirs"] = ""
		defaults[rocketMQListenKey] = ""
		defaults[nameServerListenKey] = ""
		defaults[mqttListenKey] = ""
		defaults[amqpListenKey] = ""
		for _, key := range broker.Keys {
			defaults["broker."+key.Name] = key.Default
		}
	}

	for _, key := range worker.Keys() {
		if !p.worker && !isOfEveryNode(key.Name) {
			continue
		}
		defaults[key.Name] = ""
		if key.Default != nil {
			defaults[key.Name] = *key.Default
		}
	}
	if p.worker && defaults["plugin.path"] == "" {
		defaults["plugin.path"] = installation.PluginDir()
	}

	if p == serverParts {
		defaults["join"] = ""
		delete(defaults, "bootstrap.servers") // the worker uses the broker of its node
		for key := range defaults {
			if strings.HasSuffix(key, ".storage.replication.factor") {
				defaults[key] = "1"
			}
		}
	}

	return defaults
}

// isOfEveryNode reports whether a key of a worker is also read by a node without one.
func isOfEveryNode(key string) bool {
	return strings.HasPrefix(key, "rest.max.") || slices.Contains([]string{
		"super.users", "bootstrap.user", "bootstrap.password.file", "allow.insecure.listeners", "audit.dir", "audit.allows",
		"allow.local.users", "rest.authentication", "rest.allowed.hosts", "secrets.key.file",
	}, key)
}
