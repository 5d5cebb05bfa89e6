package cdc

import (
	"fmt"
	"slices"
	"testing"

	"github.com/penstockio/penstock/connect-api/tablescan"
)

func newCascadingReplicator(state *replicaState) *Replicator {
	r := &Replicator{state: state}
	r.SetForeignKeys([]ForeignKey{{
		Table: TableID{"shop", "items"}, Parent: TableID{"shop", "orders"},
		Columns: []string{"sale"}, ParentColumns: []string{"id"}, OnDelete: DeletesRows,
	}})
	return r
}

func (r *Replicator) deleteOrders(count int) {
	for id := range count {
		r.cascades.add(r.cascades.byParent[TableID{"shop", "orders"}][0].cascade(origin{}), tablescan.TupleOf(fmt.Append(nil, id)))
	}
}

func TestAnOffsetHasTheValuesOfSmallCascades(t *testing.T) {
	const stored = `[{"table":{"namespace":"shop","name":"items"},"parent":{"namespace":"shop","name":"orders"},` +
		`"columns":["sale"],"values":["AjA=","AjE="]}]`
	before, after := newCascadingReplicator(&replicaState{}), newCascadingReplicator(&replicaState{Cascades: stored})

	before.deleteOrders(2)
	before.storeCascades()
	err := after.restoreCascades()

	if before.state.Cascades != stored {
		t.Errorf("the offset has %s", before.state.Cascades)
	}
	if queue := after.cascades.queue; err != nil || len(queue) != 1 || !slices.Equal(queue[0].Values, before.cascades.queue[0].Values) {
		t.Errorf("a restart finds %+v (%v)", queue, err)
	}
}

func TestTooManyValuesLeadToAVerification(t *testing.T) {
	r := newCascadingReplicator(&replicaState{})
	isWhole := func(c *cascade) bool { return len(c.Columns) == 0 }

	r.deleteOrders(maxQueuedBytes / valueOverhead)
	r.storeCascades()
	restarted := newCascadingReplicator(r.state)
	err := restarted.restoreCascades()

	if q := r.cascades; q.bytes > maxQueuedBytes+100 || q.queue[0].bytes > maxCascadeBytes+100 || !slices.ContainsFunc(q.queue, isWhole) {
		t.Errorf("%d cascades have %d bytes, or none is whole", len(q.queue), q.bytes)
	}
	if queue := restarted.cascades.queue; err != nil || len(r.state.Cascades) > maxStoredBytes || len(queue) != 1 || !isWhole(queue[0]) {
		t.Errorf("the offset has %d bytes, and a restart finds %d cascades (%v)", len(r.state.Cascades), len(queue), err)
	}
}
