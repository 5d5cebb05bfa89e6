package maintenance

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/store/batches"
)

// Tier is tiered storage as maintenance uses it. Its methods are safe for concurrent use.
type Tier interface {
	// IsSettled reports whether a full segment of a log may be evicted.
	IsSettled(store uint8, s commitlog.Segment) bool
	// Evict takes the record batches of a segment off the disk, if it is settled. Only one call may run at a time.
	Evict(ctx context.Context, store uint8, s commitlog.Segment) error
	// CheckCopying returns an error if maintenance should not read evicted batches now.
	CheckCopying() error
}

// LocalRetention says how much of a queue with remote storage stays on the disk. A batch may leave when it exceeds one of
// the limits. Negative ones are no limits.
type LocalRetention struct {
	Ms, Bytes int64
}

// remoteQueues holds the queues that have remote storage. All batches of other queues belong on the disk.
type remoteQueues = map[queue.ID]LocalRetention

const (
	// maxStayingShare is up to which share of a segment's live bytes is relocated, so that the rest can be evicted.
	maxStayingShare = 0.7

	// maxReturnsAtOnce bounds from how many segments batches are brought back before other maintenance has its turn.
	maxReturnsAtOnce = 8

	// Batches are brought back only while the disk has room for so many segments, or a quarter of it is free.
	minFreeSegments = 8
)

// evictor applies local retention. Queues share segments, and only whole segments leave the disk. So it relocates the
// batches that have to stay, as the reclaimer does with those that outlive their segment.
type evictor struct {
	*common
	relocator *relocator

	// Only separate uses these.
	lastStaying map[batches.Segment]int64 // the bytes that had to stay in each candidate at the last look
	lastRemote  remoteQueues
	isAllRemote map[batches.Segment]bool // evicted segments that have nothing to bring back
}

// candidate is a segment on the disk with batches that may leave.
type candidate struct {
	id      batches.Segment
	segment commitlog.Segment

	mayLeave     map[queue.ID]bool
	leavingBytes int64
	stayingBytes int64
}

// portion is what a queue has in a segment.
type portion struct {
	in *candidate
	index.SegmentUsage
}

// evict evicts the segments in which all batches may leave.
func (e *evictor) evict(ctx context.Context) error {
	candidates, err := e.findCandidates(ctx, e.RemoteQueues())
	if err != nil {
		return err
	}

	for _, c := range candidates {
		if c.stayingBytes > 0 {
			continue
		}
		if err := e.Tier.Evict(ctx, c.id.Store, c.segment); err != nil {
			return err
		}
	}
	return nil
}

// separate relocates the batches that belong on the disk: out of segments that could be evicted without them, and out of
// evicted ones.
func (e *evictor) separate(ctx context.Context) error {
	remote := e.RemoteQueues()
	candidates, err := e.findCandidates(ctx, remote)
	if err != nil {
		return err
	}

	before := e.lastStaying
	e.lastStaying = map[batches.Segment]int64{}
	for _, c := range candidates {
		e.lastStaying[c.id] = c.stayingBytes

		// While less has to stay from one look to the next, waiting is cheaper than copying.
		isStable := c.stayingBytes > 0 && c.stayingBytes == before[c.id]
		if !isStable || float64(c.stayingBytes) > maxStayingShare*float64(c.stayingBytes+c.leavingBytes) {
			continue
		}
		if err := e.relocator.moveQueues(ctx, c.id, func(q queue.ID) bool { return !c.mayLeave[q] }); err != nil {
			return fmt.Errorf("relocating what stays on the disk of the log segment at %d: %w", c.id.First, err)
		}
	}
	return e.bringBack(ctx, remote)
}

// findCandidates returns the settled segments with batches that may leave, oldest first in each log.
func (e *evictor) findCandidates(ctx context.Context, remote remoteQueues) ([]*candidate, error) {
	if len(remote) == 0 {
		return nil, nil
	}
	applied := e.Live.AppliedPosition()
	if err := e.Live.WriteUsage(ctx); err != nil {
		return nil, err
	}

	var all []*candidate
	portions := map[queue.ID][]portion{}
	for _, store := range []uint8{index.StoreMain, index.StoreCold} {
		log := e.Batches.LogOf(store)
		for _, s := range log.Segments() {
			if log.IsEvicted(s.First) {
				continue
			}

			c := &candidate{id: batches.Segment{Store: store, First: s.First}, segment: s, mayLeave: map[queue.ID]bool{}}
			err := e.Usage.EachQueue(c.id, func(q queue.ID, u index.SegmentUsage) bool {
				c.stayingBytes += u.Bytes
				if _, isRemote := remote[q]; isRemote {
					portions[q] = append(portions[q], portion{c, u})
				}
				return true
			})
			if err != nil {
				return nil, err
			}
			if isApplied := store == index.StoreCold || s.End <= applied; isApplied && e.Tier.IsSettled(store, s) {
				all = append(all, c)
			}
		}
	}
	if len(all) == 0 {
		return nil, nil
	}

	for q, ofQueue := range portions {
		if err := errors.Join(ctx.Err(), e.markLeaving(q, ofQueue, remote[q])); err != nil {
			return nil, err
		}
	}
	return slices.DeleteFunc(all, func(c *candidate) bool { return c.leavingBytes == 0 }), nil
}

