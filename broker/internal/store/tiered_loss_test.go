package store

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/bucketlog"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/repair"
	"github.com/penstockio/penstock/internal/test/tier"
)

// restoreWithRepair returns a started node that was restored with a repair from a copy of the bucket that lacks objects.
// The node is nil if there is an error.
func (n *tieredNode) restoreWithRepair(lost ...string) (*tieredNode, bucketlog.Restored, error) {
	restored := n.without(lost...)
	r := bucketlog.Restore{Store: restored.bucket, Path: "/data", Options: restored.options.Directory, AcceptsDamage: true}
	r.Finish = func(time.Time) error { return nil }
	r.Repair = func() error {
		_, err := repair.Repair(n.t.Context(), "/data", restored.options.Directory, quiet())
		return err
	}

	found, err := r.Run(n.t.Context(), quiet())
	if err == nil {
		err = restored.tryStart()
	}
	if err != nil {
		return nil, found, err
	}
	return restored, found, nil
}

// without returns a fork with a copy of the bucket that lacks objects.
func (n *tieredNode) without(lost ...string) *tieredNode {
	other := n.fork(n.bucket.Clone())
	for _, name := range lost {
		n.must(other.bucket.Delete(n.t.Context(), name))
	}
	return other
}

// batchPositions returns where the main log has its record batches.
func (n *tieredNode) batchPositions() (positions []int64) {
	n.must(n.store.dir.Log.ReplayTo(0, n.store.dir.Log.Durable(), func(f commitlog.Frame, _ bool, _ int64) error {
		if f.Kind == commitlog.KindData {
			positions = append(positions, f.Position)
		}
		return nil
	}))
	return positions
}

// checkNoWrongRecord checks that each record of a queue is the one that the model has.
func (n *tieredNode) checkNoWrongRecord(q queue.ID) {
	n.t.Helper()
	for offset, r := range consume(n.t, n.store, q, 0) {
		if want := n.queues[q].records[offset]; want.state != stateMarker && r != want.record {
			n.t.Fatalf("offset %d has another record", offset)
		}
	}
}

// TestALostObjectCostsOnlyItsOwnRecords loses each object of a bucket in turn. The bucket has merged packs, two writer
// epochs in a segment, and chains of commits whose predecessors are deleted.
func TestALostObjectCostsOnlyItsOwnRecords(t *testing.T) {
	tier.In(t, tier.Full, tier.Seeds)
	const packBytes = 48 << 10
	n := newTieredNode(t, func(o *Options) { o.Directory.SegmentBytes, o.Tier.PackBytes = 128<<10, packBytes })
	q := n.openRemote(forever, keepNothing)
	trickle := func(uploads int) {
		for range uploads {
			for range 1 + n.rng.IntN(8) {
				n.append(q)
			}
			n.upload()
			n.must(n.store.tier.Sweep(t.Context()))
		}
	}
	n.fill(1, q)
	trickle(6)
	n.options.Tier.DeleteDelay = []time.Duration{time.Nanosecond, time.Hour}[n.rng.IntN(2)]
	n.restart()
	n.fill(1, q)
	trickle(6)
	all := n.batchPositions()

	names, _ := n.objects()
	for i, name := range names {
		_, refusal := n.without(name).tryRestore(false)
		restored, found, err := n.restoreWithRepair(name)
		if holdsStartOfLog := i == 0; holdsStartOfLog && err != nil && strings.Contains(err.Error(), "no whole snapshot") {
			continue
		}
		if err != nil {
			t.Fatalf("without %s the restore returns %v", name, err)
		}

		left := restored.batchPositions()
		lost := slices.DeleteFunc(slices.Clone(all), func(position int64) bool { return slices.Contains(left, position) })
		if len(lost) > 0 && lost[len(lost)-1]-lost[0] > packBytes {
			t.Errorf("without %s the batches from %d to %d are lost", name, lost[0], lost[len(lost)-1])
		}
		isNamed := len(found.Damage) > 0 && strings.Contains(errors.Join(found.Damage...).Error(), name)
		if isNewest := i == len(names)-1; len(lost) > 0 && !isNamed && !isNewest { // no commit names the newest object
			t.Errorf("without %s the restore has given up %v", name, found.Damage)
		}
		if isNamed != (refusal != nil) || isNamed && !strings.Contains(refusal.Error(), "--repair") {
			t.Errorf("without %s and without a repair the restore returns %v", name, refusal)
		}

		restored.checkNoWrongRecord(q)
		restored.checkGoesOn(q)
	}
}

