package elasticsearch

import (
	"fmt"
	"hash/maphash"
	"maps"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/notes"
)

// Offsets tell the order of a document's records only while these are in one partition. When a topic gets more partitions,
// or a second topic goes to the index, an older record can win. This file has three ways to notice that. Two look only at some
// documents, which is enough, since it never happens to just one.

// warnOfOvertaking shows that an index has documents from older records than it should.
func (t *task) warnOfOvertaking(index string) {
	t.warn(table.CodeOutOfOrder, subjectOf(index, ""), "%s", describeOvertaking(index))
}

func describeOvertaking(index string) string {
	return "index " + servedNameOf(index) + " keeps old or deleted documents, because their records are in several partitions " +
		"or topics, as after partitions were added, topic.prefix was changed, or the broker went back to the data from before a " +
		"restore. Or its documents have their versions from another cluster. Rebuild it from a snapshot. If several topics go on " +
		"writing the same documents, set external.version.field"
}

// originSample remembers where the newest record of some documents came from. It finds two records of a document that
// the same task gets. It belongs to whoever holds writeMu.
type originSample struct {
	seed  maphash.Seed
	slots [1 << 14]sampledDocument // the first document for a slot keeps it
}

type sampledDocument struct {
	hash      uint64
	partition connectapi.TopicPartition
	millis    int64
	version   int64
}

// checkOrigin warns if an action and an earlier one for its document end with the older record. A reload fails instead, so that
// its index never serves.
func (t *task) checkOrigin(r *connectapi.Record, a *action) error {
	if a.id == "" || t.set.ignoresKey(r) || !t.set.versionsByOffset() {
		return nil
	}

	hash := maphash.Comparable(t.origins.seed, documentID{a.index, a.id})
	slot := &t.origins.slots[hash%uint64(len(t.origins.slots))]
	before := *slot
	now := sampledDocument{hash, partitionOf(r.Original), r.Time.UnixMilli(), a.version}
	if before.hash != hash && before.hash != 0 {
		return nil
	}
	if before.partition == now.partition || before.hash == 0 {
		*slot = now
		return nil
	}

	isNewer := now.millis > before.millis
	isWritten := a.versionType == "" || now.version > before.version
	if isWritten {
		*slot = now
	}

	switch {
	case isNewer == isWritten || now.millis == before.millis:
	case t.set.Raw[connectapi.RebuildSourceKey] != "":
		return connectapi.DataError(fmt.Errorf("keys have moved to other partitions during the reload of index %s. "+
			"Cancel it, and start it again", servedNameOf(a.index)))
	case t.set.ReloadID != "":
		return connectapi.DataError(fmt.Errorf("a reload from the topic does not help: %s", describeOvertaking(a.index)))
	default:
		t.warnOfOvertaking(a.index)
	}
	return nil
}

func partitionOf(o connectapi.Origin) connectapi.TopicPartition {
	return connectapi.TopicPartition{Topic: o.Topic, Partition: o.Partition}
}

// documentID names a document.
type documentID struct{ index, id string }

