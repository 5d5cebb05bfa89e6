package group

import (
	"errors"
	"fmt"
	"maps"
	"runtime"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/penstockio/penstock/broker/topic"
)

// checkMemory compares how much memory the coordinator believes groups take with what they do take. Every
// test of this package ends with it.
func checkMemory(t *testing.T, c *Coordinator) {
	t.Helper()
	var total int64
	byUser := map[string]int64{}
	for _, g := range c.allGroups() {
		g.mu.Lock()
		counted := g.offsetMemory
		g.recountOffsetMemory()
		if counted != g.offsetMemory {
			t.Errorf("offsets of group %q take %d bytes, %d were counted", g.id, g.offsetMemory, counted)
		}

		var members int64
		for _, m := range g.members {
			members += m.memory()
		}
		for id := range g.pendingMembers {
			members += int64(pendingMemberCost + len(id))
		}
		if members != g.memberMemory {
			t.Errorf("members of group %q take %d bytes, %d were counted", g.id, members, g.memberMemory)
		}

		total += g.memory()
		if g.owner != "" {
			byUser[g.owner] += g.memory()
		}
		g.mu.Unlock()
	}

	if counted := c.usedMemory.Load(); counted != total {
		t.Errorf("groups take %d bytes, %d were counted", total, counted)
	}
	if !maps.Equal(byUser, c.shares.byUser) {
		t.Errorf("the groups of users take %v, %v were counted", byUser, c.shares.byUser)
	}
}

func TestUsersLeaveMemoryForOthersAndForSuperUsers(t *testing.T) {
	cfg := testConfig()
	cfg.MaxMemory = 100 << 10
	c, _ := open(t, t.TempDir(), cfg)

	groups := 0
	fill := func(user string) (created int) {
		for ; ; created++ {
			groups++
			offset := PartitionOffset{Topic: topic.ID{1}, OffsetAndMetadata: OffsetAndMetadata{Metadata: strings.Repeat("m", 4000)}}
			wait, err := c.CommitOffsets(CommitRequest{
				User: user, Group: fmt.Sprint("g", groups), Generation: -1, Offsets: []PartitionOffset{offset},
			})
			if err != nil || wait() != nil {
				return created
			}
		}
	}

	first, second, third, super := fill("mallory"), fill("ann"), fill("bob"), fill("")
	if first != 9 || second == 0 || third != 0 || super == 0 || !c.IsNearlyFull() {
		t.Errorf("three users got %d, %d and %d groups, and a super user %d", first, second, third, super)
	}
}

func TestLargeMembersAreRefused(t *testing.T) {
	c, _ := open(t, t.TempDir(), testConfig())
	longName := strings.Repeat("n", maxNameLength+1)

	for name, test := range map[string]struct {
		change func(*JoinRequest)
		want   error
	}{
		"group name":    {func(r *JoinRequest) { r.Group = longName }, kerr.InvalidGroupID},
		"instance id":   {func(r *JoinRequest) { r.InstanceID = longName }, kerr.InvalidRequest},
		"protocol name": {func(r *JoinRequest) { r.Protocols[0].Name = longName }, kerr.InvalidRequest},
		"metadata": {
			func(r *JoinRequest) { r.Protocols[0].Metadata = make([]byte, maxMemberBytes) },
			kerr.InvalidRequest,
		},
		"metadata and very many protocols": {
			func(r *JoinRequest) {
				r.Protocols = make([]Protocol, 40_000)
				r.Protocols[0].Metadata = make([]byte, maxMemberBytes)
			},
			kerr.InvalidRequest,
		},
	} {
		r := joinRequest("g", "")
		test.change(&r)
		joined := c.Join(t.Context(), r)
		if !errors.Is(joined.Err, test.want) || !errors.Is(joined.Err, ErrLimit) {
			t.Errorf("%s: %v, want %v", name, joined.Err, test.want)
		}
	}

	if groups := c.List(nil); len(groups) != 0 {
		t.Errorf("refused requests left %v", groups)
	}
}

// largeStaticMember is a member that takes 300 KiB.
func largeStaticMember(groupID string) JoinRequest {
	r := joinRequest(groupID, "")
	r.InstanceID = "static"
	r.Protocols[0].Metadata = make([]byte, 300<<10)
	return r
}

func TestJoinsThatCauseLargeWritesAreSlowedDown(t *testing.T) {
	c, _ := open(t, t.TempDir(), testConfig())
	r := largeStaticMember("g")
	r.User = "mallory"
	c.writeRates.count(r.User, recordBytesAtOnce)
	joinAsOnlyMember(t, c, r)

	var err error
	for i := 0; err == nil && i < 1000; i++ {
		err = c.Join(t.Context(), r).Err
	}

	if !errors.Is(err, ErrLimit) || !errors.Is(err, kerr.CoordinatorLoadInProgress) {
		t.Errorf("joining again and again ends with %v", err)
	}
	for _, r.User = range []string{"ann", ""} {
		if err := c.Join(t.Context(), r).Err; err != nil {
			t.Errorf("the user %q: %v", r.User, err)
		}
	}
}

