package elasticsearch

import (
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// realServer returns the server for a test. It is an Elasticsearch, except during TestOpenSearch.
var realServer = testenv.SharedElasticsearch

func TestOpenSearch(t *testing.T) {
	tier.In(t, tier.Oracle)
	server, err := testenv.StartOpenSearch()
	if err != nil {
		t.Fatal(err)
	}
	defer server.Stop()
	realServer = func(testing.TB) *testenv.Elasticsearch { return server }
	defer func() { realServer = testenv.SharedElasticsearch }()

	t.Run("validation", func(t *testing.T) {
		if errs := findingsOf(t, map[string]string{"connection.url": server.URL, "topics": "t"}); len(errs) > 0 {
			t.Errorf("errors: %v", errs)
		}
	})
	t.Run("writes", TestSinkInsertsUpdatesAndDeletes)
	t.Run("ids", TestIDsOnARealServer)
	t.Run("mappings", TestMappingsOnARealServer)
	t.Run("changed-types", TestChangedTypeFailsTheRecordAndItsRemedyWorks)
	t.Run("new-types", TestReloadFromASnapshotGivesAFieldItsNewType)
	t.Run("mended", TestTheMendedNoteOfAnEarlierReleaseIsPassedOnOnce)
	t.Run("blocks", TestBlocksAreWaitedFor)
	t.Run("histories", TestRecordsOfARecreatedTopicAreNewer)
	t.Run("lost-index", TestDeletedIndexIsMadeAgainWithAWarning)
	t.Run("noted-loss", TestLossIsShownUntilTheIndexIsRebuilt)
	t.Run("versions", TestVersionsDecideWhichRecordStays)
	t.Run("conflicts", TestVersionConflictsAreNeverSilent)
	t.Run("tombstones", TestTombstones)
	t.Run("late-insert", TestOlderRecordAfterADelete)
	t.Run("names", TestTopicsWhoseNamesNoIndexMayHave)
	t.Run("closed-index", TestClosedIndexIsWaitedFor)
	t.Run("routing", TestRoutingByAFieldOfTheKey)
	t.Run("data-stream", TestDataStreamTakesEachRecordOnce)
	t.Run("alias", TestExternalResourcesAreNeverCreated)
	t.Run("reload", TestReloadReplacesAnIndexInOneStep)

	// The slim distribution of Elasticsearch lacks the API for this.
	t.Run("new-data-stream", func(t *testing.T) {
		settings := map[string]string{"data.stream.type": "METRICS", "data.stream.dataset": "shop", "key.ignore": "true"}
		r := newRun(t, "new", server.URL, settings)
		err := r.Write(t.Context(), r.records(t, rec{value: jsonValue(`{}`)}))
		if err == nil {
			t.Fatal("a data stream without a template was written")
		}
		contains(t, err.Error(), "metrics-shop-new", "index template")

		do(t, server, "PUT", "/_index_template/metrics", `{"index_patterns":["metrics-*"],"data_stream":{}}`, 200)
		newRun(t, "new", server.URL, settings).writeRow(t, 1)

		do(t, server, "GET", "/_data_stream/metrics-shop-new", "", 200)
	})
}
