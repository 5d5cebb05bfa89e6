package runtime

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/spec/eventspec"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/pipeline/spec/topicspec"
	"github.com/penstockio/penstock/internal/settingname"
	"github.com/penstockio/penstock/runtime/convert"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/plugins"
	"github.com/penstockio/penstock/runtime/policy"
	"github.com/penstockio/penstock/runtime/transform"
)

// Kafka Connect silently accepts keys that nobody reads. So a misspelled table.include.list captures every table, and a
// column.mask.… that a connector does not have sends what it should hide. Here a configuration is refused if one of its
// keys has no effect but was meant to select or protect data. Any other unused key is a warning.

// UnusedKey is a key of a configuration that has no effect.
type UnusedKey struct {
	Name      string
	Text      string // why it has no effect, and what to use instead
	IsRefused bool   // the configuration must not be used with it

	// IsHarmless is set for a key that Kafka Connect or a Java connector has, and that Penstock knowingly does without.
	IsHarmless bool
}

// UnusedKeys returns the keys of a connector's configuration that have no effect, ordered by name. It returns none if
// the connector's plugin is not there.
func (val *validator) UnusedKeys(cfg map[string]string) []UnusedKey {
	class := val.plugins.Select(plugins.SelectorOf(cfg))
	if class == nil {
		return nil
	}
	return val.unusedKeysHere(cfg, class)
}

// unusedKeysHere returns the keys that have no effect on any worker, and those that have none on this one.
func (val *validator) unusedKeysHere(cfg map[string]string, class *plugins.ConnectorClass) []UnusedKey {
	unused := slices.Concat(unusedKeys(cfg, class), val.unmetTopicKeys(cfg))
	if !class.Sink && !val.cfg.ExactlyOnce {
		unused = append(unused, idleTransactionKeys(cfg)...)
	}

	slices.SortStableFunc(unused, func(a, b UnusedKey) int { return strings.Compare(a.Name, b.Name) })
	return slices.CompactFunc(unused, func(a, b UnusedKey) bool { return a.Name == b.Name }) // one reason is enough
}

// idleTransactionKeys returns the keys that ask for transactions of a source, for a worker that makes none.
func idleTransactionKeys(cfg map[string]string) []UnusedKey {
	var idle []UnusedKey
	for _, name := range []string{transactionBoundaryKey, transactionBoundaryKey + ".interval.ms"} {
		if !policy.Is(cfg[name], "") && !policy.Is(cfg[name], "poll") {
			text := name + " has no effect unless the workers have exactly.once.source.support=enabled"
			idle = append(idle, UnusedKey{Name: name, Text: text})
		}
	}
	return idle
}

func unusedKeys(cfg map[string]string, class *plugins.ConnectorClass) []UnusedKey {
	sections := newConfigSections(cfg, class)
	renamed := map[string]connectapi.ConfigKey{}
	for _, key := range class.Config.Keys() {
		if key.OldName != "" {
			renamed[key.OldName] = key
		}
	}

	var unused []UnusedKey
	for _, name := range slices.Sorted(maps.Keys(cfg)) {
		isOfFollower := name == eventspec.FollowerKey || name == streamspec.HidingKey && followsEvents(cfg)
		if IsWorkersReloadKey(name) || name == OwnerKey || name == StampKey || isOfFollower || name == settingname.Key {
			continue
		}

		if current, isOld := renamed[name]; isOld {
			if value, isSet := cfg[current.Name]; isSet && value != cfg[name] {
				unused = append(unused, overriddenOldKey(current))
			}
		} else if name == policy.DeadLetterTopicKey && hasIdleQueue(cfg, class) {
			text := name + " has no effect in a source without errors.tolerance=all: a record that fails ends the task"
			unused = append(unused, UnusedKey{Name: name, Text: text})
		} else if reason := whyIdle(name, cfg, class); reason != "" {
			isHarmless := name == topicCreationPrefix+"enable" && policy.Is(cfg[name], "true")
			unused = append(unused, UnusedKey{Name: name, Text: name + " has no effect: " + reason, IsHarmless: isHarmless})
		} else if key, isUnknown := unknownTopicKey(name, cfg); isUnknown {
			unused = append(unused, key)
		} else if key, isUnused := misplacedConverterKey(name, cfg, class.Sink); isUnused {
			unused = append(unused, key)
		} else if key, isUnused := idleConverterKey(name, cfg); isUnused {
			unused = append(unused, key)
		} else if key, isUnused := idleTransformKey(name, cfg); isUnused {
			unused = append(unused, key)
		} else if key, isUnused := mistakenJavaKey(name, cfg, class, sections); isUnused {
			unused = append(unused, key)
		} else if key, isUnused := sections.check(name, class); isUnused {
			key.IsRefused = key.IsRefused && strings.TrimSpace(cfg[name]) != "" // an empty value asks for nothing
			unused = append(unused, key)
		}
	}
	return unused
}

