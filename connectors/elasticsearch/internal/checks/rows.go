package checks

import (
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/action"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/conditions"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/config"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/taskenv"
)

// deletedField is "true" in the row that ExtractNewRecordState makes of a delete in its rewrite modes.
const deletedField = "__deleted"

// Rows notices that the documents of a partition no longer match its rows one to one.
type Rows struct {
	env        *taskenv.Env
	transcoder *action.Transcoder
	rows       map[connectapi.TopicPartition]*rowWatch
}

// NewRows returns the check for the records that a transcoder gets.
func NewRows(env *taskenv.Env, transcoder *action.Transcoder) *Rows {
	return &Rows{env: env, transcoder: transcoder, rows: map[connectapi.TopicPartition]*rowWatch{}}
}

// Forget is called for a partition that the task no longer has.
func (c *Rows) Forget(tp connectapi.TopicPartition) { delete(c.rows, tp) }

// rowWatch is what is known of the records of one partition.
type rowWatch struct {
	hasWarnedOfKey bool

	isDeleteKnown bool   // it is known whether marked rows get their tombstones, or that no row is marked
	markedID      string // of the last record, if that was marked as deleted
}

// Check is called with the action of each record, while the transcoder still has it.
func (c *Rows) Check(change *table.Change, a *action.Action) {
	r, tp := change.Record, change.Partition()
	w := c.rows[tp]
	if w == nil {
		w = &rowWatch{isDeleteKnown: c.env.Set.OnNull != "delete" || c.env.Set.IgnoresKey(r)}
		c.rows[tp] = w
	}

	keys := &c.transcoder.Keys
	if !w.hasWarnedOfKey && len(keys.IDFields) < len(keys.Fields) {
		w.hasWarnedOfKey = true
		c.warnOfPartialKey(tp.Topic, a.Index)
	}
	if isSingleValue := len(keys.IDFields) == 1 && keys.IDFields[0].Name == ""; isSingleValue && !w.hasWarnedOfKey {
		w.hasWarnedOfKey = true
		c.warnOfIdleKeyFields(tp.Topic)
	}
	if !w.isDeleteKnown && w.missesTombstone(a, c.transcoder.Document) {
		c.env.Warn(table.CodeDeletesLost, conditions.SubjectOf(a.Index, tp.Topic),
			"index %s keeps the deleted rows of topic %s, since they come with %s=true and no tombstone. Set "+
				"delete.tombstone.handling.mode=tombstone in ExtractNewRecordState, and delete the documents that have this "+
				"mark", config.ServedNameOf(a.Index), tp.Topic, deletedField)
	}
}

// missesTombstone reports whether the record before was marked as deleted, and this one is not its tombstone.
func (w *rowWatch) missesTombstone(a *action.Action, document []byte) bool {
	if a.Op == cluster.OpDelete {
		w.isDeleteKnown = true
		return false
	}
	if w.markedID != "" && w.markedID != a.ID { // a source may send a record twice
		w.isDeleteKnown = true
		return true
	}

	mark := gjson.GetBytes(document, deletedField)
	w.isDeleteKnown, w.markedID = !mark.Exists(), ""
	if mark.Bool() {
		w.markedID = strings.Clone(a.ID)
	}
	return false
}

func (c *Rows) warnOfPartialKey(topic, index string) {
	var leftOut []string
	for _, field := range c.transcoder.Keys.Fields {
		if !slices.Contains(c.env.Set.KeyFields, field.Name) {
			leftOut = append(leftOut, field.Name)
		}
	}

	c.env.Warn(conditions.PartialKey, conditions.SubjectOf(index, topic),
		"key.fields leaves %.200s out of the key of topic %s, so rows that differ only in that overwrite and delete "+
			"each other in index %s. That is harmless if the rest is unique. Otherwise remove key.fields, and rebuild the "+
			"index", strings.Join(leftOut, ", "), topic, config.ServedNameOf(index))
}

func (c *Rows) warnOfIdleKeyFields(topic string) {
	if len(c.env.Set.KeyFields) > 0 {
		c.env.Warn(conditions.SettingUnused, connectapi.Subject{Topic: topic, Setting: "key.fields"},
			"key.fields has no effect for topic %s: its keys are single values, which become the ids. To take ids from "+
				"the row, use the transform ValueToKey", topic)
	}
}
