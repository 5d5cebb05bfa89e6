package notes

import (
	"encoding/json"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/penstockio/penstock/connectors/elasticsearch/internal/mapping"
)

// When a document has a field that is not mapped yet, its shard sends an update of the mapping that has a copy of _meta. If
// a note is written while that update is on its way, Elasticsearch puts the older _meta back. So does another task that has
// read _meta a moment before. Reading the note back at once does not show either. So a task remembers for a while what it
// has noted and what was there before, and writes the note again if it finds the older one.

// KeepTime is how long a note is looked after. Elasticsearch gives an update of a mapping 30 seconds by default.
const KeepTime = time.Minute

// ID names a note. The topic is empty for the kinds of which an index has only one.
type ID struct{ Kind, Topic string }

// keptNote is a note that the task has written. Its values are JSON.
type keptNote struct {
	value      string
	superseded []string // "" stands for no note
	at         time.Time
}

// Kept are the notes that a task has lately written. The zero value is ready, and safe for concurrent use.
type Kept struct {
	mu      sync.Mutex
	byIndex map[string]map[ID]keptNote
}

// All returns the notes in the _meta of a mapping as JSON, in which members are sorted.
func All(m mapping.Mapping) map[ID]string {
	notes := map[ID]string{}
	add := func(id ID, value any) {
		encoded, _ := json.Marshal(value) // it came from JSON
		notes[id] = string(encoded)
	}
	for kind := range own(m) {
		value := Get[any](m, kind)
		if kind != KindHistories && kind != KindKeys && kind != KindColumns {
			add(ID{Kind: kind}, value)
			continue
		}

		byTopic, _ := value.(map[string]any)
		for topic, value := range byTopic {
			add(ID{kind, topic}, value)
		}
	}
	return notes
}

// Remember keeps the notes that differ between two mappings of an index.
func (k *Kept) Remember(index string, before, after mapping.Mapping) {
	k.mu.Lock()
	defer k.mu.Unlock()

	earlier := All(before)
	for id, value := range All(after) {
		if value == earlier[id] {
			continue
		}
		if k.byIndex[index] == nil {
			k.addIndex(index)
		}

		const maxSuperseded = 100
		note := k.byIndex[index][id]
		superseded := append(note.superseded[max(0, len(note.superseded)-maxSuperseded):], earlier[id])
		if value != note.value { // otherwise it was only restored, and two tasks must not restore theirs in turn for ever
			note.at = time.Now()
		}
		k.byIndex[index][id] = keptNote{value, superseded, note.at}
	}
}

func (k *Kept) addIndex(index string) {
	const maxIndices = 20_000
	if k.byIndex == nil || len(k.byIndex) >= maxIndices {
		k.byIndex = map[string]map[ID]keptNote{}
	}
	k.byIndex[index] = map[ID]keptNote{}
}

// Restored returns a mapping with the kept notes in place of those that they had superseded, or nil if it has none of those.
func (k *Kept) Restored(index string, m mapping.Mapping) (restored mapping.Mapping) {
	k.mu.Lock()
	defer k.mu.Unlock()

	present := All(m)
	for id, note := range k.byIndex[index] {
		switch {
		case present[id] == note.value || !slices.Contains(note.superseded, present[id]):
			continue
		case id.Topic == "":
			m = With(m, id.Kind, json.RawMessage(note.value))
		default:
			m = WithTopic(m, id.Kind, id.Topic, json.RawMessage(note.value))
		}
		restored = m
	}
	return restored
}

// Indices returns the indices that have kept notes.
func (k *Kept) Indices() []string {
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.Sorted(maps.Keys(k.byIndex))
}

// Forget drops the notes of an index that were written before a time.
func (k *Kept) Forget(index string, before time.Time) {
	k.mu.Lock()
	defer k.mu.Unlock()

	maps.DeleteFunc(k.byIndex[index], func(_ ID, note keptNote) bool { return !note.at.After(before) })
	if len(k.byIndex[index]) == 0 {
		delete(k.byIndex, index)
	}
}
