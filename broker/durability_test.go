package broker

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/broker/disk"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// The topics of the workload. Each is written in another way.
const (
	plainTopic         = "plain"       // with acks=all, but not idempotent
	idempotentTopic    = "idempotent"  // without transactions
	transactionalTopic = "transaction" // every third transaction is aborted
	keyedTopic         = "compacted"   // the numbers of each key ascend
)

const (
	workloadPartitions = 3
	workloadKeys       = 50
	workloadGroup      = "g"
)

// constantMaintenance makes retention, compaction and the scrubber work all the time.
var constantMaintenance = map[string]string{
	"log.retention.check.interval.ms":   "200",
	"log.cleaner.backoff.ms":            "150",
	"log.scrub.io.max.bytes.per.second": "1048576",

	// So that there is always something to do.
	"log.cleaner.min.dirty.bytes": "1",
	"log.segment.bytes":           "1048576",
	"message.max.bytes":           "65536",
}

// crashCount returns how often the tests crash the broker.
func crashCount() int { return tier.Kills(20, 200) }

// TestKilled kills the process of the broker at random moments, while producers of all kinds, consumers and a
// group use it. workload.check says what must hold afterwards.
func TestKilled(t *testing.T) {
	tier.In(t, tier.Quick, tier.Chaos)
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	var settings []string
	for key, value := range constantMaintenance {
		settings = append(settings, key+"="+value)
	}
	t.Setenv(processSettings, strings.Join(settings, ","))
	dir := t.TempDir()
	p := startProcess(t, dir, reservedAddr())
	defer func() { p.kill() }()

	w := newWorkload(t, p.addr)
	w.runThroughCrashes(crashCount(), func() {
		p.kill()
		p = startProcess(t, dir, w.addr)
	})

	p.stop(t)
	p = startProcess(t, dir, w.addr)
	w.check() // also after an orderly stop
}

// TestPowerCut is TestKilled with a disk that loses what was not synced. Each page has its old or its new
// content afterwards, and each file its old or its new name, at random. Sometimes the whole index is lost.
func TestPowerCut(t *testing.T) {
	tier.In(t, tier.Quick, tier.Chaos)
	listeners, err := ParseListeners(reservedAddr())
	if err != nil {
		t.Fatal(err)
	}
	m := &unreliableMachine{
		t:         t,
		rand:      rand.New(rand.NewPCG(testenv.Seed(t), 1)),
		disk:      disk.NewMem(),
		indexFS:   vfs.NewCrashableMem(),
		listeners: listeners,
	}
	m.start()
	defer func() { stopBroker(t, m.broker) }()

	newWorkload(t, m.broker.Addr()).runThroughCrashes(crashCount(), func() {
		m.cutPower()
		m.start()
	})
}

// unreliableMachine runs a broker on disks in memory, whose power can be cut.
type unreliableMachine struct {
	t          *testing.T
	rand       *rand.Rand
	disk       *disk.Mem
	indexFS    *vfs.MemFS
	listeners  []Listener
	amqpListen string
	broker     *Broker
}

func (m *unreliableMachine) start() {
	m.t.Helper()
	settings := maps.Clone(testSettings)
	maps.Copy(settings, constantMaintenance)
	b, err := Open(Config{
		DataDir:    "/data",
		Listeners:  m.listeners,
		AMQPListen: m.amqpListen,
		Settings:   settings,
		disk:       m.disk,
		indexFS:    m.indexFS,
	}, discardLogs(), prometheus.NewRegistry())
	if err != nil {
		m.t.Fatal(err)
	}
	m.broker = b
	if err := b.Start(m.t.Context()); err != nil {
		m.t.Fatal(err)
	}
}

// cutPower ends the broker, and leaves the disks as they are after a power failure.
func (m *unreliableMachine) cutPower() {
	m.disk.SetFault(func(op disk.Op, _ string) error { // what is being written now will not be synced
		if op == disk.OpSync {
			return errors.New("the power is off")
		}
		return nil
	})
	time.Sleep(time.Duration(m.rand.IntN(3)) * time.Millisecond)
	immediately, cancel := context.WithCancel(m.t.Context())
	cancel()
	_ = m.broker.server.Drain(immediately) // clients get no more responses

	diskAfter := m.disk.Crash(m.rand)
	indexAfter := m.indexFS.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: m.rand.IntN(100), RNG: m.rand})
	if m.rand.IntN(5) == 0 {
		indexAfter = vfs.NewCrashableMem()
	}
	_ = m.broker.Close(immediately)
	m.disk, m.indexFS = diskAfter, indexAfter
}

