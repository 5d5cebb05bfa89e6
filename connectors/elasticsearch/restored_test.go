package elasticsearch

import (
	"testing"

	"github.com/penstockio/penstock/connectors/elasticsearch/internal/indices"
	"github.com/penstockio/penstock/internal/test/tier"
)

//tier:long These tests run hand-written connectors with real servers.

func TestRestoredIndexIsNoticed(t *testing.T) {
	tier.In(t, tier.Full)
	es := realServer(t)
	repository := "/_snapshot/" + index(t)
	do(t, es, "PUT", repository, `{"type":"fs","settings":{"location":"`+index(t)+`"}}`, 200)

	for name, c := range map[string]struct {
		remove, path string // the request that makes way for the restore
		isRunning    bool
	}{
		"deleted meanwhile":    {remove: "DELETE"},
		"closed meanwhile":     {remove: "POST", path: "/_close"},
		"closed while it runs": {remove: "POST", path: "/_close", isRunning: true},
	} {
		t.Run(name, func(t *testing.T) {
			ix := index(t)
			snapshot := repository + "/" + ix
			r := resume(t, ix, 0, nil)
			r.writeRow(t, 1)
			do(t, es, "PUT", snapshot+"?wait_for_completion=true", `{"indices":"`+ix+`","include_global_state":false}`, 200)
			r.writeRow(t, 2)
			r.checkNothingIsLost(t)
			if !c.isRunning {
				r.close()
			}

			do(t, es, c.remove, "/"+ix+c.path, "", 200)
			do(t, es, "POST", snapshot+"/_restore?wait_for_completion=true", "{}", 200)

			if c.isRunning {
				r.awaitWarning(t, indices.WasRestored)
				r.close()
			}
			resume(t, ix, 2, nil).awaitWarning(t, indices.WasRestored)
		})
	}
}

// The note may arrive after a task has begun: it comes from another task, or from the last request of the task before.
func TestRestoreThatAnotherTaskHasNotedIsShown(t *testing.T) {
	es, ix := realServer(t), index(t)
	snapshot := "/_snapshot/" + ix + "/" + ix
	do(t, es, "PUT", "/_snapshot/"+ix, `{"type":"fs","settings":{"location":"`+ix+`"}}`, 200)
	first := resume(t, ix, 0, nil)
	first.writeRow(t, 1)
	first.checkNothingIsLost(t)
	first.close()
	do(t, es, "PUT", snapshot+"?wait_for_completion=true", `{"indices":"`+ix+`","include_global_state":false}`, 200)
	do(t, es, "DELETE", "/"+ix, "", 200)
	do(t, es, "POST", snapshot+"/_restore?wait_for_completion=true", "{}", 200)

	for _, task := range []string{"that writes the note", "that finds the note"} {
		t.Log("the task", task)
		r := newRun(t, ix, es.URL, map[string]string{"name": ix, "topics": ix})
		r.indices.ExpectIndexOf(ix)
		r.watchUntilWarned(t, ix, indices.WasRestored)
	}
}

func TestClonedIndexIsNotTakenForARestoredOne(t *testing.T) {
	es, ix := realServer(t), index(t)
	r := resume(t, ix, 0, nil)
	r.writeRow(t, 1)
	r.close()

	do(t, es, "PUT", "/"+ix+"/_block/write", "", 200)
	do(t, es, "POST", "/"+ix+"/_clone/"+ix+"-clone", `{"settings":{"index.blocks.write":false}}`, 200)
	do(t, es, "POST", "/_aliases",
		`{"actions":[{"remove_index":{"index":"`+ix+`"}},{"add":{"index":"`+ix+`-clone","alias":"`+ix+`"}}]}`, 200)

	resumed := resume(t, ix, 1, nil)
	resumed.writeRow(t, 2)
	resumed.checkNothingIsLost(t)
}
