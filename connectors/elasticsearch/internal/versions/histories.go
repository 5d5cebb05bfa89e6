package versions

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/action"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/conditions"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/config"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/mapping"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/notes"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/taskenv"
)

// Histories numbers the histories of topics.
type Histories struct {
	env *taskenv.Env

	// These are for one goroutine, which calls Of and Forget.
	last    historyKey
	lastNum int64
	numbers map[historyKey]int64
	lost    map[historyKey]int64 // numbers that were noted in an index that was since deleted

	// The lanes use these too.
	latestHistories sync.Map // the highest number that an index notes for a topic; by historyKey without history
	sharedIndices   sync.Map // the names of the topics of an index that has had several, as a string; by index

	// newcomers has an indexTopic for each topic that the task has brought into an index of other topics since it
	// last got partitions. No record of these was sent before.
	newcomers sync.Map
}

type indexTopic struct{ index, topic string }

type historyKey struct{ index, topic, history string }

// NewHistories returns the histories of a task that has had no record yet.
func NewHistories(env *taskenv.Env) *Histories {
	return &Histories{env: env, numbers: map[historyKey]int64{}, lost: map[historyKey]int64{}}
}

// Of returns the number of the record's history in the index, if the document's id or version depends on it. An index
// notes the history in any case, because a reload has to know whether its topic still has all records.
func (h *Histories) Of(ctx context.Context, r *connectapi.Record, a *action.Action) (int64, error) {
	isVersionOffset := a.VersionType != "" && h.env.Set.VersionsByOffset()
	isIDOffset := a.ID != "" && h.env.Set.IgnoresKey(r)
	isNeeded := isVersionOffset || isIDOffset
	if !isNeeded && h.env.Set.WriteOp == cluster.OpCreate { // a data stream is never reloaded
		return 0, nil
	}

	number, err := h.number(ctx, a.Index, r.Original.Topic, r.Original.History)
	if !isNeeded {
		return 0, err
	}
	return number, err
}

// number returns the number of a history in an index, which is noted there if it is new. An error is fatal, or ctx's.
func (h *Histories) number(ctx context.Context, index, topic, history string) (int64, error) {
	if history == "" {
		return 0, nil // a cluster without topic ids
	}
	key := historyKey{index, topic, history}
	if key == h.last {
		return h.lastNum, nil
	}

	n, known := h.numbers[key]
	if !known {
		var err error
		if n, err = h.noteHistory(ctx, key, h.lost[key]); err != nil {
			return 0, err
		}
		delete(h.lost, key)
		taskenv.MakeRoom(h.numbers, taskenv.MaxIndices)
		h.numbers[key] = n
	}
	h.last, h.lastNum = key, n
	return n, nil
}

// Forget makes number note the histories of an index again. Their numbers will not be lower than before, because
// documents with those may already be in the new index.
func (h *Histories) Forget(index string) {
	if len(h.lost) >= taskenv.MaxIndices {
		clear(h.lost)
	}
	for key, n := range h.numbers {
		if key.index == index {
			h.lost[key] = n
			delete(h.numbers, key)
		}
	}

	h.last = historyKey{}
	h.latestHistories.Clear()
}

// noteHistory returns the number of a history, and notes it in the index if it is new or below least. It is safe for
// concurrent use.
func (h *Histories) noteHistory(ctx context.Context, key historyKey, least int64) (int64, error) {
	n := least
	err := h.env.SettleNotes(ctx, key.index, func(current cluster.Mappings) mapping.Mapping {
		noted := current.Histories()
		h.checkNameClash(key, noted)
		h.rememberTopics(key, noted)

		known := noted[key.topic]
		if number, isKnown := known[key.history]; isKnown && number >= least {
			n = number
			return nil
		}

		n = max(least, notes.NumberOfNew(key.history, known))
		h.checkRecreated(key, known)
		if n > 0 && n >= notes.NextHistory(known) {
			h.env.Log.Info("the topic was created again, or restored: its records count as newer than all before in the index",
				"topic", key.topic, "index", key.index, "history", key.history, "number", n)
		}
		noted.Set(key.topic, key.history, n)
		return notes.With(current.Newest, notes.KindHistories, noted)
	})

	switch {
	case cluster.HasStatus(err, http.StatusNotFound): // nothing is in the index yet
	case cluster.IsRefusal(err): // what is known of the histories still counts for this task
		h.env.Log.Warn("the history of the topic can't be noted in the index. If the topic is ever deleted and created again, "+
			"delete the index, too: otherwise its new records may be taken for old ones",
			"topic", key.topic, "index", key.index, "error", err.Error())
	default:
		return n, err
	}
	return n, nil
}

