package txn

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/group"
	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/internal/wait"
)

// Config has the limits of transactions. The comments name the broker's settings, which are Kafka's.
type Config struct {
	MaxTimeoutMs              int32         // transaction.max.timeout.ms
	CheckInterval             time.Duration // transaction.abort.timed.out.transaction.cleanup.interval.ms; 0: no checks
	TransactionalIDExpiration time.Duration // transactional.id.expiration.ms; 0: never
	ProducerExpiration        time.Duration // producer.id.expiration.ms; 0: never

	MaxAppendBytes      int // a larger end of a transaction is appended in several parts; 0: 512 KiB
	MaxTransactionalIDs int // 0: 200,000
}

// Coordinator gives ids to producers and runs transactions. It is safe for concurrent use.
type Coordinator struct {
	store       store.API
	groups      *group.Coordinator
	cfg         Config
	log         *slog.Logger
	metrics     *metrics
	appendCheck *appendChecker

	firstProducerID int64 // of the store's leader epoch; see restored.go

	producerIDLock     wait.Mutex // held while a producer id is taken
	userPartitionsLock sync.Mutex // held from the check of a user's partitions until they are counted

	mu             sync.Mutex
	nextProducerID int64
	reservedUntil  int64 // producer ids below it are reserved in the log
	transactions   map[string]*transaction
	creating       map[string]bool // new transactional ids whose record is not durable yet
	started        bool            // the store has replayed the log
	closed         bool
	checkTimer     *time.Timer

	checks             sync.WaitGroup // the running ones
	checksCtx          context.Context
	cancelChecks       context.CancelFunc
	lastProducerExpiry time.Time // only the checks use it
}

// transaction is a transactional id with its current or last transaction.
type transaction struct {
	id string // the transactional id

	mu     sync.Mutex
	record Record

	// isChanging is set while the transaction ends, or while the transactional id gets another holder. When that is
	// durable, record is replaced. Until then, all other changes are refused.
	isChanging bool

	startedAt time.Time // when the open transaction began, or when the broker started, if that was later
}

// New returns a coordinator, and registers its state machine with the store, which must not have been started.
func New(
	st store.API, groups *group.Coordinator, cfg Config, log *slog.Logger, reg prometheus.Registerer,
) *Coordinator {
	cfg.MaxAppendBytes = cmp.Or(cfg.MaxAppendBytes, 512<<10)
	cfg.MaxTransactionalIDs = cmp.Or(cfg.MaxTransactionalIDs, defaultMaxTransactionalIDs)

	c := &Coordinator{
		store:          st,
		groups:         groups,
		cfg:            cfg,
		log:            log.With("component", "txn"),
		appendCheck:    newAppendChecker(),
		producerIDLock: wait.NewMutex(),
		transactions:   map[string]*transaction{},
		creating:       map[string]bool{},
	}
	c.checksCtx, c.cancelChecks = context.WithCancel(context.Background())
	c.metrics = newMetrics(reg, c)
	st.Register(newStateMachine(c), index.PrefixTxn, commitlog.KindProducer, commitlog.KindTxn)
	st.SetAppendCheck(c.appendCheck.check)
	return c
}

// Start must be called when the store has replayed the log and the groups have started. It finishes transactions whose
// end was interrupted by a crash. Open transactions get their full timeout again. The rest of the block of producer ids
// that was reserved last is skipped, because nobody knows which of them were given.
func (c *Coordinator) Start() {
	now := time.Now()
	c.mu.Lock()
	c.started = true
	c.reservedUntil = max(c.reservedUntil, c.firstProducerID)
	c.nextProducerID = c.reservedUntil
	c.lastProducerExpiry = now
	c.mu.Unlock()

	for _, t := range c.allTransactions() {
		t.mu.Lock()
		t.startedAt = now
		c.appendCheck.update(&t.record)
		t.mu.Unlock()
	}
	c.finishPrepared()
	c.fenceEarlierHolders(c.checksCtx)

	c.mu.Lock()
	defer c.mu.Unlock()
	if c.cfg.CheckInterval > 0 && !c.closed {
		c.checkTimer = time.AfterFunc(c.cfg.CheckInterval, c.runChecks)
	}
}

// Close ends the background checks. The store must still be open.
func (c *Coordinator) Close() {
	c.mu.Lock()
	c.closed = true
	c.cancelChecks()
	if c.checkTimer != nil {
		c.checkTimer.Stop()
	}
	c.mu.Unlock()

	c.checks.Wait()
}

