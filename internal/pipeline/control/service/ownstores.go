package service

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
)

// brokerErasureTime is how long the files of the bundled broker may have a deleted record. It leaves a segment after a
// week. A record that is live then moves to the cold log, whose segment is left after one or two more.
const brokerErasureTime = 22 * 24 * time.Hour

func dateAfter(d time.Duration) string { return time.Now().Add(d).UTC().Format(time.DateOnly) }

// ownStores says until when Penstock itself may have values of the rows that a job forgets. unlimited has the topics in
// which those never expire.
func (j *job) ownStores(ctx context.Context, plan forgetPlan) (stores, unlimited []string) {
	if j.runner.hasBundledBroker {
		stores = append(stores, "topics: until a minute after all targets have stored the changes", fmt.Sprintf(
			"the broker's files: until %s if it keeps running; longer with tiered storage, or beside other large topics",
			dateAfter(brokerErasureTime)))
	} else {
		for _, place := range plan.Places {
			if retention, isKnown := j.retentionOf(ctx, place.Topic); isKnown {
				stores = append(stores,
					fmt.Sprintf("topic %s: until %s, by its retention.ms and segment.ms", place.Topic, dateAfter(retention)))
			} else {
				unlimited = append(unlimited, "topic "+place.Topic+": no limit is known. Set its retention.ms and segment.ms")
			}
		}
	}

	if j.runner.hasRemoteState {
		stores = append(stores, "the data directory in the object store: as long as the broker's files, and in the bucket's old versions")
	}
	if len(j.pipeline.File.Models) > 0 {
		stores = append(stores, "stored embeddings: until their daily cleanup, and the next compaction of their topic")
	}
	if pipelinefile.KindOf(j.pipeline.File).Polls() {
		stores = append(stores, "only keys and hashes of rows: the store of polling, until it is compacted")
	}
	return append(stores, "only the keys: the status topic and the key indexes of lakes, until they are compacted"), unlimited
}

// retentionOf returns for how long a topic of a Kafka cluster may have today's records. Kafka only deletes whole segments.
func (j *job) retentionOf(ctx context.Context, topic string) (_ time.Duration, isKnown bool) {
	const maxMillis = int64(100 * 365 * 24 * time.Hour / time.Millisecond)
	described, _ := j.runner.admin.DescribeTopicConfigs(ctx, topic) // without it, the limit is not known

	var limits []time.Duration
	for _, resource := range described {
		for _, c := range resource.Configs {
			millis, err := strconv.ParseInt(c.MaybeValue(), 10, 64)
			if isLimit := c.Key == retentionKey || c.Key == "segment.ms"; isLimit && err == nil && millis >= 0 && millis < maxMillis {
				limits = append(limits, time.Duration(millis)*time.Millisecond)
			}
		}
	}

	if len(limits) != 2 {
		return 0, false
	}
	return limits[0] + limits[1], true
}
