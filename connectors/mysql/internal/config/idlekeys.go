package config

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/idlekeys"
	"github.com/penstockio/penstock/internal/settingname"
)

// keyConditions lists the keys whose effect depends on other keys.
func (s *Settings) keyConditions() []idlekeys.Condition {
	const based, only = "snapshot.mode.configuration.based.", "schema.history.internal.store.only.captured."
	when := idlekeys.When
	mode, tls := "with snapshot.mode="+s.SnapshotMode, &s.Connection

	return append([]idlekeys.Condition{
		when(s.SnapshotMode != "configuration_based", "without snapshot.mode=configuration_based",
			based+"snapshot.data", based+"start.stream", based+"snapshot.on.schema.error", based+"snapshot.on.data.error"),
		when(!s.ReadsRows, mode+", whose first snapshot reads no rows",
			"snapshot.include.collection.list", "snapshot.tables.order.by.row.count"),
		when(!s.Streams, mode+", which does not follow the binlog",
			"streaming.delay.ms", "skip.messages.without.change", "tombstones.on.delete", "include.query",
			"reload.after.schema.change", "incremental.snapshot.chunk.size", "read.only", "connect.keep.alive.interval.ms",
			"gtid.source.filter.dml.events", "inconsistent.schema.handling.mode", "unavailable.value.placeholder",
			"event.processing.failure.handling.mode", "event.deserialization.failure.handling.mode", "skipped.operations",
			CascadesExcludeKey),
		when(s.SignalTable == "", "without signal.data.collection, since nothing else is ever written", "read.only"),

		when(s.GTIDSourceInclude == "" && s.GTIDSourceExclude == "", "without gtid.source.includes or gtid.source.excludes",
			"gtid.source.filter.dml.events"),
		when(s.OnBadEvent != s.OnBadEventOldKey, "beside event.processing.failure.handling.mode="+s.OnBadEvent,
			"event.deserialization.failure.handling.mode"),
		when(s.OnlyCapturedTables, "beside "+only+"tables.ddl=true", only+"databases.ddl"),

		when(tls.Truststore == "", "without database.ssl.truststore", "database.ssl.truststore.password"),
		when(tls.Keystore == "", "without database.ssl.keystore", "database.ssl.keystore.password"),
		when(tls.IsTLSDisabled(), "with "+settingname.Assignment("database.ssl.mode")+tls.SSLMode,
			"database.ssl.ca", "database.ssl.truststore", "database.ssl.keystore", "database.ssl.keystore.password"),
		s.Connection.IdleSSHKeys(), s.Connection.IdleAuthKeys(),
	}, s.KeyConditions()...)
}

// WarnOfIdleKeys returns a warning for each key that has no effect because of another one. It needs no server.
func (s *Settings) WarnOfIdleKeys() error {
	warnings := []error{idlekeys.Warnings[Config](s.Raw, s.keyConditions()), s.WarnOfIdleValues()}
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
	return errors.Join(warnings...)
}