// largeCommit is a commit of some partitions, each with 4 KB of metadata.
func largeCommit(partitions int) CommitRequest {
	r := CommitRequest{Group: "without members", Generation: -1}
	for p := range partitions {
		r.Offsets = append(r.Offsets, PartitionOffset{
			Topic:             topic.ID{1},
			Partition:         int32(p),
			OffsetAndMetadata: OffsetAndMetadata{Offset: 7, Metadata: strings.Repeat("m", 4000)},
		})
	}
	return r
}

// TestGroupsShareAMemoryLimit: members and offsets of all groups share one limit, also after a restart. What
// is there can be used and replaced all the same.
func TestGroupsShareAMemoryLimit(t *testing.T) {
	dir := t.TempDir()
	cfg := testConfig()
	cfg.MaxMemory = 1 << 20
	c, closeAll := open(t, dir, cfg)

	for i := range 3 {
		joinAsOnlyMember(t, c, largeStaticMember(fmt.Sprint("group", i)))
	}
	joined := c.Join(t.Context(), largeStaticMember("one more"))
	if !errors.Is(joined.Err, kerr.GroupMaxSizeReached) || !errors.Is(joined.Err, ErrLimit) {
		t.Fatalf("a fourth member of 300 KiB in 1 MiB: %v", joined.Err)
	}
	commit(t, c, largeCommit(20))
	if err := tryCommit(c, largeCommit(100)); !errors.Is(err, kerr.InvalidCommitOffsetSize) {
		t.Errorf("400 KB more in a full memory: %v", err)
	}
	closeAll()

	c, _ = open(t, dir, cfg)
	if err := tryCommit(c, largeCommit(20)); err != nil {
		t.Errorf("committing the same offsets after a restart: %v", err)
	}
	if err := tryCommit(c, largeCommit(100)); !errors.Is(err, kerr.InvalidCommitOffsetSize) {
		t.Errorf("400 KB more in a full memory after a restart: %v", err)
	}
	if joined := c.Join(t.Context(), largeStaticMember("one more")); !errors.Is(joined.Err, kerr.GroupMaxSizeReached) {
		t.Errorf("one more member after a restart: %v", joined.Err)
	}
	if joined := c.Join(t.Context(), largeStaticMember("group0")); joined.Err != nil {
		t.Errorf("a static member joins again after a restart: %v", joined.Err)
	}
}

// TestOpenTransactionsCountForTheMemoryLimit: pending offsets take memory in addition to the committed ones that they
// will replace.
func TestOpenTransactionsCountForTheMemoryLimit(t *testing.T) {
	cfg := testConfig()
	cfg.MaxMemory = 1 << 20
	c, _ := open(t, t.TempDir(), cfg)
	commit(t, c, largeCommit(100))
	commitInTransaction := func(producerID int64) error {
		wait, err := c.CommitTransactionalOffsets(producerID, largeCommit(100))
		if err != nil {
			return err
		}
		return wait()
	}

	if err := commitInTransaction(1); err != nil {
		t.Fatalf("400 KB more than 400 KB: %v", err)
	}
	if err := commitInTransaction(2); !errors.Is(err, kerr.InvalidCommitOffsetSize) {
		t.Errorf("400 KB more than 800 KB: %v", err)
	}
	if err := commitInTransaction(1); err != nil {
		t.Errorf("the first producer commits the same offsets again: %v", err)
	}
}

// TestRepeatedPartitionsReplaceOneOffset: a commit that names a partition many times makes no room for others.
func TestRepeatedPartitionsReplaceOneOffset(t *testing.T) {
	cfg := testConfig()
	cfg.MaxMemory = 1 << 20
	c, _ := open(t, t.TempDir(), cfg)
	commit(t, c, largeCommit(100))

	r := largeCommit(400)
	for range 400 {
		r.Offsets = append(r.Offsets, offsetOf(1, 7))
	}

	if err := tryCommit(c, r); !errors.Is(err, kerr.InvalidCommitOffsetSize) {
		t.Errorf("committing 1.6 MB: %v", err)
	}
}

// TestReturningStaticMemberKeepsItsAssignment: its new metadata needs memory beside the assignment.
func TestReturningStaticMemberKeepsItsAssignment(t *testing.T) {
	cfg := testConfig()
	cfg.MaxMemory = 1 << 20
	c, _ := open(t, t.TempDir(), cfg)
	r := joinRequest("g", "")
	r.InstanceID = "static"
	joined := c.Join(t.Context(), r)
	synced := c.Sync(t.Context(), SyncRequest{
		Group:       "g",
		Generation:  joined.Generation,
		MemberID:    joined.MemberID,
		InstanceID:  "static",
		Assignments: map[string][]byte{joined.MemberID: make([]byte, 600<<10)},
	})
	if joined.Err != nil || synced.Err != nil {
		t.Fatalf("joining: %v, syncing: %v", joined.Err, synced.Err)
	}

	r = joinRequest("g", "")
	r.InstanceID = "static"
	r.Protocols[0].Metadata = make([]byte, 600<<10)
	if joined := c.Join(t.Context(), r); !errors.Is(joined.Err, kerr.GroupMaxSizeReached) {
		t.Errorf("600 KiB of metadata beside an assignment of 600 KiB: %v", joined.Err)
	}
}

