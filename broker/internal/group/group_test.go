package group

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/test/testenv"
)

func TestMemberIDIsRequiredFromNewClients(t *testing.T) {
	c, _ := open(t, t.TempDir(), testConfig())
	r := joinRequest("g", "")
	r.RequiresKnownMemberID = true

	first := c.Join(t.Context(), r)
	if !errors.Is(first.Err, kerr.MemberIDRequired) || first.MemberID == "" {
		t.Fatalf("joining without an id: %+v", first)
	}

	r.MemberID = first.MemberID
	if second := joinAsOnlyMember(t, c, r); second.MemberID != first.MemberID || second.Generation != 1 {
		t.Fatalf("joining with the id: %+v", second)
	}
}

func TestBadJoinsAreRefused(t *testing.T) {
	c, _ := open(t, t.TempDir(), testConfig())
	joinAsOnlyMember(t, c, joinRequest("g", ""))

	for name, test := range map[string]struct {
		change func(*JoinRequest)
		want   error
	}{
		"no group":         {func(r *JoinRequest) { r.Group = "" }, kerr.InvalidGroupID},
		"short session":    {func(r *JoinRequest) { r.SessionTimeout = time.Millisecond }, kerr.InvalidSessionTimeout},
		"long session":     {func(r *JoinRequest) { r.SessionTimeout = 2 * time.Hour }, kerr.InvalidSessionTimeout},
		"other type":       {func(r *JoinRequest) { r.ProtocolType = "other" }, kerr.InconsistentGroupProtocol},
		"other protocol":   {func(r *JoinRequest) { r.Protocols = []Protocol{{"q", nil}} }, kerr.InconsistentGroupProtocol},
		"no protocol":      {func(r *JoinRequest) { r.Protocols = nil }, kerr.InconsistentGroupProtocol},
		"many protocols":   {func(r *JoinRequest) { r.Protocols = make([]Protocol, 65) }, ErrLimit},
		"unknown member":   {func(r *JoinRequest) { r.MemberID = "x" }, kerr.UnknownMemberID},
		"unknown group":    {func(r *JoinRequest) { r.Group, r.MemberID = "none", "x" }, kerr.UnknownMemberID},
		"unknown instance": {func(r *JoinRequest) { r.MemberID, r.InstanceID = "x", "i" }, kerr.UnknownMemberID},
	} {
		r := joinRequest("g", "")
		test.change(&r)
		if joined := c.Join(t.Context(), r); !errors.Is(joined.Err, test.want) {
			t.Errorf("%s: %v, want %v", name, joined.Err, test.want)
		}
	}
}

