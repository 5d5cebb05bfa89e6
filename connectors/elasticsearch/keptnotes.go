package elasticsearch

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"sync"
	"time"
)

// When a document has a field that is not mapped yet, its shard sends an update of the mapping that has a copy of _meta. If
// a note is written while that update is on its way, Elasticsearch puts the older _meta back. So does another task that has
// read _meta a moment before. Reading the note back at once does not show either. So a task remembers for a while what it
// has noted and what was there before, and writes the note again if it finds the older one.

// keepNotesTime is how long a note is looked after. Elasticsearch gives an update of a mapping 30 seconds by default.
const keepNotesTime = time.Minute

// noteID names a note. The topic is empty for the kinds of which an index has only one.
type noteID struct{ kind, topic string }

// keptNote is a note that the task has written. Its values are JSON.
type keptNote struct {
	value      string
	superseded []string // "" stands for no note
	at         time.Time
}

// keptNotes are the notes that a task has lately written. It is safe for concurrent use.
type keptNotes struct {
	mu      sync.Mutex
	byIndex map[string]map[noteID]keptNote
}

// notesIn returns the notes in the _meta of a mapping as JSON, in which members are sorted.
func notesIn(m mapping) map[noteID]string {
	meta, _ := m["_meta"].(map[string]any)
	var own map[string]any
	_ = json.NewDecoder(jsonBody(ownMeta(meta))).Decode(&own) // it is an object or null

	notes := map[noteID]string{}
	add := func(id noteID, value any) {
		encoded, _ := json.Marshal(value) // it came from JSON
		notes[id] = string(encoded)
	}
	for kind, value := range own {
		if kind != "histories" && kind != keysNote && kind != columnsNote {
			add(noteID{kind: kind}, value)
			continue
		}

		byTopic, _ := value.(map[string]any)
		for topic, value := range byTopic {
			add(noteID{kind, topic}, value)
		}
	}
	return notes
}

// remember keeps the notes that differ between two mappings of an index.
func (k *keptNotes) remember(index string, before, after mapping) {
	k.mu.Lock()
	defer k.mu.Unlock()

	earlier := notesIn(before)
	for id, value := range notesIn(after) {
		if value == earlier[id] {
			continue
		}
		if k.byIndex[index] == nil {
			makeRoom(k.byIndex, maxIndices)
			k.byIndex[index] = map[noteID]keptNote{}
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

// restored returns the _meta of a mapping with the kept notes in place of those that they had superseded, or nil if it has none
// of those.
func (k *keptNotes) restored(index string, m mapping) (restored map[string]any) {
	k.mu.Lock()
	defer k.mu.Unlock()

	meta, _ := m["_meta"].(map[string]any)
	present := notesIn(m)
	for id, note := range k.byIndex[index] {
		if present[id] == note.value || !slices.Contains(note.superseded, present[id]) {
			continue
		}

		var value any = json.RawMessage(note.value)
		if id.topic != "" {
			byTopic := map[string]any{}
			others, _ := ownMeta(meta)[id.kind].(map[string]any)
			maps.Copy(byTopic, others)
			byTopic[id.topic] = value
			value = byTopic
		}
		meta = withNote(meta, id.kind, value)
		restored = meta
	}
	return restored
}

func (k *keptNotes) indices() []string {
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.Sorted(maps.Keys(k.byIndex))
}

// forget drops the notes of an index that were written before a time.
func (k *keptNotes) forget(index string, before time.Time) {
	k.mu.Lock()
	defer k.mu.Unlock()

	maps.DeleteFunc(k.byIndex[index], func(_ noteID, note keptNote) bool { return !note.at.After(before) })
	if len(k.byIndex[index]) == 0 {
		delete(k.byIndex, index)
	}
}

// restoreNotes writes the notes of an index again that were undone. After an error, the next call tries again.
func (t *task) restoreNotes(ctx context.Context, index string) {
	ctx, cancel := context.WithTimeout(ctx, identifyTimeout)
	defer cancel()

	start := time.Now()
	current, err := t.quietAdmin.readMapping(ctx, index)
	if err == nil && t.keptNotes.restored(index, current.newest) != nil {
		err = t.putRestoredNotes(ctx, index)
	}
	if err == nil || ctx.Err() == nil { // a refusal stays
		t.keptNotes.forget(index, start.Add(-keepNotesTime))
	}
}

func (t *task) putRestoredNotes(ctx context.Context, index string) error {
	t.writeMu.Lock() // for other notes in the same mapping
	defer t.writeMu.Unlock()

	// An index that was replaced lacks the notes too. Then this forgets them.
	t.indices.recheck(ctx, index, t.indices.stateOf(index))

	current, err := t.quietAdmin.readMapping(ctx, index)
	meta := t.keptNotes.restored(index, current.newest)
	if err != nil || meta == nil {
		return err
	}
	return t.quietAdmin.putMapping(ctx, index, current, mapping{"_meta": meta})
}

// restoreAllNotes is for a task that is about to stop. It takes little time even if the server is away.
func (t *task) restoreAllNotes(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, identifyTimeout)
	defer cancel()

	for _, index := range t.keptNotes.indices() {
		if ctx.Err() == nil {
			t.restoreNotes(ctx, index)
		}
	}
}