// hasIdleQueue reports whether a connector has a dead letter queue to which it never writes. A sink always writes to its own.
func hasIdleQueue(cfg map[string]string, class *plugins.ConnectorClass) bool {
	return !class.Sink && !policy.Is(cfg[policy.DeadLetterTopicKey], "") && !policy.Is(cfg["errors.tolerance"], "all")
}

// whyIdle returns why a key for new topics or for a client is not read for this connector, and "" for other keys.
func whyIdle(name string, cfg map[string]string, class *plugins.ConnectorClass) string {
	rest, isForTopics := strings.CutPrefix(name, topicCreationPrefix)
	group, setting, isInGroup := splitTopicKey(name, cfg)

	switch {
	case isForTopics && class.Sink:
		return "a sink creates no topics"
	case isForTopics && rest == "enable":
		return "it is a key of the worker, where it is true by default"
	case isForTopics && rest != "groups" && !isInGroup:
		return "its group is not in the list topic.creation.groups"
	case group == "default" && (setting == "include" || setting == "exclude"):
		return "the group default has all topics that no other group includes"
	case strings.HasPrefix(name, "errors.deadletterqueue.") && policy.Is(cfg[policy.DeadLetterTopicKey], "") && name != policy.DeadLetterTopicKey:
		return "there is no " + policy.DeadLetterTopicKey
	case name == policy.ContextHeadersKey && !class.Sink && policy.Is(cfg[name], "false"):
		return "a source always adds the headers, since a replay needs them"
	case name == policy.LogContentKey && policy.Is(cfg[name], "true") && !policy.LogsFailures(cfg):
		return "records that fail are not logged without errors.log.enable=true"
	case name == "predicates" && !usesPredicates(cfg):
		return "no transform names one with its setting predicate"
	case strings.HasPrefix(name, "producer.override.") && class.Sink && !WritesEvents(cfg) && policy.Is(cfg[policy.DeadLetterTopicKey], ""):
		return "a sink has a producer only for a dead letter queue; it reads with the settings of consumer.override"
	case name == "producer.override.enable.idempotence" && policy.Is(cfg[name], "true") &&
		slices.Contains([]string{"0", "1"}, cfg["producer.override.acks"]):
		return "it needs producer.override.acks=all"
	case name == consumerGroupKey && class.Sink && policy.Is(cfg[name], ""):
		return "it is empty, so the sink reads in its usual group"
	case strings.HasPrefix(name, "consumer.override.") && !class.Sink && !topicspec.IsSet(cfg):
		return "a source has no consumer, and reads its own topics with the settings of producer.override"
	}
	return ""
}

// usesPredicates reports whether a transform has a predicate, or none is listed.
func usesPredicates(cfg map[string]string) bool {
	hasPredicate := func(alias string) bool { return cfg["transforms."+alias+".predicate"] != "" }
	return len(kafka.SplitList(cfg["predicates"])) == 0 || slices.ContainsFunc(kafka.SplitList(cfg["transforms"]), hasPredicate)
}

// overriddenOldKey describes the old name of a key that has another value under its current name.
func overriddenOldKey(key connectapi.ConfigKey) UnusedKey {
	text := fmt.Sprintf("%s has no effect: it is the old name of %s, which has another value; remove one of them",
		key.OldName, key.Name)
	return UnusedKey{Name: key.OldName, Text: text, IsRefused: key.SelectsData}
}