// workload is a set of clients that remember what the broker has told them.
type workload struct {
	t       *testing.T
	addr    string
	acks    atomic.Int64
	clients sync.WaitGroup

	mu               sync.Mutex
	acknowledged     map[recordPosition]string // values of records, of keyedTopic excepted
	consumed         map[recordPosition]string // by a consumer that also reads open transactions
	committedRead    map[recordPosition]string // by a consumer of committed transactions
	lastNumbers      map[string]int            // the highest number that was acknowledged, by key
	transactions     map[string]txnOutcome     // by name
	committedOffsets map[int32]int64           // the highest that was acknowledged, by partition
	sentOffsets      map[int32]int64           // the highest that was ever sent, by partition
}

type recordPosition struct {
	topic     string
	partition int32
	offset    int64
}

// txnOutcome is what the producer of a transaction knows of its end.
type txnOutcome int

const (
	txnUnknown txnOutcome = iota // the response was lost: both is right
	txnCommitted
	txnAborted
)

func newWorkload(t *testing.T, addr string) *workload {
	return &workload{
		t:                t,
		addr:             addr,
		acknowledged:     map[recordPosition]string{},
		consumed:         map[recordPosition]string{},
		committedRead:    map[recordPosition]string{},
		lastNumbers:      map[string]int{},
		transactions:     map[string]txnOutcome{},
		committedOffsets: map[int32]int64{},
		sentOffsets:      map[int32]int64{},
	}
}

// runThroughCrashes crashes the broker so many times while all clients work, and checks what is left.
func (w *workload) runThroughCrashes(crashes int, crash func()) {
	w.t.Helper()
	w.createTopics()
	ctx, cancel := context.WithCancel(w.t.Context())
	defer cancel()
	w.startClients(ctx)

	for i := range crashes {
		before := w.acks.Load()
		waitFor(w.t, "records are acknowledged after a start", func() bool {
			return w.acks.Load() > before+20 || w.t.Failed()
		})
		time.Sleep(rand.N(150 * time.Millisecond))
		crash()
		if w.t.Failed() {
			w.t.Fatalf("after %d crashes", i+1)
		}
	}

	waitFor(w.t, "the group has committed an offset", func() bool {
		w.mu.Lock()
		defer w.mu.Unlock()
		return len(w.committedOffsets) > 0
	})
	cancel()
	w.clients.Wait()
	w.check()
	w.t.Logf("%d crashes, %s", crashes, w.summary())
}

func (w *workload) newClient(opts ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append([]kgo.Opt{
		kgo.SeedBrokers(w.addr),
		kgo.RetryBackoffFn(func(int) time.Duration { return 20 * time.Millisecond }),
		kgo.RecordDeliveryTimeout(time.Minute),
		kgo.MetadataMinAge(20 * time.Millisecond),
		kgo.AlwaysRetryEOF(), // a broker that dies right after it has accepted a connection looks like one that wants TLS
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.MaxBufferedRecords(200),
	}, opts...)...)
	if err != nil {
		panic(err) // the options are wrong
	}
	return client
}

func (w *workload) createTopics() {
	w.t.Helper()
	client := w.newClient()
	defer client.Close()
	compacted := map[string]*string{
		"cleanup.policy":            kadm.StringPtr("compact"),
		"min.cleanable.dirty.ratio": kadm.StringPtr("0.1"),
	}
	for topic, settings := range map[string]map[string]*string{
		plainTopic:         nil,
		idempotentTopic:    nil,
		transactionalTopic: nil,
		keyedTopic:         compacted,
	} {
		if _, err := kadm.NewClient(client).CreateTopic(w.t.Context(), workloadPartitions, 1, settings, topic); err != nil {
			w.t.Fatal(err)
		}
	}
}

