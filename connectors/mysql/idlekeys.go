package mysql

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/idlekeys"
)

// keyConditions lists the keys whose effect depends on other keys.
func (s *settings) keyConditions() []idlekeys.Condition {
	const based, only = "snapshot.mode.configuration.based.", "schema.history.internal.store.only.captured."
	when := idlekeys.When
	skips := func(operation string) bool { return slices.Contains(s.SkippedOperations, operation) }
	mode, tls := "with snapshot.mode="+s.SnapshotMode, &s.connection

	return []idlekeys.Condition{
		idlekeys.RetryTimeout(s.Raw, "while the server is away: errors.max.retries limits how often the task connects again"),

		when(s.HeartbeatInterval == 0, "without heartbeat.interval.ms",
			"heartbeat.action.query", "topic.heartbeat.prefix", "topic.heartbeat.name"),
		when(s.HeartbeatInterval > 0 && s.HeartbeatTopic != "", "beside topic.heartbeat.name", "topic.heartbeat.prefix"),
		when(!s.SendsTransactions, "without provide.transaction.metadata=true", "topic.transaction"),
		when(!slices.Contains(s.NotificationChannels, "sink"), "without sink in notification.enabled.channels",
			"notification.sink.topic.name"),
		when(!slices.Contains(s.SignalChannels, "file"), "without file in signal.enabled.channels", "signal.file"),
		when(!slices.Contains(s.SignalChannels, "kafka"), "on signals that you produce, without kafka in signal.enabled.channels",
			"signal.kafka.topic"),
		when(!slices.Contains(s.SignalChannels, "source"), "on signals without source in signal.enabled.channels",
			"signal.data.collection"),

		when(s.SnapshotMode != "configuration_based", "without snapshot.mode=configuration_based",
			based+"snapshot.data", based+"start.stream", based+"snapshot.on.schema.error", based+"snapshot.on.data.error"),
		when(!s.ReadsRows, mode+", whose first snapshot reads no rows",
			"snapshot.include.collection.list", "snapshot.tables.order.by.row.count"),
		when(!s.Streams, mode+", which does not follow the log",
			"streaming.delay.ms", "skip.messages.without.change", "tombstones.on.delete", "include.query",
			"reload.after.schema.change", "incremental.snapshot.chunk.size", "read.only", "connect.keep.alive.interval.ms",
			"gtid.source.filter.dml.events", "inconsistent.schema.handling.mode", "unavailable.value.placeholder",
			"event.processing.failure.handling.mode", "event.deserialization.failure.handling.mode", "skipped.operations"),
		when(skips("u"), "with u in skipped.operations", "skip.messages.without.change"),
		when(skips("u") && skips("d"), "with u and d in skipped.operations", "tombstones.on.delete"),
		when(s.SignalTable == "", "without signal.data.collection, since nothing else is ever written", "read.only"),

		when(s.GTIDSourceInclude == "" && s.GTIDSourceExclude == "", "without gtid.source.includes or gtid.source.excludes",
			"gtid.source.filter.dml.events"),
		when(s.OnBadEvent != s.OnBadEventOldKey, "beside event.processing.failure.handling.mode="+s.OnBadEvent,
			"event.deserialization.failure.handling.mode"),
		when(s.OnlyCapturedTables, "beside "+only+"tables.ddl=true", only+"databases.ddl"),

		when(tls.Truststore == "", "without database.ssl.truststore", "database.ssl.truststore.password"),
		when(tls.Keystore == "", "without database.ssl.keystore", "database.ssl.keystore.password"),
		when(tls.IsTLSDisabled(), "with database.ssl.mode="+tls.SSLMode, "database.ssl.keystore", "database.ssl.keystore.password"),
	}
}

// warnOfIdleKeys returns a warning for each key that has no effect because of another one. It needs no server.
func (s *settings) warnOfIdleKeys() error {
	warnings := []error{idlekeys.Warnings[Config](s.Raw, s.keyConditions())}
	warn := func(key, format string, args ...any) {
		warnings = append(warnings, &connectapi.ConfigWarning{Key: key, Text: fmt.Sprintf(format, args...)})
	}

	for _, key := range slices.Sorted(maps.Keys(s.Raw)) {
		name, _, _ := strings.Cut(key, ".")
		isOfKafka := key == "compression.type" // the worker warns of it
		if converterKey.MatchString(key) && !isOfKafka && !slices.Contains(s.Converters, name) {
			warn(key, "%s has no effect: %s is not in the list converters", key, name)
		}
	}

	if tasks, _ := strconv.Atoi(strings.TrimSpace(s.Raw["tasks.max"])); tasks > 1 {
		warn("tasks.max", "tasks.max=%d has no effect: one task reads the log, and snapshot.max.threads speeds up snapshots", tasks)
	}
	if s.SendsQueries && slices.ContainsFunc(slices.Collect(maps.Keys(s.Raw)), hidesColumns) {
		warn("include.query", "statements are sent as they are, with the values of masked and excluded columns")
	}

	for _, channel := range s.SignalChannels {
		if channel != "source" && channel != "kafka" && channel != "file" {
			warn("signal.enabled.channels", "the channel %s is not read; use POST /connectors/%s/signals", channel, s.name())
		}
	}
	for _, channel := range s.NotificationChannels {
		if channel != "sink" && channel != "log" {
			warn("notification.enabled.channels", "nothing is sent to the channel %s; there are sink and log", channel)
		}
	}
	return errors.Join(warnings...)
}

func hidesColumns(key string) bool {
	return strings.HasPrefix(key, "column.mask.") || key == "column.exclude.list"
}
