package oracle

// variant is a configuration under which the connectors are compared.
type variant struct {
	name   string
	config map[string]string
	avoids []string // kinds of columns whose values it cannot hold
}

var variants = []variant{
	{name: "default"},
	{name: "metadata", config: map[string]string{
		"provide.transaction.metadata": "true",
		"heartbeat.interval.ms":        "60000",
		"include.query":                "true",
		"extended.headers.enabled":     "true",
		"skipped.operations":           "none",
	}},
	{name: "connect", avoids: []string{"duration"}, config: map[string]string{
		"time.precision.mode":           "connect",
		"decimal.handling.mode":         "double",
		"binary.handling.mode":          "base64",
		"bigint.unsigned.handling.mode": "precise",
		"enable.time.adjuster":          "true",
	}},
	{name: "strings", avoids: []string{"duration"}, config: map[string]string{
		"time.precision.mode":   "isostring",
		"decimal.handling.mode": "string",
		"binary.handling.mode":  "hex",
	}},
	{name: "masks", config: map[string]string{
		"column.mask.with.4.chars":                  `.*\.(char|varchar|text|enum|json)_\d*[01]\D?`,
		"column.mask.hash.SHA-256.with.salt.pepper": `.*\.(char|varchar|text|latin|chinese)_\d*[234]\D?`,
		"column.mask.hash.v2.MD5.with.salt.pepper":  `.*\.(char|varchar|text|latin|chinese)_\d*[56]\D?`,
		"column.truncate.to.5.chars":                `.*\.(char|varchar|text)_\d*[789]\D?,.*\.(binary|varbinary|blob)_.*`,
	}},
	{name: "propagation", config: map[string]string{
		"column.propagate.source.type":   `.*_\d*[0-6]\D?`,
		"datatype.propagate.source.type": `.*\.VARCHAR,.*\.INT UNSIGNED`,
		"include.schema.comments":        "true",
	}},
	{name: "filters", config: map[string]string{
		"table.exclude.list":           `shop\.t.*[05]`,
		"column.exclude.list":          `.*\.[bcefjlmpst]\w*_\d*[1-6]`,
		"message.key.columns":          `shop.t_\d+:id_.*`,
		"skip.messages.without.change": "true",
		"provide.transaction.metadata": "true",
	}},
	{name: "avro", config: map[string]string{
		"schema.name.adjustment.mode": "avro",
		"field.name.adjustment.mode":  "avro",
		"time.precision.mode":         "microseconds",
		"binary.handling.mode":        "base64-url-safe",
		"skipped.operations":          "u",
		"tombstones.on.delete":        "false",
	}},
	{name: "unicode", config: map[string]string{
		"schema.name.adjustment.mode": "avro_unicode",
		"field.name.adjustment.mode":  "avro_unicode",
		"time.precision.mode":         "nanoseconds",
		"topic.delimiter":             "-",
		"skipped.operations":          "d",
	}},
	{name: "converters", config: map[string]string{
		"converters":           "flags,sink,zero",
		"zero.type":            "io.debezium.connector.binlog.converters.ZeroDateFallbackConverter",
		"zero.fallback.date":   "2000-01-01",
		"flags.type":           "io.debezium.connector.binlog.converters.TinyIntOneToBooleanConverter",
		"sink.type":            "io.debezium.connector.binlog.converters.JdbcSinkDataTypesConverter",
		"sink.selector.real":   `.*\.real_.*`,
		"sink.selector.string": `.*\.(varchar|latin)_.*`,
	}},
}
