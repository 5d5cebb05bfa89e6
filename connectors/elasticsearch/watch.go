package elasticsearch

import (
	"maps"
	"slices"
	"time"

	"github.com/penstockio/penstock/connect-api/backoff"
	"github.com/penstockio/penstock/connect-api/topicrules"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
)

// A task checks an index before it writes to it (loss.go). But no record may come for days, so it also watches the
// latest index of each of its topics. Earlier ones, such as that of last month, may well be deleted on purpose.
const (
	watchPause     = 10 * time.Second       // between two rounds
	watchStepPause = 100 * time.Millisecond // between two indices, of which there may be thousands
)

// watchedIndex is the index of a topic's latest record.
type watchedIndex struct {
	name       string
	isExpected bool // that record came before this task, which has not looked for the index yet
}

// expectIndexOf watches the index of a topic that was read before, if the configuration tells that there must be one.
func (x *indices) expectIndexOf(topic string) {
	set := x.t.set
	if _, isWatched := x.watched[topic]; isWatched {
		return
	}

	routed, isKnown := set.routedTopic(topic)
	if index, err := set.index(routed); err == nil && isKnown && !set.shape.MayFilter {
		x.watched[topic] = watchedIndex{name: index, isExpected: true}
	}
}

// routedTopic returns what the transforms make of a topic. That counts as known only if they split no topic at all.
func (s *settings) routedTopic(topic string) (routed string, isKnown bool) {
	if s.shape.MaySplit() {
		return "", false
	}
	return topicrules.Route(s.shape, topic)
}

// watchIndices checks the watched indices in turn until the task ends.
func (t *task) watchIndices() {
	for {
		for _, topic := range t.watchedTopics() {
			t.checkWatched(topic)
			if backoff.Sleep(t.ctx, watchStepPause) != nil {
				return
			}
		}

		for _, index := range t.keptNotes.Indices() {
			t.restoreNotes(t.ctx, index)
			if backoff.Sleep(t.ctx, watchStepPause) != nil {
				return
			}
		}

		t.checkConflicts()
		if backoff.Sleep(t.ctx, t.watchPause) != nil {
			return
		}
	}
}

// watchedTopics returns the topics that have a watched index. It first drops those of which the task has no partition.
func (t *task) watchedTopics() []string {
	t.writeMu.Lock()
	defer t.writeMu.Unlock()

	isAssigned := map[string]bool{}
	for tp := range t.assigned {
		isAssigned[tp.Topic] = true
	}
	maps.DeleteFunc(t.indices.watched, func(topic string, _ watchedIndex) bool { return !isAssigned[topic] })
	return slices.Sorted(maps.Keys(t.indices.watched))
}

// checkWatched warns if the watched index of a topic is lost. It does not create the index.
func (t *task) checkWatched(topic string) {
	t.writeMu.Lock()
	defer t.writeMu.Unlock()

	x := t.indices
	watched := x.watched[topic]
	state := x.stateOf(watched.name)
	x.recheck(t.ctx, watched.name, state)
	state.round = x.round - 1 // the next record has its own check

	if watched.isExpected && state.identity != cluster.IdentityUnknown {
		x.watched[topic] = watchedIndex{name: watched.name}
		if state.identity == cluster.IdentityMissing {
			x.recordLoss(watched.name, "did not exist when the task resumed topic "+topic+": earlier documents are missing")
		}
	}

	x.checkRestored(t.ctx, watched.name, state)
	x.checkFractions(t.ctx, indexTopic{watched.name, topic}, state)

	// This also restores a note that another task has overwritten: Elasticsearch replaces _meta as a whole.
	x.noteLoss(t.ctx, watched.name, state)
}
