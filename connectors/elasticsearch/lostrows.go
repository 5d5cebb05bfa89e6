package elasticsearch

import (
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
)

// deletedField is "true" in the row that ExtractNewRecordState makes of a delete in its rewrite modes.
const deletedField = "__deleted"

// rowWatch notices that the documents of a partition no longer match its rows one to one.
type rowWatch struct {
	hasWarnedOfKey bool

	isDeleteKnown bool   // it is known whether marked rows get their tombstones, or that no row is marked
	markedID      string // of the last record, if that was marked as deleted
}

// checkRows is called with the action of each record, while the transcoder still has it. The caller holds writeMu.
func (t *task) checkRows(r *connectapi.Record, a *action) {
	tp := partitionOf(r.Original)
	w := t.rows[tp]
	if w == nil {
		w = &rowWatch{isDeleteKnown: t.set.onNull != "delete" || t.set.ignoresKey(r)}
		t.rows[tp] = w
	}

	keys := &t.transcoder.keys
	if !w.hasWarnedOfKey && len(keys.IDFields) < len(keys.Fields) {
		w.hasWarnedOfKey = true
		t.warnOfPartialKey(tp.Topic, a.index)
	}
	if isSingleValue := len(keys.IDFields) == 1 && keys.IDFields[0].Name == ""; isSingleValue && !w.hasWarnedOfKey {
		w.hasWarnedOfKey = true
		t.warnOfIdleKeyFields(tp.Topic)
	}
	if !w.isDeleteKnown && w.missesTombstone(a, t.transcoder.document) {
		t.warn(table.CodeDeletesLost, subjectOf(a.index, tp.Topic), "index %s keeps the deleted rows of topic %s, since they come "+
			"with %s=true and no tombstone. Set delete.tombstone.handling.mode=tombstone in ExtractNewRecordState, and delete the "+
			"documents that have this mark", servedNameOf(a.index), tp.Topic, deletedField)
	}
}

// missesTombstone reports whether the record before was marked as deleted, and this one is not its tombstone.
func (w *rowWatch) missesTombstone(a *action, document []byte) bool {
	if a.op == cluster.OpDelete {
		w.isDeleteKnown = true
		return false
	}
	if w.markedID != "" && w.markedID != a.id { // a source may send a record twice
		w.isDeleteKnown = true
		return true
	}

	mark := gjson.GetBytes(document, deletedField)
	w.isDeleteKnown, w.markedID = !mark.Exists(), ""
	if mark.Bool() {
		w.markedID = strings.Clone(a.id)
	}
	return false
}

func (t *task) warnOfPartialKey(topic, index string) {
	var leftOut []string
	for _, field := range t.transcoder.keys.Fields {
		if !slices.Contains(t.set.KeyFields, field.Name) {
			leftOut = append(leftOut, field.Name)
		}
	}

	t.warn(codePartialKey, subjectOf(index, topic), "key.fields leaves %.200s out of the key of topic %s, so rows that differ "+
		"only in that overwrite and delete each other in index %s. That is harmless if the rest is unique. Otherwise remove "+
		"key.fields, and rebuild the index", strings.Join(leftOut, ", "), topic, servedNameOf(index))
}

func (t *task) warnOfIdleKeyFields(topic string) {
	if len(t.set.KeyFields) > 0 {
		t.warn(codeSettingUnused, connectapi.Subject{Topic: topic, Setting: "key.fields"}, "key.fields has no effect for topic %s: "+
			"its keys are single values, which become the ids. To take ids from the row, use the transform ValueToKey", topic)
	}
}
