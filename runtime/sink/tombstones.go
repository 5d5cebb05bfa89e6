package sink

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// checkTombstones warns if a sink was away from a compacted topic for so long that tombstones may be gone unread. No offset
// tells that: compaction leaves the same gaps for records that were only replaced. It does nothing if the cluster does not
// answer, or does not let the sink read the topic's settings.
func (t *Task) checkTombstones(ctx context.Context, positions map[connectapi.TopicPartition]groupPosition) {
	const timeout = 5 * time.Second
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	behind := map[string]bool{}
	for tp, p := range positions {
		if p.hasUnreadBefore(p.logEnd) {
			behind[tp.Topic] = true
		}
	}
	if len(behind) == 0 {
		return
	}

	admin := kadm.NewClient(t.client)
	topics, _ := admin.DescribeTopicConfigs(ctx, slices.Collect(maps.Keys(behind))...)
	for _, topic := range topics {
		retention, isCompacted := tombstoneRetention(topic)
		if !isCompacted {
			continue
		}

		firstRecent, _ := admin.ListOffsetsAfterMilli(ctx, max(time.Now().UnixMilli()-retention, 0), topic.Name)
		for partition, first := range firstRecent[topic.Name] {
			p, isAssigned := positions[connectapi.TopicPartition{Topic: topic.Name, Partition: partition}]
			if isAssigned && first.Err == nil && p.hasUnreadBefore(first.Offset) {
				t.noteMissedRecords("tombstones-expired", topic.Name, connectapi.ActionRebuild, fmt.Sprintf(
					"the sink is further behind in the compacted topic %s than its delete.retention.ms, %d. Tombstones may have been "+
						"removed before it has read them, so the target may keep deleted rows. To be sure, rebuild the target",
					topic.Name, retention))
				return
			}
		}
	}
}

// hasUnreadBefore reports whether the group has yet to read records below an offset. A single one may be the end of a
// transaction, which is never committed.
func (p groupPosition) hasUnreadBefore(offset int64) bool {
	return p.committed > 0 && p.committed+1 < offset
}

// tombstoneRetention returns the delete.retention.ms of a topic.
func tombstoneRetention(topic kadm.ResourceConfig) (millis int64, isCompacted bool) {
	settings := map[string]string{}
	for _, setting := range topic.Configs {
		settings[setting.Key] = setting.MaybeValue()
	}

	millis, err := strconv.ParseInt(settings["delete.retention.ms"], 10, 64)
	return millis, err == nil && strings.Contains(settings["cleanup.policy"], "compact")
}
