package notes

import (
	"encoding/json"
	"time"

	"github.com/penstockio/penstock/connectors/elasticsearch/internal/mapping"
)

// The kinds of notes.
const (
	KindHistories = "histories"
	KindKeys      = "keys"
	KindColumns   = "columns"
	KindLoss      = "loss"
	KindIdentity  = "identity"
	KindSnapshot  = "from_snapshot" // the index was rebuilt from a snapshot of its source
	KindMended    = "mended"
)

// own returns the notes of a mapping by their kind. The result may be nil.
func own(m mapping.Mapping) map[string]any {
	meta, _ := m["_meta"].(map[string]any)
	notes, _ := meta["penstock"].(map[string]any)
	return notes
}

// Get returns a note of a mapping, or the zero value.
func Get[T any](m mapping.Mapping, kind string) T {
	var note, none T
	encoded, _ := json.Marshal(own(m)[kind]) // it came from JSON, or from With
	if json.Unmarshal(encoded, &note) != nil {
		return none
	}
	return note
}

// With returns a copy of a mapping in which a note is replaced. If it is nil, it is removed.
func With(m mapping.Mapping, kind string, note any) mapping.Mapping {
	meta, _ := m["_meta"].(map[string]any)
	return with(m, "_meta", with(meta, "penstock", with(own(m), kind, note)))
}

// WithTopic is like [With], for the kinds that have a note for each topic.
func WithTopic(m mapping.Mapping, kind, topic string, note any) mapping.Mapping {
	byTopic, _ := own(m)[kind].(map[string]any)
	return With(m, kind, with(byTopic, topic, note))
}

func with(object map[string]any, name string, value any) map[string]any {
	changed := map[string]any{name: value}
	for other, value := range object {
		if other != name {
			changed[other] = value
		}
	}
	if value == nil {
		delete(changed, name)
	}
	return changed
}

// LossIn returns the loss that a mapping notes, or nil.
func LossIn(m mapping.Mapping) *Loss { return Get[*Loss](m, KindLoss) }

// Mended is what a rebuild of an earlier release has left in its new index: the beginnings of the stored warnings whose
// cause it has removed.
type Mended struct {
	Connector string   `json:"connector"`
	Warnings  []string `json:"warnings"`
}

// Loss says that an index lacks documents.
type Loss struct {
	Connector string    `json:"connector"`
	Index     string    `json:"index"` // as users know it
	What      string    `json:"what"`  // completes a sentence that begins with the index
	At        time.Time `json:"at"`    // when it was noticed
}

// Columns is what an index notes about the records of a topic.
type Columns struct {
	Names     []string `json:"names"`
	IsPartial bool     `json:"partial,omitempty"` // records without a schema leave out members on purpose

	Partition int32 `json:"partition"`
	Offset    int64 `json:"offset"`
	Millis    int64 `json:"time"`
}

// IsAfter reports whether the columns are those of a later record than the noted ones.
func (c Columns) IsAfter(noted Columns) bool {
	return noted.Names == nil || c.Millis > noted.Millis || c.Partition == noted.Partition && c.Offset > noted.Offset
}
