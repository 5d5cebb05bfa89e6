package elasticsearch

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/mapping"
)

// Some keys list topics, indices and fields by their names. An entry with a wrong name does nothing, so validation warns
// of it if the configuration alone tells, and otherwise a task does.

const indexMapKey = "topic.index.map"

// namingEntry is an entry of field.types, topic.index.map, topic.key.ignore or topic.schema.ignore.
type namingEntry struct {
	key, text string
	target    string // a topic, in field.types also an index; empty for all
	path      string // of the field; empty outside of field.types
}

func (e namingEntry) subject() connectapi.Subject {
	return connectapi.Subject{Setting: e.key, Topic: e.target, Column: e.path}
}

func (s *settings) namingEntries() []namingEntry {
	var entries []namingEntry
	for _, topic := range s.TopicKeyIgnore {
		entries = append(entries, namingEntry{key: "topic.key.ignore", text: topic, target: topic})
	}
	for _, topic := range s.TopicSchemaIgnore {
		entries = append(entries, namingEntry{key: "topic.schema.ignore", text: topic, target: topic})
	}
	for topic, index := range s.indexByTopic {
		entries = append(entries, namingEntry{key: indexMapKey, text: topic + ":" + index, target: topic})
	}
	for field, name := range s.chosenTypes {
		entries = append(entries, namingEntry{
			key:    fieldTypesKey,
			text:   strings.TrimPrefix(field.Index+":"+field.Path+":"+name, ":"),
			target: field.Index,
			path:   field.Path,
		})
	}

	slices.SortFunc(entries, func(a, b namingEntry) int { return strings.Compare(a.key+a.text, b.key+b.text) })
	return entries
}

// warnOfUnknownNames warns of entries for topics and indices that the connector does not have.
func (s *settings) warnOfUnknownNames() []connectapi.Finding {
	// A reload may read only some of the topics.
	if len(s.topics()) == 0 || s.shape.MayRename() || s.ReloadID != "" {
		return nil
	}

	var findings []connectapi.Finding
	for _, entry := range s.namingEntries() {
		names, kind := s.topics(), "topics"
		if entry.key == fieldTypesKey {
			names, kind = append(names, s.knownIndices()...), "topics or indices"
		}
		if entry.target != "" && !slices.Contains(names, entry.target) {
			text := fmt.Sprintf("the entry %s has no effect: %s is none of the connector's %s", entry.text, entry.target, kind)
			findings = append(findings, connectapi.Finding{Key: entry.key, Warnings: []string{text}})
		}
	}
	return findings
}

const (
	// unmatchedLogDelay is how long after its first document a task logs the entries that it can't be sure about.
	unmatchedLogDelay = time.Minute

	// maxUnmatchedShown leaves room in the status for other conditions. Further entries are only logged.
	maxUnmatchedShown = 5
)

// unmatchedEntries follows which entries have matched no record of a task yet. It is for one goroutine.
type unmatchedEntries struct {
	t       *task
	entries map[namingEntry]bool // whether it was logged

	topics      map[string]bool // those that the configuration lists, and whether they have had a document
	seenTargets map[string]bool // the topics and indices in field.types that have had a document
	firstAt     time.Time       // of the first document
}

func newUnmatchedEntries(t *task) *unmatchedEntries {
	u := &unmatchedEntries{t: t, entries: map[namingEntry]bool{}, topics: map[string]bool{}, seenTargets: map[string]bool{}}
	if t.set.ReloadID != "" {
		return u // it may read only some of the topics
	}

	for _, entry := range t.set.namingEntries() {
		u.entries[entry] = false
	}
	for _, topic := range t.set.topics() {
		u.topics[topic] = false
	}
	return u
}

// noteRecord notes the topic of a record that has a document.
func (u *unmatchedEntries) noteRecord(r *connectapi.Record) {
	if len(u.entries) == 0 {
		return
	}

	if u.firstAt.IsZero() {
		u.firstAt = time.Now()
	}
	if hasDocuments, isListed := u.topics[r.Original.Topic]; isListed && !hasDocuments {
		u.topics[r.Original.Topic] = true
	}

	for entry := range u.entries {
		isOriginal := entry.target == r.Original.Topic && entry.key != indexMapKey // which goes by the name after the transforms
		if entry.path == "" && (entry.target == r.Topic || isOriginal) {
			u.match(entry)
		}
	}
}

// noteFields notes the fields that the documents of a topic have in an index.
func (u *unmatchedEntries) noteFields(index, topic string, properties map[string]any) {
	for entry := range u.entries {
		isForThem := entry.target == "" || entry.target == index || entry.target == topic
		switch {
		case entry.path == "" || !isForThem:
		case mapping.FindField(properties, entry.path) != nil:
			u.match(entry)
		case entry.target != "":
			u.seenTargets[entry.target] = true
		}
	}
}

func (u *unmatchedEntries) match(entry namingEntry) {
	delete(u.entries, entry)
	u.t.Status.Clear(codeSettingUnused, entry.subject())
}

// warn shows an entry in the status if the task has had documents of the entry's topic or index, or of all topics.
// Otherwise the entry may be for a topic that is idle or that another task reads, and is only logged once.
func (u *unmatchedEntries) warn() {
	if len(u.entries) == 0 || u.firstAt.IsZero() {
		return
	}
	hasSeenAll := len(u.topics) > 0 && !slices.Contains(slices.Collect(maps.Values(u.topics)), false)

	shown := 0
	for _, entry := range u.t.set.namingEntries() {
		isLogged, isUnmatched := u.entries[entry]
		if !isUnmatched {
			continue
		}

		text := fmt.Sprintf("the entry %s of %s has matched no record of this task so far: check its names", entry.text, entry.key)
		isLikelyWrong := hasSeenAll || entry.path != "" && u.seenTargets[entry.target]
		switch {
		case isLikelyWrong && shown < maxUnmatchedShown:
			shown++
			u.t.warn(codeSettingUnused, entry.subject(), "%s", text)
		case !isLogged && (isLikelyWrong || time.Since(u.firstAt) >= unmatchedLogDelay):
			u.entries[entry] = true
			u.t.log.Warn(text)
		}
	}
}
