package elasticsearch

import (
	"maps"
	"regexp"
	"strings"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/conditions"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/config"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

//tier:long These tests run hand-written connectors with real servers.

// resume starts a task of a connector that has the name of its topic, at a committed offset.
func resume(t *testing.T, topic string, committed int64, more map[string]string) *run {
	t.Helper()
	settings := map[string]string{"name": topic, "topics": topic}
	maps.Copy(settings, more)
	r := newRun(t, topic, realServer(t).URL, settings)
	r.offset, r.history, r.watchPause = committed, "first", 10*time.Millisecond

	if _, err := r.Assigned(t.Context(), connectapi.Offsets{r.tp(): committed}); err != nil {
		t.Fatal(err)
	}
	return r
}

func (r *run) awaitWarning(t *testing.T, text string) {
	t.Helper()
	testenv.Eventually(t, 30*time.Second, "the status warns: "+text, func() bool { return strings.Contains(r.warning(), text) })
}

// watchUntilWarned is awaitWarning for a task that does not watch its indices by itself.
func (r *run) watchUntilWarned(t *testing.T, topic, text string) {
	t.Helper()
	testenv.Eventually(t, 30*time.Second, "the status warns: "+text, func() bool {
		r.checkWatched(topic)
		return strings.Contains(r.warning(), text)
	})
}

// checkNothingIsLost does at once what a task does in the background, and expects no warning.
func (r *run) checkNothingIsLost(t *testing.T) {
	t.Helper()
	r.indices.RecallWarnings(t.Context(), 0)
	for _, topic := range r.watchedTopics() {
		r.checkWatched(topic)
	}
	r.checkNoWarning(t)
}

func TestLossIsShownUntilTheIndexIsRebuilt(t *testing.T) {
	tier.In(t, tier.Full)
	es, ix := realServer(t), index(t)
	idle := resume(t, ix, 0, nil)
	idle.writeRow(t, 1)
	idle.checkNothingIsLost(t)

	do(t, es, "DELETE", "/"+ix, "", 200)
	idle.awaitWarning(t, ix+" was deleted: earlier documents are missing. Rebuild it")
	lost := idle.expectCondition(t, table.CodeTargetLost, connectapi.Subject{Table: ix, Setting: config.AcceptedLossKey})
	if lost.Remedy.Action != connectapi.ActionRebuildFromSnapshot {
		t.Errorf("the remedy is %v", lost.Remedy)
	}
	idle.close()

	restarted := resume(t, ix, 1, nil)
	restarted.awaitWarning(t, ix+" did not exist")
	do(t, es, "HEAD", "/"+ix, "", 404)
	restarted.writeRow(t, 2)
	restarted.close()

	for _, settings := range []map[string]string{nil, {"topics": "", "topics.regex": ix}} {
		later := resume(t, ix, 2, settings)
		later.awaitWarning(t, "earlier documents are missing. Rebuild it")
		later.close()
	}

	reload := reloadConfig(es.URL, ix, "loss")
	newRun(t, ix, es.URL, reload).writeRow(t, 2)
	mustFinishReload(t, reload)

	rebuilt := resume(t, ix, 2, nil)
	rebuilt.writeRow(t, 3)
	rebuilt.checkNothingIsLost(t)
}

func TestAcceptedLossIsNotShownButALaterOneIs(t *testing.T) {
	tier.In(t, tier.Full)
	es, ix := realServer(t), index(t)
	first := resume(t, ix, 5, nil)
	first.writeRow(t, 1)
	first.close()

	second := resume(t, ix, 6, nil)
	second.awaitWarning(t, config.AcceptedLossKey)
	second.close()
	until := regexp.MustCompile(config.AcceptedLossKey + `=(\S+)`).FindStringSubmatch(second.warning())[1]

	accepting := resume(t, ix, 6, map[string]string{config.AcceptedLossKey: until})
	accepting.writeRow(t, 2)
	accepting.checkNothingIsLost(t)

	do(t, es, "DELETE", "/"+ix, "", 200)
	accepting.awaitWarning(t, ix+" was deleted")
}

func TestLossBehindARegexRouterIsNoted(t *testing.T) {
	ix := index(t)
	settings := map[string]string{
		"transforms":                   "some,route",
		"transforms.some.type":         "io.debezium.transforms.Filter", // so no index is expected before a record comes
		"transforms.some.condition":    "true",
		"transforms.route.type":        "org.apache.kafka.connect.transforms.RegexRouter",
		"transforms.route.regex":       ".+",
		"transforms.route.replacement": "$0-routed",
	}
	r := resume(t, ix, 5, settings)
	r.routed = ix + "-routed"
	r.checkNothingIsLost(t) // no index has the name of the topic, and none should

	r.writeRow(t, 1)
	r.close()

	resume(t, ix, 6, settings).awaitWarning(t, r.routed+" did not exist")
}

func TestIndicesThatComeAndGoByTheDayAreNoLoss(t *testing.T) {
	es, ix := realServer(t), index(t)
	settings := map[string]string{"transforms": "daily", "transforms.daily.type": "TimestampRouter"}
	monday := resume(t, ix, 5, settings)
	monday.routed = ix + "-monday"
	monday.writeRow(t, 1)
	contains(t, monday.warning(), "unless they belong to another index")
	monday.close()

	r := resume(t, ix, 6, settings)
	for _, day := range []string{"-monday", "-tuesday"} {
		r.routed = ix + day
		r.writeRow(t, 1)
	}
	do(t, es, "DELETE", "/"+ix+"-monday", "", 200)

	r.checkNothingIsLost(t)

	do(t, es, "DELETE", "/"+ix+"-tuesday", "", 200) // the next task would not know its name
	r.expectDataLoss(t, table.CodeTargetLost, conditions.SubjectOf(ix+"-tuesday", ""), connectapi.ActionRebuild)
}

func TestIndexOfARevokedTopicIsNotWatched(t *testing.T) {
	r := resume(t, index(t), 0, nil)
	r.writeRow(t, 1)
	before := r.watchedTopics()

	if err := r.Revoked(t.Context(), []connectapi.TopicPartition{r.tp()}, false); err != nil {
		t.Fatal(err)
	}

	if after := r.watchedTopics(); len(before) != 1 || len(after) != 0 {
		t.Errorf("the watched topics were %v, and are %v", before, after)
	}
}

func TestAnIndexBehindARegexRouterIsMissedWithoutARecord(t *testing.T) {
	ix := index(t)

	r := resume(t, "shop."+ix, 5, map[string]string{
		"transforms":                   "route",
		"transforms.route.type":        "RegexRouter",
		"transforms.route.regex":       `shop\.(.*)`,
		"transforms.route.replacement": "$1",
	})

	r.awaitWarning(t, "index "+ix+" did not exist")
}
