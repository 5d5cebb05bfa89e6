package cascades

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/internal/pipeline/requests/reads"
)

var orders, items = sourcedb.TableID{Namespace: "shop", Name: "orders"}, sourcedb.TableID{Namespace: "shop", Name: "items"}

func newQueue() *Queue {
	q := &Queue{}
	q.SetForeignKeys([]sourcedb.ForeignKey{{
		Table: items, Parent: orders, Columns: []string{"sale"}, ParentColumns: []string{"id"}, OnDelete: sourcedb.DeletesRows,
	}})
	return q
}

func (q *Queue) deleteOrders(count int) {
	for id := range count {
		q.Add(q.LinksFrom(orders)[0], Origin{}, tablescan.TupleOf(fmt.Append(nil, id)), false)
	}
}

func TestAnOffsetHasTheValuesOfSmallCascades(t *testing.T) {
	const stored = `[{"table":{"namespace":"shop","name":"items"},"parent":{"namespace":"shop","name":"orders"},` +
		`"columns":["sale"],"values":["AjA=","AjE="]}]`
	before, after, text := newQueue(), newQueue(), ""

	before.deleteOrders(2)
	before.Store(&text)
	err := after.Restore(stored)

	if text != stored {
		t.Errorf("the offset has %s", text)
	}
	if err != nil || len(after.queue) != 1 || !slices.Equal(after.queue[0].Values, before.queue[0].Values) {
		t.Errorf("a restart finds %+v (%v)", after.queue, err)
	}
}

func TestTooManyValuesLeadToAVerification(t *testing.T) {
	q, restarted, text := newQueue(), newQueue(), ""

	q.deleteOrders(maxQueuedBytes / valueOverhead)
	q.Store(&text)
	err := restarted.Restore(text)

	if q.bytes > maxQueuedBytes+100 || q.queue[0].bytes > maxCascadeBytes+100 || !slices.ContainsFunc(q.queue, (*Cascade).IsWhole) {
		t.Errorf("%d cascades have %d bytes, or none is whole", len(q.queue), q.bytes)
	}
	if queue := restarted.queue; err != nil || len(text) > maxStoredBytes || len(queue) != 1 || !queue[0].IsWhole() {
		t.Errorf("the offset has %d bytes, and a restart finds %d cascades (%v)", len(text), len(queue), err)
	}
}

// loadingTopics are [Tables] whose topics are their names.
type loadingTopics []string

func (loadingTopics) Replicated(sourcedb.TableID) *Table { return nil }
func (loadingTopics) TopicOf(id sourcedb.TableID) string { return id.Name }
func (l loadingTopics) IsLoading(topic string) bool      { return slices.Contains(l, topic) }

func (l loadingTopics) LoadsFor(topic string) string {
	if l.IsLoading(topic) {
		return "lake"
	}
	return ""
}

func TestACascadeWaitsForALoadAndRemembersItsTargets(t *testing.T) {
	q, restarted, text, later := newQueue(), newQueue(), "", time.Now().Add(time.Minute)
	q.deleteOrders(1)

	if c := q.Due(loadingTopics{"items"}, 0, later); c != nil {
		t.Errorf("during the load, %+v is due", c)
	}
	q.NoteLoaded(items, []string{"lake"})
	q.Store(&text)
	err := restarted.Restore(text)

	if c := restarted.Due(loadingTopics{"orders"}, 0, later); err != nil || c == nil || !slices.Equal(c.Loaded, []string{"lake"}) {
		t.Errorf("after the load and a restart, %+v is due (%v)", c, err)
	}
}

type session struct{}

func (*session) HasEnded() bool { return false }

func TestACascadeIsRepairedAgainIfALoadEndsDuringItsRepair(t *testing.T) {
	q, taker, later := newQueue(), &session{}, time.Now().Add(time.Hour)
	q.deleteOrders(1)

	for round, wantLeft := range []int{1, 0} {
		q.Take(loadingTopics{}, q.Due(loadingTopics{}, 0, later), taker)
		q.NoteLoaded(items, []string{"lake"})

		if hasEnded, err := q.End(loadingTopics{}, taker, reads.Outcome{}, 0); !hasEnded || err != nil || len(q.queue) != wantLeft {
			t.Fatalf("repair %d leaves %d cascades (%t, %v)", round, len(q.queue), hasEnded, err)
		}
	}
}

