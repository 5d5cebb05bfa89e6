package validation

import (
	"testing"

	"github.com/penstockio/penstock/connectors/elasticsearch/internal/config"
	"github.com/penstockio/penstock/connectors/internal/idlekeys/idlekeystest"
)

func TestEachKeyHasAConditionOrIsAlwaysInEffect(t *testing.T) {
	// Some of these are refused where they would have no effect.
	// Deletes that never happen have warnOfMissingDeletes.
	const always = `
		auth connection.url connection.username connection.password connection.api.key connection.bearer.token
		connection.compression connection.timeout.ms read.timeout.ms max.connection.idle.time.ms proxy.host proxy.username
		proxy.password elastic.security.protocol batch.size unavailable.value.placeholder
		max.in.flight.requests max.buffered.records max.buffered.bytes
		max.retries retry.backoff.ms routing.field write.method schema.ignore field.types behavior.on.null.values
		data.stream.type external.resource.usage topic.to.external.resource.mapping index.loss.accepted.until reload.id`

	undecided, err := idlekeystest.Undecided[config.Config](idleKeys(&config.Settings{}), always)

	if err != nil || len(undecided) > 0 {
		t.Errorf("give these keys a condition, or list them as always in effect: %q (%v)", undecided, err)
	}
}