// TestSecondMemberRebalances follows a rebalance, and checks what other requests are answered in each state.
func TestSecondMemberRebalances(t *testing.T) {
	c, _ := open(t, t.TempDir(), testConfig())
	a := joinAsOnlyMember(t, c, joinRequest("g", ""))
	if err := c.Heartbeat("g", 1, a.MemberID, ""); err != nil {
		t.Errorf("a heartbeat in a stable group: %v", err)
	}
	if err := c.Heartbeat("g", 9, a.MemberID, ""); !errors.Is(err, kerr.IllegalGeneration) {
		t.Errorf("a heartbeat of another generation: %v", err)
	}

	// The second member joins: the first one has to join again.
	bJoined := make(chan JoinResult, 1)
	go func() { bJoined <- c.Join(context.Background(), joinRequest("g", "")) }()
	testenv.Eventually(t, 30*time.Second, "the group prepares a rebalance", func() bool {
		d, _ := c.Describe("g")
		return d.State == PreparingRebalance
	})
	if err := c.Heartbeat("g", 1, a.MemberID, ""); !errors.Is(err, kerr.RebalanceInProgress) {
		t.Errorf("a heartbeat while members join: %v", err)
	}
	aSync := SyncRequest{Group: "g", Generation: 1, MemberID: a.MemberID}
	if s := c.Sync(t.Context(), aSync); !errors.Is(s.Err, kerr.RebalanceInProgress) {
		t.Errorf("a sync while members join: %v", s.Err)
	}
	if _, err := c.CommitOffsets(CommitRequest{Group: "g", Generation: 1, MemberID: a.MemberID}); err != nil {
		t.Errorf("a commit of the last generation while members join: %v", err)
	}

	// Both have joined.
	a = c.Join(t.Context(), joinRequest("g", a.MemberID))
	b := <-bJoined
	if a.Err != nil || a.Generation != 2 || len(a.Members) != 2 {
		t.Fatalf("the first member, which leads: %+v", a)
	}
	if b.Err != nil || b.Generation != 2 || len(b.Members) != 0 || b.LeaderID != a.MemberID {
		t.Fatalf("the second member: %+v", b)
	}
	for _, id := range []string{a.MemberID, b.MemberID} {
		if err := c.Heartbeat("g", 2, id, ""); err != nil {
			t.Errorf("a heartbeat while the leader computes assignments: %v", err)
		}
	}
	commitA := CommitRequest{Group: "g", Generation: 2, MemberID: a.MemberID}
	if _, err := c.CommitOffsets(commitA); !errors.Is(err, kerr.RebalanceInProgress) {
		t.Errorf("a commit while the leader computes assignments: %v", err)
	}

	// The leader brings the assignments.
	bSynced := make(chan SyncResult, 1)
	go func() {
		bSynced <- c.Sync(context.Background(), SyncRequest{Group: "g", Generation: 2, MemberID: b.MemberID})
	}()
	aSynced := c.Sync(t.Context(), SyncRequest{
		Group:       "g",
		Generation:  2,
		MemberID:    a.MemberID,
		Assignments: map[string][]byte{a.MemberID: []byte("for a"), b.MemberID: []byte("for b")},
	})
	if aSynced.Err != nil || string(aSynced.Assignment) != "for a" {
		t.Fatalf("the first member's assignment: %+v", aSynced)
	}
	if s := <-bSynced; s.Err != nil || string(s.Assignment) != "for b" {
		t.Fatalf("the second member's assignment: %+v", s)
	}

	if _, err := c.CommitOffsets(CommitRequest{Group: "g", Generation: -1}); !errors.Is(err, kerr.UnknownMemberID) {
		t.Errorf("a commit by a client that is no member: %v", err)
	}
	if err := c.Delete("g"); !errors.Is(err, kerr.NonEmptyGroup) {
		t.Errorf("deleting a group with members: %v", err)
	}
}

func TestStaticMemberIsReplacedAndFenced(t *testing.T) {
	c, _ := open(t, t.TempDir(), testConfig())
	r := joinRequest("g", "")
	r.InstanceID = "i"
	old := joinAsOnlyMember(t, c, r)

	r.SupportsSkippingAssignment = true
	replacement := c.Join(t.Context(), r)

	if replacement.Err != nil || replacement.Generation != old.Generation || replacement.MemberID == old.MemberID {
		t.Fatalf("%+v joined after %+v", replacement, old)
	}
	if !replacement.SkipAssignment || replacement.LeaderID != replacement.MemberID {
		t.Errorf("the replacement of the leader was told %+v", replacement)
	}
	if err := c.Heartbeat("g", old.Generation, old.MemberID, "i"); !errors.Is(err, kerr.FencedInstanceID) {
		t.Errorf("a heartbeat of the old member: %v", err)
	}
	sync := SyncRequest{Group: "g", Generation: 1, MemberID: replacement.MemberID, InstanceID: "i"}
	if s := c.Sync(t.Context(), sync); s.Err != nil || string(s.Assignment) != "all" {
		t.Errorf("the assignment of the replacement: %+v", s)
	}
}

func TestMembersLeaveByInstanceID(t *testing.T) {
	c, _ := open(t, t.TempDir(), testConfig())
	r := joinRequest("g", "")
	r.InstanceID = "i"
	joinAsOnlyMember(t, c, r)

	errs, err := c.Leave("g", []MemberIdentity{{InstanceID: "i"}, {InstanceID: "none"}, {MemberID: "none"}})
	if err != nil {
		t.Fatal(err)
	}
	if errs[0] != nil || !errors.Is(errs[1], kerr.UnknownMemberID) || !errors.Is(errs[2], kerr.UnknownMemberID) {
		t.Errorf("the errors are %v", errs)
	}
	if d, _ := c.Describe("g"); d.State != Empty {
		t.Errorf("the group is %+v", d)
	}
}