// startClients starts all clients. When ctx ends they complete what they have begun, and end.
func (w *workload) startClients(ctx context.Context) {
	w.clients.Go(func() {
		w.produce(ctx, plainTopic, kgo.DisableIdempotentWrite(), kgo.MaxProduceRequestsInflightPerBroker(1))
	})
	w.clients.Go(func() { w.produce(ctx, idempotentTopic) })
	w.clients.Go(func() { w.produce(ctx, keyedTopic) })
	for producer := range 2 {
		w.clients.Go(func() { w.produceTransactions(ctx, producer) })
	}

	w.clients.Go(func() {
		w.consume(ctx, w.consumed, kgo.ConsumeTopics(plainTopic, idempotentTopic, transactionalTopic))
	})
	w.clients.Go(func() {
		w.consume(ctx, w.committedRead, kgo.ConsumeTopics(transactionalTopic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	})
	w.clients.Go(func() { w.consumeInGroup(ctx) })
}

// produce produces ascending numbers to the partitions of a topic in turn. In keyedTopic, each key has its partition.
func (w *workload) produce(ctx context.Context, topic string, opts ...kgo.Opt) {
	client := w.newClient(append(opts, kgo.DefaultProduceTopic(topic))...)
	defer client.Close()
	for i := 0; ctx.Err() == nil; i++ {
		record := &kgo.Record{Partition: int32(i % workloadPartitions), Value: fmt.Append(nil, i)}
		if topic == keyedTopic {
			key := i % workloadKeys
			record.Key = fmt.Append(nil, key)
			record.Partition = int32(key % workloadPartitions)
		}
		client.Produce(context.Background(), record, func(r *kgo.Record, err error) {
			if err != nil {
				w.t.Errorf("producing to %s: %v", topic, err)
				return
			}
			w.acknowledge(r, i)
		})
		if i%20 == 0 {
			time.Sleep(time.Millisecond) // many small requests find more than a lot of data
		}
	}
	if err := client.Flush(context.Background()); err != nil {
		w.t.Error(err)
	}
}

func (w *workload) acknowledge(r *kgo.Record, number int) {
	w.acks.Add(1)
	w.mu.Lock()
	defer w.mu.Unlock()
	if r.Topic == keyedTopic {
		w.lastNumbers[string(r.Key)] = max(w.lastNumbers[string(r.Key)], number)
		return
	}
	w.acknowledged[recordPosition{r.Topic, r.Partition, r.Offset}] = string(r.Value)
}

// produceTransactions produces one transaction after the other. After an error it begins again with a new
// client, which fences the last one.
func (w *workload) produceTransactions(ctx context.Context, producer int) {
	id := fmt.Sprintf("p%d", producer)
	newClient := func() *kgo.Client {
		return w.newClient(
			kgo.TransactionalID(id),
			kgo.DefaultProduceTopic(transactionalTopic),
			kgo.TransactionTimeout(10*time.Second),
		)
	}
	client := newClient()
	defer func() { client.Close() }()

	for n := 0; ctx.Err() == nil; n++ {
		outcome := txnCommitted
		if n%3 == 2 {
			outcome = txnAborted
		}
		if err := w.produceTransaction(client, fmt.Sprintf("%s-%d", id, n), outcome); err != nil {
			client.Close()
			client = newClient()
		}
	}
}

// txnRecords is how many records a transaction has.
const txnRecords = 10

// produceTransaction produces a transaction and ends it as it is asked to.
func (w *workload) produceTransaction(client *kgo.Client, name string, outcome txnOutcome) error {
	if err := client.BeginTransaction(); err != nil {
		return err
	}
	w.recordTransaction(name, txnUnknown, nil)
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()

	records := make([]*kgo.Record, txnRecords)
	for i := range records {
		records[i] = &kgo.Record{Partition: int32(i % workloadPartitions), Value: fmt.Appendf(nil, "%s-%d", name, i)}
	}
	produceError := client.ProduceSync(ctx, records...).FirstErr()
	if produceError != nil {
		outcome = txnAborted
	}
	if err := client.EndTransaction(ctx, kgo.TransactionEndTry(outcome == txnCommitted)); err != nil {
		return errors.Join(produceError, err)
	}

	w.recordTransaction(name, outcome, records)
	w.acks.Add(1)
	return produceError
}

func (w *workload) recordTransaction(name string, outcome txnOutcome, records []*kgo.Record) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.transactions[name] = outcome
	if outcome == txnCommitted {
		for _, r := range records {
			w.acknowledged[recordPosition{transactionalTopic, r.Partition, r.Offset}] = string(r.Value)
		}
	}
}

// consume consumes topics from their start and remembers the records.
func (w *workload) consume(ctx context.Context, consumed map[recordPosition]string, opts ...kgo.Opt) {
	client := w.newClient(append(opts, kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))...)
	defer client.Close()
	for {
		fetches := client.PollFetches(ctx)
		if ctx.Err() != nil {
			return
		}
		w.mu.Lock()
		fetches.EachRecord(func(r *kgo.Record) {
			position := recordPosition{r.Topic, r.Partition, r.Offset}
			if earlier, isRepeated := consumed[position]; isRepeated {
				w.t.Errorf("a consumer got %v twice: %s, and then %s", position, earlier, r.Value)
			}
			consumed[position] = string(r.Value)
		})
		w.mu.Unlock()
	}
}

