package topic

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kerr"
	"go.uber.org/goleak"

	"github.com/penstockio/penstock/broker/datadir"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/store"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// open starts a registry over a store in dir. The returned function closes the store; the end of the test
// does so, too.
func open(t *testing.T, dir string) (*Registry, *store.Store, func()) {
	t.Helper()
	return openWithMetrics(t, dir, nil)
}

func openWithMetrics(t *testing.T, dir string, reg prometheus.Registerer) (*Registry, *store.Store, func()) {
	t.Helper()
	log := slog.New(slog.NewTextHandler(io.Discard, nil))
	st, err := store.Open(dir, store.Options{
		Directory:     datadir.Options{SegmentBytes: 8 << 20, MaxMessageBytes: 1 << 20},
		FlushInterval: time.Hour, // so that tests can count the syncs that appends cause
	}, log, reg)
	if err != nil {
		t.Fatal(err)
	}
	r := New(st, NewDefaults(nil), log, nil)
	if err := st.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	r.Start()

	var once sync.Once
	closeStore := func() {
		once.Do(func() {
			if err := st.Close(context.Background()); err != nil {
				t.Error(err)
			}
		})
	}
	t.Cleanup(closeStore)
	return r, st, closeStore
}

func create(t *testing.T, r *Registry, name string, partitions int32) *Topic {
	t.Helper()
	c := r.Create(t.Context(), []Spec{{Name: name, Partitions: partitions}}, Apply)[0]
	if c.Err != nil {
		t.Fatal(c.Err)
	}
	return c.Topic
}

func TestQueueIDsAreNeverReused(t *testing.T) {
	dir := t.TempDir()
	owners := map[queue.ID]string{}
	checkNew := func(topic string, queues []queue.ID) {
		for _, q := range queues {
			if old, isUsed := owners[q]; isUsed {
				t.Errorf("queue %d of %s was %s's", q, topic, old)
			}
			owners[q] = topic
		}
	}

	for restart := range 3 {
		r, st, closeStore := open(t, dir)
		a := create(t, r, fmt.Sprintf("a%d", restart), 3)
		checkNew(a.Name, a.queues())
		b := create(t, r, "b", 2)
		checkNew(b.Name, b.queues())

		if err := r.CreatePartitions(t.Context(), a.Name, 5, Apply); err != nil {
			t.Fatal(err)
		}
		grown := r.Get(a.Name)
		checkNew("the new partitions", grown.PartitionRanges[1].queues())

		if err := errors.Join(r.Delete(t.Context(), []ID{b.ID, grown.ID})...); err != nil {
			t.Fatal(err)
		}
		if _, err := st.Bounds(b.PartitionRanges[0].FirstQueue); !errors.Is(err, store.ErrNoQueue) {
			t.Errorf("the queue of a deleted topic: %v", err)
		}
		if r.Get("b") != nil || r.GetByID(b.ID) != nil || r.Get(a.Name) != nil {
			t.Error("a deleted topic is still there")
		}
		closeStore()
	}
}

