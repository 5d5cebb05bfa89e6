package runtime

import (
	"strings"
	"testing"
)

func TestConverterKeysOnTheWrongSideHaveNoEffect(t *testing.T) {
	const source, sink = false, true

	for _, c := range []struct {
		name       string
		isSink     bool
		want       string
		isHarmless bool
	}{
		{"value.converter.value.subject.name.strategy", source, "", false},
		{"value.converter.schema.registry.url", sink, "", false},
		{"value.converter.schema.content", sink, "", false},
		{"header.converter.schema.content", source, "", false},
		{"value.converter.key.subject.name.strategy", source, "value.converter.value.subject.name.strategy?", false},
		{"key.converter.value.schema.id.serializer", source, "key.converter.key.schema.id.serializer?", false},
		{"value.converter.schema.content", source, "in a source", false},
		{"value.converter.use.latest.version", sink, "in a sink", false},
		{"value.converter.auto.register.schemas", sink, "in a sink", true},
	} {
		key, isUnused := misplacedConverterKey(c.name, map[string]string{c.name: "true"}, c.isSink)

		if isUnused != (c.want != "") || !strings.Contains(key.Text, c.want) || key.IsHarmless != c.isHarmless {
			t.Errorf("%s: got %+v, want %q", c.name, key, c.want)
		}
	}
}
