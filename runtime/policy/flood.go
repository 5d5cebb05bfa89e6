package policy

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// The records of a flood are logged after this time, or when they make so many ranges.
const (
	floodInterval  = time.Second
	maxFloodRanges = 1000
)

// floodLog collects skipped records that are too many for a line each.
type floodLog struct {
	mu         sync.Mutex
	partitions map[connectapi.TopicPartition]*skippedRecords // nil: there are none
	ranges     int                                           // of all partitions
}

// skippedRecords are those of one partition, or of one topic of a source.
type skippedRecords struct {
	count      int
	ranges     []offsetRange
	lastStage  Stage
	lastReason string
}

type offsetRange struct{ first, last int64 }

// noteInFlood keeps a skipped record for FlushLog.
func (p *Policy) noteInFlood(stage Stage, origin connectapi.Origin, reason string) {
	f := &p.flood
	f.mu.Lock()
	defer f.mu.Unlock()

	if f.partitions == nil {
		f.partitions = map[connectapi.TopicPartition]*skippedRecords{}
		time.AfterFunc(floodInterval, p.FlushLog)
	}
	partition := connectapi.TopicPartition{Topic: origin.Topic, Partition: origin.Partition}
	skipped := f.partitions[partition]
	if skipped == nil {
		skipped = &skippedRecords{}
		partition.Topic = strings.Clone(partition.Topic) // it may point into a fetch
		f.partitions[partition] = skipped
	}

	skipped.count++
	skipped.lastStage, skipped.lastReason = stage, CutAtWord(reason, maxReasonBytes)
	switch last := len(skipped.ranges) - 1; {
	case !hasOffset(origin):
	case last >= 0 && skipped.ranges[last].last+1 == origin.Offset:
		skipped.ranges[last].last++
	default:
		skipped.ranges = append(skipped.ranges, offsetRange{origin.Offset, origin.Offset})
		f.ranges++
	}

	if f.ranges >= maxFloodRanges {
		p.writeFlood()
	}
}

// FlushLog logs the skipped records that have no line yet. It must be called before their offsets are committed.
func (p *Policy) FlushLog() {
	p.flood.mu.Lock()
	defer p.flood.mu.Unlock()

	p.writeFlood()
	p.flood.partitions = nil
}

// writeFlood writes a line for each partition. p.flood.mu is held.
func (p *Policy) writeFlood() {
	f := &p.flood
	byName := func(a, b connectapi.TopicPartition) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	}

	for _, partition := range slices.SortedFunc(maps.Keys(f.partitions), byName) {
		skipped := f.partitions[partition]
		args := []any{"count", skipped.count, "topic", partition.Topic}
		if len(skipped.ranges) > 0 {
			args = append(args, "partition", partition.Partition, "offsets", formatRanges(skipped.ranges))
		}
		args = append(args, "last_stage", string(skipped.lastStage), "last_error", skipped.lastReason)
		p.log.Warn("records failed and were skipped", args...)
	}

	clear(f.partitions)
	f.ranges = 0
}

// formatRanges returns a text such as 3-7,9.
func formatRanges(ranges []offsetRange) string {
	texts := make([]string, len(ranges))
	for i, r := range ranges {
		texts[i] = strconv.FormatInt(r.first, 10)
		if r.last > r.first {
			texts[i] = fmt.Sprintf("%d-%d", r.first, r.last)
		}
	}
	return strings.Join(texts, ",")
}
