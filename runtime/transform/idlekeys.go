package transform

import (
	"slices"
	"strings"
)

// dependency is a group of keys of a class that only have an effect if another key is set.
type dependency struct {
	class string // without its package, and without $Key or $Value
	keys  []string
	needs string // a key, or key=value
}

var dependencies = []dependency{
	{"InsertField", []string{"static.value"}, "static.field"},

	{"ExtractNewRecordState", []string{"add.fields.prefix"}, "add.fields"},
	{"ExtractNewRecordState", []string{"add.headers.prefix"}, "add.headers"},
	{"ExtractNewRecordState", []string{"drop.fields.from.key", "drop.fields.keep.schema.compatible"}, "drop.fields.header.name"},

	{"ByLogicalTableRouter", []string{"key.field.name", "key.field.regex", "key.field.replacement"}, "key.enforce.uniqueness=true"},
	{"ByLogicalTableRouter", []string{"key.field.replacement"}, "key.field.regex"},

	{"EventRouter", []string{"table.json.payload.null.behavior", "field.name.adjustment.mode"}, "table.expand.json.payload=true"},
	{
		"EventRouter",
		[]string{"table.field.additional.missing", "table.fields.additional.error.on.missing"},
		"table.fields.additional.placement",
	},
}

// MissingSetting returns the setting without which a key of a transform has no effect, or "" if nothing is missing. A key that
// has its default misses nothing, since forms write those out. setting returns the value of a key of the transform.
func MissingSetting(key string, setting func(key string) string) string {
	definition, err := Definition(strings.TrimSpace(setting("type")))
	if err != nil {
		return ""
	}
	defaultOf := func(name string) string {
		if k, ok := definition.Key(name); ok && k.Default != nil {
			return *k.Default
		}
		return ""
	}
	valueOf := func(name string) string {
		if value := strings.TrimSpace(setting(name)); value != "" {
			return value
		}
		return defaultOf(name)
	}
	if strings.EqualFold(valueOf(key), defaultOf(key)) {
		return ""
	}

	class, _, _ := strings.Cut(shortName(strings.TrimSpace(setting("type"))), "$")
	if class == "UnwrapFromEnvelope" {
		class = "ExtractNewRecordState"
	}
	for _, d := range dependencies {
		name, wanted, wantsValue := strings.Cut(d.needs, "=")
		isMissing := valueOf(name) == "" || (wantsValue && !strings.EqualFold(valueOf(name), wanted))
		if d.class == class && slices.Contains(d.keys, key) && isMissing {
			return d.needs
		}
	}
	return ""
}
