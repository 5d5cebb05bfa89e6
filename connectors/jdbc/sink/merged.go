package sink

import (
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/jdbc/sink/internal/cells"
)

// checkMerging warns if a table gets the change events of a second topic, and its key does not tell them apart. It is called
// for a new layout. Topics that a transform merges are one topic here; the worker warns of those.
func (t *task) checkMerging(target *knownTable, l *layout, e *event, key []cells.Field) {
	isChangeEvent := e.Form == table.Envelope || e.Form == table.Flattened || e.hasSourceColumns()
	if !isChangeEvent || e.row.IsNull() || !l.rowHasColumns || len(key) == 0 {
		return
	}
	for _, f := range key {
		if name := l.fieldNameAt(e, f.Index); name != "" && e.row.Schema().FieldIndex(name) < 0 {
			return // it was added to the key, as by InsertField or ByLogicalTableRouter
		}
	}

	topic := e.Record.Topic
	switch other, isKnown := t.firstTopics[target.name]; {
	case !isKnown && len(t.firstTopics) < maxWrittenTables:
		t.firstTopics[target.name] = topic
	case isKnown && other != topic:
		t.warn(codeKeysMerged, target, "", "the rows of topics %s and %s go into table %s, where rows with equal keys overwrite "+
			"and delete each other. If keys never repeat, acknowledge this. Otherwise keep the tables apart with "+
			"table.name.format or topics.to.tables.mapping, or add the topic to the key with InsertField$Key and topic.field. "+
			"Then drop the table, and refill it", min(other, topic), max(other, topic), target.name)
	}
}
