package checks

import (
	"context"
	"maps"
	"slices"

	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/conditions"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/config"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/mapping"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/notes"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/taskenv"
)

// When a table gets another primary key, or a column of it another type, its rows get other ids, and nothing replaces or deletes
// the documents with the old ones. To notice that, the mapping of an index notes under _meta from which
// fields the ids of each topic were made.
//
// Tasks warn for as long as a topic has lists of fields that make different ids. The new index of a reload begins without any.

// KeyChanges notices when ids are made from other fields than before. It is for one goroutine.
type KeyChanges struct {
	env   *taskenv.Env
	notes map[indexTopic]notes.Key

	// Most records have the index and the fields of the one before.
	last       indexTopic
	lastFields []notes.IDField
}

type indexTopic struct{ index, topic string }

// NewKeyChanges returns the check for a task that has had no record yet.
func NewKeyChanges(env *taskenv.Env) *KeyChanges {
	return &KeyChanges{env: env, notes: map[indexTopic]notes.Key{}}
}

// Check notes the fields of a record's id if they are new, and warns if the index has had others. An error ends the task.
func (c *KeyChanges) Check(ctx context.Context, index, topic string, fields []notes.IDField) error {
	key := indexTopic{index, topic}
	if len(fields) == 0 || c.env.Set.WriteOp == cluster.OpCreate || key == c.last && slices.Equal(fields, c.lastFields) {
		return nil
	}
	if c.notes[key].Covers(fields) {
		c.last, c.lastFields = key, append(c.lastFields[:0], fields...)
		return nil
	}

	note, err := c.note(ctx, key, slices.Clone(fields))
	if cluster.IsRefusal(err) {
		c.env.Log.Warn("the fields of the key can't be noted in the index, so a restart of the task hides a change of them",
			"topic", key.topic, "index", key.index, "error", err.Error())
	} else if err != nil {
		return err
	}

	taskenv.MakeRoom(c.notes, taskenv.MaxIndices)
	c.notes[key] = note
	WarnOfKeyChange(c.env, index, topic, note)
	return nil
}

// note adds a list of fields to the note in an index. It returns the note with that list, even after an error.
func (c *KeyChanges) note(ctx context.Context, key indexTopic, fields []notes.IDField) (notes.Key, error) {
	note := notes.Key{Connector: c.env.Set.SinkName(), Fields: append(slices.Clone(c.notes[key].Fields), fields)}
	err := c.env.SettleNotes(ctx, key.index, func(current cluster.Mappings) mapping.Mapping {
		noted := notes.Get[map[string]notes.Key](current.Newest, notes.KindKeys)[key.topic]
		if noted.Covers(fields) {
			if len(noted.Fields) >= len(note.Fields) {
				note = noted
			}
			return nil
		}

		for _, list := range note.Fields {
			if !noted.Covers(list) {
				noted.Fields = append(noted.Fields, list)
			}
		}
		note.Fields = noted.Fields
		return notes.WithTopic(current.Newest, notes.KindKeys, key.topic, note)
	})
	return note, err
}

// Forget drops what is known of an index that was deleted or replaced.
func (c *KeyChanges) Forget(index string) {
	maps.DeleteFunc(c.notes, func(key indexTopic, _ notes.Key) bool { return key.index == index })
	c.last = indexTopic{}
	c.env.Status.Clear(conditions.KeyChanged, conditions.SubjectOf(index, ""))
}

// WarnOfKeyChange warns if a note says that ids have changed. It is safe for concurrent use.
func WarnOfKeyChange(env *taskenv.Env, index, topic string, note notes.Key) {
	if note.HasOtherIDs() {
		env.Warn(conditions.KeyChanged, conditions.SubjectOf(index, topic),
			"the key fields of topic %s have changed from %s, so index %s may hold rows twice, and keep deleted ones, "+
				"under their old ids. Rebuild it from a snapshot", topic, note, config.ServedNameOf(index))
	}
}
