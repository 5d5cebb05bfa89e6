package producers

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	// window is the span of one set of counters. Figures cover the current window and the one before.
	window = 30 * time.Second

	// Clients choose their own ids. Beyond these limits, the further clients of a topic share the row otherClients.
	maxClientsOfTopic = 100
	maxClients        = 5000
	maxTopics         = 5000
	otherClients      = "(other)"
	maxTextBytes      = 200

	// The histogram of latencies reaches from 1 µs to 268 s. Each bucket is 19% wider than the one before.
	bucketsPerDoubling = 4
	buckets            = 28 * bucketsPerDoubling
)

// Client identifies a producer.
type Client struct {
	ID       string `json:"client"`
	User     string `json:"user"`
	Protocol string `json:"protocol"`
}

// Write is one attempt of a client to append records to a topic.
type Write struct {
	Topic          string
	Records, Bytes int
	Began          time.Time // when the broker had read the request
	Err            error
}

// Producer has the recent figures of one client in one topic.
type Producer struct {
	Client
	RecordsPerSecond float64 `json:"records_per_second"`
	BytesPerSecond   float64 `json:"bytes_per_second"`
	Errors           int     `json:"errors"`
	LastError        string  `json:"last_error,omitempty"`
	P50              float64 `json:"p50_ms"`
	P95              float64 `json:"p95_ms"`
	P99              float64 `json:"p99_ms"`
}

type counters struct {
	records, bytes, errors int
	latencies              [buckets]uint32
}

type history struct {
	previous, current counters
	since             time.Time
	lastError         string
}

// Tracker collects writes. The zero value is ready to use, and nil ignores all writes. It is safe for concurrent use.
type Tracker struct {
	mu          sync.Mutex
	byTopic     map[string]map[Client]*history
	clients     int
	windowStart time.Time
}

// Note counts a write that has just ended.
func (t *Tracker) Note(client Client, w Write) {
	if t == nil {
		return
	}
	now := time.Now()
	client.ID = client.ID[:min(len(client.ID), maxTextBytes)]

	t.mu.Lock()
	defer t.mu.Unlock()
	t.advance(now)
	switch h := t.historyOf(w.Topic, client, now); {
	case h == nil:
	case w.Err != nil:
		h.current.errors++
		h.lastError = fmt.Sprintf("%.*s", maxTextBytes, w.Err)
	default:
		h.current.records += w.Records
		h.current.bytes += w.Bytes
		doublings := math.Log2(float64(max(now.Sub(w.Began).Microseconds(), 1)))
		h.current.latencies[min(int(doublings*bucketsPerDoubling), buckets-1)]++
	}
}

// historyOf returns the history of a client, or nil if there are too many topics.
func (t *Tracker) historyOf(topic string, client Client, now time.Time) *history {
	clients := t.byTopic[topic]
	if h := clients[client]; h != nil {
		return h
	}
	if clients == nil {
		if len(t.byTopic) >= maxTopics {
			return nil
		}
		clients = map[Client]*history{}
		t.byTopic[strings.Clone(topic)] = clients
	}

	if len(clients) >= maxClientsOfTopic || t.clients >= maxClients {
		client = Client{ID: otherClients}
	}
	if clients[client] == nil {
		client.ID = strings.Clone(client.ID) // it may point into a request
		clients[client] = &history{since: now}
		t.clients++
	}
	return clients[client]
}

// advance begins a new window if the current one is over, and forgets the clients that were idle in it.
func (t *Tracker) advance(now time.Time) {
	switch age := now.Sub(t.windowStart); {
	case age < window:
		return
	case age >= 2*window:
		t.byTopic, t.clients, t.windowStart = map[string]map[Client]*history{}, 0, now
		return
	}

	t.windowStart = t.windowStart.Add(window)
	for topic, clients := range t.byTopic {
		for client, h := range clients {
			if h.previous, h.current = h.current, (counters{}); h.previous.records+h.previous.errors == 0 {
				delete(clients, client)
				t.clients--
			}
		}
		if len(clients) == 0 {
			delete(t.byTopic, topic)
		}
	}
}

// Of returns the recent producers of a topic, sorted by their ids. It returns nil only if the tracker is nil.
func (t *Tracker) Of(topic string) []Producer {
	if t == nil {
		return nil
	}
	now := time.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.advance(now)

	found := []Producer{}
	for client, h := range t.byTopic[topic] {
		seconds := max(min(now.Sub(h.since), now.Sub(t.windowStart)+window).Seconds(), 1)
		p := Producer{
			Client:           client,
			RecordsPerSecond: float64(h.previous.records+h.current.records) / seconds,
			BytesPerSecond:   float64(h.previous.bytes+h.current.bytes) / seconds,
			Errors:           h.previous.errors + h.current.errors,
			P50:              h.percentile(0.50),
			P95:              h.percentile(0.95),
			P99:              h.percentile(0.99),
		}
		if p.Errors > 0 {
			p.LastError = h.lastError
		}
		found = append(found, p)
	}
	slices.SortFunc(found, func(a, b Producer) int {
		return cmp.Or(cmp.Compare(a.ID, b.ID), cmp.Compare(a.User, b.User), cmp.Compare(a.Protocol, b.Protocol))
	})
	return found
}

// percentile returns the latency in ms that a share of the successful writes has not exceeded, or 0 without writes.
func (h *history) percentile(share float64) float64 {
	var total float64
	var cumulative [buckets]float64
	for i := range buckets {
		total += float64(h.previous.latencies[i] + h.current.latencies[i])
		cumulative[i] = total
	}
	if total == 0 {
		return 0
	}
	bucket, _ := slices.BinarySearch(cumulative[:], share*total)
	return math.Round(math.Exp2((float64(bucket)+0.5)/bucketsPerDoubling)) / 1000
}
