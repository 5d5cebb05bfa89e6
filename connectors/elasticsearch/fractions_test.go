package elasticsearch

import (
	"testing"

	"github.com/penstockio/penstock/connectors/elasticsearch/internal/config"
)

//tier:long These tests run hand-written connectors with real servers.

func TestFractionsWithoutASchemaAreNoticedInAFieldOfIntegers(t *testing.T) {
	es := realServer(t)
	for name, c := range map[string]struct {
		first, second string
		chosen        string
		field         string // of which the status warns
	}{
		"number":    {first: `{"n":1}`, second: `{"n":1.75}`, field: "n"},
		"exponent":  {first: `{"n":1}`, second: `{"n":175e-2}`, field: "n"},
		"string":    {first: `{"n":1}`, second: `{"n":"-1.75"}`, field: "n"},
		"nested":    {first: `{"a":[{"b":1}]}`, second: `{"a":[{"b":2},{"b":[3,1.75]}]}`, field: "a.b"},
		"whole":     {first: `{"n":1}`, second: `{"n":2.0}`},
		"float":     {first: `{"n":1.5}`, second: `{"n":1.75,"m":1}`},
		"on choice": {first: `{"n":1}`, second: `{"n":1.75}`, chosen: "n:long"},
	} {
		t.Run(name, func(t *testing.T) {
			ix := index(t)
			r := newRun(t, ix, es.URL, map[string]string{config.FieldTypesKey: c.chosen})

			// The first document has not been sent when the second one comes, so only the watch can see the type.
			r.write(t, rec{key: text("a"), value: jsonValue("%s", c.first)}, rec{key: text("a"), value: jsonValue("%s", c.second)})
			r.flush(t)

			if c.field == "" {
				r.checkWatched(ix)
				r.checkNoWarning(t)
			} else {
				r.watchUntilWarned(t, ix, "cuts off fractions: its field "+c.field+" is a long")
			}
		})
	}
}
