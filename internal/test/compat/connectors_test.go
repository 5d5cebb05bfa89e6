package compat

import (
	"maps"
	"regexp"
	"slices"

	"github.com/penstockio/penstock/rest/api"
)

// keyConverters has the settings for keys of each source that captures changes. Values have the default converter.
var keyConverters = map[string]api.Config{
	"default":    nil,
	"avro":       {"key.converter": "AvroConverter"},
	"json":       {"key.converter": "JsonConverter"},
	"jsonschema": {"key.converter": "JsonSchemaConverter"},
	"protobuf":   {"key.converter": "ProtobufConverter"},
	"schemaless": {"key.converter": "JsonConverter", "key.converter.schemas.enable": "false"},
	"string":     {"key.converter": "StringConverter"},
}

// appendingSinks add a row for each record of a polling source, so their targets show a record that is written twice.
var appendingSinks = []string{"iceberg-log", "replica-log"}

func merge(configs ...api.Config) api.Config {
	merged := api.Config{}
	for _, config := range configs {
		maps.Copy(merged, config)
	}
	return merged
}

// topicPrefix returns a prefix that is valid in the names of Avro and Protobuf. Topics are PREFIX.shop.TABLE.
func (p *pipeline) topicPrefix(source string) string { return p.db.name() + "_" + source }

func (p *pipeline) changeSource(name string, converter api.Config) api.Config {
	return merge(p.db.sourceConfig(name), converter, api.Config{
		"connector.class":   p.db.name(),
		"topic.prefix":      p.topicPrefix(name),
		"database.hostname": "127.0.0.1",
		"database.port":     "${env:DATABASE_PORT}",
	})
}

func (p *pipeline) changeSources() map[string]api.Config {
	sources := map[string]api.Config{}
	for name, converter := range keyConverters {
		sources[name] = p.changeSource(name, converter)
	}
	return sources
}

// pollingSources returns a JDBC source for each mode that has an offset.
func (p *pipeline) pollingSources() map[string]api.Config {
	sources := map[string]api.Config{
		"byid":   {"mode": "incrementing", "incrementing.column.name": "id"},
		"bytime": {"mode": "timestamp", "timestamp.column.name": "changed"},
		"byboth": {"mode": "timestamp+incrementing", "incrementing.column.name": "id", "timestamp.column.name": "changed"},
	}
	for name, mode := range sources {
		sources[name] = merge(p.db.jdbcConfig("poll"), mode, api.Config{
			"connector.class":  "jdbc-source",
			"topic.prefix":     p.topicPrefix(name) + ".shop.",
			"table.whitelist":  "orders",
			"key.columns":      "primary",
			"poll.interval.ms": "500",
		})
	}
	return sources
}

// inputOf returns the prefix of the topics that a sink reads.
func (p *pipeline) inputOf(sink string) string {
	if slices.Contains(appendingSinks, sink) {
		return p.topicPrefix("byid") + ".shop."
	}
	return p.topicPrefix("default") + ".shop."
}

func (p *pipeline) sinks() map[string]api.Config {
	iceberg := api.Config{
		"connector.class":                    "iceberg",
		"iceberg.catalog.type":               "folder",
		"iceberg.catalog.warehouse":          p.workspace.path("warehouse"),
		"iceberg.index.dir":                  p.workspace.path("index"),
		"iceberg.tables.namespace":           "shop",
		"iceberg.control.commit.interval-ms": "500",
	}
	jdbc := merge(p.db.jdbcConfig("replica"), api.Config{
		"connector.class":    "jdbc-sink",
		"auto.create":        "true",
		"auto.evolve":        "true",
		"delivery.guarantee": "exactly_once",
	})

	sinks := map[string]api.Config{
		"iceberg":     iceberg,
		"iceberg-log": merge(iceberg, api.Config{"iceberg.tables.write-mode": "append"}),
		"replica-log": merge(jdbc, api.Config{"table.name.format": "order_log"}),
		"replica": merge(jdbc, api.Config{
			"table.name.format": "${source.table}",
			"insert.mode":       "upsert",
			"pk.mode":           "record_key",
			"delete.enabled":    "true",
		}),
		"search": {
			"connector.class":         "elasticsearch",
			"connection.url":          "${env:SEARCH_URL}",
			"behavior.on.null.values": "DELETE",
			"transforms":              "row",
			"transforms.row.type":     "ExtractNewRecordState",
		},
		"lake": {
			"connector.class":             "lake",
			"location":                    "file://" + p.workspace.path("lake"),
			"rotate.schedule.interval.ms": "1000",
		},
	}
	for name, sink := range sinks {
		sinks[name] = merge(sink, api.Config{"topics.regex": regexp.QuoteMeta(p.inputOf(name)) + ".*"})
	}
	return sinks
}
