package sink

import (
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// A fetch and a commit each cost some time for every partition, even if only one has records. A task with thousands of partitions and
// a trickle of records would keep a core busy with them. So it pauses after each, in proportion to its partitions. A task with few
// partitions never pauses, and one with a backlog fetches without pauses.
const (
	minPacedPartitions = 200
	pausePerPartition  = 80 * time.Microsecond
	maxPause           = time.Second
	smallFetchBytes    = 768 << 10
)

// A task whose plugin commits only every few seconds gains little from frequent fetches, so it pauses sooner and longer.
const patientPausePerPartition, maxPatientPause = time.Millisecond, 200 * time.Millisecond

// pauseFor returns how long a task with so many partitions waits after a commit, or after a small fetch.
func pauseFor(partitions int) time.Duration {
	if partitions < minPacedPartitions {
		return 0
	}
	return min(time.Duration(partitions)*pausePerPartition, maxPause)
}

// fetchPause returns how long a task with so many partitions waits after some fetches.
func (c *Config) fetchPause(partitions int, fetches kgo.Fetches) time.Duration {
	pause := pauseFor(partitions)
	if c.CommitsSeldom {
		pause = max(pause, min(time.Duration(partitions)*patientPausePerPartition, maxPatientPause))
	}
	if pause == 0 {
		return 0
	}

	bytes := 0
	fetches.EachRecord(func(r *kgo.Record) { bytes += len(r.Key) + len(r.Value) })
	if count := fetches.NumRecords(); count == 0 || count >= maxPollRecords || bytes >= smallFetchBytes {
		return 0
	}
	return pause
}
