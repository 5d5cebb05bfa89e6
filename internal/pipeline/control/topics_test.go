package control

import (
	"errors"
	"maps"
	"testing"

	"github.com/penstockio/penstock/internal/pipeline/features"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
)

func TestChangesFromTopicsAreNeverGivenUp(t *testing.T) {
	w := newWorld(t, "a", "b")
	w.flow.ReadsTopics = true
	b := withRecords(map[string]int64{"a": 900, "b": 900})
	b.Committed[Key{"some", topicOf("a")}] = 900

	pacing, _ := Pace(Pacing{}, w.flow, b, w.now)
	pacing, deleted := Pace(pacing, w.flow, b, w.now.Add(2*patience))
	_, deletedInPause := Hold(pacing, w.flow, b)

	if !pacing.IsThrottled || len(deleted)+len(deletedInPause) > 0 {
		t.Errorf("it deletes %v and %v, with %+v", deleted, deletedInPause, pacing)
	}
}

func TestTheTopicsOfAConnectorCountTowardTheBudget(t *testing.T) {
	w := newWorld(t, "a")
	w.flow.ReadsTopics = true
	for bytes, want := range map[int64]map[string]int64{gigabyte / 10: {}, gigabyte: {"raw": 4}, 11 * gigabyte: {"raw": 4}} {
		b := withRecords(nil)
		b.Connector = ConnectorTopics{map[string]Topic{"raw": {End: 10, Bytes: bytes}}, map[string]int64{"raw": 4}}

		pacing, deleted := Pace(Pacing{}, w.flow, b, w.now)

		if pacing.Usage.Bytes != bytes || pacing.IsThrottled != (bytes > b.Budget.Bytes) || !maps.Equal(deleted, want) {
			t.Errorf("with %d bytes it deletes %v, with %+v", bytes, deleted, pacing)
		}
	}
}

func TestRulesHideColumnsOfAConnectorOnlyIfItsTopicsMayHaveThem(t *testing.T) {
	const source = "source: {connector: {connector.class: any}"
	for text, want := range map[string]error{
		source + "}":                      nil,
		source + "}, mask: {email: hash}": errClearTopics,
		source + "}, tables: [{match: t, exclude: [email]}]":        errClearTopics,
		source + "}, tables: [{match: t, columns: [id]}]":           errClearTopics,
		source + ", allow_clear_topics: true}, mask: {email: hash}": nil,
	} {
		file, err := pipelinefile.Parse([]byte(`{name: shop, targets: {a: {url: "sql://a"}}, ` + text + "}"))
		if err != nil {
			t.Fatal(err)
		}

		_, err = Input{Pipeline: features.ResolveFile(file)}.compileSourceConnector()

		if !errors.Is(err, want) {
			t.Errorf("%s gives %v, want %v", text, err, want)
		}
	}
}
