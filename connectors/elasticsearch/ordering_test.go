package elasticsearch

import (
	"strings"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/conditions"
	"github.com/penstockio/penstock/internal/test/testenv"
)

//tier:long These tests run hand-written connectors with real servers.

// arrival is a record of the document k. With isNewTask, another task gets it than the record before.
type arrival struct {
	partition      int32
	offset, millis int64
	isNewTask      bool
}

func TestTheStatusWarnsIfTheBrokerGoesBackToAnEarlierHistory(t *testing.T) {
	es, topic := testenv.SharedElasticsearch(t), index(t)

	var r *run
	for i, history := range []string{"original", "restored", "original"} {
		r = newRun(t, topic, es.URL, nil)
		r.history, r.offset, r.quietTime = history, int64(i), time.Hour // the topic is never quiet
		r.assigned[r.tp()] = true
		r.write(t, rec{key: text("k"), value: jsonValue(`{"at":%d}`, i)})
		r.flush(t)
	}

	testenv.Eventually(t, 10*time.Second, "the task warns", func() bool {
		r.checkConflicts()
		return strings.Contains(r.host.activity.String(), "index "+topic+" keeps old")
	})
}

func TestTheStatusWarnsIfAnOlderRecordWins(t *testing.T) {
	es := testenv.SharedElasticsearch(t)
	for name, c := range map[string]struct {
		method  string
		changes []arrival
		warns   bool
	}{
		"newer record has a lower offset":  {"INSERT", []arrival{{0, 9, 1, false}, {1, 0, 2, false}}, true},
		"the same after a restart":         {"INSERT", []arrival{{0, 9, 1, false}, {1, 0, 2, true}}, true},
		"older record is read last":        {"INSERT", []arrival{{1, 0, 2, false}, {0, 9, 1, false}}, true},
		"the same without versions":        {"UPSERT", []arrival{{1, 0, 2, false}, {0, 9, 1, false}}, true},
		"newer record has a higher offset": {"INSERT", []arrival{{0, 3, 1, false}, {1, 9, 2, false}}, false},
		"newer record is written last":     {"UPSERT", []arrival{{0, 9, 1, false}, {1, 0, 2, false}}, false},
		"records are sent again": {
			"INSERT", []arrival{{0, 1, 1, false}, {0, 2, 2, false}, {0, 1, 1, true}, {0, 2, 2, false}}, false,
		},
	} {
		t.Run(name, func(t *testing.T) {
			topic := index(t)
			var r *run
			for _, change := range c.changes {
				if r == nil || change.isNewTask {
					r = newRun(t, topic, es.URL, map[string]string{"write.method": c.method})
					r.quietTime = 0
				}
				r.partition, r.offset, r.millis = change.partition, change.offset, change.millis
				r.assigned[r.tp()] = true
				r.write(t, rec{key: text("k"), value: jsonValue(`{"at":%d}`, change.millis)})
				r.flush(t)
			}

			testenv.Eventually(t, 10*time.Second, "the task holds nothing", func() bool {
				held, _ := r.sender.Queue.Held()
				return held == 0
			})
			r.checkConflicts()

			if c.warns {
				r.expectDataLoss(t, table.CodeOutOfOrder, conditions.SubjectOf(topic, ""), connectapi.ActionRebuildFromSnapshot)
			} else {
				r.checkNoWarning(t)
			}
		})
	}
}

func TestTheStatusWarnsAtOnceIfARecordLosesToAnotherTopic(t *testing.T) {
	es := testenv.SharedElasticsearch(t)
	for name, c := range map[string]struct {
		topic  string
		offset int64
		warns  bool
	}{
		"same offset":          {"new", 5, true},
		"lower offset":         {"new", 0, true},
		"higher offset":        {"new", 6, false},
		"record is sent again": {"old", 5, false},
	} {
		t.Run(name, func(t *testing.T) {
			ix := index(t)
			write := func(topic string, offset int64) *run {
				r := newRun(t, topic, es.URL, map[string]string{"index.name.format": ix})
				r.history, r.offset = "id-of-"+topic, offset
				r.write(t, rec{key: text("k"), value: jsonValue(`{}`)})
				r.flush(t)
				return r
			}

			write("old", 5)
			r := write(c.topic, c.offset)

			if warning := r.warning(); strings.Contains(warning, "its topics (new, old)") != c.warns {
				t.Errorf("the task reports %q", warning)
			}
		})
	}
}

func TestAReplayIntoAnIndexOfSeveralTopicsGetsNoWarning(t *testing.T) {
	es, ix := realServer(t), index(t)
	send := func(r *run, topic string) {
		r.history, r.offset, r.quietTime = "id-of-"+topic, 0, 0
		if _, err := r.Assigned(t.Context(), connectapi.Offsets{r.tp(): -1}); err != nil {
			t.Fatal(err)
		}
		r.write(t, rec{key: text(topic), value: jsonValue(`{}`)}, rec{key: text(topic), value: jsonValue(`{}`)})
		r.flush(t)
		r.checkConflicts()
		r.checkNoWarning(t)
	}

	for _, topic := range []string{"a", "b", "a", "b"} { // the offsets are reset once
		r := newRun(t, topic, es.URL, map[string]string{"index.name.format": ix})
		send(r, topic)
		send(r, topic) // after a rebalance
	}
}

func TestAChangeThatIsLostToAnEditIsReported(t *testing.T) {
	es, ix := realServer(t), index(t)
	r := resume(t, ix, 0, nil)
	write := func() {
		r.assignedAt = time.Now().Add(-time.Minute)
		r.millis = time.Now().Add(-time.Second).UnixMilli() - 1_700_000_000_000
		r.write(t, rec{key: text("a"), value: jsonValue(`{}`)})
		r.flush(t)
	}
	write()
	r.checkNoWarning(t)

	do(t, es, "POST", "/"+ix+"/_update/a", `{"doc":{"tag":1}}`, 200)
	write()

	r.expectDataLoss(t, conditions.ChangeMissed, conditions.SubjectOf(ix, ""), connectapi.ActionRebuild)
}

func TestANewChangeThatLosesToAnotherPartitionIsReportedAtOnce(t *testing.T) {
	ix := index(t)
	before := newRun(t, ix, realServer(t).URL, nil)
	before.offset = 100
	before.write(t, rec{key: text("a"), value: jsonValue(`{}`)})
	before.flush(t)

	r := newRun(t, ix, realServer(t).URL, nil)
	r.partition, r.quietTime, r.assignedAt = 1, time.Hour, time.Now().Add(-time.Minute)
	r.millis = time.Now().Add(-time.Second).UnixMilli() - 1_700_000_000_000
	r.write(t, rec{key: text("a"), value: jsonValue(`{}`)})
	r.flush(t)

	r.expectCondition(t, table.CodeOutOfOrder, conditions.SubjectOf(ix, ""))
}
