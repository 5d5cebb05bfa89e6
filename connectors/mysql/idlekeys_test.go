package mysql

import (
	"slices"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
)

func TestKeysWithoutEffectAreFoundEvenWithoutAServer(t *testing.T) {
	const based, only = "snapshot.mode.configuration.based.", "schema.history.internal.store.only.captured."
	definition, err := Source.Definition()
	if err != nil {
		t.Fatal(err)
	}

	// The last key of idle has no effect, unless the keys of mended are set, too.
	for _, c := range []struct{ idle, mended string }{
		{"topic.transaction=tx", "provide.transaction.metadata=true"},
		{"topic.transaction=tx", "topic.transaction=transaction"},
		{"topic.heartbeat.prefix=beat", "heartbeat.interval.ms=1"},
		{"topic.heartbeat.name=beat", "heartbeat.interval.ms=1"},
		{"heartbeat.interval.ms=1 topic.heartbeat.name=a topic.heartbeat.prefix=b", "topic.heartbeat.name="},
		{based + "start.stream=true", "snapshot.mode=configuration_based"},
		{"snapshot.mode=no_data snapshot.include.collection.list=a.b", "snapshot.mode=initial"},
		{"snapshot.mode=initial_only streaming.delay.ms=1", "snapshot.mode=initial"},
		{"signal.enabled.channels=kafka signal.data.collection=a.b", "signal.enabled.channels=source"},
		{"gtid.source.filter.dml.events=false", "gtid.source.excludes=a"},
		{"event.processing.failure.handling.mode=warn event.deserialization.failure.handling.mode=skip", "event.processing.failure.handling.mode=fail"},
		{only + "tables.ddl=true " + only + "databases.ddl=true", only + "tables.ddl=false"},
		{"database.ssl.truststore.password=p", "database.ssl.truststore=f"},
		{"database.ssl.mode=disabled database.ssl.keystore=f", "database.ssl.mode=required"},
		{"snapshot.mode=initial_only include.query=true", "snapshot.mode=initial"},
		{"skipped.operations=u skip.messages.without.change=true", "skipped.operations=d"},
		{"tasks.max=4", "tasks.max=1"},
		{"read.only=true", "signal.data.collection=a.b"},
		{"notification.enabled.channels=jmx", "notification.enabled.channels=log"},
	} {
		key, _, _ := strings.Cut(c.idle[strings.LastIndexByte(c.idle, ' ')+1:], "=")
		for settings, want := range map[string]bool{c.idle: true, c.idle + " " + c.mended: false} {
			cfg := map[string]string{"database.hostname": "127.0.0.1", "database.port": "1", "database.user": "u", "topic.prefix": "p"}
			for pair := range strings.FieldsSeq(settings) {
				name, value, _ := strings.Cut(pair, "=")
				cfg[name] = value
			}

			findings, err := definition.Validate(t.Context(), cfg)

			warns := func(f connectapi.Finding) bool { return f.Key == key && len(f.Warnings) > 0 }
			if err != nil || slices.ContainsFunc(findings, warns) != want {
				t.Errorf("%s: got %v (%v), want a warning: %v", settings, findings, err, want)
			}
		}
	}
}
