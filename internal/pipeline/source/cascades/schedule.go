package cascades

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/internal/pipeline/requests/reads"
)

const (
	// A cascade waits for more values until none has come for quietTime, or for at most maxLinger.
	quietTime, maxLinger = 300 * time.Millisecond, 5 * time.Second

	retryPause = 5 * time.Second

	// maxVerifications leaves some of the worker's sessions to the cascades with values.
	maxVerifications = 6
)

// Taker is a session in which the worker repairs cascades, one at a time.
type Taker interface {
	HasEnded() bool
}

// Due returns the cascade that the worker should take now, or nil. barrier is the last one that was sent. A cascade that reaches a
// table which is being loaded into all its targets has to wait, since no target can be compared. So does one that reaches a table
// which the repair of another may change, or for which an earlier one waits. But a cascade with values never waits for the
// verification of a whole table, which may take much longer. [Queue.NoteRepaired] makes up for that.
func (q *Queue) Due(tables Tables, barrier int64, now time.Time) *Cascade {
	forValues, forWhole, verifications := map[sourcedb.TableID]bool{}, map[sourcedb.TableID]bool{}, 0
	reserve := func(c *Cascade, reserved map[sourcedb.TableID]bool) {
		for _, l := range q.linksReachedBy(c) {
			reserved[l.Table] = true
		}
	}
	meets := func(c *Cascade, reserved map[sourcedb.TableID]bool) bool {
		return slices.ContainsFunc(q.linksReachedBy(c), func(l *Link) bool { return reserved[l.Table] })
	}

	for _, c := range q.queue {
		if c.taker != nil && c.taker.HasEnded() {
			c.taker = nil
		}
		if c.isBeingVerified() {
			reserve(c, forWhole)
			verifications++
		} else if c.taker != nil {
			reserve(c, forValues)
		}
	}

	for _, c := range q.queue {
		isRipe := now.After(q.restUntil[c.restKey()]) && (now.Sub(c.notedAt) >= quietTime || now.Sub(c.queuedAt) >= maxLinger)
		isAwaited := c.origin.barrier < barrier || c.origin.serial <= q.awaited
		switch {
		case !isRipe && !isAwaited, now.Sub(c.failedAt) < retryPause, c.IsWhole() && verifications >= maxVerifications:
		case slices.ContainsFunc(q.topicsReachedBy(tables, c), tables.IsLoading):
		case c.IsWhole() && meets(c, forWhole):
			reserve(c, forWhole)
		case meets(c, forValues): // a verification keeps its place too, or steady cascades would never let it begin
			reserve(c, forValues)
		default:
			return c
		}
	}
	return nil
}

func (c *Cascade) isBeingVerified() bool { return c.taker != nil && c.IsWhole() }

// restKey tells the pause after the verification of a table from that after a search in it.
type restKey struct {
	table   sourcedb.TableID
	isWhole bool
}

func (c *Cascade) restKey() restKey { return restKey{c.Table, c.IsWhole()} }

// Take notes that a session has begun to repair the cascade, so that no other session gets it meanwhile. It returns
// the loads that the repair need not wait for; see [reads.Cascade].
func (q *Queue) Take(tables Tables, c *Cascade, taker Taker) (loading map[string]string) {
	c.taker, c.takenAt, c.loadedAtTake, c.wasOvertaken = taker, time.Now(), len(c.Loaded), c.IsOvertaken
	return q.deferVerifications(tables, c)
}

// End is called when a session has repaired its cascade, or has failed to. It reports false, and keeps it, if a barrier waits
// for the cascade and not all targets have the repair yet. The cascade stays in the queue if a load has ended during the
// repair, or if it was overtaken then.
func (q *Queue) End(tables Tables, taker Taker, o reads.Outcome, barrier int64) (hasEnded bool, _ error) {
	i := slices.IndexFunc(q.queue, func(c *Cascade) bool { return c.taker == taker })
	if i < 0 {
		return false, errors.New("the session has no cascade")
	}
	c := q.queue[i]
	for _, targets := range o.Reloads { // the end of those loads is no reason to repeat the repair, or the loads
		before := len(c.Loaded)
		c.addLoaded(targets)
		c.loadedAtTake += len(c.Loaded) - before
		c.IsOvertaken = c.IsOvertaken && !c.wasOvertaken
	}
	if !o.IsEverywhere { // otherwise this is the second call, and the loads that the first one asked for have begun
		q.deferVerifications(tables, c)
	}
	if o.Failure == "" && !o.IsEverywhere && c.origin.barrier < barrier {
		return false, nil
	}

	// Scans of a table take at most half of the time, and verifications a fifth.
	rest := time.Since(c.takenAt)
	if c.IsWhole() {
		rest *= 4
	}
	rest = max(rest, time.Duration(o.RestMillis)*time.Millisecond)
	if q.restUntil == nil {
		q.restUntil = map[restKey]time.Time{}
	}
	q.restUntil[c.restKey()] = time.Now().Add(min(rest, 10*time.Minute))

	if c.taker, c.failure = nil, o.Failure; o.Failure != "" {
		if c.failedAt = time.Now(); len(o.Unchecked) > 0 && len(c.Loaded) == c.loadedAtTake {
			c.unchecked = o.Unchecked
		}
		return true, nil
	}
	if len(c.Loaded) > c.loadedAtTake { // the session may have waited for a load, and then relied on its target
		return true, nil
	}
	if c.IsOvertaken && !c.wasOvertaken {
		return true, nil
	}
	q.queue = slices.Delete(q.queue, i, i+1)
	q.bytes, q.watched, q.isChanged = q.bytes-c.bytes, nil, true
	return true, nil
}

// Failure returns why the repair of a cascade has failed, or nil if none has.
func (q *Queue) Failure() error {
	if i := slices.IndexFunc(q.queue, func(c *Cascade) bool { return c.failure != "" }); i >= 0 {
		return q.queue[i].describeFailure()
	}
	return nil
}

func (c *Cascade) describeFailure() error {
	return fmt.Errorf("rows that a foreign key of table %s has changed wait for their repair: %.800s", c.Table, c.failure)
}

// Await makes all cascades so far due, and returns the number for IsPending.
func (q *Queue) Await() int64 {
	q.awaited = q.serial
	return q.serial
}

// IsPending reports whether a cascade up to a number reaches a topic. It returns an error if the repair of such a one has failed.
func (q *Queue) IsPending(tables Tables, topic string, last int64) (isPending bool, _ error) {
	for _, c := range q.queue {
		if c.origin.serial <= last && slices.Contains(q.topicsReachedBy(tables, c), topic) {
			if isPending = true; c.failure != "" {
				return false, c.describeFailure()
			}
		}
	}
	return isPending, nil
}

// HeldBarriers returns, for the topics of the tables that wait for a repair, the last barrier before its cause.
func (q *Queue) HeldBarriers(tables Tables) map[string]int64 {
	held := map[string]int64{}
	for _, c := range q.queue {
		barrier := max(c.origin.barrier, 1) // 0 would say that the source tells nothing
		for _, topic := range q.topicsReachedBy(tables, c) {
			held[topic] = min(barrier, cmp.Or(held[topic], barrier))
		}
	}
	return held
}

// WaitingSince returns, for the topics of the tables that wait for a repair, when its first cause was queued.
func (q *Queue) WaitingSince(tables Tables) map[string]time.Time {
	since := map[string]time.Time{}
	for _, c := range slices.Backward(q.queue) { // the oldest is first
		for _, topic := range q.topicsReachedBy(tables, c) {
			since[topic] = c.queuedAt
		}
	}
	return since
}
