package oracle

// variant is a configuration under which the connectors are compared.
type variant struct {
	name   string
	config map[string]string
	avoids []string // kinds of columns

	needsFullIdentity bool
}

var variants = []variant{
	{name: "default"},
	{name: "metadata", config: map[string]string{
		"provide.transaction.metadata": "true",
		"heartbeat.interval.ms":        "100",
		"extended.headers.enabled":     "true",
		"skipped.operations":           "none",
	}},
	{name: "connect", config: map[string]string{
		"time.precision.mode":   "connect",
		"decimal.handling.mode": "double",
		"binary.handling.mode":  "base64",
		"hstore.handling.mode":  "map",
	}},
	{name: "strings", config: map[string]string{
		"time.precision.mode":       "isostring",
		"decimal.handling.mode":     "string",
		"binary.handling.mode":      "hex",
		"interval.handling.mode":    "string",
		"include.unknown.datatypes": "true",
	}},
	{name: "masks", config: map[string]string{
		"column.mask.with.4.chars":                  `.*\.(char|varchar|text|largetext|enum)_\d*[01]`,
		"column.mask.hash.SHA-256.with.salt.pepper": `.*\.(char|varchar|text|citext|largetext)_\d*[234]`,
		"column.mask.hash.v2.MD5.with.salt.pepper":  `.*\.(char|varchar|text)_\d*[56]`,
		"column.truncate.to.5.chars":                `.*\.(char|varchar|text|largetext)_\d*[789],.*bytes_.*`,
	}},
	{name: "propagation", config: map[string]string{
		"column.propagate.source.type":   `.*_\d*[0-6]`,
		"datatype.propagate.source.type": `.*\.varchar,.*\.int4`,
		"include.schema.comments":        "true",
		"time.precision.mode":            "adaptive_time_microseconds",
	}},
	{name: "filters", avoids: []string{"name"}, needsFullIdentity: true, config: map[string]string{
		"schema.exclude.list":          `s\d\d4`,
		"table.exclude.list":           `.*\.t_\d*[05]`,
		"column.exclude.list":          `.*\.[fhijlmnprx]\w*_\d*[1-6]`,
		"message.key.columns":          `s\d+.t_\d*[1-6]:id`,
		"message.prefix.exclude.list":  "audit",
		"skip.messages.without.change": "true",
		"provide.transaction.metadata": "true",
	}},
	{name: "avro", config: map[string]string{
		"topic.prefix":                "my-shop",
		"schema.name.adjustment.mode": "avro",
		"field.name.adjustment.mode":  "avro",
		"time.precision.mode":         "microseconds",
		"binary.handling.mode":        "base64-url-safe",
		"skipped.operations":          "u",
		"tombstones.on.delete":        "false",
	}},
	{name: "unicode", config: map[string]string{
		"schema.name.adjustment.mode":   "avro_unicode",
		"field.name.adjustment.mode":    "avro_unicode",
		"time.precision.mode":           "nanoseconds",
		"topic.delimiter":               "-",
		"skipped.operations":            "d",
		"unavailable.value.placeholder": "unchanged",
	}},
	{name: "roots", config: map[string]string{
		"publish.via.partition.root": "true",
		"skipped.operations":         "none",
		"include.unknown.datatypes":  "true",
		"money.fraction.digits":      "3",
	}},
}