// checkRecreated warns if an index has documents from a topic that was deleted, and none yet from the one in its place.
// If the topic was only restored, it warns where ids don't come from keys.
func (h *Histories) checkRecreated(key historyKey, known map[string]int64) {
	isSameTopic := func(history string) bool { return connectapi.IsSameTopic(history, key.history) }
	if len(known) == 0 || h.env.Set.ReloadID != "" {
		return
	}

	if slices.ContainsFunc(slices.Collect(maps.Keys(known)), isSameTopic) {
		if h.env.Set.KeyIgnore || h.env.Set.TopicsWithoutKey[key.topic] || h.env.Set.GeneratesIDs {
			h.env.Warn(conditions.TopicRestored, conditions.SubjectOf(key.index, key.topic),
				"topic %s was restored from a backup. What its source has sent again since is twice in index %s, "+
					"because ids do not come from keys. To have it once, rebuild the index",
				key.topic, config.ServedNameOf(key.index))
		}
		return
	}

	h.env.Warn(table.CodeTopicRecreated, conditions.SubjectOf(key.index, key.topic),
		"topic %s was deleted and created again. If the sink had not read all of it, index %s lacks those changes: "+
			"rebuild it from a snapshot", key.topic, config.ServedNameOf(key.index))
}

// checkNameClash warns if two topics share an index by accident, such as Orders and _orders.
func (h *Histories) checkNameClash(key historyKey, noted notes.Histories) {
	for other := range noted {
		if other != key.topic && config.IndexNameOf(other) == config.IndexNameOf(key.topic) && !h.env.Set.KeyIgnore {
			h.env.Warn(conditions.IndexShared, conditions.SubjectOf(key.index, ""),
				"topics %s and %s both go to index %s, so their records with the same key replace each other. Give one "+
					"of them another index with topic.index.map, and rebuild both",
				min(other, key.topic), max(other, key.topic), config.ServedNameOf(key.index))
		}
	}
}

// CheckConflict returns an error if the document that is there belongs to a later history than the index notes for the
// record's topic. That happens when the notes were lost, as with a mapping that was made anew. The task has to start again.
func (h *Histories) CheckConflict(ctx context.Context, it *action.Item, r *cluster.ItemReply) error {
	there := r.CurrentVersion() >> action.HistoryShift
	if it.Origin.History == "" || !h.env.Set.VersionsByOffset() || there <= it.Value.History {
		return nil // a record that came again
	}

	// So is one of an earlier history, if the index knows the later one.
	key := historyKey{it.Table, it.Origin.Topic, it.Origin.History}
	byTopic := historyKey{index: it.Table, topic: it.Origin.Topic}
	latest, known := h.latestHistories.Load(byTopic)
	if !known || latest.(int64) < there {
		var err error
		if latest, err = h.latestHistory(ctx, key); err != nil {
			return err
		}
		h.latestHistories.Store(byTopic, latest)
	}
	if there <= latest.(int64) {
		return nil
	}
	if _, err := h.noteHistory(ctx, key, there+1); err != nil {
		return err
	}
	return fmt.Errorf("index %s holds documents of a later history of topic %s than its mapping notes (_meta.penstock.histories): "+
		"the note was fixed, and the task has to start again", it.Table, it.Origin.Topic)
}

// latestHistory returns the highest number that an index notes for a topic; -1 if it notes none.
func (h *Histories) latestHistory(ctx context.Context, key historyKey) (int64, error) {
	current, err := h.env.Admin.ReadMapping(ctx, key.index)
	if cluster.HasStatus(err, http.StatusNotFound) || cluster.HasStatus(err, http.StatusForbidden) {
		return -1, nil
	}
	if err != nil {
		return -1, err
	}
	return notes.NextHistory(current.Histories()[key.topic]) - 1, nil
}

// rememberTopics keeps the topics of an index, if it notes others than that of the key. It also keeps
// whether that topic is new there.
func (h *Histories) rememberTopics(key historyKey, noted notes.Histories) {
	topics := append(slices.Collect(maps.Keys(noted)), key.topic)
	slices.Sort(topics)

	if topics = slices.Compact(topics); len(topics) > 1 {
		h.sharedIndices.Store(key.index, strings.Join(topics, ", "))
	} else {
		h.sharedIndices.Delete(key.index)
	}

	if len(topics) > 1 && noted[key.topic] == nil {
		h.newcomers.Store(indexTopic{key.index, key.topic}, true)
	}
}

// ForgetNewcomers is called when the task gets partitions, whose records another task may have sent before.
func (h *Histories) ForgetNewcomers() { h.newcomers.Clear() }