// consumeInGroup consumes the idempotent topic as a member of a group, and commits its offsets.
func (w *workload) consumeInGroup(ctx context.Context) {
	client := w.newClient(
		kgo.ConsumeTopics(idempotentTopic),
		kgo.ConsumerGroup(workloadGroup),
		kgo.DisableAutoCommit(),
		kgo.SessionTimeout(10*time.Second),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
	)
	defer client.CloseAllowingRebalance()
	setHighest := func(highest, offsets map[int32]int64) {
		w.mu.Lock()
		defer w.mu.Unlock()
		for partition, offset := range offsets {
			highest[partition] = max(highest[partition], offset)
		}
	}

	for {
		fetches := client.PollFetches(ctx)
		if ctx.Err() != nil {
			return
		}
		next := map[int32]int64{}
		fetches.EachRecord(func(r *kgo.Record) { next[r.Partition] = r.Offset + 1 })
		setHighest(w.sentOffsets, next)
		if err := client.CommitRecords(ctx, fetches.Records()...); err != nil {
			continue // the next commit includes it
		}
		setHighest(w.committedOffsets, next)
	}
}

func (w *workload) summary() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	outcomes := map[txnOutcome]int{}
	for _, outcome := range w.transactions {
		outcomes[outcome]++
	}
	return fmt.Sprintf("%d records acknowledged, %d and %d read meanwhile; "+
		"transactions: %d committed, %d aborted, %d unknown",
		w.acks.Load(), len(w.consumed), len(w.committedRead),
		outcomes[txnCommitted], outcomes[txnAborted], outcomes[txnUnknown])
}

// topicRecords are the records of a topic, by partition.
type topicRecords map[int32][]*kgo.Record

