package store

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/bucketlog"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/repair"
	"github.com/penstockio/penstock/internal/test/memorystore"
	"github.com/penstockio/penstock/internal/test/tier"
)

var objectDamages = map[string]func(n *tieredNode, name string){
	"changed": func(n *tieredNode, name string) { n.bucket.Damage(name, flipMiddle) },
	"cut":     func(n *tieredNode, name string) { n.bucket.Damage(name, func(b []byte) []byte { return b[:len(b)/2] }) },
	"missing": func(n *tieredNode, name string) { n.must(n.bucket.Delete(n.t.Context(), name)) },
	"shifted": func(n *tieredNode, name string) {
		n.bucket.Damage(name, func(b []byte) []byte { return slices.Insert(b, len(b)/2, make([]byte, 8)...) })
	},
}

func TestAnObjectThatIsDamagedBeforeEvictionIsUploadedAgain(t *testing.T) {
	tier.In(t, tier.Full)
	for name, damage := range objectDamages {
		t.Run(name, func(t *testing.T) {
			n := newTieredNode(t)
			n.upload()
			n.fill(3, n.openRemote(forever, keepNothing))
			n.upload()
			damage(n, n.largestObject())

			err := n.store.maintenance.Evict(t.Context())
			if err == nil || !strings.Contains(err.Error(), "it is uploaded again") {
				t.Fatalf("the eviction returns %v", err)
			}
			n.settle()

			if len(n.evicted()) < 3 {
				t.Errorf("%d segments are evicted", len(n.evicted()))
			}
			n.check()
			n.checkRestore()
		})
	}
}

func TestAnObjectThatIsDamagedAfterEvictionIsNotServed(t *testing.T) {
	tier.In(t, tier.Full)
	for name, damage := range objectDamages {
		t.Run(name, func(t *testing.T) {
			n := newTieredNode(t)
			n.upload()
			q := n.openRemote(forever, keepNothing)
			n.fill(3, q)
			n.settle()
			object := n.largestObject()
			n.restart() // the end of the log is in memory until then
			n.upload()
			damage(n, object)

			corrupt, ok := errors.AsType[*commitlog.CorruptError](readsAll(n.store, q, 0))
			if !ok || !strings.HasSuffix(corrupt.File, object) {
				t.Errorf("reading returns %v", corrupt)
			}
			status, err := bucketlog.Verify(t.Context(), n.bucket)
			if err != nil || len(status.Damage) == 0 || !strings.Contains(status.Damage[0].Error(), object) {
				t.Errorf("verify returns %+v, %v", status, err)
			}

			n.must(n.store.tier.Audit(t.Context()))
			if isListed := name == "changed" || name == "shifted"; (n.store.TierHealth() == nil) != isListed {
				t.Errorf("the health is %v", n.store.TierHealth())
			}
			n.append(q)
			n.upload()
		})
	}
}

func TestTheAuditHealsAChainOfCommits(t *testing.T) {
	n := newTieredNode(t, func(o *Options) { o.Tier.DeleteDelay = 1 << 60 })
	q := n.openRemote(forever, keepNothing)
	var names []string
	for range 5 {
		n.append(q)
		names = append(names, n.uploadAndName())
	}
	n.must(n.bucket.Delete(t.Context(), names[3]))

	if _, err := n.without().tryRestore(false); err == nil || !strings.Contains(err.Error(), "--repair") {
		t.Fatalf("a restore returns %v", err)
	}
	restored, found, err := n.restoreWithRepair()
	if err != nil || len(found.Damage) != 1 {
		t.Fatalf("a restore that accepts damage returns %+v, %v", found, err)
	}
	restored.checkNoWrongRecord(q)

	n.must(n.store.tier.Audit(t.Context()))
	n.upload()
	n.checkRestore()
}

func TestARestoreCanGiveUpASegment(t *testing.T) {
	n := newTieredNode(t)
	q := n.openRemote(forever, keepNothing)
	n.fill(1, q)
	n.settle()
	n.fill(3, q)
	n.settle()
	n.restart()
	n.settle()
	names, _ := n.objects()
	n.must(n.bucket.Delete(t.Context(), names[len(names)/2]))

	restored := n.fork(n.bucket.Clone())
	found, err := restored.tryRestore(true)
	if err != nil || len(found.Damage) != 1 {
		t.Fatalf("the restore returns %+v, %v", found, err)
	}
	_, err = repair.Repair(t.Context(), "/data", restored.options.Directory, quiet())
	n.must(err)
	restored.start()

	all, left := consume(t, restored.store, q, 0), 0
	for offset, r := range all {
		if left++; n.queues[q].records[offset].state != stateMarker && r != n.queues[q].records[offset].record {
			t.Fatalf("offset %d has another record", offset)
		}
	}
	if left < len(n.queues[q].records)/2 {
		t.Errorf("%d of %d records are left", left, len(n.queues[q].records))
	}
	restored.upload()
}

