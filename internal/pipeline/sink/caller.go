package sink

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/internal/pipeline/sink/errclass"
	"github.com/penstockio/penstock/internal/pipeline/sink/wave"
)

// A distant target makes each call wait for a round trip. So the task works on many tables at once, as the jobs of a wave, and
// all calls of the target that are frequent pass this file. They join a group if the target is a [replica.Grouper]. Otherwise they
// overlap as far as its traits allow. A transaction has one connection, so its calls are grouped, but never overlap.

// maxGroupedBytes bounds the rows of a write in a group. The round trips of a larger one matter little, and others would wait for it.
const maxGroupedBytes = 256 << 10

// errTransactionBroken is the error of a call in a transaction in which the call of another table has failed.
var errTransactionBroken = errors.New("another table has failed in the transaction")

// caller calls the target for tables on which the task may be working at the same time.
type caller struct {
	*setup

	waves *wave.Scheduler
	slots chan struct{} // has an element for each call that overlaps others

	inspections wave.Group[*inspectionRequest]
	emptiness   wave.Group[*emptinessRequest]
	groups      [replica.CallReconcile + 1]wave.Group[*replica.Call]
	isBroken    bool // a call has failed in the open transaction
}

// canGroup reports whether the target can serve many tables in one call.
func (c *caller) canGroup() bool { return c.target.Grouper != nil }

// isConcurrent reports whether the task may do any work on several tables at once.
func (c *caller) isConcurrent() bool { return c.traits.Concurrency > 0 || c.canGroup() }

// width returns the number of tables in a wave of any work.
func (c *caller) width() int {
	if c.isConcurrent() {
		return replica.MaxGroupTables
	}
	return 1
}

// overlap makes a call during which the other tables of a wave go on, if the target allows that for any call.
func (c *caller) overlap(ctx context.Context, call func() error) error {
	if !c.isConcurrent() {
		return call()
	}
	return c.overlapWrite(ctx, call)
}

// overlapWrite is like overlap for a write, which may also overlap others because of [replica.Traits.Writers].
func (c *caller) overlapWrite(ctx context.Context, call func() error) (err error) {
	if replica.TransactionOf(ctx) != nil {
		// After a failed call, the server may have ended the transaction. It would then commit this call on its own, and
		// readers would see a part of a source's transaction.
		if c.isBroken {
			return errTransactionBroken
		}
		err = call()
		c.isBroken = err != nil && c.waves.IsActive()
		return err
	}

	c.waves.Await(func() {
		c.slots <- struct{}{}
		defer func() { <-c.slots }()
		err = call()
	})
	return err
}

// offer offers a call to the next group of its kind. If isSettled is true, the group has carried the call out or has failed for
// good, and err is the result. Otherwise the caller has to make the call alone.
func (c *caller) offer(ctx context.Context, call *replica.Call) (isSettled bool, err error) {
	if !c.canGroup() || isLarge(call.Batches) {
		return false, nil
	}

	err = c.groups[call.Kind].Join(c.waves, call, func(calls []*replica.Call) error { return c.runGroup(ctx, calls) })
	if replica.TransactionOf(ctx) != nil {
		err = cmp.Or(err, call.Err)
	} else if err != nil && !errclass.Is(err, errclass.Away) {
		// The group's error may be caused by any of its tables. Each table repeats its call alone, so that only the one at
		// fault fails.
		return false, nil
	}
	return err != nil || call.IsDone && call.Err == nil, err
}

func (c *caller) runGroup(ctx context.Context, calls []*replica.Call) error {
	compare := func(a, b *replica.Call) int {
		x, y := a.Step.Table.Name, b.Step.Table.Name
		return cmp.Or(cmp.Compare(x.Namespace, y.Namespace), cmp.Compare(x.Table, y.Table))
	}
	calls = slices.SortedStableFunc(slices.Values(calls), compare)

	// Two new tables may want the same name, but a group can have only one call for each table. The other call is then made
	// alone.
	calls = slices.CompactFunc(calls, func(a, b *replica.Call) bool { return compare(a, b) == 0 })

	err := c.overlapWrite(ctx, func() error { return c.target.Grouper.RunGroup(ctx, calls) })
	hasFailure := slices.ContainsFunc(calls, func(call *replica.Call) bool { return call.Err != nil })
	c.isBroken = c.isBroken || hasFailure && replica.TransactionOf(ctx) != nil && c.waves.IsActive()
	return err
}