// read returns all records of a topic. To know where the topic ends, it produces a last record to each partition.
func (w *workload) read(topic string, opts ...kgo.Opt) topicRecords {
	w.t.Helper()
	opts = append(opts, kgo.ConsumeTopics(topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	client := w.newClient(opts...)
	defer client.Close()
	ctx, cancel := context.WithTimeout(w.t.Context(), 2*time.Minute)
	defer cancel()

	const endMark = "the end"
	var marks []*kgo.Record
	for partition := range int32(workloadPartitions) {
		mark := &kgo.Record{Topic: topic, Partition: partition, Key: []byte(endMark), Value: []byte(endMark)}
		marks = append(marks, mark)
	}
	if err := client.ProduceSync(ctx, marks...).FirstErr(); err != nil {
		w.t.Fatal(err)
	}
	ends := map[int32]int64{} // of partitions that are not complete yet
	for _, mark := range marks {
		ends[mark.Partition] = mark.Offset
	}

	records := topicRecords{}
	for len(ends) > 0 {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			w.t.Fatalf("reading %s: %v", topic, err)
		}
		fetches.EachRecord(func(r *kgo.Record) {
			if string(r.Value) != endMark {
				records[r.Partition] = append(records[r.Partition], r)
			}
			if end, ok := ends[r.Partition]; ok && r.Offset >= end {
				delete(ends, r.Partition)
			}
		})
	}
	return records
}

// check compares what the broker has with what it has told the clients.
func (w *workload) check() {
	w.t.Helper()
	stored := map[recordPosition]string{}
	topics := map[string]topicRecords{}
	for _, topic := range []string{plainTopic, idempotentTopic, transactionalTopic, keyedTopic} {
		topics[topic] = w.read(topic)
		w.addPositions(stored, topic, topics[topic])
	}
	committed := map[recordPosition]string{}
	committedRecords := w.read(transactionalTopic, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	w.addPositions(committed, transactionalTopic, committedRecords)

	w.mu.Lock()
	defer w.mu.Unlock()
	w.checkRecords("was acknowledged", w.acknowledged, stored)
	w.checkRecords("was consumed", w.consumed, stored)
	w.checkRecords("was consumed as committed", w.committedRead, committed)
	w.checkIdempotentProducer(topics[idempotentTopic])
	w.checkTransactions(committedRecords)
	w.checkKeys(topics[keyedTopic])
	w.checkCommittedOffsets(topics[idempotentTopic])
}

// addPositions adds the values of records, and checks that offsets ascend.
func (w *workload) addPositions(values map[recordPosition]string, topic string, records topicRecords) {
	w.t.Helper()
	for partition, list := range records {
		last := int64(-1)
		for _, r := range list {
			if r.Offset <= last {
				w.t.Errorf("%s/%d: offset %d comes after %d", topic, partition, r.Offset, last)
			}
			last = r.Offset
			values[recordPosition{topic, partition, r.Offset}] = string(r.Value)
		}
	}
}

// checkRecords checks that all records are stored which the broker has told a client about.
func (w *workload) checkRecords(how string, told, stored map[recordPosition]string) {
	w.t.Helper()
	missing := 0
	for position, value := range told {
		got, exists := stored[position]
		if exists && got == value {
			continue
		}
		if missing++; missing <= 5 {
			w.t.Errorf("%v: %s %s, the broker has %q", position, value, how, got)
		}
	}
	if missing > 0 {
		w.t.Errorf("%d records are missing of which each %s", missing, how)
	}
}

// checkIdempotentProducer checks that each record of the idempotent producer is there once, in order.
func (w *workload) checkIdempotentProducer(records topicRecords) {
	w.t.Helper()
	for partition, list := range records {
		for i, r := range list {
			if want := strconv.Itoa(int(partition) + i*workloadPartitions); string(r.Value) != want {
				w.t.Errorf("%s/%d: record %d is %s, want %s", idempotentTopic, partition, i, r.Value, want)
				return
			}
		}
	}
}

// checkTransactions checks that each transaction is visible as a whole or not at all, as its producer knows
// it, and that the transactions of a producer are in order.
func (w *workload) checkTransactions(records topicRecords) {
	w.t.Helper()
	visible := map[string]map[int]int{} // how often each record is there, by the name of its transaction
	for partition, list := range records {
		last := map[int]int{} // transaction, by producer
		for _, r := range list {
			var producer, number, i int
			if _, err := fmt.Sscanf(string(r.Value), "p%d-%d-%d", &producer, &number, &i); err != nil {
				w.t.Errorf("nobody has produced the record %q", r.Value)
				continue
			}
			if earlier, ok := last[producer]; ok && number < earlier {
				w.t.Errorf("%s/%d: transaction %d of producer %d comes after %d",
					transactionalTopic, partition, number, producer, earlier)
			}
			last[producer] = number

			name := fmt.Sprintf("p%d-%d", producer, number)
			if visible[name] == nil {
				visible[name] = map[int]int{}
			}
			visible[name][i]++
		}
	}

	for name, outcome := range w.transactions {
		for i, n := range visible[name] {
			if n != 1 {
				w.t.Errorf("transaction %s: record %d is there %d times", name, i, n)
			}
		}

		isEmpty, isComplete := len(visible[name]) == 0, len(visible[name]) == txnRecords
		isRight := isEmpty || isComplete
		switch outcome {
		case txnCommitted:
			isRight = isComplete
		case txnAborted:
			isRight = isEmpty
		}
		if !isRight {
			w.t.Errorf("transaction %s (outcome %d): %d of %d records are visible",
				name, outcome, len(visible[name]), txnRecords)
		}
	}
}

// checkKeys checks that the numbers of each key ascend, and that the last one is there that was acknowledged,
// or a later one.
func (w *workload) checkKeys(records topicRecords) {
	w.t.Helper()
	last := map[string]int{}
	for _, list := range records {
		for _, r := range list {
			key := string(r.Key)
			number, err := strconv.Atoi(string(r.Value))
			if earlier, ok := last[key]; err != nil || ok && number <= earlier {
				w.t.Errorf("key %s: %s comes after %d: %v", key, r.Value, earlier, err)
			}
			last[key] = number
		}
	}

	for key, acknowledged := range w.lastNumbers {
		if number, exists := last[key]; !exists || number < acknowledged {
			w.t.Errorf("key %s has %d, %d was acknowledged", key, number, acknowledged)
		}
	}
}

// checkCommittedOffsets checks that the group's offsets are not lower than what was acknowledged, and not
// higher than what was sent or than the end of the partition.
func (w *workload) checkCommittedOffsets(records topicRecords) {
	w.t.Helper()
	client := w.newClient()
	defer client.Close()
	offsets, err := kadm.NewClient(client).FetchOffsets(w.t.Context(), workloadGroup)
	if err != nil {
		w.t.Error(err)
		return
	}

	offsets.Each(func(o kadm.OffsetResponse) {
		end := int64(0)
		if list := records[o.Partition]; len(list) > 0 {
			end = list[len(list)-1].Offset + 1
		}
		lowest, highest := w.committedOffsets[o.Partition], min(w.sentOffsets[o.Partition], end)
		if o.At < lowest || o.At > highest {
			w.t.Errorf("%s/%d: the committed offset is %d, want %d to %d",
				idempotentTopic, o.Partition, o.At, lowest, highest)
		}
	})
}
