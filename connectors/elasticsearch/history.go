package elasticsearch

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/mapping"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/notes"
)

// A document's external version is the offset of the record it came from, so that a record that comes again never replaces
// a newer one. Offsets begin anew when a topic is deleted and created again, or restored from a backup. Then every new
// record would look like an old one. So the histories of a topic (see connectapi.Origin) are numbered by their age (see
// notes.NumberOfNew), and the number stands above the offset in the version. The first is 0: versions are plain offsets, as
// those of Confluent's connector. The numbers are noted in the mapping of the index.

// historyShift is how many bits of a version are the offset's.
const historyShift = 44

// histories numbers the histories of topics. It is for one goroutine.
type histories struct {
	t       *task
	last    historyKey
	lastNum int64
	numbers map[historyKey]int64
	lost    map[historyKey]int64 // numbers that were noted in an index that was since deleted
}

type historyKey struct{ index, topic, history string }

// number returns the number of a history in an index, which is noted there if it is new. An error is fatal, or ctx's.
func (h *histories) number(ctx context.Context, index, topic, history string) (int64, error) {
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
		if n, err = h.t.noteHistory(ctx, key, h.lost[key]); err != nil {
			return 0, err
		}
		delete(h.lost, key)
		makeRoom(h.numbers, maxIndices)
		h.numbers[key] = n
	}
	h.last, h.lastNum = key, n
	return n, nil
}

// forget makes number note the histories of an index again. Their numbers will not be lower than before, because
// documents with those may already be in the new index.
func (h *histories) forget(index string) {
	if len(h.lost) >= maxIndices {
		clear(h.lost)
	}
	for key, n := range h.numbers {
		if key.index == index {
			h.lost[key] = n
			delete(h.numbers, key)
		}
	}

	h.last = historyKey{}
	h.t.latestHistories.Clear()
}

// noteHistory returns the number of a history, and notes it in the index if it is new or below least. It is safe for
// concurrent use.
func (t *task) noteHistory(ctx context.Context, key historyKey, least int64) (int64, error) {
	n := least
	err := t.settleNotes(ctx, key.index, func(current cluster.Mappings) mapping.Mapping {
		noted := current.Histories()
		t.checkNameClash(key, noted)
		t.rememberTopics(key, noted)

		known := noted[key.topic]
		if number, isKnown := known[key.history]; isKnown && number >= least {
			n = number
			return nil
		}

		n = max(least, notes.NumberOfNew(key.history, known))
		t.checkRecreated(key, known)
		if n > 0 && n >= notes.NextHistory(known) {
			t.log.Info("the topic was created again, or restored: its records count as newer than all before in the index",
				"topic", key.topic, "index", key.index, "history", key.history, "number", n)
		}
		noted.Set(key.topic, key.history, n)
		return notes.With(current.Newest, notes.KindHistories, noted)
	})

	switch {
	case cluster.HasStatus(err, http.StatusNotFound): // nothing is in the index yet
	case cluster.IsRefusal(err): // what is known of the histories still counts for this task
		t.log.Warn("the history of the topic can't be noted in the index. If the topic is ever deleted and created again, "+
			"delete the index, too: otherwise its new records may be taken for old ones",
			"topic", key.topic, "index", key.index, "error", err.Error())
	default:
		return n, err
	}
	return n, nil
}

// checkRecreated warns if an index has documents from a topic that was deleted, and none yet from the one in its place.
// If the topic was only restored, it warns where ids don't come from keys.
func (t *task) checkRecreated(key historyKey, known map[string]int64) {
	isSameTopic := func(history string) bool { return connectapi.IsSameTopic(history, key.history) }
	if len(known) == 0 || t.set.ReloadID != "" {
		return
	}

	if slices.ContainsFunc(slices.Collect(maps.Keys(known)), isSameTopic) {
		if t.set.KeyIgnore || t.set.topicsWithoutKey[key.topic] || t.set.generatesIDs {
			t.warn(codeTopicRestored, subjectOf(key.index, key.topic), "topic %s was restored from a backup. What its source has "+
				"sent again since is twice in index %s, because ids do not come from keys. To have it once, rebuild the index",
				key.topic, servedNameOf(key.index))
		}
		return
	}

	t.warn(table.CodeTopicRecreated, subjectOf(key.index, key.topic), "topic %s was deleted and created again. If the sink had "+
		"not read all of it, index %s lacks those changes: rebuild it from a snapshot", key.topic, servedNameOf(key.index))
}

// checkNameClash warns if two topics share an index by accident, such as Orders and _orders.
func (t *task) checkNameClash(key historyKey, noted notes.Histories) {
	for other := range noted {
		if other != key.topic && indexNameOf(other) == indexNameOf(key.topic) && !t.set.KeyIgnore {
			t.warn(codeIndexShared, subjectOf(key.index, ""), "topics %s and %s both go to index %s, so their records with the "+
				"same key replace each other. Give one of them another index with topic.index.map, and rebuild both",
				min(other, key.topic), max(other, key.topic), servedNameOf(key.index))
		}
	}
}

// checkConflict returns an error if the document that is there belongs to a later history than the index notes for the
// record's topic. That happens when the notes were lost, as with a mapping that was made anew. The task has to start again.
func (t *task) checkConflict(ctx context.Context, it *item, r *cluster.ItemReply) error {
	there := r.CurrentVersion() >> historyShift
	if it.Origin.History == "" || !t.set.versionsByOffset() || there <= it.Value.history {
		return nil // a record that came again
	}

	// So is one of an earlier history, if the index knows the later one.
	key := historyKey{it.Table, it.Origin.Topic, it.Origin.History}
	byTopic := historyKey{index: it.Table, topic: it.Origin.Topic}
	latest, known := t.latestHistories.Load(byTopic)
	if !known || latest.(int64) < there {
		var err error
		if latest, err = t.latestHistory(ctx, key); err != nil {
			return err
		}
		t.latestHistories.Store(byTopic, latest)
	}
	if there <= latest.(int64) {
		return nil
	}
	if _, err := t.noteHistory(ctx, key, there+1); err != nil {
		return err
	}
	return fmt.Errorf("index %s holds documents of a later history of topic %s than its mapping notes (_meta.penstock.histories): "+
		"the note was fixed, and the task has to start again", it.Table, it.Origin.Topic)
}

// latestHistory returns the highest number that an index notes for a topic; -1 if it notes none.
func (t *task) latestHistory(ctx context.Context, key historyKey) (int64, error) {
	current, err := t.admin.ReadMapping(ctx, key.index)
	if cluster.HasStatus(err, http.StatusNotFound) || cluster.HasStatus(err, http.StatusForbidden) {
		return -1, nil
	}
	if err != nil {
		return -1, err
	}
	return notes.NextHistory(current.Histories()[key.topic]) - 1, nil
}

// historyOf returns the number of the record's history in the index, if the document's id or version depends on it. An index
// notes the history in any case, because a reload has to know whether its topic still has all records.
func (t *task) historyOf(ctx context.Context, r *connectapi.Record, a *action) (int64, error) {
	isVersionOffset := a.versionType != "" && t.set.versionsByOffset()
	isIDOffset := a.id != "" && t.set.ignoresKey(r)
	isNeeded := isVersionOffset || isIDOffset
	if !isNeeded && t.set.writeOp == cluster.OpCreate { // a data stream is never reloaded
		return 0, nil
	}

	number, err := t.histories.number(ctx, a.index, r.Original.Topic, r.Original.History)
	if !isNeeded {
		return 0, err
	}
	return number, err
}