func TestATableIsVerifiedOnceAfterALoadDuringWhichAnUpdateWasRepaired(t *testing.T) {
	for _, isUpdate := range []bool{true, false} {
		q, restarted, text, taker, later := newQueue(), newQueue(), "", &session{}, time.Now().Add(time.Hour)
		q.Add(q.LinksFrom(orders)[0], Origin{}, tablescan.TupleOf([]byte("1")), isUpdate)
		q.Take(loadingTopics{}, q.Due(loadingTopics{}, 0, later), taker)
		_, endErr := q.End(loadingTopics{"items"}, taker, reads.Outcome{}, 0)
		q.Store(&text)

		if err := errors.Join(endErr, restarted.Restore(text)); err != nil || len(restarted.queue) > 0 {
			t.Fatalf("during the load, the offset has %s (%v)", text, err)
		}
		restarted.NoteLoaded(items, []string{"lake"})

		c := restarted.Due(loadingTopics{}, 0, later)
		if isVerified := c != nil && c.IsWhole() && slices.Equal(c.Loaded, []string{"lake"}); isVerified != isUpdate || len(restarted.deferred) > 0 {
			t.Errorf("after the offset %s and the load, %+v is due", text, c)
		}
	}
}

func TestATableIsVerifiedIfItsLoadEndsDuringTheRepairOfAnUpdate(t *testing.T) {
	q, taker, later := newQueue(), &session{}, time.Now().Add(time.Hour)
	q.Add(q.LinksFrom(orders)[0], Origin{}, tablescan.TupleOf([]byte("1")), true)
	q.queue[0].addLoaded([]string{"lake"}) // with another table
	if loading := q.Take(loadingTopics{"items"}, q.queue[0], taker); loading["items"] != "lake" {
		t.Errorf("the repair is told of the loads %v", loading)
	}

	q.NoteLoaded(items, []string{"lake"})
	_, err := q.End(loadingTopics{}, taker, reads.Outcome{}, 0)

	if c := q.Due(loadingTopics{}, 0, later); err != nil || c == nil || !c.IsWhole() || c.Table != items {
		t.Errorf("after the load, %+v is due (%v)", c, err)
	}
}

func TestTheLoadsThatARepairAsksForAreNotVerified(t *testing.T) {
	const barrier = 1
	q, taker := newQueue(), &session{}
	q.AddWhole(items, Origin{})
	q.Take(loadingTopics{}, q.queue[0], taker)

	_, firstErr := q.End(loadingTopics{}, taker, reads.Outcome{Reloads: map[string][]string{"items": {"past"}}}, barrier)
	_, secondErr := q.End(loadingTopics{"items"}, taker, reads.Outcome{IsEverywhere: true}, barrier)
	q.NoteLoaded(items, []string{"past"})

	if err := errors.Join(firstErr, secondErr); err != nil || len(q.queue) > 0 {
		t.Errorf("%d cascades are left (%v)", len(q.queue), err)
	}
}

func TestAHistoryIsLoadedAgainOnlyOnceForAnOvertakenCascade(t *testing.T) {
	q, taker, later := newQueue(), &session{}, time.Now().Add(time.Hour)
	q.open(Cascade{Table: items, IsOvertaken: true})
	q.Take(loadingTopics{}, q.Due(loadingTopics{}, 0, later), taker)

	_, err := q.End(loadingTopics{"items"}, taker, reads.Outcome{Reloads: map[string][]string{"items": {"past"}}}, 0)
	q.NoteLoaded(items, []string{"past"})

	if err != nil || slices.ContainsFunc(q.queue, func(c *Cascade) bool { return c.IsOvertaken }) {
		t.Errorf("after the second load, the cascade is still overtaken (%v)", err)
	}
}

