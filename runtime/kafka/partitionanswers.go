package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/runtime/budget"
)

// Some answers name partitions in a few bytes each, and the client then keeps about a kilobyte for each. Users choose how many
// there are: they create topics, and may join the group of their own sink. So such an answer is charged before it is read.

// partitionMemoryRatios has how many times its own size such an answer makes a task take, by the key of its request.
var partitionMemoryRatios = map[int16]int{
	kmsg.Metadata.Int16():    40,
	kmsg.JoinGroup.Int16():   50,
	kmsg.SyncGroup.Int16():   200,
	kmsg.OffsetFetch.Int16(): 20,
}

// admitPartitions charges the largest answer of each such kind. If there is no room, it stops the task and returns why.
func (m *fetchMeter) admitPartitions(key int16, answerBytes int) error {
	m.mu.Lock()
	defer m.mu.Unlock()

	bytes := partitionMemoryRatios[key] * answerBytes
	if bytes <= m.partitions[key] || m.isClosed {
		return nil
	}

	// A small answer is never refused, since a task that was stopped still needs some to commit.
	const what = "the partitions of this task's topics and consumer group"
	if added := bytes - m.partitions[key]; answerBytes <= smallAnswer {
		m.account.Add(budget.Tasks, added)
	} else if err := m.account.AddOrStop(budget.Tasks, added, what); err != nil {
		return err
	}
	m.partitions[key] = bytes
	return nil
}
