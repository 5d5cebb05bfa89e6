package txn

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
)

func TestTheLastTransactionalIDsAreForSuperUsers(t *testing.T) {
	b := mustStart(t, newTestDisk(), Config{MaxTransactionalIDs: 8})
	defer b.mustClose(t)
	for i := range 7 {
		b.mustInitProducer(t, newcomer(fmt.Sprint(i)), 1000)
	}

	if known, unknown := b.txns.CheckRoomForUser("0"), b.txns.CheckRoomForUser("new"); known != nil || !errors.Is(unknown, ErrLimit) {
		t.Errorf("an id that exists: %v; a new one: %v", known, unknown)
	}
	b.mustInitProducer(t, newcomer("new"), 1000)
}

func TestUsersLeaveOpenPartitionsForOthersAndForSuperUsers(t *testing.T) {
	b := mustStart(t, newTestDisk(), Config{}, 1, 2)
	defer b.mustClose(t)
	ids := 0
	add := func(user string) (Producer, error) {
		ids++
		p := b.mustInitProducer(t, newcomer(fmt.Sprint(ids)), 60_000)
		return p, finish(b.txns.AddPartitions(p, user, partitions(1, 2)))
	}
	pretend := func(user string, n int) {
		b.txns.appendCheck.mu.Lock()
		defer b.txns.appendCheck.mu.Unlock()
		b.txns.appendCheck.countLocked(user, n)
	}

	pretend("mallory", maxOpenPartitionsOfUser-2)
	last, lastErr := add("mallory")
	if _, err := add("mallory"); lastErr != nil || !errors.Is(err, ErrLimit) || !strings.Contains(err.Error(), "mallory") {
		t.Errorf("the last partitions of a user: %v; more: %v", lastErr, err)
	}
	run(t, func() error { return b.commitTransaction(last) })
	for _, user := range []string{"mallory", "ann"} {
		if _, err := add(user); err != nil {
			t.Errorf("%s, after a transaction has ended: %v", user, err)
		}
	}

	pretend("many others", maxOpenPartitionsOfUsers-maxOpenPartitionsOfUser)
	_, ofUser := add("ann")
	if _, ofSuperUser := add(""); !errors.Is(ofUser, ErrLimit) || ofSuperUser != nil {
		t.Errorf("when users have all that they may, a user gets %v, and a super user %v", ofUser, ofSuperUser)
	}
}

func TestTransactionalIDsAreBounded(t *testing.T) {
	b := mustStart(t, newTestDisk(), Config{MaxTransactionalIDs: 3})
	defer b.mustClose(t)
	for i := range 3 {
		b.mustInitProducer(t, newcomer(fmt.Sprint(i)), 1000)
	}

	_, err := b.initProducer(newcomer("one more"), 1000)
	if !errors.Is(err, ErrLimit) || !errors.Is(err, kerr.PolicyViolation) {
		t.Errorf("one id more than the limit: %v", err)
	}
	if _, err := b.initProducer(newcomer("0"), 1000); err != nil {
		t.Errorf("an id that exists: %v", err)
	}
	long := strings.Repeat("x", maxNameLength+1)
	if _, err := b.initProducer(newcomer(long), 1000); !errors.Is(err, kerr.InvalidRequest) {
		t.Errorf("a long id: %v", err)
	}
}

// TestOpenTransactionsAreBounded: a transaction has a limited number of groups. Partitions count only while
// their transaction is open.
func TestOpenTransactionsAreBounded(t *testing.T) {
	b := mustStart(t, newTestDisk(), Config{}, 1, 2)
	defer b.mustClose(t)
	p := b.mustInitProducer(t, newcomer("t"), 60_000)

	run(t, func() error { return b.addPartitions(p, 1, 2, 1) })
	if n := b.txns.appendCheck.openPartitionCount(); n != 2 {
		t.Errorf("%d partitions are counted, want 2", n)
	}
	for i := range maxGroupsInTransaction {
		run(t, func() error { return b.addGroup(p, fmt.Sprint("g", i)) })
	}
	if err := b.addGroup(p, "one more"); !errors.Is(err, ErrLimit) {
		t.Errorf("one group more than the limit: %v", err)
	}

	run(t, func() error { return b.commitTransaction(p) })
	if n := b.txns.appendCheck.openPartitionCount(); n != 0 {
		t.Errorf("%d partitions are counted after the end", n)
	}
}
