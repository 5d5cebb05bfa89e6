package elasticsearch

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// A document's external version is the offset of the record it came from, so that a record that comes again never replaces
// a newer one. Offsets begin anew when a topic is deleted and created again, or restored from a backup. Then every new
// record would look like an old one. So the histories of a topic (see connectapi.Origin) are numbered by their age (see
// numberOfNew), and the number stands above the offset in the version. The first is 0: versions are plain offsets, as
// those of Confluent's connector.
//
// The numbers stand where the documents are, in the index's mapping, under _meta:
//
//	{"penstock": {"histories": {"orders": {"lBeNzD5FSTKxFGcPuVVuGg": 0, "Zk3nQ0mUQUOu0X8y3bHT2w": 1}}}}

// historyShift is how many bits of a version are the offset's.
const historyShift = 44

// maxHistories bounds how many histories of a topic an index keeps.
const maxHistories = 100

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

// historyAttempts is how often a note is written again that another task overwrote.
const historyAttempts = 5

// noteHistory returns the number of a history, and notes it in the index if it is new or below least. It is safe for
// concurrent use: Elasticsearch replaces _meta as a whole, so the note is read again until it is there.
func (t *task) noteHistory(ctx context.Context, key historyKey, least int64) (int64, error) {
	var n int64
	for range historyAttempts {
		current, err := t.admin.readMapping(ctx, key.index)
		if hasStatus(err, http.StatusNotFound) {
			return least, nil // nothing is in the index yet
		}
		if err != nil {
			return least, t.tolerateRefusal(key, err)
		}
		meta, notes := historiesIn(current)
		t.checkNameClash(key, notes)
		t.rememberTopics(key, notes)

		noted, known := notes[key.topic][key.history]
		if known && noted >= least {
			return noted, nil
		}
		n = max(least, numberOfNew(key.history, notes[key.topic]))
		t.checkRecreated(key, notes[key.topic])

		err = t.admin.putMapping(ctx, key.index, current, mapping{"_meta": withHistory(meta, notes, key, n)})
		if err != nil {
			return n, t.tolerateRefusal(key, err)
		}
		if n > 0 && n == nextHistory(notes[key.topic])-1 {
			t.log.Info("the topic was created again, or restored: its records count as newer than all before in the index",
				"topic", key.topic, "index", key.index, "history", key.history, "number", n)
		}
	}
	return n, nil
}

func recreatedWarning(topic string) string {
	return "topic " + topic + " was deleted and created again"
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
			t.warnings.set("restored topic "+key.topic, fmt.Sprintf("%stopic %s was restored from a backup. What its source has "+
				"sent again since is twice in index %s, because ids do not come from keys. To have it once, run "+
				"penstock connector reload %s", connectapi.LastingPrefix, key.topic, servedNameOf(key.index), t.set.sinkName()))
		}
		return
	}

	t.warnings.set("new topic "+key.topic, fmt.Sprintf("%s%s. If the sink had not read all "+
		"of it, index %s lacks those changes: for the table of a database, run %s",
		connectapi.LastingPrefix, recreatedWarning(key.topic), servedNameOf(key.index), t.set.snapshotReloadCommand()))
}

// checkNameClash warns if two topics share an index by accident, such as Orders and _orders.
func (t *task) checkNameClash(key historyKey, notes notedHistories) {
	for other := range notes {
		if other != key.topic && indexNameOf(other) == indexNameOf(key.topic) && !t.set.KeyIgnore {
			t.warnings.set("case in "+key.index, fmt.Sprintf("topics %s and %s both go to index %s, so their records with the "+
				"same key replace each other. Give one of them another index with topic.index.map, and reload",
				min(other, key.topic), max(other, key.topic), servedNameOf(key.index)), "index", key.index)
		}
	}
}

// tolerateRefusal warns if the server refuses to read or note histories, and returns all other errors. What is known
// of the histories still counts for this task.
func (t *task) tolerateRefusal(key historyKey, err error) error {
	var refused *statusError
	if !errors.As(err, &refused) || refused.status >= http.StatusInternalServerError {
		return err
	}

	t.log.Warn("the history of the topic can't be noted in the index. If the topic is ever deleted and created again, "+
		"delete the index, too: otherwise its new records may be taken for old ones",
		"topic", key.topic, "index", key.index, "error", err.Error())
	return nil
}

// notedHistories are the numbers of histories, by topic.
type notedHistories map[string]map[string]int64

