package lake

import (
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/spec/eventspec"
)

func TestDeletesThatAreInNoFileFail(t *testing.T) {
	for name, c := range map[string]struct {
		schemaName string
		config     []string
		fails      bool
		warns      bool
	}{
		"flattened":  {"shop.t.Value", nil, true, false},
		"pipeline":   {"shop.t.Value", []string{eventspec.FollowerKey, "true"}, false, true},
		"on purpose": {"shop.t.Value", []string{"behavior.on.null.values", "ignore"}, false, false},
		"envelopes":  {"shop.t.Envelope", nil, false, false},
	} {
		schema := connectapi.NewStruct(c.schemaName).Field("id", connectapi.Int64Schema).MustBuild()
		h := newHarness(t, append([]string{"location", t.TempDir()}, c.config...)...)

		h.write(rec{topic: "t", schema: schema, value: map[string]any{"id": int64(1)}}, rec{topic: "t", offset: 1})

		if c.fails {
			h.wantFailures("1: the deletes of topic t are in no file")
		} else {
			h.wantFailures()
		}
		if strings.Contains(h.host.activity, "are in no file") != c.warns {
			t.Errorf("%s: the status says %q", name, h.host.activity)
		}
	}
}
