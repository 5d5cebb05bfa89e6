package e2e

import (
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/test/tier"
)

func TestSinkStopsAtAValueThatItsTargetCannotHoldUntilItMayReplaceIt(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := server(t, "jdbc")
	const distantDate = `{"schema":{"type":"struct","fields":[{"field":"day","type":"int32","name":"org.apache.kafka.connect.data.Date"}]},` +
		`"payload":{"day":3000000}}`
	produce(t, s, &kgo.Record{Topic: "t", Value: []byte(distantDate)})

	s.Create(t, "out", config{
		"connector.class": "jdbc-sink", "topics": "t", "connection.url": "jdbc:sqlite:" + filepath.Join(s.Dir, "copy.db"),
		"auto.create": "true", "key.converter": stringConverter, "value.converter": jsonConverter,
	})
	awaitAnswer(t, s, "/connectors/out/status", "set event.converting.failure.handling.mode=warn")

	want(t, s, 200, "PATCH", "/connectors/out/config", `{"event.converting.failure.handling.mode":"warn"}`)
	awaitAnswer(t, s, "/connectors/out/status", "date-out-of-range")
}