// idleConverterKey describes a key of a converter that has no effect because another key is missing. It returns false
// for other keys.
func idleConverterKey(name string, cfg map[string]string) (UnusedKey, bool) {
	for _, converter := range []string{"key.converter", "value.converter", "header.converter"} {
		key, ok := strings.CutPrefix(name, converter+".")
		if !ok {
			continue
		}

		if cfg[converter] == "" {
			text := fmt.Sprintf("%s has no effect: without %s, the worker's converter and its settings are used", name, converter)
			return UnusedKey{Name: name, Text: text}, true
		}
		if key == "schemas.enable" && !strings.HasSuffix(strings.TrimSpace(cfg[converter]), "JsonConverter") {
			return UnusedKey{Name: name, Text: name + " has no effect: only JsonConverter reads it", IsHarmless: true}, true
		}
		source := converter + ".basic.auth.credentials.source"
		if strings.HasSuffix(key, "basic.auth.user.info") && strings.TrimSpace(cfg[source]) != "USER_INFO" {
			return UnusedKey{Name: name, Text: fmt.Sprintf("%s has no effect without %s=USER_INFO", name, source)}, true
		}
		url := converter + ".schema.registry.url"
		isForLogin := strings.Contains(key, ".auth.") || strings.HasPrefix(key, "schema.registry.ssl.")
		if isForLogin && strings.TrimSpace(cfg[url]) == "" {
			return UnusedKey{Name: name, Text: fmt.Sprintf("%s has no effect without %s", name, url)}, true
		}
		if strings.HasPrefix(key, "schema.registry.ssl.") && strings.HasPrefix(strings.TrimSpace(cfg[url]), "http://") {
			return UnusedKey{Name: name, Text: fmt.Sprintf("%s has no effect unless %s begins with https://", name, url)}, true
		}

		registers := converter + ".auto.register.schemas"
		if key == "use.latest.version" && strings.EqualFold(cfg[name], "true") && !strings.EqualFold(cfg[registers], "false") {
			return UnusedKey{Name: name, Text: fmt.Sprintf("%s has no effect without %s=false", name, registers)}, true
		}
	}
	return UnusedKey{}, false
}

// idleTransformKey describes a key of a transform that has no effect because another key is missing. It returns false for
// other keys.
func idleTransformKey(name string, cfg map[string]string) (UnusedKey, bool) {
	for _, alias := range kafka.SplitList(cfg["transforms"]) {
		prefix := "transforms." + alias + "."
		key, ok := strings.CutPrefix(name, prefix)
		if !ok {
			continue
		}

		const modeKey = "delete.tombstone.handling.mode"
		if isOldKey := key == "delete.handling.mode" || key == "drop.tombstones"; isOldKey && cfg[prefix+modeKey] != "" {
			return UnusedKey{Name: name, Text: name + " has no effect beside " + prefix + modeKey}, true
		}
		if missing := transform.MissingSetting(key, func(key string) string { return cfg[prefix+key] }); missing != "" {
			return UnusedKey{Name: name, Text: name + " has no effect without " + prefix + missing}, true
		}
	}
	return UnusedKey{}, false
}

// configSection is a part of a configuration whose keys begin alike, such as those of one transform.
type configSection struct {
	prefix     string
	keys       []connectapi.ConfigKey // that are read there, without the prefix
	takesOther bool                   // other keys may have an effect, too
}

// hasConnectorKeys reports whether this is the section with the connector's own keys.
func (s configSection) hasConnectorKeys() bool { return s.prefix == "" }

func (s configSection) find(name string) (index int) {
	return slices.IndexFunc(s.keys, func(key connectapi.ConfigKey) bool { return key.Name == name })
}

type configSections []configSection

// cachedFrameworkKeys returns the framework keys of sinks (true) and sources (false). They must not be changed.
var cachedFrameworkKeys = sync.OnceValue(func() map[bool][]connectapi.ConfigKey {
	return map[bool][]connectapi.ConfigKey{false: FrameworkKeys(false), true: FrameworkKeys(true)}
})