// checkFenced checks that a node finds out that it was superseded, and then takes no appends, not even after a restart
// without the bucket.
func (n *tieredNode) checkFenced(q queue.ID) {
	n.t.Helper()
	err := n.store.tier.Upload(n.t.Context())
	if err == nil || !strings.Contains(err.Error(), "has taken the object store over") {
		n.t.Fatalf("its upload returns %v", err)
	}

	n.bucket.SetFault(failAll)
	defer n.bucket.SetFault(nil)
	for range 2 {
		if err := n.store.Append(Durable, batchEntry(q, newBatch(n.t, 1, "late"))).Wait(); !errors.Is(err, ErrStorage) {
			n.t.Fatalf("its append returns %v", err)
		}
		n.restart()
	}
}

// copyNode returns a node with a copy of the disk as it is now, which is not started.
func (n *tieredNode) copyNode() *tieredNode {
	copied := n.fork(n.bucket)
	copied.options.Directory.Disk = n.disk().Clone()
	return copied
}

func TestARestoreFencesTheOldBroker(t *testing.T) {
	old := newTieredNode(t)
	q := old.openRemote(forever, keepNothing)
	old.fill(2, q)
	old.settle()

	restored := old.restoreFrom(old.bucket)
	old.fill(1, q)
	restored.append(q)
	restored.settle()

	old.checkFenced(q) // its upload arrives, and does not count
	restored.check()
	restored.checkRestore()
}

func TestOfTwoCopiesTheLaterStartWins(t *testing.T) {
	first := newTieredNode(t)
	q := first.openRemote(forever, keepNothing)
	first.fill(1, q)
	first.upload()

	second := first.copyNode()
	second.start()
	second.append(q)
	second.upload()

	first.checkFenced(q)
	second.checkRestore()
}

func TestAnOlderCopyDoesNotFenceTheOriginal(t *testing.T) {
	original := newTieredNode(t)
	q := original.openRemote(forever, keepNothing)
	original.upload()
	stale := original.copyNode()
	original.fill(1, q)
	original.upload()

	// The copy grows beyond the original before it first sees the bucket.
	stale.options.Tier.Store = nil
	stale.start()
	stale.fill(2, q)
	stale.options.Tier.Store = stale.bucket
	stale.restart()

	stale.checkFenced(q)
	original.append(q)
	original.upload()
	original.checkRestore()
}

func TestANewBrokerLeavesTheDataOfAnotherClusterAlone(t *testing.T) {
	owner := newTieredNode(t)
	q := owner.openRemote(forever, keepNothing)
	owner.append(q)
	owner.upload()

	other := newTieredNode(t, func(o *Options) { o.Tier.Store = owner.bucket })
	other.append(other.openQueue(forever))
	other.work()

	if err := other.store.TierHealth(); err == nil || !strings.Contains(err.Error(), "another cluster") {
		t.Errorf("its health is %v", err)
	}
	owner.upload()
	owner.checkRestore()
}

func TestAnEmptyBucketInThePlaceOfTheOldOneIsNoticed(t *testing.T) {
	n := newTieredNode(t)
	q := n.openRemote(forever, keepNothing)
	n.fill(2, q)
	n.upload()
	names, err := n.bucket.List(t.Context())
	n.must(err)
	for name := range names {
		n.must(n.bucket.Delete(t.Context(), name))
	}

	n.append(q)
	if err := n.store.tier.Upload(t.Context()); err == nil {
		t.Fatal("an upload counts in a bucket without the claim")
	}
	n.settle()
	n.checkRestore()

	n.options.Tier.Store = &memorystore.Store{}
	n.restart()
	if err := n.store.tier.Upload(t.Context()); err == nil || !strings.Contains(err.Error(), "check broker.tier.url") {
		t.Errorf("with evicted segments an upload to an empty bucket returns %v", err)
	}
}
