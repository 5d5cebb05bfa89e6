package config

import (
	"testing"

	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connectors/internal/idlekeys/idlekeystest"
	"github.com/penstockio/penstock/connectors/internal/relational"
)

func TestEachKeyHasAConditionOrIsAlwaysInEffect(t *testing.T) {
	// Signals can ask for snapshots in any mode. Authorities that are not used have a warning at database.ssl.mode.
	const always = `
		auth ssh.host
		database.server.id errors.max.retries retriable.restart.connector.wait.ms database.include.list
		database.exclude.list table.ignore.builtin gtid.source.includes gtid.source.excludes gtid.ignore.on.recovery
		snapshot.mode snapshot.locking.mode snapshot.lock.timeout.ms snapshot.chunk.size decimal.handling.mode
		bigint.unsigned.handling.mode time.precision.mode binary.handling.mode tinyint.schema.type enable.time.adjuster
		converters event.converting.failure.handling.mode include.schema.changes include.schema.comments
		schema.history.internal.kafka.topic schema.history.internal.store.only.captured.tables.ddl database.hostname
		database.port database.user database.password database.ssl.mode
		database.initial.statements connect.timeout.ms database.query.timeout.ms binlog.net.write.timeout
		binlog.net.read.timeout topic.prefix topic.delimiter topic.naming.strategy schema.name.adjustment.mode
		field.name.adjustment.mode table.include.list table.exclude.list table.independent.list column.include.list column.exclude.list
		message.key.columns column.propagate.source.type datatype.propagate.source.type provide.transaction.metadata
		extended.headers.enabled heartbeat.interval.ms snapshot.select.statement.overrides snapshot.max.threads
		snapshot.delay.ms signal.enabled.channels notification.enabled.channels`
	s := &Settings{Settings: &relational.Settings{Settings: &cdc.Settings{}}}

	undecided, err := idlekeystest.Undecided[Config](s.keyConditions(), always)

	if err != nil || len(undecided) > 0 {
		t.Errorf("give these keys a condition, or list them as always in effect: %q (%v)", undecided, err)
	}
}