// markLeaving notes in their segments which of a queue's portions on the disk exceed its local retention as a whole.
func (e *evictor) markLeaving(q queue.ID, portions []portion, limit LocalRetention) error {
	slices.SortFunc(portions, func(a, b portion) int { return cmp.Compare(a.Last, b.Last) })
	var newerBytes int64
	for _, p := range portions {
		newerBytes += p.Bytes
	}

	for _, p := range portions {
		newerBytes -= p.Bytes
		if exceedsSize := limit.Bytes >= 0 && newerBytes >= limit.Bytes; !exceedsSize {
			isExpired, err := e.isOlder(q, p.Last, limit.Ms)
			if err != nil {
				return fmt.Errorf("looking for what queue %d keeps on the disk no longer: %w", q, err)
			}
			if !isExpired {
				return nil
			}
		}

		p.in.mayLeave[q] = true
		p.in.leavingBytes += p.Bytes
		p.in.stayingBytes -= p.Bytes
	}
	return nil
}

// isOlder reports whether all batches of a queue up to an offset are older than so many ms, if that is not negative.
func (e *evictor) isOlder(q queue.ID, offset, ms int64) (bool, error) {
	if ms < 0 {
		return false, nil
	}
	it := e.Batches.Iterator()
	ok, err := it.Seek(q, offset)
	if err = errors.Join(err, it.Close()); err != nil || !ok {
		return false, err
	}

	now := e.clock.now()
	at, err := e.batchTime(q, &it.Entry, now)
	return err == nil && at < now-ms, err
}

// bringBack relocates the evicted batches of queues without remote storage. There are some after a restore, and after
// remote storage was switched off for a topic.
func (e *evictor) bringBack(ctx context.Context, remote remoteQueues) error {
	for q := range e.lastRemote {
		if _, isStillRemote := remote[q]; !isStillRemote {
			clear(e.isAllRemote)
			break
		}
	}
	e.lastRemote = remote
	maps.DeleteFunc(e.isAllRemote, func(s batches.Segment, _ bool) bool { return !e.Batches.LogOf(s.Store).IsEvicted(s.First) })
	if err := e.Live.WriteUsage(ctx); err != nil {
		return err
	}

	isLocal := func(q queue.ID) bool {
		_, isRemote := remote[q]
		return !isRemote
	}
	returns := 0
	for _, store := range []uint8{index.StoreCold, index.StoreMain} {
		for _, s := range slices.Backward(e.Batches.LogOf(store).EvictedSegments()) { // the newest are read most
			id := batches.Segment{Store: store, First: s.First}
			if e.isAllRemote[id] {
				continue
			}

			hasReturned, err := e.bringBackFrom(ctx, id, isLocal)
			if err != nil {
				return fmt.Errorf("bringing records without remote storage back to the disk: %w", err)
			}
			e.isAllRemote[id] = true
			if hasReturned {
				returns++
			}
			if returns == maxReturnsAtOnce {
				return nil
			}
		}
	}
	return nil
}

// bringBackFrom relocates the batches of local queues out of a segment, and reports whether there were any.
func (e *evictor) bringBackFrom(ctx context.Context, s batches.Segment, isLocal func(queue.ID) bool) (bool, error) {
	hasLocal := false
	err := e.Usage.EachQueue(s, func(q queue.ID, _ index.SegmentUsage) bool {
		hasLocal = isLocal(q)
		return !hasLocal
	})
	if err != nil || !hasLocal {
		return false, err
	}

	fsys := e.Dir.Options().Disk
	free, freeErr := fsys.Free(e.Dir.Path)
	total, totalErr := fsys.Total(e.Dir.Path)
	if err := errors.Join(freeErr, totalErr); err != nil {
		return false, err
	}
	if free < min(minFreeSegments*e.Dir.Options().SegmentBytes, total/4) {
		return false, errors.New("the disk is nearly full, so they are read from tiered storage")
	}
	return true, e.relocator.moveQueues(ctx, s, isLocal)
}