func TestLargeAssignmentsAreRefused(t *testing.T) {
	c, _ := open(t, t.TempDir(), testConfig())
	joined := c.Join(t.Context(), joinRequest("g", ""))
	if joined.Err != nil {
		t.Fatal(joined.Err)
	}

	synced := c.Sync(t.Context(), SyncRequest{
		Group:       "g",
		Generation:  joined.Generation,
		MemberID:    joined.MemberID,
		Assignments: map[string][]byte{joined.MemberID: make([]byte, maxGroupBytes)},
	})

	if !errors.Is(synced.Err, kerr.GroupMaxSizeReached) {
		t.Errorf("%v", synced.Err)
	}
}

func TestEmptyProtocolsCountAsMemory(t *testing.T) {
	c, _ := open(t, t.TempDir(), testConfig())
	r := joinRequest("g", "")
	r.Protocols = append(r.Protocols, make([]Protocol, 700_000)...)

	if joined := c.Join(t.Context(), r); !errors.Is(joined.Err, ErrLimit) {
		t.Errorf("got %v", joined.Err)
	}
}

// offsetsOf returns n offsets, which name the given number of partitions in turn.
func offsetsOf(n, partitions int) []PartitionOffset {
	offsets := make([]PartitionOffset, n)
	for i := range offsets {
		offsets[i] = PartitionOffset{Topic: topic.ID{1}, Partition: int32(i % partitions)}
		offsets[i].Offset = int64(i)
	}
	return offsets
}

func TestRepeatedPartitionsAreWrittenOnce(t *testing.T) {
	c, _ := open(t, t.TempDir(), testConfig())
	name := strings.Repeat("n", maxNameLength)
	r := CommitRequest{Group: name, Generation: -1, Offsets: offsetsOf(20_000, 2)}
	finish := func(wait func() error, err error) error {
		if err != nil {
			return err
		}
		return wait()
	}

	for _, step := range []struct {
		name  string
		write func() error
	}{
		{"a commit", func() error { return finish(c.CommitOffsets(r)) }},
		{"a commit in a transaction", func() error { return finish(c.CommitTransactionalOffsets(1, r)) }},
		{"a deletion", func() error {
			if o, _ := c.FetchOffset(name, topic.ID{1}, 1); o.Offset != 19_999 {
				t.Errorf("the offset is %d, and not the last one", o.Offset)
			}
			_, err := c.DeleteOffsets(name, r.Offsets)
			return err
		}},
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		err := step.write()
		runtime.ReadMemStats(&after)

		if allocated := after.TotalAlloc - before.TotalAlloc; err != nil || allocated > 16<<20 {
			t.Errorf("%s has taken %d MiB: %v", step.name, allocated>>20, err)
		}
	}
}

func TestLongNameCountsForEachOffset(t *testing.T) {
	for _, test := range []struct {
		maxMemory  int64
		partitions int
	}{
		{maxMemory: 1 << 20, partitions: 2000},
		{maxMemory: 1 << 30, partitions: maxRepeatedNameBytes/maxNameLength + 1},
	} {
		cfg := testConfig()
		cfg.MaxMemory = test.maxMemory
		c, _ := open(t, t.TempDir(), cfg)
		offsets := offsetsOf(test.partitions, test.partitions)
		long := CommitRequest{Group: strings.Repeat("n", maxNameLength), Generation: -1, Offsets: offsets}

		_, plain := c.CommitOffsets(long)
		_, transactional := c.CommitTransactionalOffsets(1, long)
		wait, short := c.CommitOffsets(CommitRequest{Group: "short", Generation: -1, Offsets: offsets})

		if !errors.Is(plain, ErrLimit) || !errors.Is(transactional, ErrLimit) || short != nil || wait() != nil {
			t.Errorf("%+v: a long name: %.80v, in a transaction: %.80v; a short one: %v",
				test, plain, transactional, short)
		}
	}
}

func TestSeedsCountForTheShareOfTheirOwner(t *testing.T) {
	cfg := testConfig()
	cfg.MaxMemory = 1 << 20
	c, _ := open(t, t.TempDir(), cfg)
	for _, id := range []string{"a", "b"} {
		commit(t, c, CommitRequest{User: "mallory", Group: id, Generation: -1, Offsets: []PartitionOffset{offsetOf(1, 0)}})
	}
	grown := &topic.Topic{Record: topic.Record{ID: topic.ID{1}}}

	err := c.SeedOffsets(grown, 1, make([]int64, cfg.MaxMemory/3/offsetCost), topic.ValidateOnly)

	if err == nil || !strings.Contains(err.Error(), "more than half") {
		t.Errorf("with a third of the memory for each group, the error is %v", err)
	}
}