func TestTablesThatReferToEachOtherDoNotLoadAHistoryInTurn(t *testing.T) {
	q, taker := &Queue{}, &session{}
	q.SetForeignKeys([]sourcedb.ForeignKey{
		{Table: items, Parent: orders, Columns: []string{"sale"}, ParentColumns: []string{"id"}, OnDelete: sourcedb.DeletesRows},
		{Table: orders, Parent: items, Columns: []string{"first"}, ParentColumns: []string{"id"}, OnDelete: sourcedb.DeletesRows},
	})
	repair := func(loading loadingTopics, reloads map[string][]string) (wasOvertaken bool) {
		wasOvertaken = q.queue[0].IsOvertaken
		q.Take(loading, q.queue[0], taker)
		if _, err := q.End(loading, taker, reads.Outcome{Reloads: reloads}, 0); err != nil {
			t.Fatal(err)
		}
		return wasOvertaken
	}
	q.open(Cascade{Table: items, IsOvertaken: true})
	repair(loadingTopics{"items", "orders"}, nil)

	q.NoteLoaded(items, []string{"past"})
	reloadsItems := repair(loadingTopics{"orders"}, map[string][]string{"items": {"past"}})
	q.NoteLoaded(orders, []string{"past"})
	reloadsOrders := repair(loadingTopics{"items"}, map[string][]string{"orders": {"past"}})
	q.NoteLoaded(items, []string{"past"})
	reloadsItemsAgain := repair(loadingTopics{"orders"}, nil)

	if !reloadsItems || !reloadsOrders || reloadsItemsAgain {
		t.Errorf("the three verifications load the history again: %t, %t, %t", reloadsItems, reloadsOrders, reloadsItemsAgain)
	}
}

func TestOnlyACascadeThatMayReachTheSameRowsOvertakesAnUpdate(t *testing.T) {
	shops, products, users := sourcedb.TableID{Namespace: "shop", Name: "shops"}, sourcedb.TableID{Namespace: "shop", Name: "products"}, sourcedb.TableID{Namespace: "shop", Name: "users"}
	keys := []sourcedb.ForeignKey{
		{Table: items, Parent: products, Columns: []string{"product"}, ParentColumns: []string{"id"}, OnDelete: sourcedb.ChangesRows},
		{Table: sourcedb.TableID{Namespace: "shop", Name: "logins"}, Parent: users, Columns: []string{"user"}, ParentColumns: []string{"id"}, OnDelete: sourcedb.ChangesRows},
		{Table: orders, Parent: shops, Columns: []string{"shop"}, ParentColumns: []string{"id"}, OnUpdate: sourcedb.ChangesRows},
		{Table: items, Parent: orders, Columns: []string{"shop", "sale"}, ParentColumns: []string{"shop", "id"}, OnUpdate: sourcedb.ChangesRows},
	}
	tuple := func(text string) tablescan.Tuple { return tablescan.TupleOf(bytes.Fields([]byte(text))...) }
	cases := []struct {
		isUpdate bool
		parent   sourcedb.TableID
		value    string
		want     bool
	}{
		{true, shops, "11", true},
		{true, orders, "11 1", true},
		{true, shops, "12", false},
		{true, orders, "12 1", false},
		{false, shops, "11", false},
		{true, shops, "", true},
		{true, products, "7", true},
		{true, users, "11", false},
		{false, products, "7", false},
	}

	for _, c := range cases {
		q, restarted, text := &Queue{}, &Queue{}, ""
		q.SetForeignKeys(keys)
		q.Add(q.LinksFrom(shops)[0], Origin{}, tuple("11"), c.isUpdate)
		q.Store(&text)

		q.NoteOvertaking(q.LinksFrom(c.parent)[0], tuple(c.value))
		q.Store(&text)

		if err := restarted.Restore(text); err != nil || restarted.queue[0].IsOvertaken != c.want {
			t.Errorf("%+v leaves the offset %s (%v)", c, text, err)
		}
	}
}

func TestOnlyUncheckedTargetsAreComparedUntilACascadeGrows(t *testing.T) {
	q, tables, taker := newQueue(), loadingTopics{}, &session{}
	q.deleteOrders(1)
	c := q.queue[0]

	q.Take(tables, c, taker)
	_, err := q.End(tables, taker, reads.Outcome{Failure: "it is down", Unchecked: []string{"lake"}}, 0)
	afterFailure := c.Unchecked()
	q.deleteOrders(1)

	if err != nil || !slices.Equal(afterFailure, []string{"lake"}) || c.Unchecked() != nil {
		t.Errorf("the unchecked targets are %v, and after another change of a parent %v (%v)", afterFailure, c.Unchecked(), err)
	}
}

