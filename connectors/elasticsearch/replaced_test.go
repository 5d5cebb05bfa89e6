package elasticsearch

import (
	"fmt"
	"strings"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/conditions"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/indices"
)

//tier:long These tests run hand-written connectors with real servers.

// writeRow writes the document "a", with a field whose type Elasticsearch would not guess.
func (r *run) writeRow(t *testing.T, n int8) {
	t.Helper()
	schema := connectapi.NewStruct("row").Field("n", connectapi.Int8Schema).MustBuild()
	r.write(t, rec{key: text("a"), value: structOf(t, schema, map[string]any{"n": n})})
	r.flush(t)
}

func (r *run) writeRowAfterPause(t *testing.T, n int8) {
	t.Helper()
	r.indices.LastWrite = time.Now().Add(-indices.RecheckAfterPause)
	r.writeRow(t, n)
}

func TestDeletedIndexIsMadeAgainWithAWarning(t *testing.T) {
	es, ix := realServer(t), index(t)
	r := newRun(t, ix, es.URL, nil)
	r.history = "first"
	r.writeRow(t, 1)

	do(t, es, "DELETE", "/"+ix, "", 200)
	r.writeRowAfterPause(t, 2)

	contains(t, fmt.Sprint(do(t, es, "GET", "/"+ix+"/_mapping", "", 200)), "type:byte", "first:0")
	contains(t, r.host.activity.String(), ix+" was deleted", "Rebuild it")
	contains(t, r.host.text.String(), ix+" was deleted")
}

func TestIndexThatIsDeletedUnderLoadKeepsItsHistory(t *testing.T) {
	es, ix := realServer(t), index(t)
	r := newRun(t, ix, es.URL, nil)
	for _, r.history = range []string{"first", "second"} {
		r.writeRow(t, 1)
	}
	future := time.Now().Add(time.Hour)

	do(t, es, "DELETE", "/"+ix, "", 200)
	r.indices.LastWrite, r.indices.RoundStart = future, future
	r.writeRow(t, 2) // Elasticsearch creates the index
	r.indices.LastWrite, r.indices.RoundStart = future, time.Now().Add(-indices.RecheckInterval)
	r.writeRow(t, 3)

	contains(t, r.host.activity.String(), ix+" was replaced", "guessed")
	contains(t, fmt.Sprint(do(t, es, "GET", "/"+ix+"/_mapping", "", 200)), "second:1")
	contains(t, fmt.Sprint(documents(t, es, ix)), "n:3")
}

func TestRolloverOfAnAliasIsNoLoss(t *testing.T) {
	es, alias := realServer(t), index(t)
	do(t, es, "PUT", "/"+alias+"-000001", `{"aliases":{"`+alias+`":{"is_write_index":true}}}`, 200)
	r := newRun(t, alias, es.URL, nil)
	r.writeRow(t, 1)

	do(t, es, "POST", "/"+alias+"/_rollover", "", 200)
	do(t, es, "DELETE", "/"+alias+"-000001", "", 200)
	r.writeRowAfterPause(t, 2)

	if warning := r.host.activity.String(); warning != "" {
		t.Errorf("false alarm: %s", warning)
	}
}

func TestRolloverIsReportedIfRecordsHaveKeys(t *testing.T) {
	es, alias := realServer(t), index(t)
	do(t, es, "PUT", "/"+alias+"-000001", `{"aliases":{"`+alias+`":{"is_write_index":true}}}`, 200)
	keyed, keyless := newRun(t, alias, es.URL, nil), newRun(t, alias, es.URL, map[string]string{"key.ignore": "true"})
	keyed.writeRow(t, 1)

	do(t, es, "POST", "/"+alias+"/_rollover", "", 200)
	keyed.writeRowAfterPause(t, 1)
	keyless.writeRow(t, 1)

	contains(t, keyed.warning(), "stands for several indices")
	keyed.expectCondition(t, conditions.SeveralIndices, conditions.SubjectOf(alias, ""))
	keyless.checkNoWarning(t)
}

func TestARecreatedTopicIsReportedButARestoredOneIsNot(t *testing.T) {
	r := newRun(t, index(t), realServer(t).URL, nil)

	for _, r.history = range []string{"first", "first/1"} {
		r.writeRow(t, 1)
	}
	r.checkNoWarning(t)

	r.history = "second"
	r.writeRow(t, 1)
	r.expectDataLoss(t, table.CodeTopicRecreated, conditions.SubjectOf(r.topic, r.topic), connectapi.ActionRebuildFromSnapshot)
}

func TestTopicsThatDifferOnlyInCaseAreReported(t *testing.T) {
	es, ix := realServer(t), index(t)
	lower, upper := newRun(t, ix, es.URL, nil), newRun(t, strings.ToUpper(ix), es.URL, nil)
	lower.history, upper.history = "a", "b"

	lower.writeRow(t, 1)
	upper.writeRow(t, 1)

	contains(t, upper.warning(), "both go to index "+ix)
	upper.expectCondition(t, conditions.IndexShared, conditions.SubjectOf(ix, ""))
}

func TestIndexThatIsMissingAfterARestartIsReported(t *testing.T) {
	es, ix := realServer(t), index(t)
	warningAt := func(committed int64) (warning string) {
		r := newRun(t, ix, es.URL, map[string]string{"behavior.on.null.values": "IGNORE"})
		defer r.close()
		r.offset = max(committed, 0)
		if _, err := r.Assigned(t.Context(), connectapi.Offsets{r.tp(): committed}); err != nil {
			t.Fatal(err)
		}
		r.write(t, rec{key: text("skipped")})
		r.writeRow(t, 1)
		return r.host.activity.String()
	}

	if warning := warningAt(-1) + warningAt(2); warning != "" {
		t.Errorf("false alarm: %s", warning)
	}

	do(t, es, "DELETE", "/"+ix, "", 200)
	contains(t, warningAt(4), ix+" did not exist", "earlier documents are missing", "retention", "snapshot")
}
