package txn

import (
	"fmt"
	"math"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/internal/queue"
)

// ErrPartitionNotAdded is returned for records of a partition that is not in the producer's open transaction.
// Clients that know TRANSACTION_ABORTABLE are sent that instead (KIP-890).
var ErrPartitionNotAdded = fmt.Errorf("the partition is not in the transaction: %w", kerr.InvalidTxnState)

// appendChecker decides which record batches producers with a transactional id can append.
//
// The store calls check while it appends a batch, and no other append comes in between. So the order of two steps is
// enough to keep each record inside its transaction. First, the coordinator appends that a partition is in the
// transaction, and only then adds it here. Second, it fences the producer here, and only then appends the end of the
// transaction.
type appendChecker struct {
	mu             sync.RWMutex
	producers      map[int64]*checkedProducer // by producer id
	partitionCount int                        // in all open transactions
	countByUser    map[string]int             // the same for each user; after a start, transactions count for the empty name
}

// checkedProducer says what the producer with a producer id can append.
type checkedProducer struct {
	transactionalID string
	epoch           int16
	user            string                // who has last added partitions
	partitions      map[queue.ID]struct{} // in its open transaction
}

func newAppendChecker() *appendChecker {
	return &appendChecker{producers: map[int64]*checkedProducer{}, countByUser: map[string]int{}}
}

// check returns an error if a batch can't be appended to a queue. The store calls it for new batches with a producer
// id, but not for transaction markers.
func (a *appendChecker) check(q queue.ID, b batch.Batch) error {
	a.mu.RLock()
	defer a.mu.RUnlock()

	p := a.producers[b.ProducerID()]
	if p == nil {
		if !b.Transactional() {
			return nil // the producer is idempotent, but not transactional
		}
		return fmt.Errorf("producer %d has no transactional id: %w", b.ProducerID(), kerr.InvalidProducerIDMapping)
	}
	if b.ProducerEpoch() != p.epoch {
		return fmt.Errorf("producer %d of transactional id %q is at epoch %d, the batch came with %d: %w",
			b.ProducerID(), p.transactionalID, p.epoch, b.ProducerEpoch(), kerr.InvalidProducerEpoch)
	}

	if !b.Transactional() && len(p.partitions) == 0 {
		return nil
	}
	if !b.Transactional() {
		return fmt.Errorf("producer %d of transactional id %q has a transaction open, the batch is not transactional: %w",
			b.ProducerID(), p.transactionalID, kerr.InvalidTxnState)
	}
	if _, isAdded := p.partitions[q]; !isAdded {
		return fmt.Errorf("transactional id %q, queue %d: %w", p.transactionalID, q, ErrPartitionNotAdded)
	}
	return nil
}

// update makes check follow the record of a transactional id: its holder can append to the partitions in its
// transaction.
func (a *appendChecker) update(r *Record) {
	p := &checkedProducer{transactionalID: r.TransactionalID, epoch: r.Epoch}
	if r.State == Ongoing {
		p.partitions = make(map[queue.ID]struct{}, len(r.Partitions))
		for _, partition := range r.Partitions {
			p.partitions[partition.Queue] = struct{}{}
		}
	}

	a.mu.Lock()
	defer a.mu.Unlock()
	a.setLocked(r.ProducerID, p)
	if r.PreviousProducerID >= 0 {
		// Nobody may use this producer id any more. No producer ever gets an epoch above MaxEpoch, so all are refused.
		a.setLocked(r.PreviousProducerID, &checkedProducer{transactionalID: r.TransactionalID, epoch: math.MaxInt16})
	}
}

// fence makes check refuse all transactional batches of a producer, and all its batches with another epoch than this
// one.
func (a *appendChecker) fence(p Producer, epoch int16) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.setLocked(p.ProducerID, &checkedProducer{transactionalID: p.TransactionalID, epoch: epoch})
}

// remove forgets the producer ids of a transactional id.
func (a *appendChecker) remove(r *Record) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.setLocked(r.ProducerID, nil)
	a.setLocked(r.PreviousProducerID, nil)
}

// setLocked replaces what is known of a producer id, nil for nothing. The caller holds mu.
func (a *appendChecker) setLocked(producerID int64, p *checkedProducer) {
	if old := a.producers[producerID]; old != nil {
		a.countLocked(old.user, -len(old.partitions))
	}
	if p == nil {
		delete(a.producers, producerID)
		return
	}
	a.producers[producerID] = p
	a.countLocked(p.user, len(p.partitions))
}

// countLocked changes the number of a user's open partitions. The caller holds mu.
func (a *appendChecker) countLocked(user string, change int) {
	a.partitionCount += change
	if a.countByUser[user] += change; a.countByUser[user] == 0 {
		delete(a.countByUser, user)
	}
}

// addPartitions adds partitions to the open transaction of a producer.
func (a *appendChecker) addPartitions(producerID int64, user string, added []Partition) {
	a.mu.Lock()
	defer a.mu.Unlock()

	p := a.producers[producerID]
	if p.partitions == nil {
		p.partitions = make(map[queue.ID]struct{}, len(added))
	}
	a.countLocked(p.user, -len(p.partitions))
	for _, partition := range added {
		p.partitions[partition.Queue] = struct{}{}
	}
	p.user = user
	a.countLocked(user, len(p.partitions))
}

// hasPartition reports whether a partition is in the open transaction of a producer.
func (a *appendChecker) hasPartition(producerID int64, q queue.ID) bool {
	a.mu.RLock()
	defer a.mu.RUnlock()
	p := a.producers[producerID]
	if p == nil {
		return false
	}
	_, isAdded := p.partitions[q]
	return isAdded
}

// openPartitionCount returns how many partitions are in open transactions.
func (a *appendChecker) openPartitionCount() int {
	a.mu.RLock()
	defer a.mu.RUnlock()
	return a.partitionCount
}

// openPartitionCountOf returns how many partitions are in the open transactions of a user.
func (a *appendChecker) openPartitionCountOf(user string) int {
	a.mu.RLock()
	defer a.mu.RUnlock()
	return a.countByUser[user]
}

// transactionalIDOf returns the transactional id that a producer id belongs to, and false if there is none.
func (a *appendChecker) transactionalIDOf(producerID int64) (string, bool) {
	a.mu.RLock()
	defer a.mu.RUnlock()
	p := a.producers[producerID]
	if p == nil {
		return "", false
	}
	return p.transactionalID, true
}
