package group

import (
	"context"
	"log/slog"
	"maps"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/internal/test/kafkatest"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/worker/internal/assign"
)

// fakeView is a configuration that tests change directly.
type fakeView struct {
	mu         sync.Mutex
	offset     int64
	configured map[string]assign.Work
	lastOwners map[assign.Unit]Owner
}

func (v *fakeView) Offset() int64 {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.offset
}

func (v *fakeView) ReadToEnd(context.Context) error { return nil }

func (v *fakeView) Configured() map[string]assign.Work {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.configured
}

func (v *fakeView) LastOwners(context.Context, []assign.Unit) (map[assign.Unit]Owner, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	return maps.Clone(v.lastOwners), nil
}

func (v *fakeView) configure(work map[string]assign.Work) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.offset++
	v.configured = work
}

// fakeWorker is a member that notes what it was assigned.
type fakeWorker struct {
	member *Member
	stop   func() // leaves the group and waits until that is done

	mu       sync.Mutex
	memberID string
	units    map[assign.Unit]bool
	losses   int // how often the membership was lost
}

func startWorker(
	t *testing.T, clients *kafka.Clients, view *fakeView, url string, rebalanceTimeout time.Duration,
) *fakeWorker {
	t.Helper()
	w := &fakeWorker{units: map[assign.Unit]bool{}}
	member, err := New(Config{
		Group:             "workers",
		URL:               url,
		SessionTimeout:    6 * time.Second,
		HeartbeatInterval: 50 * time.Millisecond,
		RebalanceTimeout:  rebalanceTimeout,
		View:              view,
		BeforeJoin:        func(context.Context) int64 { return view.Offset() },
		OnAssigned:        w.assigned,
		OnLost:            w.lost,
	}, clients, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	w.member = member

	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		_ = member.Run(ctx) // a refusal shows in what the worker is assigned
	}()
	w.stop = func() {
		cancel()
		<-done
	}
	t.Cleanup(w.stop)
	return w
}

func (w *fakeWorker) assigned(_ context.Context, a Assignment) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.memberID = a.MemberID
	for _, unit := range a.Revoke {
		delete(w.units, unit)
	}
	for _, unit := range a.Add {
		w.units[unit] = true
	}
}

func (w *fakeWorker) lost(context.Context, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.losses++
	clear(w.units)
}

func (w *fakeWorker) countUnits() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.units)
}

func eventually(t *testing.T, what string, condition func() bool) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); !condition(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("it never happened that %s", what)
		}
	}
}

func TestWorkIsSharedWithANewWorkerAndComesBackWhenItLeaves(t *testing.T) {
	_, clients := kafkatest.NewCluster(t)
	view := &fakeView{configured: map[string]assign.Work{"x": {Tasks: 3}}}

	a := startWorker(t, clients, view, "http://a/", 5*time.Second)
	eventually(t, "the first worker has all four units", func() bool { return a.countUnits() == 4 })

	view.configure(map[string]assign.Work{"x": {Tasks: 3}, "y": {}})
	a.member.Rejoin()
	eventually(t, "it has the new connector as well", func() bool { return a.countUnits() == 5 })

	b := startWorker(t, clients, view, "http://b/", 5*time.Second)
	eventually(t, "the work is shared", func() bool { return a.countUnits()+b.countUnits() == 5 && b.countUnits() >= 2 })

	b.stop()
	eventually(t, "the first worker has everything again", func() bool { return a.countUnits() == 5 })
}

// joinSilently adds a member with long timeouts to the group, which is not heard of again.
func joinSilently(t *testing.T, clients *kafka.Clients) {
	t.Helper()
	silent, err := clients.Raw("silent")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(silent.Close)
	protocol := kmsg.NewJoinGroupRequestProtocol()
	protocol.Name = protocolName
	protocol.Metadata = metadataMessage{URL: "http://silent/"}.encode(versionSessioned)
	join := kmsg.NewPtrJoinGroupRequest()
	join.Group = "workers"
	join.ProtocolType = protocolType
	join.Protocols = append(join.Protocols, protocol)
	join.SessionTimeoutMillis = 300_000
	join.RebalanceTimeoutMillis = 300_000
	for range 2 { // the first answer is the member's id
		response, err := join.RequestWith(t.Context(), silent)
		if err != nil {
			t.Fatal(err)
		}
		join.MemberID = response.MemberID
	}
}

// TestALongRebalanceIsReported has a member with a long rebalance timeout that joins and is not heard of again.
func TestALongRebalanceIsReported(t *testing.T) {
	_, clients := kafkatest.NewCluster(t)
	view := &fakeView{configured: map[string]assign.Work{"x": {Tasks: 1}}}
	worker := startWorker(t, clients, view, "http://a/", 5*time.Second)
	eventually(t, "the worker has its work", func() bool { return worker.countUnits() == 2 })
	if delay := worker.member.OverdueRebalance(); delay != 0 {
		t.Errorf("a group at rest is said to have been rebalancing for %v", delay)
	}

	joinSilently(t, clients)
	worker.member.Rejoin()
	eventually(t, "the delay is reported", func() bool { return worker.member.OverdueRebalance() > 5*time.Second })
}

// TestAWorkerThatIsStillJoiningLeavesItsGroup has a member that keeps the first rebalance of a worker from ending.
func TestAWorkerThatIsStillJoiningLeavesItsGroup(t *testing.T) {
	cluster, clients := kafkatest.NewCluster(t)
	joinSilently(t, clients)
	hasJoined, hasLeft := make(chan struct{}, 10), make(chan struct{}, 10)
	cluster.ControlKey(int16(kmsg.JoinGroup), func(request kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		if request.(*kmsg.JoinGroupRequest).MemberID != "" {
			hasJoined <- struct{}{}
		}
		return nil, nil, false
	})
	cluster.ControlKey(int16(kmsg.LeaveGroup), func(kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		hasLeft <- struct{}{}
		return nil, nil, false
	})

	worker := startWorker(t, clients, &fakeView{}, "http://a/", time.Minute)
	<-hasJoined
	worker.stop()

	if len(hasLeft) == 0 {
		t.Error("the worker did not tell the coordinator that it goes")
	}
}
