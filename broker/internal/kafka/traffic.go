package kafka

import (
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/penstockio/penstock/broker/topic"
)

const (
	// maxTrafficTopics is how many topics have series of their own. A broker may have a million topics.
	maxTrafficTopics = 500

	// trafficExpiry is the time without traffic after which a topic gives up its series.
	trafficExpiry = 10 * time.Minute

	// otherTopics is the label of all topics without series of their own. No topic can have this name.
	otherTopics = "(other)"
)

var (
	producedRecordsDesc = prometheus.NewDesc("penstock_broker_produced_records_total",
		"Records that producers have appended.", []string{"topic"}, nil)
	producedBytesDesc = prometheus.NewDesc("penstock_broker_produced_bytes_total",
		"Bytes of the record batches that producers have appended.", []string{"topic"}, nil)
	fetchedBytesDesc = prometheus.NewDesc("penstock_broker_fetched_bytes_total",
		"Bytes of the record batches that consumers have fetched.", []string{"topic"}, nil)
)

// traffic counts what is written to topics and read from them. It is safe for concurrent use.
type traffic struct {
	exists func(topic string) bool

	mu      sync.RWMutex
	byTopic map[string]*topicTraffic
	others  topicTraffic
}

type topicTraffic struct {
	producedRecords, producedBytes, fetchedBytes atomic.Int64

	// The lock of traffic guards these. They tell when a scrape last found that the counters had grown.
	lastBytes int64
	grownAt   time.Time
}

func newTraffic(topics *topic.Registry) *traffic {
	return &traffic{
		exists:  func(name string) bool { return topics.Get(name) != nil },
		byTopic: map[string]*topicTraffic{},
	}
}

// of returns the counters of a topic. They are not to be kept for longer than a request.
func (t *traffic) of(topic string) *topicTraffic {
	t.mu.RLock()
	counters, isFull := t.byTopic[topic], len(t.byTopic) >= maxTrafficTopics
	t.mu.RUnlock()
	if counters != nil {
		return counters
	}
	if isFull {
		return &t.others
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	if t.byTopic[topic] == nil {
		if len(t.byTopic) >= maxTrafficTopics {
			return &t.others
		}
		t.byTopic[topic] = &topicTraffic{grownAt: time.Now()}
	}
	return t.byTopic[topic]
}

// expire forgets the topics that were deleted, or have had no traffic for long. It returns the others.
func (t *traffic) expire(now time.Time) map[string]*topicTraffic {
	t.mu.Lock()
	defer t.mu.Unlock()

	for name, counters := range t.byTopic {
		if bytes := counters.producedBytes.Load() + counters.fetchedBytes.Load(); bytes != counters.lastBytes {
			counters.lastBytes, counters.grownAt = bytes, now
		}
		if now.Sub(counters.grownAt) > trafficExpiry || !t.exists(name) {
			delete(t.byTopic, name)
		}
	}
	return maps.Clone(t.byTopic)
}

// Describe implements [prometheus.Collector].
func (t *traffic) Describe(descs chan<- *prometheus.Desc) {
	descs <- producedRecordsDesc
	descs <- producedBytesDesc
	descs <- fetchedBytesDesc
}

// Collect implements [prometheus.Collector].
func (t *traffic) Collect(values chan<- prometheus.Metric) {
	byTopic := t.expire(time.Now())
	byTopic[otherTopics] = &t.others

	for name, counters := range byTopic {
		add := func(desc *prometheus.Desc, counter *atomic.Int64) {
			values <- prometheus.MustNewConstMetric(desc, prometheus.CounterValue, float64(counter.Load()), name)
		}
		add(producedRecordsDesc, &counters.producedRecords)
		add(producedBytesDesc, &counters.producedBytes)
		add(fetchedBytesDesc, &counters.fetchedBytes)
	}
}