func (c *Coordinator) isStarted() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.started
}

func newTransaction(r Record) *transaction {
	return &transaction{id: r.TransactionalID, record: r}
}

// allTransactions returns the transactions, sorted by transactional id.
func (c *Coordinator) allTransactions() []*transaction {
	c.mu.Lock()
	all := slices.AppendSeq(make([]*transaction, 0, len(c.transactions)), maps.Values(c.transactions))
	c.mu.Unlock()

	slices.SortFunc(all, func(a, b *transaction) int { return strings.Compare(a.id, b.id) })
	return all
}

// lockTransaction returns the transaction of a transactional id and locks it. It returns nil if the id is not known:
// nobody has used it, or it was forgotten.
func (c *Coordinator) lockTransaction(id string) *transaction {
	for {
		c.mu.Lock()
		t := c.transactions[id]
		c.mu.Unlock()
		if t == nil {
			return nil
		}

		t.mu.Lock()
		if t.record.State != Dead {
			return t
		}
		t.mu.Unlock() // the id was forgotten before the lock was taken; it may have been created again
	}
}

// lockForProducer returns the transaction of a transactional id and locks it, for a request of its holder. It returns
// an error if the producer is not the holder, or if another change is under way.
func (c *Coordinator) lockForProducer(p Producer) (*transaction, error) {
	t := c.lockTransaction(p.TransactionalID)
	if t == nil {
		return nil, fmt.Errorf("transactional id %q is not known: %w", p.TransactionalID, kerr.InvalidProducerIDMapping)
	}
	if p.ProducerID >= 0 && p.ProducerID < c.firstProducerID {
		t.mu.Unlock()
		return nil, fmt.Errorf("producer %d of transactional id %q is from before the broker was restored: %w",
			p.ProducerID, p.TransactionalID, kerr.ProducerFenced)
	}
	if err := t.checkProducer(p); err != nil {
		t.mu.Unlock()
		return nil, err
	}
	return t, nil
}

func (t *transaction) checkProducer(p Producer) error {
	holder := t.record.Producer
	switch {
	case holder.ProducerID != p.ProducerID:
		return fmt.Errorf("transactional id %q is held by producer %d, not by %d: %w",
			holder.TransactionalID, holder.ProducerID, p.ProducerID, kerr.InvalidProducerIDMapping)
	case holder.Epoch != p.Epoch:
		return fmt.Errorf("transactional id %q is at epoch %d, not %d: %w",
			holder.TransactionalID, holder.Epoch, p.Epoch, kerr.ProducerFenced)
	case t.isChanging:
		return concurrentChangeError(t.id)
	}
	return nil
}

func concurrentChangeError(transactionalID string) error {
	return fmt.Errorf("transactional id %q has another change under way: %w", transactionalID, kerr.ConcurrentTransactions)
}

// Lookup returns the state of a transactional id, and false if the id is not known.
func (c *Coordinator) Lookup(id string) (Record, bool) {
	t := c.lockTransaction(id)
	if t == nil {
		return Record{}, false
	}
	defer t.mu.Unlock()
	return t.record, true
}

// List returns the states of all transactional ids, sorted by id.
func (c *Coordinator) List() []Record {
	var records []Record
	for _, t := range c.allTransactions() {
		t.mu.Lock()
		if t.record.State != Dead {
			records = append(records, t.record)
		}
		t.mu.Unlock()
	}
	return records
}

// TransactionalIDOf returns the transactional id that a producer id belongs to, and false if there is none.
func (c *Coordinator) TransactionalIDOf(producerID int64) (string, bool) {
	return c.appendCheck.transactionalIDOf(producerID)
}

// tryAppend appends entries, and returns an error if the store refuses them at once. Then nothing was appended, unless
// the log failed just then; see PendingAppend.Err. Later errors are those of the pending append.
func (c *Coordinator) tryAppend(d store.Durability, entries ...store.Entry) (*store.PendingAppend, error) {
	pending := c.store.Append(d, entries...)
	if wait.IsClosed(pending.Done()) {
		return pending, pending.Err()
	}
	return pending, nil
}

// clientError returns the error that a client gets. If the store can't write now, it is COORDINATOR_NOT_AVAILABLE, after
// which clients try again. After KAFKA_STORAGE_ERROR, they would give up their transaction.
func clientError(err error) error {
	if errors.Is(err, store.ErrStorage) || errors.Is(err, store.ErrClosed) {
		return fmt.Errorf("%w: %w", kerr.CoordinatorNotAvailable, err)
	}
	return err
}
