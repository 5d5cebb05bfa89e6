package elasticsearch

import (
	"fmt"
	"hash/maphash"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// Offsets tell the order of a document's records only while these are in one partition. When a topic gets more partitions,
// or a second topic goes to the index, an older record can win. This file has three ways to notice that. Two look only at some
// documents, which is enough, since it never happens to just one.

// warnOfOvertaking shows that an index has documents from older records than it should.
func (t *task) warnOfOvertaking(index string) {
	t.warnings.set("order in "+index, connectapi.LastingPrefix+t.describeOvertaking(index), "index", index)
}

func overtakingWarning(served string) string {
	return "index " + served + " keeps old or deleted documents"
}

func (t *task) describeOvertaking(index string) string {
	return fmt.Sprintf("%s, because their records are in several partitions or topics, "+
		"as after partitions were added, topic.prefix was changed, or the broker went back to the data from before a restore. "+
		"Or its documents have their versions from another cluster. "+
		"Rebuild it: %s. If several topics go on writing the same documents, "+
		"set external.version.field", overtakingWarning(servedNameOf(index)), t.set.snapshotReloadCommand())
}

// originSample remembers where the newest record of some documents came from. It finds two records of a document that
// the same task gets. It belongs to whoever holds writeMu.
type originSample struct {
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

	hash := maphash.Comparable(t.seed, document{a.index, a.id})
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
	case t.set.Raw[snapshotSourceKey] != "":
		return connectapi.DataError(fmt.Errorf("keys have moved to other partitions during the reload of index %s. "+
			"Cancel it, and start it again", servedNameOf(a.index)))
	case t.set.ReloadID != "":
		return connectapi.DataError(fmt.Errorf("a reload from the topic does not help: %s", t.describeOvertaking(a.index)))
	default:
		t.warnOfOvertaking(a.index)
	}
	return nil
}

func partitionOf(o connectapi.Origin) connectapi.TopicPartition {
	return connectapi.TopicPartition{Topic: o.Topic, Partition: o.Partition}
}

// document names a document.
type document struct{ index, id string }

// conflicts has the documents whose record was left out for a higher version. It finds records that another task, or an earlier
// one, has overtaken. It is safe for concurrent use.
//
// If the record was only sent again, the one with that version follows in the same partition, and settles the conflict. A
// conflict that is still open when the partition is past that offset, or has nothing more to send, had another cause.
type conflicts struct {
	count atomic.Int32 // of open; mostly 0, and then nothing is locked

	mu       sync.Mutex
	open     map[document]openConflict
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

// versionInConflict returns the version that a document has, by the reply to an item that was left out. It is 0 if that
// does not tell.
func versionInConflict(r *itemReply) (version int64) {
	if r.Error != nil {
		if found := currentVersion.FindStringSubmatch(r.Error.Reason); found != nil {
			version, _ = strconv.ParseInt(found[1], 10, 64)
		}
	}
	return version
}

// rememberTopics keeps the topics of an index, if it notes others than that of the key. It also keeps
// whether that topic is new there.
func (t *task) rememberTopics(key historyKey, notes notedHistories) {
	topics := append(slices.Collect(maps.Keys(notes)), key.topic)
	slices.Sort(topics)

	if topics = slices.Compact(topics); len(topics) > 1 {
		t.sharedIndices.Store(key.index, strings.Join(topics, ", "))
	} else {
		t.sharedIndices.Delete(key.index)
	}

	if len(topics) > 1 && notes[key.topic] == nil {
		t.newcomers.Store(indexTopic{key.index, key.topic}, true)
	}
}

// explainConflict warns of a version conflict at once, if no later record is needed to judge it. A version does not tell its
// topic, so in an index that has had several, a record that is sent again looks like one that has lost to another topic.
// Therefore it only warns of a record that can't have been sent before.
func (t *task) explainConflict(it *item, r *itemReply) {
	topics, isShared := t.sharedIndices.Load(it.index)
	if !isShared {
		t.checkEdited(it, r)
		t.checkOvertaken(it, r)
		return
	}

	_, isNewcomer := t.newcomers.Load(indexTopic{it.index, it.origin.Topic})
	if isSentFirst := it.isNew || isNewcomer && !it.isRetried; !isSentFirst {
		return
	}

	t.warnings.set("topics of "+it.index, fmt.Sprintf("%s%s if its topics (%.500s) have keys in common, as after a switch to "+
		"another topic: records were left out for their offsets. "+
		"After a switch, rebuild it from this sink's topics alone: %s --force", connectapi.LastingPrefix,
		overtakingWarning(servedNameOf(it.index)), topics, t.set.snapshotReloadCommand()), "topic", it.origin.Topic, "id", it.id)
}

func editedWarning(served string) string { return "index " + served + " has missed a change" }

// checkEdited warns if a document has the version of an item that is sent for the first time. Any change by somebody else
// adds one to the version, so the item looks like one that is sent again.
func (t *task) checkEdited(it *item, r *itemReply) {
	if it.isNew && versionInConflict(r) == it.history<<historyShift|it.origin.Offset {
		t.warnings.set("edits in "+it.index, fmt.Sprintf("%s%s, because somebody else has written its "+
			"document, which raises the version. Rebuild it with %s. If others go on writing there, "+
			"set write.method=UPSERT", connectapi.LastingPrefix, editedWarning(servedNameOf(it.index)), t.set.reloadCommand()), "id", it.id)
	}
}

// checkOvertaken warns if a document's version can't be that of a later record of the item's partition: no task has read
// so far yet, or the version is from a later history. A busy partition may never settle such a conflict.
func (t *task) checkOvertaken(it *item, r *itemReply) {
	version := versionInConflict(r)
	isAhead := it.isNew && version > it.history<<historyShift|it.origin.Offset
	if isAhead || version>>historyShift > it.history {
		t.warnOfOvertaking(it.index)
	}
}

// noteConflict opens a conflict, unless the document has the item's own version.
func (c *conflicts) noteConflict(it *item, r *itemReply) {
	version := versionInConflict(r)
	offset := version & (1<<historyShift - 1)
	if version>>historyShift > it.history {
		offset = math.MaxInt64 // the offsets of two histories can't be compared
	}
	if offset <= it.origin.Offset {
		c.noteWritten(*it)
		return
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	if c.open == nil {
		c.open, c.progress = map[document]openConflict{}, map[connectapi.TopicPartition]partitionProgress{}
	}

	if len(c.open) < maxOpenConflicts {
		c.open[document{it.index, it.id}] = openConflict{partitionOf(it.origin), offset}
		c.count.Store(int32(len(c.open)))
	}
	c.progress[partitionOf(it.origin)] = partitionProgress{it.origin.Offset, time.Now()}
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
		delete(c.open, document{items[i].index, items[i].id})
		c.progress[partitionOf(items[i].origin)] = partitionProgress{items[i].origin.Offset, now}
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

	if held, _ := t.budget.held(); held == 0 {
		for index := range t.conflicts.takeUnsettled(t.assigned, t.quietTime) {
			t.warnOfOvertaking(index)
		}
	}
}
