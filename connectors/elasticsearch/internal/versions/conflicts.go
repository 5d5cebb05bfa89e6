package versions

import (
	"maps"
	"math"
	"sync"
	"sync/atomic"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/action"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/conditions"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/config"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/taskenv"
)

// documentID names a document.
type documentID struct{ index, id string }

// Conflicts has the documents whose record was left out for a higher version. It finds records that another task, or an earlier
// one, has overtaken. It is safe for concurrent use.
//
// If the record was only sent again, the one with that version follows in the same partition, and settles the conflict. A
// conflict that is still open when the partition is past that offset, or has nothing more to send, had another cause.
type Conflicts struct {
	env       *taskenv.Env
	histories *Histories
	loggedAt  atomic.Int64 // in Unix nanoseconds

	count atomic.Int32 // of open; mostly 0, and then nothing is locked

	mu       sync.Mutex
	open     map[documentID]openConflict
	progress map[connectapi.TopicPartition]partitionProgress
}

type openConflict struct {
	partition connectapi.TopicPartition
	offset    int64 // that the document's version stands for
}

// partitionProgress is the last item of a partition that was answered.
type partitionProgress struct {
	offset int64
	at     time.Time
}

const maxOpenConflicts = 1000

// NewConflicts returns the conflicts of a task that has had none yet.
func NewConflicts(env *taskenv.Env, histories *Histories) *Conflicts {
	return &Conflicts{
		env:       env,
		histories: histories,
		open:      map[documentID]openConflict{},
		progress:  map[connectapi.TopicPartition]partitionProgress{},
	}
}

// Note is called for an item that Elasticsearch has left out because of its version.
func (c *Conflicts) Note(it *action.Item, r *cluster.ItemReply) {
	c.countConflict(it)
	if it.Value.IsVersioned && c.env.Set.VersionsByOffset() {
		c.keepOpen(it, r)
		c.explainConflict(it, r)
	}
}

// conflictLogInterval is the least time between two warnings of version conflicts.
const conflictLogInterval = 10 * time.Second

// countConflict counts a record that Elasticsearch has left out because of its version, and warns now and then.
func (c *Conflicts) countConflict(it *action.Item) {
	c.env.Meter.Add("", "version_conflicts", 1)

	now, last := time.Now().UnixNano(), c.loggedAt.Load()
	if now-last < int64(conflictLogInterval) || !c.loggedAt.CompareAndSwap(last, now) {
		return
	}
	c.env.Log.Warn("a record was left out, because its document is as new or newer. That is right if the record was sent "+
		"before. Otherwise its key may be in several partitions or topics: see external.version.type",
		"topic", it.Origin.Topic, "partition", it.Origin.Partition, "offset", it.Origin.Offset,
		"index", it.Table, "version_conflicts", c.env.Meter.Count("version_conflicts"))
}

// keepOpen opens a conflict, unless the document has the item's own version.
func (c *Conflicts) keepOpen(it *action.Item, r *cluster.ItemReply) {
	version := r.CurrentVersion()
	offset := version & (1<<action.HistoryShift - 1)
	if version>>action.HistoryShift > it.Value.History {
		offset = math.MaxInt64 // the offsets of two histories can't be compared
	}
	if offset <= it.Origin.Offset {
		c.NoteWritten(*it)
		return
	}

	c.mu.Lock()
	defer c.mu.Unlock()

	if len(c.open) < maxOpenConflicts {
		c.open[documentID{it.Table, it.Key}] = openConflict{partitionOf(it.Origin), offset}
		c.count.Store(int32(len(c.open)))
	}
	c.progress[partitionOf(it.Origin)] = partitionProgress{it.Origin.Offset, time.Now()}
}

// explainConflict warns of a version conflict at once, if no later record is needed to judge it. A version does not tell its
// topic, so in an index that has had several, a record that is sent again looks like one that has lost to another topic.
// Therefore it only warns of a record that can't have been sent before.
func (c *Conflicts) explainConflict(it *action.Item, r *cluster.ItemReply) {
	topics, isShared := c.histories.sharedIndices.Load(it.Table)
	if !isShared {
		c.checkEdited(it, r)
		c.checkOvertaken(it, r)
		return
	}

	_, isNewcomer := c.histories.newcomers.Load(indexTopic{it.Table, it.Origin.Topic})
	if isSentFirst := it.Value.IsNew || isNewcomer && !it.Value.IsRetried; !isSentFirst {
		return
	}

	c.env.Warn(table.CodeOutOfOrder, conditions.SubjectOf(it.Table, it.Origin.Topic),
		"index %s keeps old or deleted documents if its topics (%.500s) have keys in common, as after a switch to "+
			"another topic: records were left out for their offsets. After a switch, rebuild it from a snapshot of this "+
			"sink's topics alone, with force", config.ServedNameOf(it.Table), topics)
}

// checkEdited warns if a document has the version of an item that is sent for the first time. Any change by somebody else
// adds one to the version, so the item looks like one that is sent again.
func (c *Conflicts) checkEdited(it *action.Item, r *cluster.ItemReply) {
	if it.Value.IsNew && r.CurrentVersion() == it.Value.History<<action.HistoryShift|it.Origin.Offset {
		c.env.Warn(conditions.ChangeMissed, conditions.SubjectOf(it.Table, ""),
			"index %s has missed a change, because somebody else has written its document, which raises the version. "+
				"Rebuild it. If others go on writing there, set write.method=UPSERT", config.ServedNameOf(it.Table))
	}
}

// checkOvertaken warns if a document's version can't be that of a later record of the item's partition: no task has read
// so far yet, or the version is from a later history. A busy partition may never settle such a conflict.
func (c *Conflicts) checkOvertaken(it *action.Item, r *cluster.ItemReply) {
	version := r.CurrentVersion()
	isAhead := it.Value.IsNew && version > it.Value.History<<action.HistoryShift|it.Origin.Offset
	if isAhead || version>>action.HistoryShift > it.Value.History {
		warnOfOvertaking(c.env, it.Table)
	}
}

// NoteWritten settles the conflicts of documents that now have these items.
func (c *Conflicts) NoteWritten(items ...action.Item) {
	if c.count.Load() == 0 {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()

	now := time.Now()
	for i := range items {
		delete(c.open, documentID{items[i].Table, items[i].Key})
		c.progress[partitionOf(items[i].Origin)] = partitionProgress{items[i].Origin.Offset, now}
	}
	c.count.Store(int32(len(c.open)))
}

// NoteTruncation settles the conflicts of an index. Its deletes come only once, also if the records before it come again.
func (c *Conflicts) NoteTruncation(index string) {
	c.mu.Lock()
	defer c.mu.Unlock()

	maps.DeleteFunc(c.open, func(doc documentID, _ openConflict) bool { return doc.index == index })
	c.count.Store(int32(len(c.open)))
}

// WarnOfUnsettled warns of the conflicts that no record will settle, and removes them. A partition that has sent nothing for
// the time quiet counts as read to its end. The task must hold no item.
func (c *Conflicts) WarnOfUnsettled(isAssigned map[connectapi.TopicPartition]bool, quiet time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()

	for doc, conflict := range c.open {
		switch last := c.progress[conflict.partition]; {
		case !isAssigned[conflict.partition]: // another task goes on with it
		case last.offset >= conflict.offset || time.Since(last.at) >= quiet:
			warnOfOvertaking(c.env, doc.index)
		default:
			continue
		}
		delete(c.open, doc)
	}
	c.count.Store(int32(len(c.open)))
}
