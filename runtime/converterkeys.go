package runtime

import (
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/runtime/policy"
)

// Sources only write with a converter, and sinks only read. So many of its keys have an effect in just one of them.
var (
	keysForWriting = []string{
		"auto.register.schemas", "auto.register.incompatible.schemas", "use.latest.version", "normalize.schemas",
		"key.subject.name.strategy", "value.subject.name.strategy", "key.schema.id.serializer", "value.schema.id.serializer",
		"scrub.invalid.names", "connect.meta.data", "object.additional.properties",
	}
	keysForReading = []string{"schema.content", "envelopes.pass"}
)

// misplacedConverterKey describes a key of a converter that is for the other direction, or for the other part of a record.
// It returns false for other keys.
func misplacedConverterKey(name string, cfg map[string]string, isSink bool) (UnusedKey, bool) {
	part, key, _ := strings.Cut(name, ".converter.")
	otherPart := map[string]string{"key": "value", "value": "key"}[part]
	if otherPart == "" {
		return UnusedKey{}, false
	}

	switch {
	case isSink && slices.Contains(keysForWriting, key):
		// People give sinks the converters of their source, which does no harm unless they expect another schema.
		expectsLatest := key == "use.latest.version" && policy.Is(cfg[name], "true")
		text := name + " has no effect in a sink, which reads each record with the schema that it was written with"
		return UnusedKey{Name: name, Text: text, IsHarmless: !expectsLatest}, true

	case !isSink && slices.Contains(keysForReading, key):
		return UnusedKey{Name: name, Text: name + " has no effect in a source, which only writes"}, true

	case slices.Contains(keysForWriting, key) && strings.HasPrefix(key, otherPart+"."):
		meant := part + ".converter." + part + strings.TrimPrefix(key, otherPart)
		text := fmt.Sprintf("%s has no effect: %s.converter writes no %ss; did you mean %s?", name, part, otherPart, meant)
		return UnusedKey{Name: name, Text: text}, true
	}
	return UnusedKey{}, false
}
