package topicreader

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/connect-api/tablestream"
)

// Compaction removes a tombstone when it has been in its topic for delete.retention.ms. A table that is further behind than that
// would keep the deleted row. No offset tells of it, since a message that a newer one has replaced leaves the same hole. So a hole
// before a message of that age counts as missed changes. The targets then do what they do after any gap: a mirror is resynced
// from the topic, and a table that this can't make right reports the loss.

// defaultTombstoneRetention is Kafka's, for a topic whose settings can't be read.
const defaultTombstoneRetention = 24 * time.Hour

// checkHole is called for a message that follows offsets without a message, in a topic that may be compacted.
func (in *input) checkHole(next *kgo.Record) {
	s, horizon := in.stream, time.Now().Add(-in.tombstoneRetention)
	if s.replay != nil || len(in.table.Key) == 0 || next.Timestamp.After(horizon) {
		return
	}

	// Compaction removes the older messages of a key long before its tombstone. So targets that have begun to read the topic
	// since the horizon have no such row. That is why the holes of a table's first read are harmless.
	isFreshlyLoaded := len(s.Load.Targets) == 0 && time.UnixMicro(s.Generation).After(horizon)
	if isFreshlyLoaded || s.invalidatedAt.After(horizon) {
		return
	}

	s.cut()
	s.invalidatedAt = time.Now()
	s.send(tablestream.Header{
		Kind: tablestream.Invalid,
		Reason: fmt.Sprintf("compaction may have removed tombstones of topic %s before they were read, since the pipeline was "+
			"further behind than the topic's delete.retention.ms", next.Topic),
	})
}
