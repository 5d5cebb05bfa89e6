package elasticsearch

import (
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/elastic/go-elasticsearch/v8/esapi"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/backoff"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/mapping"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/notes"
	"github.com/penstockio/penstock/internal/javaregexp"
)

// recallWarnings warns of the losses and changes of keys that earlier tasks have noted, since no record may come for a
// long time. If the configuration does not tell the indices, it looks for the connector's name in the notes of all.
// Then it withdraws the warnings that a rebuild of an earlier release has fixed.
func (t *task) recallWarnings() {
	request := esapi.IndicesGetMappingRequest{
		IgnoreUnavailable: esapi.BoolPtr(true),
	}
	for _, note := range []string{notes.KindKeys, notes.KindLoss, notes.KindMended, notes.KindHistories} {
		request.FilterPath = append(request.FilterPath, "**._meta.penstock."+note)
	}
	const maxNamed = 10 // their names must fit into a URL
	known := t.set.knownIndices()
	request.Index = []string{"*"}
	if len(known) > 0 && len(known) <= maxNamed {
		request.Index = nil
		for _, index := range known {
			request.Index = append(request.Index, url.PathEscape(index))
		}
	}

	var byIndex map[string]cluster.Index
	err := t.quietAdmin.Call(t.ctx, "reading the notes of indices", func() esapi.Request { return request }, &byIndex)
	if err != nil && t.ctx.Err() == nil {
		t.log.Info("an earlier loss of an index or change of key fields is only shown after the next record", "error", err.Error())
	}

	var mended []string
	reads := t.set.topicMatcher()
	isOwn := func(connector string) bool { return connector != "" && connector == t.set.sinkName() }
	for index, definition := range byIndex {
		// A connector of other workers may have the same name.
		topics := slices.Collect(maps.Keys(notes.HistoriesIn(definition.Mappings)))
		if len(topics) > 0 && !slices.Contains(known, servedNameOf(index)) && !slices.ContainsFunc(topics, reads) {
			continue
		}

		if note := notes.Get[notes.Mended](definition.Mappings, notes.KindMended); isOwn(note.Connector) && len(note.Warnings) > 0 {
			mended = append(mended, index)
			for _, beginning := range note.Warnings {
				t.Status.Resolve(connectapi.Resolution{MessagePrefix: beginning})
			}
		}
		if l := notes.LossIn(definition.Mappings); l != nil && isOwn(l.Connector) {
			t.warnOfLoss(l)
		}
		for topic, note := range notes.Get[map[string]notes.Key](definition.Mappings, notes.KindKeys) {
			if isOwn(note.Connector) {
				t.warnOfKeyChange(indexTopic{index, topic}, note)
			}
		}
	}
	t.dropMendedNotes(mended)
}

// topicMatcher returns a function that reports whether the connector reads a topic. It is true if that can't be told.
func (s *settings) topicMatcher() func(topic string) bool {
	if listed := s.topics(); len(listed) > 0 {
		return func(topic string) bool { return slices.Contains(listed, topic) }
	}

	pattern, err := javaregexp.Compile(strings.TrimSpace(s.Raw["topics.regex"]))
	return func(topic string) bool {
		if err != nil || pattern.String() == "" {
			return true
		}
		isMatch, err := pattern.Matches(topic)
		return isMatch || err != nil
	}
}

// mendedTime is how long a task gives the worker to see that warnings are withdrawn. That looks once a second.
const mendedTime = 5 * time.Second

// dropMendedNotes removes the notes that a task has passed on, so that later warnings with the same texts stay.
func (t *task) dropMendedNotes(indices []string) {
	if len(indices) == 0 || backoff.Sleep(t.ctx, t.mendedTime) != nil {
		return
	}

	for _, index := range indices {
		t.writeMu.Lock() // for other notes in the same mapping
		err := t.changeNotes(t.ctx, index, func(current cluster.Mappings) mapping.Mapping {
			return notes.With(current.Newest, notes.KindMended, nil)
		})
		t.writeMu.Unlock()

		if err != nil && t.ctx.Err() == nil {
			t.log.Warn("the note of a rebuild can't be removed, so a restart may remove warnings about the index from the status",
				"index", index, "error", err.Error())
		}
	}
}
