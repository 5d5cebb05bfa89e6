package kafka

import (
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/internal/kafkaclient"
	"github.com/penstockio/penstock/runtime/budget"
)

const (
	// maxDecodedRatio is how many times its bytes a batch can take when it is decoded, unless it is compressed.
	maxDecodedRatio = 32

	// smallAnswer is the size up to which an answer to a fetch does not wait. Those of idle topics are below it.
	smallAnswer = 1 << 10

	// fewHeaders of a record are not worth charging.
	fewHeaders = 4

	// idleTime is how long after its last answer a client is checked for records that it has dropped.
	idleTime = 2 * time.Second
)

// ChargedTo returns clients that charge the records which they fetch to an account.
func (c *Clients) ChargedTo(account *budget.Account) *Clients {
	charged := *c
	charged.account = account
	return &charged
}

// Account returns the account that the clients are charged to, or nil.
func (c *Clients) Account() *budget.Account { return c.account }

// fetchMeter is a hook and the decompressor of one client. It charges the records that the client has fetched.
//
// The client does not tell when it is done with records. But it asks a broker again only when the last answer was polled or
// dropped. So an answer is not needed any more once the next one has come and the caller polls again.
type fetchMeter struct {
	*kafkaclient.FetchBudget
	account *budget.Account
	client  *kgo.Client

	// waits is set for the consumers of sinks, which wait for room. Other clients must not: a sink may need them to pass on
	// the records that take the room.
	waits bool

	isDecoding atomic.Bool  // expected is not 0
	wasCut     atomic.Bool  // there was no room for a batch of the last answer
	refused    atomic.Int64 // bytes of a large answer for which there was no room; see largeanswers.go

	mu         sync.Mutex
	latest     map[int32]int // bytes of the last answer of each broker
	lastBroker int32         // whose answer came last
	expected   int           // bytes that are reserved while answers are decoded
	earlier    int           // bytes of earlier answers, whose records the caller may still use
	partitions map[int16]int // bytes that are charged for them, by the key of a request; see partitionanswers.go
	isPolling  bool
	isClosed   bool
	idle       *time.Timer
}

func newFetchMeter(limit *kafkaclient.FetchBudget, account *budget.Account) *fetchMeter {
	return &fetchMeter{FetchBudget: limit, account: account, latest: map[int32]int{}, partitions: map[int16]int{}}
}

// OnNewClient is called by the client when it is made.
func (m *fetchMeter) OnNewClient(client *kgo.Client) {
	m.mu.Lock()
	defer m.mu.Unlock()

	group, _ := client.OptValue(kgo.ConsumerGroup).(string)
	m.client, m.waits = client, group != ""
	m.idle = time.AfterFunc(idleTime, m.releaseIfIdle)
}

