package elasticsearch

import (
	"maps"
	"net/http"
	"strings"
	"testing"

	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/mapping"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/notes"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

//tier:long These tests run hand-written connectors with real servers.

func TestNotesAreRestoredAfterAnOlderMetaWasPutBack(t *testing.T) {
	tier.In(t, tier.Full)
	es, index := testenv.SharedElasticsearch(t), strings.ToLower(t.Name())
	r := newRun(t, index, es.URL, map[string]string{"write.method": "UPSERT"})
	read := func() mapping.Mapping {
		current, err := r.env.Admin.ReadMapping(t.Context(), index)
		if err != nil {
			t.Fatal(err)
		}
		return current.Newest
	}
	r.write(t, rec{key: text("k"), value: jsonValue(`{"a":1,"b":1}`)})
	r.flush(t)
	older := read()
	r.write(t, rec{key: text("k"), value: jsonValue(`{"a":1}`)})
	r.flush(t)
	want := notes.All(read())

	// This is what a late update of the mapping does. The note of another task beside it must stay.
	put := &cluster.Admin{Client: r.env.Client}
	if err := put.PutMapping(t.Context(), index, cluster.Mappings{}, mapping.Mapping{"_meta": notes.With(older, notes.KindSnapshot, true)["_meta"]}); err != nil {
		t.Fatal(err)
	}
	r.flush(t)

	want[notes.ID{Kind: notes.KindSnapshot}] = "true"
	if got := notes.All(read()); !maps.Equal(got, want) {
		t.Errorf("the notes are %v, want %v", got, want)
	}

	for _, method := range []string{http.MethodDelete, http.MethodPut} {
		if status, reply, err := es.Do(method, "/"+index, ""); status != http.StatusOK {
			t.Fatal(status, string(reply), err)
		}
	}
	r.flush(t)

	if got := notes.All(read())[notes.ID{Kind: notes.KindColumns, Topic: index}]; got != "" {
		t.Errorf("an index that was created again has got the note %s", got)
	}
}