// historiesIn returns the _meta of a mapping and the notes in it. Those of the indices of an alias are put together.
func historiesIn(current indexMapping) (meta map[string]any, notes notedHistories) {
	meta, notes = map[string]any{}, notedHistories{}
	for _, index := range current.byIndex {
		indexMeta, _ := index["_meta"].(map[string]any)
		maps.Copy(meta, indexMeta)

		topics, _ := ownMeta(indexMeta)["histories"].(map[string]any)
		for topic, list := range topics {
			if notes[topic] == nil {
				notes[topic] = map[string]int64{}
			}
			numbers, _ := list.(map[string]any)
			for history, n := range numbers {
				text, _ := n.(json.Number)
				number, _ := text.Int64()
				notes[topic][history] = max(notes[topic][history], number)
			}
		}
	}
	return meta, notes
}

// numberOfNew returns the number for a history that an index meets for the first time.
//
// A restored topic still has the records of its earlier histories, and those may be read later: in another partition, or in a
// reload. So the first history that is met of such a topic leaves numbers free for them.
func numberOfNew(history string, known map[string]int64) int64 {
	const freeNumbers = 16

	next := nextHistory(known)
	above, isTopicKnown := next, false // the least number of a later history
	for other, n := range known {
		isTopicKnown = isTopicKnown || connectapi.IsSameTopic(history, other)
		if connectapi.IsEarlierHistory(history, other) {
			above = min(above, n)
		}
	}
	if isRestored := strings.Contains(history, "/"); isRestored && !isTopicKnown {
		return next + freeNumbers
	}

	below := int64(-1)
	for _, n := range known {
		if n < above {
			below = max(below, n)
		}
	}
	switch {
	case above-below < 2: // it is the latest, or no number is free
		return next
	case !strings.Contains(history, "/"): // it is the first
		return below + 1
	}
	return (below + above + 1) / 2
}

// nextHistory returns the number after those that are known.
func nextHistory(known map[string]int64) int64 {
	next := int64(0)
	for _, n := range known {
		next = max(next, n+1)
	}
	return next
}

// withHistory returns _meta with one more note. The oldest of a topic goes when there are too many.
func withHistory(meta map[string]any, notes notedHistories, key historyKey, n int64) map[string]any {
	of := notes[key.topic]
	if of == nil {
		of = map[string]int64{}
		notes[key.topic] = of
	}
	of[key.history] = n
	for len(of) > maxHistories {
		oldest := key.history
		for history, number := range of {
			if number < of[oldest] {
				oldest = history
			}
		}
		delete(of, oldest)
	}

	return withNote(meta, "histories", notes)
}

// ownMeta returns this connector's part of _meta, which may be nil.
func ownMeta(meta map[string]any) map[string]any {
	own, _ := meta["penstock"].(map[string]any)
	return own
}

// withNote returns a copy of _meta in which one kind of this connector's notes is replaced.
func withNote(meta map[string]any, kind string, notes any) map[string]any {
	out, own := map[string]any{}, map[string]any{}
	maps.Copy(out, meta)
	maps.Copy(own, ownMeta(meta))

	own[kind] = notes
	out["penstock"] = own
	return out
}

// currentVersion finds the version of the document that is there in the reason of a version conflict.
var currentVersion = regexp.MustCompile(`current version \[(\d+)\]`)

// checkConflict returns an error if the document that is there belongs to a later history than the index notes for the
// record's topic. That happens when the notes were lost, as with a mapping that was made anew. The task has to start again.
func (t *task) checkConflict(ctx context.Context, it *item, r *itemReply) error {
	if it.origin.History == "" || r.Error == nil || !t.set.versionsByOffset() {
		return nil
	}
	found := currentVersion.FindStringSubmatch(r.Error.Reason)
	if found == nil {
		return nil
	}
	version, err := strconv.ParseInt(found[1], 10, 64)
	there := version >> historyShift
	if err != nil || there <= it.history {
		return nil // a record that came again
	}

	// So is one of an earlier history, if the index knows the later one.
	key := historyKey{it.index, it.origin.Topic, it.origin.History}
	byTopic := historyKey{index: it.index, topic: it.origin.Topic}
	latest, known := t.latestHistories.Load(byTopic)
	if !known || latest.(int64) < there {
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
		"the note was mended, and the task has to start again", it.index, it.origin.Topic)
}

// latestHistory returns the highest number that an index notes for a topic; -1 if it notes none.
func (t *task) latestHistory(ctx context.Context, key historyKey) (int64, error) {
	current, err := t.admin.readMapping(ctx, key.index)
	if hasStatus(err, http.StatusNotFound) || hasStatus(err, http.StatusForbidden) {
		return -1, nil
	}
	if err != nil {
		return -1, err
	}

	_, notes := historiesIn(current)
	return nextHistory(notes[key.topic]) - 1, nil
}