// OnBrokerRead is called by the client for each answer, before it is decoded.
func (m *fetchMeter) OnBrokerRead(broker kgo.BrokerMetadata, key int16, bytes int, waited, took time.Duration, err error) {
	if key != kmsg.Fetch.Int16() {
		return
	}

	m.mu.Lock()
	m.retire(broker.NodeID)
	isAdmitted := err == nil && m.isLarge(bytes) // by the connection
	if !isAdmitted {
		m.releaseExpected()
	}
	m.mu.Unlock()

	expected := 0
	hasRecords := m.wasCut.Swap(false) || bytes > smallAnswer
	if m.waits && err == nil && hasRecords && !isAdmitted {
		expected = maxDecodedRatio * bytes
		m.account.Add(budget.Tasks, bytes) // not Fetched, or all that wait could keep each other waiting
		if m.account.ReserveFetch(m.client.Context(), expected) != nil {
			expected = 0 // the client is being closed
		}
		m.account.Add(budget.Tasks, -bytes)
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	m.lastBroker = broker.NodeID
	m.noteExpected(expected)
	m.FetchBudget.OnBrokerRead(broker, key, bytes, waited, took, err)
}

// Decompress returns the records of a batch. If there is no room for them, the client fetches them again.
func (m *fetchMeter) Decompress(compressed []byte, codec kgo.CompressionCodecType) (records []byte, err error) {
	closed := m.account.Decompress(m.client.Context(), func() {
		if m.waits && !m.account.HasRoomToFetch() {
			m.wasCut.Store(true)
			err = kafkaclient.ErrFetchIsCut
			return
		}
		records, err = m.FetchBudget.Decompress(compressed, codec)
		m.chargeLast(cap(records) + int(kafkaclient.DecodingMemory(records))) // before the next batch looks for room
	})
	if closed != nil {
		return nil, kafkaclient.ErrFetchIsCut
	}
	return records, err
}

// OnFetchBatchRead is called by the client for each batch that it has decoded.
func (m *fetchMeter) OnFetchBatchRead(_ kgo.BrokerMetadata, _ string, _ int32, batch kgo.FetchBatchMetrics) {
	if batch.CompressionType == 0 {
		m.chargeLast(batch.UncompressedBytes + kafkaclient.RecordMemory*batch.NumRecords)
	}
}

// OnFetchRecordBuffered is called by the client for each record, when the whole answer is decoded.
func (m *fetchMeter) OnFetchRecordBuffered(r *kgo.Record) {
	if len(r.Headers) > fewHeaders && r.Attrs.CompressionType() == 0 {
		m.chargeLast(kafkaclient.HeaderMemory * len(r.Headers))
	}
	if m.isDecoding.Load() {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.releaseExpected()
	}
}

// OnClientClosed is called by the client when it is closed.
func (m *fetchMeter) OnClientClosed(*kgo.Client) {
	m.mu.Lock()
	defer m.mu.Unlock()

	m.isClosed, m.isPolling = true, true // nothing is in use any more
	m.idle.Stop()
	for _, bytes := range m.partitions {
		m.account.Add(budget.Tasks, -bytes)
	}
	m.retireAll()
}

// chargeLast charges records to the answer that came last. If two are decoded at once that may be the other one, which
// only changes when the bytes are released.
func (m *fetchMeter) chargeLast(bytes int) {
	m.mu.Lock()
	defer m.mu.Unlock()

	if !m.isClosed {
		m.latest[m.lastBroker] += bytes
		m.account.Add(budget.Fetched, bytes)
	}
}

// setPolling is called before and after each poll.
func (m *fetchMeter) setPolling(isPolling bool) {
	m.mu.Lock()
	defer m.mu.Unlock()

	m.isPolling = isPolling || m.isClosed
	m.releaseEarlier()
}

// releaseIfIdle is for answers after which no other comes, as when the client has lost its partitions.
func (m *fetchMeter) releaseIfIdle() {
	isEmpty := m.client.BufferedFetchRecords() == 0

	m.mu.Lock()
	defer m.mu.Unlock()
	m.releaseExpected()
	if isEmpty {
		m.retireAll()
	} else if !m.isClosed {
		m.idle.Reset(idleTime)
	}
}

// retire notes that the client does not hold the last answer of a broker any more. m.mu is held, as for all that follow.
func (m *fetchMeter) retire(broker int32) {
	m.earlier += m.latest[broker]
	delete(m.latest, broker)
	m.releaseEarlier()
}

func (m *fetchMeter) retireAll() {
	for broker := range m.latest {
		m.retire(broker)
	}
	m.releaseEarlier()
	m.releaseExpected()
}

func (m *fetchMeter) releaseEarlier() {
	if m.isPolling {
		m.account.Add(budget.Fetched, -m.earlier)
		m.earlier = 0
	}
}

func (m *fetchMeter) noteExpected(bytes int) {
	m.expected += bytes
	m.isDecoding.Store(m.expected > 0)
	m.idle.Reset(idleTime)
}

func (m *fetchMeter) releaseExpected() {
	m.account.Add(budget.Expected, -m.expected)
	m.expected = 0
	m.isDecoding.Store(false)
}

// limitFetches returns the option that keeps the answers to a consumer within its account's buffer size, and that size.
func (c *Clients) limitFetches(settings map[string]string) (kgo.Opt, int32) {
	wanted := maxFetchPerBroker
	if n, err := strconv.Atoi(strings.TrimSpace(settings["fetch.max.bytes"])); err == nil {
		wanted = min(max(n, 1), maxRequestBytes/2)
	}
	limit := int32(c.account.BufferSize(wanted))
	return kgo.FetchMaxBytes(limit), limit
}
