package kafka

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
)

// maxRequestSizeKey is the producer setting for the largest record.
const maxRequestSizeKey = "max.request.size"

// The batch sizes that the client library accepts.
const (
	minBatchLimit = 512
	maxBatchLimit = maxRequestBytes
)

// BatchLimits is how large the batches of a source task may be in each topic. It is safe for concurrent use.
type BatchLimits struct {
	largest      int  // for any topic
	isConfigured bool // largest is the user's max.request.size

	// ignoresTopicLimits is set if the user has set both max.request.size and a compression. A topic's limit counts
	// compressed bytes, which are not known beforehand, so only the broker checks it then.
	ignoresTopicLimits bool

	mu      sync.Mutex
	byTopic map[string]int
}

// BatchLimits returns the limits of producers with these overrides.
func (c *Clients) BatchLimits(overrides map[string]string) (*BatchLimits, error) {
	limits := &BatchLimits{largest: defaultMaxBatchBytes, byTopic: map[string]int{}}
	settings := c.settingsOf("producer.", overrides)
	value, isSet := settings[maxRequestSizeKey]
	if !isSet {
		return limits, nil
	}

	n, err := strconv.ParseInt(strings.TrimSpace(value), 10, 32)
	if err != nil || n < minBatchLimit {
		return nil, fmt.Errorf("invalid value %q for configuration %s: must be a whole number from %d to %d",
			value, maxRequestSizeKey, minBatchLimit, math.MaxInt32)
	}
	limits.largest, limits.isConfigured = int(min(n, maxBatchLimit)), true
	compression := settings["compression.type"]
	limits.ignoresTopicLimits = compression != "" && compression != "none"
	return limits, nil
}

// Set notes the largest batch that a topic takes. It is called before the first record is produced there.
func (l *BatchLimits) Set(topic string, maxBytes int) {
	l.mu.Lock()
	defer l.mu.Unlock()

	l.byTopic[topic] = maxBytes
}

// SetRules is Set with the limit of a topic's rules. If that is only assumed, the user's max.request.size counts instead.
func (l *BatchLimits) SetRules(topic string, rules *TopicRules) {
	if !rules.isAssumed || !l.isConfigured {
		l.Set(topic, rules.MaxBatchBytes)
	}
}

// Of returns the size of the largest batch, and so of the largest record, for a topic.
func (l *BatchLimits) Of(topic string) int {
	l.mu.Lock()
	defer l.mu.Unlock()

	if n := l.byTopic[topic]; n > 0 && !l.ignoresTopicLimits {
		return min(l.largest, n)
	}
	return l.largest
}

// Option returns the option by which a producer keeps to the limits.
func (l *BatchLimits) Option() kgo.ProducerOpt {
	return kgo.ProducerBatchMaxBytesFn(func(topic string) int32 {
		return int32(min(max(l.Of(topic), minBatchLimit), maxBatchLimit))
	})
}