// newConfigSections returns the sections of a configuration, without those of converters and clients that have no key in
// it. The last one has the connector's own keys, which have no prefix.
func newConfigSections(cfg map[string]string, class *plugins.ConnectorClass) configSections {
	named := func(names ...string) []connectapi.ConfigKey {
		keys := make([]connectapi.ConfigKey, len(names))
		for i, name := range names {
			keys[i].Name = name
		}
		return keys
	}

	var sections configSections
	for _, alias := range kafka.SplitList(cfg["transforms"]) {
		s := configSection{prefix: "transforms." + alias + ".", keys: named("type", "plugin.version")}
		for _, key := range named("predicate", "negate") {
			key.SelectsData = true
			s.keys = append(s.keys, key)
		}
		if definition, err := transform.Definition(cfg[s.prefix+"type"]); err == nil {
			s.keys = append(s.keys, definition.Keys()...)
		}
		sections = append(sections, s)
	}
	for _, alias := range kafka.SplitList(cfg["predicates"]) {
		s := configSection{prefix: "predicates." + alias + ".", keys: named("type", "plugin.version")}
		if definition, err := transform.PredicateDefinition(cfg[s.prefix+"type"]); err == nil {
			s.keys = append(s.keys, definition.Keys()...)
		}
		sections = append(sections, s)
	}
	for _, converter := range []string{"key.converter", "value.converter", "header.converter"} {
		s := configSection{prefix: converter + "."}
		if !hasKeyWithPrefix(cfg, s.prefix) {
			continue
		}
		if definition, err := convert.DefinitionIn(cfg, converter); err == nil {
			s.keys = append(s.keys, definition.Keys()...)
		}
		sections = append(sections, s)
	}
	for _, client := range []string{"producer", "consumer", "admin"} {
		if prefix := client + ".override."; hasKeyWithPrefix(cfg, prefix) {
			sections = append(sections, configSection{prefix: prefix, keys: kafka.ClientKeys(client)})
		}
	}
	sections = append(sections, configSection{prefix: topicCreationPrefix, takesOther: true})

	connectorKeys := slices.Concat(cachedFrameworkKeys()[class.Sink], class.Config.Keys())
	return append(sections, configSection{keys: connectorKeys})
}

func hasKeyWithPrefix(cfg map[string]string, prefix string) bool {
	for name := range cfg {
		if strings.HasPrefix(name, prefix) {
			return true
		}
	}
	return false
}

// check reports whether a key is unused, and why.
func (s configSections) check(name string, class *plugins.ConnectorClass) (key UnusedKey, isUnused bool) {
	section := s[len(s)-1]
	for _, other := range s { // aliases may have dots, so the longest prefix counts
		if strings.HasPrefix(name, other.prefix) && len(other.prefix) > len(section.prefix) {
			section = other
		}
	}
	nameInSection := strings.TrimPrefix(name, section.prefix)
	if section.takesOther || section.find(nameInSection) >= 0 {
		return UnusedKey{}, false
	}

	if class.IsJava && name == "consumer.override.max.poll.records" { // the Java host reads it
		return UnusedKey{}, false
	}
	if section.hasConnectorKeys() {
		if key, ok := unlistedAliasKey(name); ok {
			return key, true
		}
		for _, other := range class.OtherKeys {
			if matchesWhole(other.Pattern, name) {
				return checkOtherKey(name, other)
			}
		}
	}

	if client, isOverride := strings.CutSuffix(section.prefix, ".override."); isOverride {
		if slices.Contains(javaOnlySettings[client], nameInSection) {
			return UnusedKey{Name: name, Text: name + " has no effect: Penstock sizes batches itself", IsHarmless: true}, true
		}
		if reason := fixedSettings[nameInSection]; reason != "" {
			return UnusedKey{Name: name, Text: name + " has no effect: " + reason}, true
		}
	}

	key = section.unknownKey(nameInSection)
	if section.hasConnectorKeys() {
		key.Text += overrideAdvice(name, class)
	}
	return key, true
}

// overrideAdvice returns how to write a key if it is a setting of the connector's Kafka client, and otherwise "".
func overrideAdvice(name string, class *plugins.ConnectorClass) string {
	client := "producer"
	if class.Sink {
		client = "consumer"
	}

	setting := strings.TrimPrefix(name, client+".") // as in a worker's configuration
	switch {
	case slices.ContainsFunc(kafka.ClientKeys(client), func(key connectapi.ConfigKey) bool { return key.Name == setting }):
		return fmt.Sprintf(" (for the connector's %s, write %[1]s.override.%s)", client, setting)
	case slices.Contains(javaOnlySettings[client], setting):
		return fmt.Sprintf(" (Kafka Connect takes it as %s.override.%s, but Penstock sizes batches itself)", client, setting)
	}
	return ""
}