// conflicts has the documents whose record was left out for a higher version. It finds records that another task, or an earlier
// one, has overtaken. It is safe for concurrent use.
//
// If the record was only sent again, the one with that version follows in the same partition, and settles the conflict. A
// conflict that is still open when the partition is past that offset, or has nothing more to send, had another cause.
type conflicts struct {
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

const (
	maxOpenConflicts = 1000

	// quietTime is how long a partition must have sent nothing to count as read to its end.
	quietTime = 10 * time.Second
)

// rememberTopics keeps the topics of an index, if it notes others than that of the key. It also keeps
// whether that topic is new there.
func (t *task) rememberTopics(key historyKey, noted notes.Histories) {
	topics := append(slices.Collect(maps.Keys(noted)), key.topic)
	slices.Sort(topics)

	if topics = slices.Compact(topics); len(topics) > 1 {
		t.sharedIndices.Store(key.index, strings.Join(topics, ", "))
	} else {
		t.sharedIndices.Delete(key.index)
	}

	if len(topics) > 1 && noted[key.topic] == nil {
		t.newcomers.Store(indexTopic{key.index, key.topic}, true)
	}
}

// explainConflict warns of a version conflict at once, if no later record is needed to judge it. A version does not tell its
// topic, so in an index that has had several, a record that is sent again looks like one that has lost to another topic.
// Therefore it only warns of a record that can't have been sent before.
func (t *task) explainConflict(it *item, r *cluster.ItemReply) {
	topics, isShared := t.sharedIndices.Load(it.Table)
	if !isShared {
		t.checkEdited(it, r)
		t.checkOvertaken(it, r)
		return
	}

	_, isNewcomer := t.newcomers.Load(indexTopic{it.Table, it.Origin.Topic})
	if isSentFirst := it.Value.isNew || isNewcomer && !it.Value.isRetried; !isSentFirst {
		return
	}

	t.warn(table.CodeOutOfOrder, subjectOf(it.Table, it.Origin.Topic), "index %s keeps old or deleted documents if its topics "+
		"(%.500s) have keys in common, as after a switch to another topic: records were left out for their offsets. After a "+
		"switch, rebuild it from a snapshot of this sink's topics alone, with force", servedNameOf(it.Table), topics)
}

// checkEdited warns if a document has the version of an item that is sent for the first time. Any change by somebody else
// adds one to the version, so the item looks like one that is sent again.
func (t *task) checkEdited(it *item, r *cluster.ItemReply) {
	if it.Value.isNew && r.CurrentVersion() == it.Value.history<<historyShift|it.Origin.Offset {
		t.warn(codeChangeMissed, subjectOf(it.Table, ""), "index %s has missed a change, because somebody else has written its "+
			"document, which raises the version. Rebuild it. If others go on writing there, set write.method=UPSERT",
			servedNameOf(it.Table))
	}
}

// checkOvertaken warns if a document's version can't be that of a later record of the item's partition: no task has read
// so far yet, or the version is from a later history. A busy partition may never settle such a conflict.
func (t *task) checkOvertaken(it *item, r *cluster.ItemReply) {
	version := r.CurrentVersion()
	isAhead := it.Value.isNew && version > it.Value.history<<historyShift|it.Origin.Offset
	if isAhead || version>>historyShift > it.Value.history {
		t.warnOfOvertaking(it.Table)
	}
}

// noteConflict opens a conflict, unless the document has the item's own version.
func (c *conflicts) noteConflict(it *item, r *cluster.ItemReply) {
	version := r.CurrentVersion()
	offset := version & (1<<historyShift - 1)
	if version>>historyShift > it.Value.history {
		offset = math.MaxInt64 // the offsets of two histories can't be compared
	}
	if offset <= it.Origin.Offset {
		c.noteWritten(*it)
		return
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	if c.open == nil {
		c.open, c.progress = map[documentID]openConflict{}, map[connectapi.TopicPartition]partitionProgress{}
	}

	if len(c.open) < maxOpenConflicts {
		c.open[documentID{it.Table, it.Key}] = openConflict{partitionOf(it.Origin), offset}
		c.count.Store(int32(len(c.open)))
	}
	c.progress[partitionOf(it.Origin)] = partitionProgress{it.Origin.Offset, time.Now()}
}

// noteWritten settles the conflicts of documents that now have these items.
func (c *conflicts) noteWritten(items ...item) {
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

// takeUnsettled removes the conflicts that no record will settle, and returns their indices. The task must hold no item.
func (c *conflicts) takeUnsettled(isAssigned map[connectapi.TopicPartition]bool, quiet time.Duration) map[string]bool {
	c.mu.Lock()
	defer c.mu.Unlock()

	indices := map[string]bool{}
	for doc, conflict := range c.open {
		switch last := c.progress[conflict.partition]; {
		case !isAssigned[conflict.partition]: // another task goes on with it
		case last.offset >= conflict.offset || time.Since(last.at) >= quiet:
			indices[doc.index] = true
		default:
			continue
		}
		delete(c.open, doc)
	}
	c.count.Store(int32(len(c.open)))
	return indices
}

// checkConflicts warns of the conflicts that no record will settle.
func (t *task) checkConflicts() {
	t.writeMu.Lock()
	defer t.writeMu.Unlock()

	if held, _ := t.queue.Held(); held == 0 {
		for index := range t.conflicts.takeUnsettled(t.assigned, t.quietTime) {
			t.warnOfOvertaking(index)
		}
	}
}

// conflictLogInterval is the least time between two warnings of version conflicts.
const conflictLogInterval = 10 * time.Second

// noteConflict counts a record that Elasticsearch has left out because of its version, and warns now and then.
func (t *task) noteConflict(it *item) {
	t.Meter.Add("", "version_conflicts", 1)

	now, last := time.Now().UnixNano(), t.conflictLoggedAt.Load()
	if now-last < int64(conflictLogInterval) || !t.conflictLoggedAt.CompareAndSwap(last, now) {
		return
	}
	t.log.Warn("a record was left out, because its document is as new or newer. That is right if the record was sent "+
		"before. Otherwise its key may be in several partitions or topics: see external.version.type",
		"topic", it.Origin.Topic, "partition", it.Origin.Partition, "offset", it.Origin.Offset,
		"index", it.Table, "version_conflicts", t.Meter.Count("version_conflicts"))
}
