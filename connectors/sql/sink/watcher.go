package sink

import (
	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/catalog"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

// maxWatchedTables bounds the tables that a watcher remembers for each of its checks.
const maxWatchedTables = 10_000

const codeKeysMerged = "keys-merged" // the worker has it too, for what transforms merge

// watcher warns of data that is lost although each statement succeeds: a table that was dropped, topics whose keys
// overwrite each other in one table, and truncations that are out of order. It knows only what one task has written.
type watcher struct {
	status *connectapi.Status

	timelines   map[sqldb.TableName]*timeline
	firstTopics map[sqldb.TableName]string // see CheckMerging

	// With these it notices if a table is gone.
	writtenTables map[sqldb.TableName]bool
	firstTables   map[string]sqldb.TableName // by the topic that was consumed
}

// newWatcher returns a watcher that reports to a status.
func newWatcher(status *connectapi.Status) *watcher {
	return &watcher{
		status:        status,
		timelines:     map[sqldb.TableName]*timeline{},
		firstTopics:   map[sqldb.TableName]string{},
		writtenTables: map[sqldb.TableName]bool{},
		firstTables:   map[string]sqldb.TableName{},
	}
}

// CheckMerging is called for change events whose key does not tell their topic. It warns if the table gets those of a second one.
// Topics that a transform merges are one topic here; the worker warns of those.
func (w *watcher) CheckMerging(target *catalog.Table, topic string) {
	switch other, isKnown := w.firstTopics[target.Name]; {
	case !isKnown && len(w.firstTopics) < maxWatchedTables:
		w.firstTopics[target.Name] = topic
	case isKnown && other != topic:
		w.status.Set(target.DataLoss(codeKeysMerged, "",
			"the rows of topics %s and %s go into table %s, where rows with equal keys overwrite and delete each other. "+
				"If keys never repeat, acknowledge this. Otherwise keep the tables apart with table.name.format or "+
				"topics.to.tables.mapping, or add the topic to the key with InsertField$Key and topic.field. Then drop "+
				"the table, and refill it", min(other, topic), max(other, topic), target.Name))
	}
}

// NoteTable notes that a record of a topic, as it was consumed, goes into a table.
func (w *watcher) NoteTable(target *catalog.Table, topic string) {
	if _, isKnown := w.firstTables[topic]; !isKnown {
		w.firstTables[topic] = target.Name
	}
}

// NoteWrittenTables is called for a batch that is committed.
func (w *watcher) NoteWrittenTables(b *batches.Batch) {
	for _, target := range b.Tables() {
		if target.Description != nil && len(w.writtenTables) < maxWatchedTables {
			w.writtenTables[target.Name] = true
		}
	}
}

// creation is the record for which a table was created.
type creation struct {
	Topic       string // that it was consumed from
	WasRead     bool   // the connector has read earlier records of its partition
	HasOneTable bool   // neither a transform nor the record has chosen the table
}

// CheckCreatedTable warns if earlier records were meant for a table that was just created. If a transform or the record chooses
// the table, that is only likely, and only while its topic has gone to no other table.
func (w *watcher) CheckCreatedTable(target *catalog.Table, c creation) {
	var before string
	switch {
	case w.writtenTables[target.Name], c.WasRead && c.HasOneTable:
		before = "written or skipped records for it before"
	case c.WasRead && w.firstTables[c.Topic] == target.Name:
		before = "read topic " + c.Topic + " before. If earlier records went to this table, it lacks them"
	default:
		return
	}

	w.status.Set(target.NeedsResync(table.CodeTargetLost, c.Topic,
		"table %s did not exist and was created, although the connector had %s. Resync it, or reset the offsets",
		target.Name, before))
}