// javaOnlySettings are common settings of Java's clients that ours do not have.
var javaOnlySettings = map[string][]string{"consumer": {"max.poll.records"}, "producer": {"batch.size"}}

// fixedSettings are settings of Java's clients that can't be chosen here, with what happens instead.
var fixedSettings = map[string]string{
	"partitioner.class":             "records are partitioned by the hash of their key, as by Kafka's default; see the transform PartitionRouting",
	"partition.assignment.strategy": "the worker chooses how a sink's tasks share partitions",
	"partitioner.ignore.keys":       "records with a key are always partitioned by it",
	"interceptor.classes":           "Java classes can't be loaded",
	"client.id":                     "clients are named after their connector and task",
	"group.protocol":                "sinks use the classic protocol",
	"retries":                       "records are sent again until delivery.timeout.ms has passed",
	"max.block.ms":                  "a source waits for as long as its broker is away",
	"retry.backoff.ms":              "attempts have an exponential backoff",
	"key.serializer":                "the converters make the bytes",
	"value.serializer":              "the converters make the bytes",
	"group.instance.id":             "each task has its own",
}

// unlistedAliasKey describes a key of a transform or predicate whose alias is not in the list. It returns false for
// other keys.
func unlistedAliasKey(name string) (UnusedKey, bool) {
	for _, list := range []string{"transforms", "predicates"} {
		if rest, ok := strings.CutPrefix(name, list+"."); ok {
			alias, _, _ := strings.Cut(rest, ".")
			return UnusedKey{Name: name, Text: fmt.Sprintf("%s has no effect: %s is not in the list %s", name, alias, list)}, true
		}
	}
	return UnusedKey{}, false
}

// checkOtherKey reports whether a key that the plugin describes by a pattern is unused, and why.
func checkOtherKey(name string, other connectapi.OtherKey) (key UnusedKey, isUnused bool) {
	switch {
	case other.Refused != "":
		return UnusedKey{Name: name, Text: fmt.Sprintf("%s cannot be used: %s", name, other.Refused), IsRefused: true}, true
	case other.Ignored != "":
		return UnusedKey{Name: name, Text: fmt.Sprintf("%s has no effect: %s", name, other.Ignored), IsHarmless: true}, true
	}
	return UnusedKey{}, false
}

// protectiveWords are in the names of keys by which connectors select or protect data.
var protectiveWords = []string{"mask", "encrypt", "redact", "anonym", "include", "exclude", "whitelist", "blacklist", "filter"}

// unknownKey describes a key that nothing is known about. It names the key that was probably meant, if there is one.
func (s configSection) unknownKey(nameInSection string) UnusedKey {
	name := s.prefix + nameInSection
	key := UnusedKey{Name: name, Text: name + " is not known and has no effect"}

	known := make([]string, len(s.keys))
	for i, k := range s.keys {
		known[i] = k.Name
	}
	nearest, edits := connectapi.Nearest(nameInSection, known)
	if nearest != "" && isTypo(nameInSection, edits) {
		key.Text += fmt.Sprintf("; did you mean %s%s?", s.prefix, nearest)
		key.IsRefused = s.keys[s.find(nearest)].SelectsData
	}

	isProtective := slices.ContainsFunc(protectiveWords, func(word string) bool { return strings.Contains(name, word) })
	if s.hasConnectorKeys() && isProtective {
		key.IsRefused = true
	}
	if key.IsRefused {
		key.Text += " (It would select or protect data, so the connector is refused instead of running without it.)"
	}
	return key
}

// isTypo reports whether a name that differs from a known one by some edits was probably meant to be that.
func isTypo(name string, edits int) bool { return edits <= max(2, len(name)/5) }

// compiledPatterns holds the patterns of plugins by their text. There are only as many as plugins describe.
var compiledPatterns sync.Map

// matchesWhole reports whether a whole name matches a plugin's pattern. An invalid pattern matches nothing.
func matchesWhole(pattern, name string) bool {
	compiled, ok := compiledPatterns.Load(pattern)
	if !ok {
		re, err := regexp.Compile("^(?:" + pattern + ")$")
		if err != nil {
			re = nil
		}
		compiled, _ = compiledPatterns.LoadOrStore(pattern, re)
	}

	re, _ := compiled.(*regexp.Regexp)
	return re != nil && re.MatchString(name)
}
