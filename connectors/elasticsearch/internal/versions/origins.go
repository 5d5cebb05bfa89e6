package versions

import (
	"fmt"
	"hash/maphash"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/action"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/conditions"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/config"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/taskenv"
)

// OriginSample remembers where the newest record of some documents came from. It finds two records of a document that
// the same task gets. It is for one goroutine.
type OriginSample struct {
	env   *taskenv.Env
	seed  maphash.Seed
	slots [1 << 14]sampledDocument // the first document for a slot keeps it
}

type sampledDocument struct {
	hash      uint64
	partition connectapi.TopicPartition
	millis    int64
	version   int64
}

// NewOriginSample returns an empty sample.
func NewOriginSample(env *taskenv.Env) *OriginSample {
	return &OriginSample{env: env, seed: maphash.MakeSeed()}
}

// Check warns if an action and an earlier one for its document end with the older record. A reload fails instead, so that
// its index never serves.
func (o *OriginSample) Check(r *connectapi.Record, a *action.Action) error {
	if a.ID == "" || o.env.Set.IgnoresKey(r) || !o.env.Set.VersionsByOffset() {
		return nil
	}

	hash := maphash.Comparable(o.seed, documentID{a.Index, a.ID})
	slot := &o.slots[hash%uint64(len(o.slots))]
	before := *slot
	now := sampledDocument{hash, partitionOf(r.Original), r.Time.UnixMilli(), a.Version}
	if before.hash != hash && before.hash != 0 {
		return nil
	}
	if before.partition == now.partition || before.hash == 0 {
		*slot = now
		return nil
	}

	isNewer := now.millis > before.millis
	isWritten := a.VersionType == "" || now.version > before.version
	if isWritten {
		*slot = now
	}

	switch {
	case isNewer == isWritten || now.millis == before.millis:
	case o.env.Set.IsSnapshotReload():
		return connectapi.DataError(fmt.Errorf("keys have moved to other partitions during the reload of index %s. "+
			"Cancel it, and start it again", config.ServedNameOf(a.Index)))
	case o.env.Set.ReloadID != "":
		return connectapi.DataError(fmt.Errorf("a reload from the topic does not help: %s", describeOvertaking(a.Index)))
	default:
		warnOfOvertaking(o.env, a.Index)
	}
	return nil
}

// warnOfOvertaking shows that an index has documents from older records than it should.
func warnOfOvertaking(env *taskenv.Env, index string) {
	env.Warn(table.CodeOutOfOrder, conditions.SubjectOf(index, ""), "%s", describeOvertaking(index))
}

func describeOvertaking(index string) string {
	return "index " + config.ServedNameOf(index) + " keeps old or deleted documents, because their records are in " +
		"several partitions or topics, as after partitions were added, topic.prefix was changed, or the broker went back to " +
		"the data from before a restore. Or its documents have their versions from another cluster. Rebuild it from a " +
		"snapshot. If several topics go on writing the same documents, set external.version.field"
}

func partitionOf(o connectapi.Origin) connectapi.TopicPartition {
	return connectapi.TopicPartition{Topic: o.Topic, Partition: o.Partition}
}