func TestRestartRestoresGroups(t *testing.T) {
	dir := t.TempDir()
	c, closeAll := open(t, dir, testConfig())
	overTCP := joinAsOnlyMember(t, c, joinRequest("over TCP", ""))
	inProcess := joinRequest("in process", "")
	inProcess.Client.InProcess = true
	joinAsOnlyMember(t, c, inProcess)

	deleted := joinAsOnlyMember(t, c, joinRequest("deleted", ""))
	if errs, err := c.Leave("deleted", []MemberIdentity{{MemberID: deleted.MemberID}}); err != nil || errs[0] != nil {
		t.Fatal(errs, err)
	}
	if err := c.Delete("deleted"); err != nil {
		t.Fatal(err)
	}
	commit(t, c, CommitRequest{
		Group:      "over TCP",
		Generation: 1,
		MemberID:   overTCP.MemberID,
		Offsets:    []PartitionOffset{offsetOf(1, 9)},
	})
	closeAll()

	for range 2 {
		c, closeAll := open(t, dir, testConfig())
		if err := c.Heartbeat("over TCP", 1, overTCP.MemberID, ""); err != nil {
			t.Errorf("a heartbeat of the member over TCP: %v", err)
		}
		sync := SyncRequest{Group: "over TCP", Generation: 1, MemberID: overTCP.MemberID}
		if s := c.Sync(t.Context(), sync); string(s.Assignment) != "all" {
			t.Errorf("its assignment: %+v", s)
		}
		if o, exists := c.FetchOffset("over TCP", topic.ID{1}, 0); !exists || o.Offset != 9 {
			t.Errorf("its offset: %+v", o)
		}
		if d, exists := c.Describe("in process"); !exists || d.State != Empty {
			t.Errorf("the group whose member ended with the process: %+v", d)
		}
		if d, exists := c.Describe("deleted"); exists {
			t.Errorf("the deleted group: %+v", d)
		}
		closeAll()
	}
}

// TestHundredsJoinAtOnce lets dynamic and static members join together. Some of them never sync. All others
// end up in one generation, with an assignment of their own each.
func TestHundredsJoinAtOnce(t *testing.T) {
	cfg := testConfig()
	cfg.InitialRebalanceDelay = 50 * time.Millisecond
	c, _ := open(t, t.TempDir(), cfg)
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()

	const clients = 300
	neverSyncs := func(i int) bool { return i%10 == 3 }
	isSettled := func() bool {
		d, _ := c.Describe("crowd")
		return d.State == Stable && len(d.Members) == clients-clients/10
	}
	var (
		wg          sync.WaitGroup
		mu          sync.Mutex
		assignments = map[int]string{} // the last one that each client got
	)
	for i := range clients {
		wg.Go(func() {
			r := joinRequest("crowd", "")
			r.RebalanceTimeout = 500 * time.Millisecond
			r.RequiresKnownMemberID = i%2 == 0
			if i%3 == 0 && !neverSyncs(i) {
				r.InstanceID = fmt.Sprintf("i%d", i)
			}
			for ctx.Err() == nil {
				joined := c.Join(ctx, r)
				r.MemberID = joined.MemberID
				if errors.Is(joined.Err, kerr.UnknownMemberID) {
					r.MemberID = ""
				}
				if joined.Err != nil {
					continue
				}
				if neverSyncs(i) {
					return
				}

				synced := c.Sync(ctx, syncInCrowd(r, joined))
				if synced.Err != nil {
					continue
				}
				mu.Lock()
				assignments[i] = string(synced.Assignment)
				mu.Unlock()

				for ctx.Err() == nil && c.Heartbeat("crowd", joined.Generation, joined.MemberID, r.InstanceID) == nil {
					if isSettled() {
						return
					}
					select {
					case <-ctx.Done():
					case <-time.After(20 * time.Millisecond):
					}
				}
			}
		})
	}
	wg.Wait()

	d, _ := c.Describe("crowd")
	if ctx.Err() != nil {
		t.Fatalf("the group did not settle: it is %s with %d members", d.State, len(d.Members))
	}
	isAssigned := map[string]bool{}
	for _, m := range d.Members {
		a := string(m.Assignment)
		if a == "" || isAssigned[a] {
			t.Fatalf("assignment %q is missing or given twice", a)
		}
		isAssigned[a] = true
	}
	for i, a := range assignments {
		if !isAssigned[a] {
			t.Errorf("client %d works on %s, which is no assignment of generation %d", i, a, d.Generation)
		}
	}
}

// syncInCrowd returns the request of a member. The leader assigns the generation and a number to each member.
func syncInCrowd(r JoinRequest, joined JoinResult) SyncRequest {
	sync := SyncRequest{
		Group:       r.Group,
		Generation:  joined.Generation,
		MemberID:    joined.MemberID,
		InstanceID:  r.InstanceID,
		Assignments: map[string][]byte{},
	}
	for i, m := range joined.Members {
		sync.Assignments[m.ID] = fmt.Appendf(nil, "%d/%d", joined.Generation, i)
	}
	return sync
}

