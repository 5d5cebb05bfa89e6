package lake

import (
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
)

func TestDeletesThatAreInNoFileAreReported(t *testing.T) {
	for name, c := range map[string]struct {
		schemaName string
		config     []string
		warns      bool
	}{
		"flattened":  {"shop.t.Value", nil, true},
		"on purpose": {"shop.t.Value", []string{"behavior.on.null.values", "ignore"}, false},
		"envelopes":  {"shop.t.Envelope", nil, false},
	} {
		schema := connectapi.NewStruct(c.schemaName).Field("id", connectapi.Int64Schema).MustBuild()
		h := newHarness(t, append([]string{"location", t.TempDir()}, c.config...)...)

		h.write(rec{topic: "t", schema: schema, value: map[string]any{"id": int64(1)}}, rec{topic: "t", offset: 1})

		if strings.Contains(h.host.activity, "are in no file") != c.warns {
			t.Errorf("%s: the status says %q", name, h.host.activity)
		}
	}
}
