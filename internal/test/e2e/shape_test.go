package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/tier"
)

func TestValidationKnowsWhatTransformsAndConvertersDo(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := server(t, "lake")

	answer := call(t, s, "PUT", "/connector-plugins/lake/config/validate", fmt.Sprintf(`{
		"connector.class": "lake", "name": "v", "topics": "t", "location": %q,
		"value.converter": "JsonConverter", "value.converter.schemas.enable": "false", "time.type": "micros"}`, t.TempDir()))
	if want := "time.type has no effect with value.converter.schemas.enable=false"; !strings.Contains(answer.body, want) {
		t.Errorf("the response lacks %q: %s", want, answer.body)
	}

	answer = call(t, s, "PUT", "/connector-plugins/lake/config/validate", fmt.Sprintf(`{
		"connector.class": "lake", "name": "v", "topics": "t", "location": %q, "behavior.on.null.values": "write",
		"transforms": "u", "transforms.u.type": "UnwrapFromEnvelope"}`, t.TempDir()))
	if want := "set transforms.u.delete.tombstone.handling.mode=tombstone"; !strings.Contains(answer.body, want) {
		t.Errorf("the response lacks %q: %s", want, answer.body)
	}
}
