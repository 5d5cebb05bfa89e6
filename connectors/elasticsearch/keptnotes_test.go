package elasticsearch

import (
	"maps"
	"net/http"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/testenv"
	"github.com/penstockio/penstock/internal/tier"
)

func TestNotesAreRestoredAfterAnOlderMetaWasPutBack(t *testing.T) {
	tier.In(t, tier.Full)
	es, index := testenv.SharedElasticsearch(t), strings.ToLower(t.Name())
	r := newRun(t, index, es.URL, map[string]string{"write.method": "UPSERT"})
	read := func() mapping {
		current, err := r.admin.readMapping(t.Context(), index)
		if err != nil {
			t.Fatal(err)
		}
		return current.newest
	}
	r.write(t, rec{key: text("k"), value: jsonValue(`{"a":1,"b":1}`)})
	r.flush(t)
	older := read()["_meta"].(map[string]any)
	r.write(t, rec{key: text("k"), value: jsonValue(`{"a":1}`)})
	r.flush(t)
	want := notesIn(read())

	// This is what a late update of the mapping does. The note of another task beside it must stay.
	put := &admin{set: r.set, client: r.client, newPause: r.pause, reportWait: func(string) {}}
	if err := put.putMapping(t.Context(), index, indexMapping{}, mapping{"_meta": withNote(older, snapshotNote, true)}); err != nil {
		t.Fatal(err)
	}
	r.flush(t)

	want[noteID{kind: snapshotNote}] = "true"
	if got := notesIn(read()); !maps.Equal(got, want) {
		t.Errorf("the notes are %v, want %v", got, want)
	}

	for _, method := range []string{http.MethodDelete, http.MethodPut} {
		if status, reply, err := es.Do(method, "/"+index, ""); status != http.StatusOK {
			t.Fatal(status, string(reply), err)
		}
	}
	r.flush(t)

	if got := notesIn(read())[noteID{columnsNote, index}]; got != "" {
		t.Errorf("an index that was created again has got the note %s", got)
	}
}
