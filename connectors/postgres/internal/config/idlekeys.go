package config

import (
	"errors"

	"github.com/penstockio/penstock/connectors/internal/idlekeys"
	"github.com/penstockio/penstock/internal/settingname"
)

// keyConditions lists the keys whose effect depends on other keys.
func (s *Settings) keyConditions() []idlekeys.Condition {
	const based = "snapshot.mode.configuration.based."
	when := idlekeys.When
	mode, tls := "with snapshot.mode="+s.SnapshotMode, "with "+settingname.Assignment("database.sslmode")+
		s.Target.SSLMode

	return append([]idlekeys.Condition{
		when(s.SnapshotMode != "configuration_based", "without snapshot.mode=configuration_based",
			based+"snapshot.data", based+"start.stream", based+"snapshot.on.data.error"),
		when(!s.ReadsRows, mode+", whose first snapshot reads no rows",
			"snapshot.include.collection.list", "snapshot.tables.order.by.row.count", "snapshot.concurrent"),
		when(!s.Streams, mode+", which reads no slot",
			"streaming.delay.ms", "skip.messages.without.change", "tombstones.on.delete", "skipped.operations",
			"incremental.snapshot.chunk.size", "snapshot.concurrent", "snapshot.new.tables", "toast.mode",
			"unavailable.value.placeholder", "message.prefix.include.list", "message.prefix.exclude.list", "logical.message.max.bytes",
			"slot.drop.on.stop", "slot.failover", "slot.stream.params", "slot.retained.warn.bytes", "status.update.interval.ms",
			"lsn.flush.mode", "flush.lsn.source", "offset.mismatch.strategy", "xmin.fetch.interval.ms",
			"publication.autocreate.mode", "replica.identity.autoset.values", "table.insert.only.list",
			"reload.after.schema.change", "event.processing.failure.handling.mode"),

		when(s.PublicationMode != "all_tables", "without publication.autocreate.mode=all_tables", "publication.allow.breaking"),
		when(!s.SendsTransactions, "without provide.transaction.metadata=true", "transaction.id.style"),
		when(s.ToastMode == "omit", "with toast.mode=omit", "unavailable.value.placeholder"),
		when(s.Plugin != "pgoutput", "on the slot, which is always read with pgoutput", "plugin.name"),

		when(s.Target.SSLMode == "disable", tls, "database.sslrootcert", "database.sslcert", "database.sslkey", "database.sslpassword"),
		when(s.Target.SSLKey == "", "without "+settingname.Of("database.sslkey"), "database.sslpassword"),
		s.Target.IdleSSHKeys(), s.Target.IdleAuthKeys(),
	}, s.KeyConditions()...)
}

// WarnOfIdleKeys returns a warning for each key that has no effect because of another one. It needs no server.
func (s *Settings) WarnOfIdleKeys() error {
	return errors.Join(idlekeys.Warnings[Config](s.Raw, s.keyConditions()), s.WarnOfIdleValues())
}
