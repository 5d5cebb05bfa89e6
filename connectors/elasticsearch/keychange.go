package elasticsearch

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
)

// When a table gets another primary key, or a column of it another type, its rows get other ids, and nothing replaces or deletes
// the documents with the old ones. To notice that, the mapping of an index notes under _meta from which
// fields the ids of each topic were made:
//
//	{"penstock": {"keys": {"orders": {"connector": "search", "fields": [[{"name": "id", "form": "number"}], …]}}}}
//
// Tasks warn for as long as a topic has lists of fields that make different ids. The new index of a reload begins without any.

const (
	keysNote = "keys"

	// maxKeyLists bounds the lists of a topic. Keys without a schema may have any number of forms.
	maxKeyLists = 5
)

// keyNote is what an index notes about the keys of a topic.
type keyNote struct {
	Connector string      `json:"connector"`
	Fields    [][]idField `json:"fields"` // in the order in which they came
}

// keyNotesIn returns the notes in the _meta of a mapping, by topic.
func keyNotesIn(m mapping) map[string]keyNote {
	meta, _ := m["_meta"].(map[string]any)

	var notes map[string]keyNote
	if err := json.NewDecoder(jsonBody(ownMeta(meta)[keysNote])).Decode(&notes); err != nil || notes == nil {
		return map[string]keyNote{} // notes that somebody has spoiled are written anew
	}
	return notes
}

// covers reports whether a list of fields needs no further note.
func (n keyNote) covers(fields []idField) bool {
	isSame := func(noted []idField) bool { return slices.Equal(noted, fields) }
	return len(n.Fields) >= maxKeyLists || slices.ContainsFunc(n.Fields, isSame)
}

// hasOtherIDs reports whether any list of fields gives rows other ids than an earlier one.
func (n keyNote) hasOtherIDs() bool {
	for i, later := range n.Fields {
		for _, earlier := range n.Fields[:i] {
			if !slices.EqualFunc(earlier, later, keepsID) {
				return true
			}
		}
	}
	return false
}

// keepsID reports whether a field has the same text after a change. The number 7 becomes the string 7, but the string 007 becomes
// the number 7 too.
func keepsID(before, after idField) bool {
	return isSameField(before, after) && (before.Form == after.Form || before.Form == formNumber && after.Form == formString)
}

// isSameField reports whether two fields may be the same column. A transform may have taken it out of its key.
func isSameField(a, b idField) bool { return a.Name == b.Name || a.Name == "" || b.Name == "" }

// String returns the lists of fields for users. It names the forms of those fields that have had several.
func (n keyNote) String() string {
	all := slices.Concat(n.Fields...)

	var lists []string
	for _, fields := range n.Fields {
		var names []string
		for _, field := range fields {
			name := cmp.Or(field.Name, "the key")
			if slices.ContainsFunc(all, func(other idField) bool { return isSameField(field, other) && other.Form != field.Form }) {
				name += " as " + field.Form
			}
			names = append(names, name)
		}
		lists = append(lists, "("+strings.Join(names, ", ")+")")
	}
	return strings.Join(lists, " to ")
}

type indexTopic struct{ index, topic string }

func (k indexTopic) warningSubject() string {
	return "keys of " + k.topic + " in " + servedNameOf(k.index)
}

// servedNameOf returns the name under which users know an index that may come from any reload.
func servedNameOf(index string) string {
	served, _, _ := strings.Cut(index, reloadInfix)
	return served
}

// keyChanges notices when ids are made from other fields than before. It is for one goroutine.
type keyChanges struct {
	t     *task
	notes map[indexTopic]keyNote
}

// check notes the fields of a record's id if they are new, and warns if the index has had others. An error ends the task.
func (c *keyChanges) check(ctx context.Context, key indexTopic, fields []idField) error {
	if len(fields) == 0 || c.t.set.writeOp == opCreate || c.notes[key].covers(fields) {
		return nil
	}

	note, err := c.note(ctx, key, slices.Clone(fields))
	var refused *statusError
	if errors.As(err, &refused) && refused.status < http.StatusInternalServerError {
		c.t.log.Warn("the fields of the key can't be noted in the index, so a restart of the task hides a change of them",
			"topic", key.topic, "index", key.index, "error", err.Error())
	} else if err != nil {
		return err
	}

	makeRoom(c.notes, maxIndices)
	c.notes[key] = note
	c.t.warnOfKeyChange(key, note)
	return nil
}

// note adds a list of fields to the note in an index. It returns the note with that list, even after an error.
// Another task may replace _meta at the same time, so the note is read again until it is there.
func (c *keyChanges) note(ctx context.Context, key indexTopic, fields []idField) (keyNote, error) {
	note := keyNote{Connector: c.t.set.sinkName(), Fields: append(slices.Clone(c.notes[key].Fields), fields)}
	for range historyAttempts {
		current, err := c.t.admin.readMapping(ctx, key.index)
		if err != nil {
			return note, err
		}

		notes := keyNotesIn(current.newest)
		noted := notes[key.topic]
		if noted.covers(fields) {
			if len(noted.Fields) >= len(note.Fields) {
				note = noted
			}
			return note, nil
		}
		for _, list := range note.Fields {
			if !noted.covers(list) {
				noted.Fields = append(noted.Fields, list)
			}
		}
		note.Fields = noted.Fields
		notes[key.topic] = note

		meta, _ := current.newest["_meta"].(map[string]any)
		if err := c.t.admin.putMapping(ctx, key.index, current, mapping{"_meta": withNote(meta, keysNote, notes)}); err != nil {
			return note, err
		}
	}
	return note, nil
}

// forget drops what is known of an index that was deleted or replaced.
func (c *keyChanges) forget(index string) {
	maps.DeleteFunc(c.notes, func(key indexTopic, _ keyNote) bool {
		if key.index == index {
			c.t.warnings.remove(key.warningSubject())
		}
		return key.index == index
	})
}

// warnOfKeyChange warns if a note says that ids have changed. It is safe for concurrent use.
func (t *task) warnOfKeyChange(key indexTopic, note keyNote) {
	if !note.hasOtherIDs() {
		return
	}

	text := fmt.Sprintf("the key fields of topic %s have changed from %s, so index %s may hold rows twice, and keep "+
		"deleted ones, under their old ids. To rebuild it, run `%s`",
		key.topic, note, servedNameOf(key.index), t.set.snapshotReloadCommand())
	t.warnings.set(key.warningSubject(), text, "index", key.index, "topic", key.topic)
}