func isLarge(batches []*replica.Batch) bool {
	size := 0
	for _, b := range batches {
		for _, row := range b.Rows {
			if size += len(row); size > maxGroupedBytes {
				return true
			}
		}
	}
	return false
}

// grouped returns a step that is offered to a group as a call, and is made alone unless the group has settled it.
func (c *caller) grouped(call *replica.Call, alone stepFunc) stepFunc {
	return func(ctx context.Context, s *replica.Step) error {
		call.Step, call.IsDone, call.Err = s, false, nil
		if isSettled, err := c.offer(ctx, call); isSettled {
			return err
		}
		return alone(ctx, s)
	}
}

// find calls [replica.Target.Find].
func (c *caller) find(ctx context.Context, t *replica.Table, wanted map[string]int) (map[string][]int64, error) {
	call := &replica.Call{Kind: replica.CallFind, Step: &replica.Step{Table: t}, Wanted: wanted}
	isSettled, err := c.offer(ctx, call)
	if !isSettled {
		err = c.overlap(ctx, func() (err error) {
			call.Found, err = c.target.Find(ctx, t, wanted)
			return err
		})
	}
	return call.Found, err
}

type inspectionRequest struct {
	names []replica.Name
	found []replica.Inspection
}

// inspect inspects a table. Unless the target is a Grouper, the result has only Exists and State.
func (c *caller) inspect(ctx context.Context, name replica.Name) (replica.Inspection, error) {
	found, err := c.inspectAll(ctx, []replica.Name{name})
	return found[0], err
}

// inspectAll is like inspect for several tables. The result has an element for each, also after an error.
func (c *caller) inspectAll(ctx context.Context, names []replica.Name) ([]replica.Inspection, error) {
	r := &inspectionRequest{names: names, found: make([]replica.Inspection, len(names))}
	if c.canGroup() {
		return r.found, c.inspections.Join(c.waves, r, func(requests []*inspectionRequest) error {
			return c.overlap(ctx, func() error { return c.inspectGroups(ctx, requests) })
		})
	}

	return r.found, c.overlap(ctx, func() (err error) {
		for i := 0; i < len(names) && err == nil; i++ {
			r.found[i].Exists, r.found[i].State, err = c.target.Inspect(ctx, names[i])
		}
		return err
	})
}

func (c *caller) inspectGroups(ctx context.Context, requests []*inspectionRequest) error {
	var names []replica.Name
	for _, r := range requests {
		names = append(names, r.names...)
	}

	var all []replica.Inspection
	for group := range slices.Chunk(names, replica.MaxGroupTables) {
		found, err := c.target.Grouper.InspectGroup(ctx, group)
		if err != nil {
			return err
		}
		if len(found) != len(group) {
			return fmt.Errorf("the plugin has inspected %d of %d tables", len(found), len(group))
		}
		all = append(all, found...)
	}

	for _, r := range requests {
		all = all[copy(r.found, all):]
	}
	return nil
}

// identify returns the identity of a table, or "" if it is not known. An error is ignored, since the next pass of inspections
// asks again.
func (c *caller) identify(ctx context.Context, name replica.Name) string {
	var found replica.Inspection
	if identifier := c.target.TableIdentifier; identifier != nil && c.canGroup() {
		found, _ = c.inspect(ctx, name)
	} else if identifier != nil {
		_ = c.overlap(ctx, func() (err error) {
			found.Identity, err = identifier.Identify(ctx, name)
			return err
		})
	}
	return found.Identity
}
