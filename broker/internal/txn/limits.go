package txn

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Transactional ids stay in memory until they expire, by default a week after their last use. The partitions and groups
// of a transaction stay while it is open. All of them come back at every start. Therefore their numbers are limited.
const (
	maxNameLength              = 1024      // of transactional ids, and of groups in transactions
	maxGroupsInTransaction     = 16        // clients add one
	maxOpenPartitions          = 2_000_000 // in all open transactions together
	defaultMaxTransactionalIDs = 200_000

	// The rest of maxOpenPartitions is for super users. The workers and the schema registry need it.
	maxOpenPartitionsOfUser  = maxOpenPartitions / 4
	maxOpenPartitionsOfUsers = maxOpenPartitions - maxOpenPartitions/8
)

// ErrLimit is wrapped by errors about too many or too long transactional ids, partitions and groups. Responses have no
// room for a message, so the client does not learn which limit it was. Callers should log it.
var ErrLimit = errors.New("a limit of transactions is reached")

// checkName returns an error if a name is too long. what describes the name in the error.
func checkName(what, name string) error {
	if len(name) > maxNameLength {
		return fmt.Errorf("%w: a %s has %d bytes, the limit is %d: %w",
			ErrLimit, what, len(name), maxNameLength, kerr.InvalidRequest)
	}
	return nil
}

// checkTransactionalIDLimit returns an error if there can't be one more transactional id. The caller holds
// the coordinator's lock.
func (c *Coordinator) checkTransactionalIDLimit() error {
	if n := len(c.transactions) + len(c.creating); n >= c.cfg.MaxTransactionalIDs {
		return fmt.Errorf("%w: there are %d transactional ids; unused ones expire after transactional.id.expiration.ms: %w",
			ErrLimit, n, kerr.PolicyViolation)
	}
	return nil
}

// CheckRoomForUser returns an error if an id is new, and the room that is left is for super users. The workers and the schema
// registry need that.
func (c *Coordinator) CheckRoomForUser(id string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.transactions[id] == nil && c.isNearlyFull() {
		return fmt.Errorf("%w: there are %d transactional ids, and only super users may add more: %w",
			ErrLimit, len(c.transactions), kerr.PolicyViolation)
	}
	return nil
}

// IsNearlyFull reports whether only super users may add transactional ids.
func (c *Coordinator) IsNearlyFull() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.isNearlyFull()
}

func (c *Coordinator) isNearlyFull() bool {
	return len(c.transactions)+len(c.creating) >= c.cfg.MaxTransactionalIDs-c.cfg.MaxTransactionalIDs/8
}

// checkPartitionsOfUser returns an error if a user, who is no super user, can't add so many partitions to a transaction.
func (c *Coordinator) checkPartitionsOfUser(user string, added int) error {
	if n := c.appendCheck.openPartitionCountOf(user); n+added > maxOpenPartitionsOfUser {
		return fmt.Errorf("%w: the open transactions of user %s have %d partitions, and may have %d: %w",
			ErrLimit, user, n, maxOpenPartitionsOfUser, kerr.PolicyViolation)
	}
	if n := c.appendCheck.openPartitionCount(); n+added > maxOpenPartitionsOfUsers {
		return fmt.Errorf("%w: open transactions have %d partitions, and only super users may add more: %w",
			ErrLimit, n, kerr.PolicyViolation)
	}
	return nil
}

// checkTransactionLimits returns an error if so many partitions and groups can't be added to a transaction.
func (c *Coordinator) checkTransactionLimits(t *transaction, addedPartitions, addedGroups int) error {
	if n := c.appendCheck.openPartitionCount(); n+addedPartitions > maxOpenPartitions {
		return fmt.Errorf("%w: open transactions have %d partitions: %w", ErrLimit, n, kerr.PolicyViolation)
	}
	if t.record.State == Ongoing && len(t.record.Groups)+addedGroups > maxGroupsInTransaction {
		return fmt.Errorf("%w: the transaction has %d groups: %w", ErrLimit, len(t.record.Groups), kerr.PolicyViolation)
	}
	return nil
}