// checkGoesOn checks that a repaired node takes an append, and that its bucket can then be restored without a repair. It
// stops the node.
func (n *tieredNode) checkGoesOn(q queue.ID) {
	n.t.Helper()
	put(n.t, n.store, q, newBatch(n.t, 1, "after the repair"))
	n.upload()

	again := n.restoreFrom(n.bucket.Clone())
	if !maps.Equal(consume(n.t, n.store, q, 0), consume(n.t, again.store, q, 0)) {
		n.t.Error("a second restore has other records than the first")
	}
	stop(n.t, again.store)
	stop(n.t, n.store)
}

// uploadAndName uploads, and returns the name of the newest object.
func (n *tieredNode) uploadAndName() string {
	n.upload()
	names, _ := n.objects()
	return names[len(names)-1]
}

func TestAGapThatIsTooSmallToBeFilledCostsTheNextObject(t *testing.T) {
	n := newTieredNode(t)
	q := n.openRemote(forever, keepNothing)
	var names []string
	for _, value := range []string{"a", "b", "", "d", "e"} {
		if value == "" {
			n.openQueue(forever) // its record is smaller than any batch
		} else {
			put(t, n.store, q, newBatch(t, 1, value))
		}
		names = append(names, n.uploadAndName())
	}

	restored, found, err := n.restoreWithRepair(names[2])
	if err != nil || len(found.Damage) != 2 {
		t.Fatalf("the restore returns %+v, %v", found, err)
	}

	if got := values(t, restored.store, q, 0); !slices.Equal(got, []string{"0=a", "1=b", "3=e"}) {
		t.Errorf("the queue has %q", got)
	}
}

func TestALogDoesNotEndWithinAnAppendGroupAfterALoss(t *testing.T) {
	n := newTieredNode(t, func(o *Options) { o.Tier.PackBytes = 64 })
	q := n.openRemote(forever, keepNothing)
	put(t, n.store, q, newBatch(t, 1, "a"))
	n.upload()
	large := strings.Repeat("x", 5000)
	n.must(n.store.Append(Durable, batchEntry(q, newBatch(t, 1, large)), batchEntry(q, newBatch(t, 1, large))).Wait())
	last := n.uploadAndName()
	n.bucket.Damage(last, func(b []byte) []byte { b[10] ^= 1; return b }) // its outline, and not its commit

	restored, found, err := n.restoreWithRepair()
	if err != nil || len(found.Damage) != 2 {
		t.Fatalf("the restore returns %+v, %v", found, err)
	}

	if got := values(t, restored.store, q, 0); !slices.Equal(got, []string{"0=a"}) {
		t.Errorf("the queue has %.20q", got)
	}
	restored.checkGoesOn(q)
}

func TestTheLossOfTheOnlyCompleteCommitOfAStartCostsOnlyItsUpload(t *testing.T) {
	n := newTieredNode(t, func(o *Options) { o.Tier.PackBytes = 64 })
	q := n.openRemote(forever, keepNothing)
	n.append(q)
	n.upload()
	n.restart()
	n.upload()
	n.upload() // the second full commit has no pack, so only its chain needs it
	n.restart()
	before := n.fork(nil)
	for range 3 {
		n.append(q)
	}
	last := n.uploadAndName()
	n.must(n.store.tier.Sweep(t.Context()))

	before.restoreFrom(n.without(last).bucket).check()
}

func TestARestoreFailsWithoutBothFullCommits(t *testing.T) {
	n := newTieredNode(t)
	q := n.openRemote(forever, keepNothing)
	var names []string
	for range 3 {
		n.append(q)
		names = append(names, n.uploadAndName())
	}

	_, _, err := n.restoreWithRepair(names[0], names[1])

	if err == nil || !strings.Contains(err.Error(), "put the object back, or restore a backup") {
		t.Errorf("the restore returns %v", err)
	}
}

// TestNoLostObjectMakesARestoreServeWrongRecords loses each object of a bucket with a cold log and deleted segments.
func TestNoLostObjectMakesARestoreServeWrongRecords(t *testing.T) {
	tier.In(t, tier.Full, tier.Seeds)
	n := newTieredNode(t, func(o *Options) { o.Directory.SegmentBytes, o.Tier.PackBytes = 128<<10, 48<<10 })
	remote, local := n.openRemote(forever, keepNothing), n.openQueue(forever)
	for range 2 {
		n.fill(1, remote, remote, local)
		n.settle()
	}
	n.append(local)
	n.upload()
	if n.store.dir.ColdLog.Durable() == 0 {
		t.Fatal("there is no cold log")
	}

	names, _ := n.objects()
	for i, name := range names {
		restored, _, err := n.restoreWithRepair(name)
		if holdsStartOfLog := i == 0; holdsStartOfLog && err != nil && strings.Contains(err.Error(), "no whole snapshot") {
			continue
		}
		if err != nil {
			t.Fatalf("without %s the restore returns %v", name, err)
		}
		restored.checkNoWrongRecord(remote)
		restored.checkNoWrongRecord(local)
		restored.checkGoesOn(local)
	}
}
