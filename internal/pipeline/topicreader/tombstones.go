package topicreader

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// Compaction removes a tombstone when it has been in its topic for delete.retention.ms. A table that is further behind than that
// would keep the deleted row. No offset tells of it, since a message that a newer one has replaced leaves the same hole. So a hole
// before a message of that age counts as missed changes. The targets then do what they do after any gap: a mirror is resynced
// from the topic, and a table that this can't make right reports the loss.

// defaultTombstoneRetention is Kafka's, for a topic whose settings can't be read.
const defaultTombstoneRetention = 24 * time.Hour

// firstReadGrace is the least time in which the holes of a table's first read are harmless. Compaction needs two passes to remove
// a key and then its tombstone, even if the topic's retention is zero.
const firstReadGrace = time.Minute

// checkHole is called for a message that follows offsets without a message, in a topic that may be compacted.
func (in *input) checkHole(p *partition, next *kgo.Record) {
	s := in.stream
	if s.replay != nil || len(in.table.Key) == 0 || time.Since(next.Timestamp) < in.tombstoneRetention {
		return
	}

	// Compaction removes the older messages of a key at least one retention before its tombstone. So targets that began to read
	// the topic less than a retention ago have no such row. One resync answers for all holes that the topic has had by then.
	isFreshlyLoaded := len(s.Load.Targets) == 0 && time.Since(time.UnixMicro(s.Generation)) < max(in.tombstoneRetention, firstReadGrace)
	if isFreshlyLoaded || next.Offset < p.invalidatedEnd {
		return
	}

	for _, p := range in.partitions {
		p.invalidatedEnd = max(p.end, p.listedEnd)
	}
	s.cut()
	s.send(streamformat.Header{
		Kind: streamformat.Invalid,
		Reason: fmt.Sprintf("compaction may have removed tombstones of topic %s before they were read, since the pipeline was "+
			"further behind than the topic's delete.retention.ms", next.Topic),
	})
}
