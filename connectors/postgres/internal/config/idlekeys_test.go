package config

import (
	"testing"

	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connectors/internal/idlekeys/idlekeystest"
	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
)

func TestEachKeyHasAConditionOrIsAlwaysInEffect(t *testing.T) {
	const always = `
		auth ssh.host
		errors.max.retries retriable.restart.connector.wait.ms schema.include.list schema.exclude.list table.ignore.builtin
		slot.name slot.drop.on.delete slot.check.interval.ms slot.confirm.interval.ms publication.name publish.via.partition.root
		snapshot.mode snapshot.locking.mode snapshot.lock.timeout.ms snapshot.chunk.size event.converting.failure.handling.mode
		include.schema.comments database.hostname database.port database.user database.password database.dbname
		database.targetServerType database.sslmode database.sslfactory database.channelBinding database.initial.statements
		database.tcpKeepAlive connect.timeout.ms database.query.timeout.ms topic.prefix topic.delimiter topic.naming.strategy
		schema.name.adjustment.mode field.name.adjustment.mode table.include.list table.exclude.list column.include.list
		column.exclude.list message.key.columns column.propagate.source.type datatype.propagate.source.type
		provide.transaction.metadata extended.headers.enabled heartbeat.interval.ms snapshot.select.statement.overrides
		snapshot.max.threads snapshot.delay.ms signal.enabled.channels notification.enabled.channels decimal.handling.mode
		time.precision.mode binary.handling.mode hstore.handling.mode interval.handling.mode money.fraction.digits
		table.independent.list include.unknown.datatypes text.fallback date.infinity.mode array.json.columns text.columns`
	s := &Settings{Settings: &relational.Settings{Settings: &cdc.Settings{}}, Target: &server.Target{}}

	undecided, err := idlekeystest.Undecided[Config](s.keyConditions(), always)

	if err != nil || len(undecided) > 0 {
		t.Errorf("give these keys a condition, or list them as always in effect: %q (%v)", undecided, err)
	}
}
