package indices

import (
	"context"
	"maps"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
)

// A task checks an index before it writes to it (loss.go). But no record may come for days, so it also watches the
// latest index of each of its topics. Earlier ones, such as that of last month, may well be deleted on purpose.

// watchedIndex is the index of a topic's latest record.
type watchedIndex struct {
	name       string
	isExpected bool // that record came before this task, which has not looked for the index yet
}

// ExpectIndexOf watches the index of a topic that was read before, if the configuration tells that there must be one.
func (x *Manager) ExpectIndexOf(topic string) {
	set := x.env.Set
	if _, isWatched := x.watched[topic]; isWatched {
		return
	}

	routed, isKnown := set.RoutedTopic(topic)
	if index, err := set.Index(routed); err == nil && isKnown && !set.Shape.MayFilter {
		x.watched[topic] = watchedIndex{name: index, isExpected: true}
	}
}

// WatchedTopics returns the topics that have a watched index. It first drops those of which the task has no partition.
func (x *Manager) WatchedTopics(assigned map[connectapi.TopicPartition]bool) []string {
	isAssigned := map[string]bool{}
	for tp := range assigned {
		isAssigned[tp.Topic] = true
	}
	maps.DeleteFunc(x.watched, func(topic string, _ watchedIndex) bool { return !isAssigned[topic] })
	return slices.Sorted(maps.Keys(x.watched))
}

// CheckWatched warns if the watched index of a topic is lost. It does not create the index.
func (x *Manager) CheckWatched(ctx context.Context, topic string) {
	watched := x.watched[topic]
	state := x.stateOf(watched.name)
	x.recheck(ctx, watched.name, state)
	state.round = x.round - 1 // the next record has its own check

	if watched.isExpected && state.identity != cluster.IdentityUnknown {
		x.watched[topic] = watchedIndex{name: watched.name}
		if state.identity == cluster.IdentityMissing {
			x.recordLoss(watched.name, "did not exist when the task resumed topic "+topic+": earlier documents are missing")
		}
	}

	x.checkRestored(ctx, watched.name, state)
	x.checkFractions(ctx, watched.name, topic, state)

	// This also restores a note that another task has overwritten: Elasticsearch replaces _meta as a whole.
	x.noteLoss(ctx, watched.name, state)
}