func TestTheNextCascadeRestsAsTheRepairAsksUnlessABarrierAwaitsIt(t *testing.T) {
	q, taker, tables, now := newQueue(), &session{}, loadingTopics{}, time.Now()
	q.deleteOrders(1)
	q.Take(tables, q.Due(tables, 0, now.Add(time.Minute)), taker)

	_, err := q.End(tables, taker, reads.Outcome{RestMillis: (4 * time.Minute).Milliseconds()}, 0)
	q.Add(q.LinksFrom(orders)[0], q.NewOrigin(0), tablescan.TupleOf([]byte("1")), false)

	if err != nil || q.Due(tables, 0, now.Add(3*time.Minute)) != nil || q.WaitingSince(tables)["items"].IsZero() {
		t.Errorf("it does not wait (%v)", err)
	}
	if q.Due(tables, 0, now.Add(5*time.Minute)) == nil || q.Due(tables, 1, time.Now()) == nil {
		t.Error("it is not due after its rest, or after a barrier")
	}
}

func TestOnlyCascadesThatReachDifferentTablesAreRepairedAtOnce(t *testing.T) {
	parts, notes := sourcedb.TableID{Namespace: "shop", Name: "parts"}, sourcedb.TableID{Namespace: "shop", Name: "notes"}
	q, tables, later := &Queue{}, loadingTopics{}, time.Now().Add(time.Minute)
	q.SetForeignKeys([]sourcedb.ForeignKey{deletingKey(items, orders), deletingKey(parts, items), deletingKey(notes, orders)})
	for _, l := range slices.Concat(q.LinksFrom(orders)[:1], q.LinksFrom(items), q.LinksFrom(orders)[1:]) {
		q.Add(l, Origin{}, tablescan.TupleOf([]byte("1")), false)
	}

	if taken := takeAllDue(q, tables, later); !slices.Equal(taken, []sourcedb.TableID{items, notes}) {
		t.Errorf("the cascades into %v are taken", taken)
	}
}

func TestLaterCascadesDoNotOvertakeOneThatWaitsForTheirTables(t *testing.T) {
	parts, notes := sourcedb.TableID{Namespace: "shop", Name: "parts"}, sourcedb.TableID{Namespace: "shop", Name: "notes"}
	q, tables, later := &Queue{}, loadingTopics{}, time.Now().Add(time.Minute)
	q.SetForeignKeys([]sourcedb.ForeignKey{deletingKey(items, orders), deletingKey(parts, items), deletingKey(notes, items)})
	for _, l := range []*Link{q.LinksFrom(items)[0], q.LinksFrom(orders)[0], q.LinksFrom(items)[1]} {
		q.Add(l, Origin{}, tablescan.TupleOf([]byte("1")), false)
	}

	if taken := takeAllDue(q, tables, later); !slices.Equal(taken, []sourcedb.TableID{parts}) {
		t.Errorf("the cascades into %v are taken", taken)
	}
}

func TestVerificationsRunTogetherAndDelayNoCascadeWithValues(t *testing.T) {
	q, tables, later := &Queue{}, loadingTopics{}, time.Now().Add(time.Minute)
	var keys []sourcedb.ForeignKey
	var want []sourcedb.TableID
	for i := range maxVerifications + 2 {
		keys = append(keys, deletingKey(sourcedb.TableID{Namespace: "shop", Name: fmt.Sprint("child", i)}, orders))
	}
	q.SetForeignKeys(keys)
	for _, key := range keys {
		q.AddWhole(key.Table, Origin{})
		want = append(want, key.Table)
	}
	q.Add(q.LinksFrom(orders)[0], Origin{}, tablescan.TupleOf([]byte("1")), false)

	if taken := takeAllDue(q, tables, later); !slices.Equal(taken, append(want[:maxVerifications:maxVerifications], want[0])) {
		t.Errorf("the cascades into %v are taken", taken)
	}
}

func deletingKey(table, parent sourcedb.TableID) sourcedb.ForeignKey {
	return sourcedb.ForeignKey{Table: table, Parent: parent, Columns: []string{"p"}, ParentColumns: []string{"id"}, OnDelete: sourcedb.DeletesRows}
}

func takeAllDue(q *Queue, tables Tables, now time.Time) (taken []sourcedb.TableID) {
	for c := q.Due(tables, 0, now); c != nil; c = q.Due(tables, 0, now) {
		q.Take(tables, c, &session{})
		taken = append(taken, c.Table)
	}
	return taken
}