func TestTopicsSurviveRestarts(t *testing.T) {
	dir := t.TempDir()
	r, _, closeStore := open(t, dir)
	a := create(t, r, "a", 3)
	err := r.AlterSettings(t.Context(), "a", Apply, func(own map[string]string) error {
		own["cleanup.policy"] = "compact"
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	deleted := create(t, r, "deleted", 1)
	if err := r.Delete(t.Context(), []ID{deleted.ID})[0]; err != nil {
		t.Fatal(err)
	}
	closeStore()

	for range 2 {
		r, st, closeStore := open(t, dir)
		got := r.Get("a")
		if got == nil || got.ID != a.ID || !got.Config.Compact || got.Config.Delete || got.Partitions() != 3 {
			t.Fatalf("came back as %+v", got)
		}
		if len(r.All()) != 1 {
			t.Errorf("%d topics", len(r.All()))
		}
		for p := range int32(3) {
			q, _ := got.Queue(p)
			if _, err := st.Bounds(q); err != nil {
				t.Error(err)
			}
		}
		closeStore()
	}
}

// TestConcurrentCreatesMakeOneTopic: one of the callers creates the topic, and all of them see it afterwards.
func TestConcurrentCreatesMakeOneTopic(t *testing.T) {
	r, _, _ := open(t, t.TempDir())

	var wg sync.WaitGroup
	var mu sync.Mutex
	created := map[string]int{}
	for range 16 {
		wg.Go(func() {
			for i := range 4 {
				name := fmt.Sprintf("t%d", i)
				c := r.Create(t.Context(), []Spec{{Name: name, Partitions: 1}}, Apply)[0]
				if r.Get(name) == nil {
					t.Errorf("%s is not there after its creation: %v", name, c.Err)
				}
				switch {
				case c.Err == nil:
					mu.Lock()
					created[name]++
					mu.Unlock()
				case !errors.Is(c.Err, kerr.TopicAlreadyExists):
					t.Error(c.Err)
				}
			}
		})
	}
	wg.Wait()

	for name, n := range created {
		if n != 1 {
			t.Errorf("%s was created %d times", name, n)
		}
	}
}

func TestCreateStopsWaitingWhenItsClientGoesAway(t *testing.T) {
	r, _, _ := open(t, t.TempDir())
	if err := r.changeLock.Lock(t.Context()); err != nil { // as another change does
		t.Fatal(err)
	}
	defer r.changeLock.Unlock()

	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	c := r.Create(ctx, []Spec{{Name: "late", Partitions: 1}}, Apply)[0]
	if !errors.Is(c.Err, context.Canceled) {
		t.Errorf("%v", c.Err)
	}
}

func TestBadRequestsAreRefused(t *testing.T) {
	r, _, _ := open(t, t.TempDir())
	create(t, r, "a.b", 1)
	longPolicy := "delete" + strings.Repeat(",delete", 10_000)

	for _, c := range []struct {
		spec Spec
		want *kerr.Error
	}{
		{Spec{Name: "a.b", Partitions: 1}, kerr.TopicAlreadyExists},
		{Spec{Name: "a_b", Partitions: 1}, kerr.InvalidTopicException},
		{Spec{Name: "x", Partitions: 0}, kerr.InvalidPartitions},
		{Spec{Name: "x", Partitions: MaxPartitions + 1}, kerr.InvalidPartitions},
		{Spec{Name: "x", Partitions: MaxNewPartitions + 1}, kerr.PolicyViolation},
		{Spec{Name: "x", Partitions: 1, Settings: map[string]string{"retention.ms": "soon"}}, kerr.InvalidConfig},
		{Spec{Name: "x", Partitions: 1, Settings: map[string]string{"cleanup.policy": longPolicy}}, kerr.InvalidConfig},
	} {
		if got := r.Create(t.Context(), []Spec{c.spec}, Apply)[0]; !errors.Is(got.Err, c.want) {
			t.Errorf("%+v: %v", c.spec, got.Err)
		}
	}

	if err := r.CreatePartitions(t.Context(), "a.b", 1, Apply); !errors.Is(err, kerr.InvalidPartitions) {
		t.Errorf("as many partitions as it has: %v", err)
	}
	if err := r.CreatePartitions(t.Context(), "none", 1, Apply); !errors.Is(err, kerr.UnknownTopicOrPartition) {
		t.Errorf("partitions of an unknown topic: %v", err)
	}
}

func TestGenerationsAreLimited(t *testing.T) {
	r, _, _ := open(t, t.TempDir())
	create(t, r, "a", 1)

	var err error
	for count := int32(2); err == nil && count <= maxGenerations+1; count++ {
		err = r.CreatePartitions(t.Context(), "a", count, Apply)
	}

	if got := r.Get("a").Partitions(); got != maxGenerations || !errors.Is(err, kerr.InvalidPartitions) {
		t.Errorf("with %d partitions came %v", got, err)
	}
}

func TestValidateOnlyCreatesNothing(t *testing.T) {
	r, _, _ := open(t, t.TempDir())

	c := r.Create(t.Context(), []Spec{{Name: "a", Partitions: 1}}, ValidateOnly)[0]

	if c.Err != nil || r.Get("a") != nil {
		t.Errorf("the topic is %v, the error %v", r.Get("a"), c.Err)
	}
}

func TestBadSpecDoesNotHinderOthers(t *testing.T) {
	r, _, _ := open(t, t.TempDir())

	results := r.Create(t.Context(), []Spec{{Name: "good", Partitions: 1}, {Name: "no good", Partitions: 1}}, Apply)

	if results[0].Err != nil || results[1].Err == nil || r.Get("good") == nil {
		t.Errorf("the good one: %v, the bad one: %v", results[0].Err, results[1].Err)
	}
}

// TestPartitionsAreBounded: no request and no number of requests creates more partitions than the limits
// allow. Deleted topics make room again. The limits hold after a restart, too.
func TestPartitionsAreBounded(t *testing.T) {
	dir := t.TempDir()
	r, _, closeStore := open(t, dir)
	r.LimitPartitions(10)

	many := make([]Spec, MaxNewPartitions/1000+1)
	for i := range many {
		many[i] = Spec{Name: fmt.Sprint("many", i), Partitions: 1000}
	}
	for _, c := range r.Create(t.Context(), many, Apply) {
		if !errors.Is(c.Err, kerr.PolicyViolation) {
			t.Fatalf("one of many topics: %v", c.Err)
		}
	}

	first := create(t, r, "first", 6)
	tooMany := []Spec{{Name: "second", Partitions: 5}}
	if c := r.Create(t.Context(), tooMany, Apply)[0]; !errors.Is(c.Err, kerr.PolicyViolation) {
		t.Errorf("5 more than 6 partitions: %v", c.Err)
	}
	if err := r.CreatePartitions(t.Context(), "first", 11, Apply); !errors.Is(err, kerr.PolicyViolation) {
		t.Errorf("growing to 11 partitions: %v", err)
	}
	if err := r.CreatePartitions(t.Context(), "first", 8, Apply); err != nil {
		t.Error(err)
	}
	closeStore()

	r, _, _ = open(t, dir)
	r.LimitPartitions(10)
	if c := r.Create(t.Context(), tooMany, Apply)[0]; !errors.Is(c.Err, kerr.PolicyViolation) {
		t.Errorf("5 more than 8 partitions after a restart: %v", c.Err)
	}
	errs := r.Delete(t.Context(), []ID{first.ID, first.ID})
	if errs[0] != nil || !errors.Is(errs[1], kerr.UnknownTopicID) {
		t.Errorf("deleting one topic twice: %v", errs)
	}
	create(t, r, "second", 5)
}

// TestTopicsOfARequestShareSyncs: a request that creates or deletes a thousand topics does not wait for a
// sync for each.
func TestTopicsOfARequestShareSyncs(t *testing.T) {
	reg := prometheus.NewRegistry()
	r, st, _ := openWithMetrics(t, t.TempDir(), reg)
	create(t, r, "first", 1)
	if countSyncs(t, reg) == 0 {
		t.Fatal("the log's syncs are not counted")
	}

	var specs []Spec
	for i := range 1000 {
		s := Spec{Name: fmt.Sprintf("t%d", i), Partitions: 3}
		if i%2 == 0 {
			s.Settings = map[string]string{CleanupPolicy: "compact"}
		}
		specs = append(specs, s)
	}
	before := countSyncs(t, reg)
	var ids []ID
	for _, c := range r.Create(t.Context(), specs, Apply) {
		if c.Err != nil {
			t.Fatal(c.Err)
		}
		ids = append(ids, c.Topic.ID)
		q, _ := c.Topic.Queue(2)
		if _, err := st.Bounds(q); err != nil {
			t.Fatalf("a topic is there before its queue: %v", err)
		}
	}
	if n := countSyncs(t, reg) - before; n > 4 {
		t.Errorf("creating 1000 topics took %d syncs", n)
	}

	before = countSyncs(t, reg)
	if err := errors.Join(r.Delete(t.Context(), ids)...); err != nil {
		t.Fatal(err)
	}
	if n := countSyncs(t, reg) - before; n > 4 {
		t.Errorf("deleting 1000 topics took %d syncs", n)
	}

	before = countSyncs(t, reg)
	create(t, r, "last", 5)
	if n := countSyncs(t, reg) - before; n != 1 {
		t.Errorf("creating one topic took %d syncs", n)
	}
}

// countSyncs returns how often the log was synced.
func countSyncs(t *testing.T, reg prometheus.Gatherer) uint64 {
	t.Helper()
	families, err := reg.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		if f.GetName() == "penstock_log_fdatasync_seconds" {
			return f.GetMetric()[0].GetHistogram().GetSampleCount()
		}
	}
	return 0
}

// TestDeleteDropsTheQueuesOfVeryLargeTopics: they are too many for the append that deletes the topic.
func TestDeleteDropsTheQueuesOfVeryLargeTopics(t *testing.T) {
	dir := t.TempDir()
	r, st, closeStore := open(t, dir)
	small, large := create(t, r, "small", 3), create(t, r, "large", maxEntriesPerAppend+10)

	if err := errors.Join(r.Delete(t.Context(), []ID{small.ID, large.ID})...); err != nil {
		t.Fatal(err)
	}

	for _, topic := range []*Topic{small, large} {
		for _, q := range topic.queues() {
			if _, err := st.Bounds(q); !errors.Is(err, store.ErrNoQueue) {
				t.Fatalf("queue %d of %s: %v", q, topic.Name, err)
			}
		}
	}
	closeStore()
	r, _, _ = open(t, dir)
	if left := r.All(); len(left) != 0 {
		t.Errorf("after a restart there are %d topics", len(left))
	}
}

// withoutDrops is a store that drops no queues, as if the broker had crashed before.
type withoutDrops struct{ Store }

func (withoutDrops) DropQueues(...queue.ID) error { return nil }

// TestStartFinishesDeletionOfVeryLargeTopics: the queues are dropped even if the deletion of the topic was in the index
// when the broker crashed, so that the start does not replay it.
func TestStartFinishesDeletionOfVeryLargeTopics(t *testing.T) {
	dir := t.TempDir()
	r, st, closeStore := open(t, dir)
	large := create(t, r, "large", maxEntriesPerAppend+10)
	r.store = withoutDrops{st}
	if err := r.Delete(t.Context(), []ID{large.ID})[0]; err != nil {
		t.Fatal(err)
	}
	closeStore()

	r, st, _ = open(t, dir)

	if len(r.All()) != 0 {
		t.Error("the deleted topic is there")
	}
	for _, q := range large.queues() {
		if _, err := st.Bounds(q); !errors.Is(err, store.ErrNoQueue) {
			t.Fatalf("queue %d of the deleted topic: %v", q, err)
		}
	}
	create(t, r, "large", 1)
}

// refusingDrops is a store that refuses to drop queues.
type refusingDrops struct{ Store }

var errDropRefused = errors.New("no queue can be dropped")

func (refusingDrops) DropQueues(...queue.ID) error { return errDropRefused }
func (refusingDrops) RetryFailedDrops() error      { return errDropRefused }

// TestNameOfVeryLargeTopicIsFreeWhenItsQueuesAreDropped: otherwise nothing would say after a crash which queues are
// still to be dropped.
func TestNameOfVeryLargeTopicIsFreeWhenItsQueuesAreDropped(t *testing.T) {
	dir := t.TempDir()
	r, st, closeStore := open(t, dir)
	large := create(t, r, "large", maxEntriesPerAppend+10)
	r.store = refusingDrops{st}
	if err := r.Delete(t.Context(), []ID{large.ID})[0]; err != nil {
		t.Fatal(err)
	}
	if c := r.Create(t.Context(), []Spec{{Name: "large", Partitions: 1}}, Apply)[0]; !errors.Is(c.Err, errDropRefused) {
		t.Errorf("creating a topic with the same name: %v", c.Err)
	}
	closeStore()

	_, st, _ = open(t, dir)

	for _, q := range large.queues() {
		if _, err := st.Bounds(q); !errors.Is(err, store.ErrNoQueue) {
			t.Fatalf("queue %d of the deleted topic: %v", q, err)
		}
	}
}

// TestPartitionsNeedFreeQueueIDs: when the ids are used up, no partition gets the queue of another one.
func TestPartitionsNeedFreeQueueIDs(t *testing.T) {
	r, _, _ := open(t, t.TempDir())
	create(t, r, "a", 1)
	r.mu.Lock()
	r.nextQueueID = uint64(queue.FirstHidden) - 1
	r.mu.Unlock()

	if err := r.CreatePartitions(t.Context(), "a", 3, Apply); !errors.Is(err, kerr.PolicyViolation) {
		t.Errorf("adding partitions: %v", err)
	}
	c := r.Create(t.Context(), []Spec{{Name: "b", Partitions: 2}}, Apply)[0]
	if !errors.Is(c.Err, kerr.PolicyViolation) {
		t.Errorf("creating a topic: %v", c.Err)
	}
}

func TestRefusedDeletionChangesNothing(t *testing.T) {
	dir := t.TempDir()
	r, _, closeStore := open(t, dir)
	topic := create(t, r, "kept", 3)
	closeStore()

	errs := r.Delete(t.Context(), []ID{topic.ID})

	if !errors.Is(errs[0], store.ErrClosed) || r.GetByID(topic.ID) == nil {
		t.Fatalf("deleting a topic from a closed store: %v", errs[0])
	}
	r, st, _ := open(t, dir)
	if r.Get("kept") == nil {
		t.Fatal("after a restart the topic is gone")
	}
	if _, err := st.Bounds(topic.queues()[2]); err != nil {
		t.Errorf("after a restart its queue is gone: %v", err)
	}
}