// withFakeClock runs a test with a coordinator whose timers use a fake clock.
func withFakeClock(t *testing.T, test func(t *testing.T, c *Coordinator)) {
	t.Helper()
	other, _ := open(t, t.TempDir(), testConfig())
	synctest.Test(t, func(t *testing.T) {
		c := &Coordinator{
			store:   other.store,
			cfg:     testConfig(),
			log:     slog.New(slog.NewTextHandler(io.Discard, nil)),
			groups:  map[string]*group{},
			started: true,
		}
		c.metrics = newMetrics(nil, c)
		defer c.Close()
		test(t, c)
	})
}

func TestMemberThatDoesNotSyncIsRemoved(t *testing.T) {
	withFakeClock(t, func(t *testing.T, c *Coordinator) {
		if joined := c.Join(context.Background(), joinRequest("g", "")); joined.Err != nil {
			t.Fatal(joined.Err)
		}

		time.Sleep(11 * time.Second) // longer than the rebalance timeout
		synctest.Wait()

		if d, _ := c.Describe("g"); d.State != Empty || len(d.Members) != 0 {
			t.Fatalf("the group is %+v", d)
		}
	})
}

func TestFollowerThatSyncsAfterTheLeaderStaysAMember(t *testing.T) {
	c, _ := open(t, t.TempDir(), testConfig())
	leader := joinAsOnlyMember(t, c, joinRequest("g", ""))
	follower := make(chan JoinResult, 1)
	go func() { follower <- c.Join(t.Context(), joinRequest("g", "")) }()
	testenv.Eventually(t, time.Minute, "the follower joins", func() bool {
		d, _ := c.Describe("g")
		return len(d.Members) == 2
	})
	leader = c.Join(t.Context(), joinRequest("g", leader.MemberID))

	for _, joined := range []JoinResult{leader, <-follower} {
		if synced := c.Sync(t.Context(), syncInCrowd(joinRequest("g", ""), joined)); synced.Err != nil {
			t.Fatal(synced.Err)
		}
	}
	g := c.lockGroup("g")
	g.expirePendingSync() // as the timer does after the rebalance timeout
	g.mu.Unlock()

	if d, _ := c.Describe("g"); d.State != Stable || len(d.Members) != 2 {
		t.Fatalf("the group is %+v", d)
	}
}

// TestJoinWaitsForPendingMembers: a client that was told its member id is waited for until its session timeout.
func TestJoinWaitsForPendingMembers(t *testing.T) {
	withFakeClock(t, func(t *testing.T, c *Coordinator) {
		pending := joinRequest("g", "")
		pending.RequiresKnownMemberID = true
		if joined := c.Join(context.Background(), pending); !errors.Is(joined.Err, kerr.MemberIDRequired) {
			t.Fatal(joined.Err)
		}
		other := joinRequest("g", "")
		other.RebalanceTimeout = time.Hour
		joined := make(chan JoinResult, 1)
		go func() { joined <- c.Join(context.Background(), other) }()

		time.Sleep(9 * time.Second)
		synctest.Wait()
		select {
		case j := <-joined:
			t.Fatalf("the generation began without the pending member: %+v", j)
		default:
		}

		time.Sleep(2 * time.Second)
		synctest.Wait()
		select {
		case j := <-joined:
			if j.Err != nil || j.Generation != 1 {
				t.Fatalf("%+v", j)
			}
		default:
			t.Fatal("the pending member is waited for longer than its session timeout")
		}
	})
}

// TestRefusedRequestsLeaveNothingBehind: otherwise clients could fill the memory with groups.
func TestRefusedRequestsLeaveNothingBehind(t *testing.T) {
	c, _ := open(t, t.TempDir(), testConfig())

	for i := range 100 {
		r := joinRequest(fmt.Sprintf("g%d", i), "")
		r.Protocols = nil
		if joined := c.Join(t.Context(), r); joined.Err == nil {
			t.Fatal("a join without protocols was accepted")
		}
		if _, err := c.CommitOffsets(CommitRequest{Group: fmt.Sprintf("c%d", i), Generation: -1}); err != nil {
			t.Fatal(err)
		}
	}

	if n := len(c.allGroups()); n != 0 {
		t.Errorf("%d groups are left", n)
	}
}
