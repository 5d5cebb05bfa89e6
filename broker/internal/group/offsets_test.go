package group

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/broker/topic"
)

func TestLaterCommitCounts(t *testing.T) {
	c, _ := open(t, t.TempDir(), testConfig())
	var waits []func() error
	for i := range 5 {
		r := CommitRequest{Group: "g", Generation: -1, Offsets: []PartitionOffset{offsetOf(1, int64(i))}}
		wait, err := c.CommitOffsets(r)
		if err != nil {
			t.Fatal(err)
		}
		waits = append(waits, wait)
	}

	rand.Shuffle(len(waits), func(i, j int) { waits[i], waits[j] = waits[j], waits[i] })
	for _, wait := range waits {
		if err := wait(); err != nil {
			t.Fatal(err)
		}
	}

	if o, _ := c.FetchOffset("g", topic.ID{1}, 0); o.Offset != 4 {
		t.Errorf("the offset is %d, want 4", o.Offset)
	}
}

func TestDeletedGroupHasNoOffsets(t *testing.T) {
	c, _ := open(t, t.TempDir(), testConfig())
	commit(t, c, CommitRequest{Group: "g", Generation: -1, Offsets: []PartitionOffset{offsetOf(1, 4)}})

	if err := c.Delete("g"); err != nil {
		t.Fatal(err)
	}

	if _, exists := c.FetchOffset("g", topic.ID{1}, 0); exists {
		t.Error("the offset of a deleted group is there")
	}
}

// TestDeletedGroupStaysDeletedWithUnfinishedCommits: a commit that is on its way to the log when its group is
// deleted does not bring the group back.
func TestDeletedGroupStaysDeletedWithUnfinishedCommits(t *testing.T) {
	dir := t.TempDir()
	c, closeAll := open(t, dir, testConfig())
	for i := range 20 {
		id := fmt.Sprintf("g%d", i)
		commit(t, c, CommitRequest{Group: id, Generation: -1, Offsets: []PartitionOffset{offsetOf(1, 1)}})

		unfinished := CommitRequest{Group: id, Generation: -1, Offsets: []PartitionOffset{offsetOf(2, 2)}}
		wait, err := c.CommitOffsets(unfinished)
		if err != nil {
			t.Fatal(err)
		}
		if err := c.Delete(id); err != nil {
			t.Fatal(err)
		}
		if err := wait(); err != nil {
			t.Fatal(err)
		}
	}

	for range 2 {
		if n := len(c.List(nil)); n != 0 {
			t.Errorf("%d deleted groups are there", n)
		}
		closeAll()
		c, closeAll = open(t, dir, testConfig())
	}
}

// TestDeletedOffsetStaysDeletedWithUnfinishedCommits: a commit that was appended before the deletion does not
// bring the offset back, although its client gets the answer later.
func TestDeletedOffsetStaysDeletedWithUnfinishedCommits(t *testing.T) {
	dir := t.TempDir()
	c, closeAll := open(t, dir, testConfig())
	commit(t, c, CommitRequest{Group: "g", Generation: -1, Offsets: []PartitionOffset{offsetOf(1, 1), offsetOf(2, 1)}})
	unfinished := CommitRequest{Group: "g", Generation: -1, Offsets: []PartitionOffset{offsetOf(1, 2), offsetOf(2, 2)}}
	wait, err := c.CommitOffsets(unfinished)
	if err != nil {
		t.Fatal(err)
	}

	if errs, err := c.DeleteOffsets("g", []PartitionOffset{offsetOf(1, 0)}); err != nil || errs[0] != nil {
		t.Fatal(errs, err)
	}
	if err := wait(); err != nil {
		t.Fatal(err)
	}

	for range 2 {
		if o, exists := c.FetchOffset("g", topic.ID{1}, 0); exists {
			t.Errorf("the deleted offset is %d", o.Offset)
		}
		if o, _ := c.FetchOffset("g", topic.ID{2}, 0); o.Offset != 2 {
			t.Errorf("the offset of the other topic is %d, want 2", o.Offset)
		}
		closeAll()
		c, closeAll = open(t, dir, testConfig())
	}
}

// TestUnfinishedCommitsOfDeletedTopicsAreDeleted: no offset of the topic is left, although none was visible
// when it was deleted.
func TestUnfinishedCommitsOfDeletedTopicsAreDeleted(t *testing.T) {
	c, _ := open(t, t.TempDir(), testConfig())
	r := CommitRequest{Group: "g", Generation: -1, Offsets: []PartitionOffset{offsetOf(1, 2), offsetOf(2, 2)}}
	wait, err := c.CommitOffsets(r)
	if err != nil {
		t.Fatal(err)
	}

	c.DeleteTopicOffsets(topic.ID{1})
	if err := wait(); err != nil {
		t.Fatal(err)
	}

	if left := c.FetchAllOffsets("g"); len(left) != 1 || left[topic.ID{2}] == nil {
		t.Errorf("the group has the offsets %v", left)
	}
}

// TestExpiryKeepsUnfinishedCommits: offsets that were appended when the expiry runs are there when their commit is
// answered, although the group had no offset before, or one whose retention time is over.
func TestExpiryKeepsUnfinishedCommits(t *testing.T) {
	dir := t.TempDir()
	c, closeAll := open(t, dir, testConfig())
	commit(t, c, CommitRequest{Group: "old", Generation: -1, Offsets: []PartitionOffset{offsetOf(1, 1)}})

	for _, id := range []string{"old", "new"} {
		r := CommitRequest{Group: id, Generation: -1, Offsets: []PartitionOffset{offsetOf(1, 2)}}
		wait, err := c.CommitOffsets(r)
		if err != nil {
			t.Fatal(err)
		}
		expireOffsetsIn(c, id, 61*time.Minute)
		if err := wait(); err != nil {
			t.Fatal(err)
		}
	}

	for range 2 {
		for _, id := range []string{"old", "new"} {
			if o, exists := c.FetchOffset(id, topic.ID{1}, 0); !exists || o.Offset != 2 {
				t.Errorf("group %q has offset %d, want 2", id, o.Offset)
			}
		}
		closeAll()
		c, closeAll = open(t, dir, testConfig())
	}
}

// expireOffsetsIn expires the offsets of a group as if some time had passed, and returns how many topics
// still have offsets.
func expireOffsetsIn(c *Coordinator, groupID string, passed time.Duration) (topicsLeft int) {
	g := c.lockGroup(groupID)
	if g == nil {
		return 0
	}
	defer g.mu.Unlock()
	g.expireOffsets(time.Now().Add(passed))
	return len(g.offsets)
}

// TestRetentionBeginsWhenAGroupIsEmpty: a group keeps its offsets as long as it has members. The retention
// time, an hour, begins when the last one has left. For a group that never had any, it begins with the
// commit.
func TestRetentionBeginsWhenAGroupIsEmpty(t *testing.T) {
	c, _ := open(t, t.TempDir(), testConfig())
	joined := joinAsOnlyMember(t, c, joinRequest("g", ""))
	offsets := []PartitionOffset{offsetOf(1, 3)}
	commit(t, c, CommitRequest{Group: "g", Generation: joined.Generation, MemberID: joined.MemberID, Offsets: offsets})
	commit(t, c, CommitRequest{Group: "without members", Generation: -1, Offsets: offsets})

	if expireOffsetsIn(c, "g", 100*time.Hour) != 1 {
		t.Error("the offset of a group with members expired")
	}
	if expireOffsetsIn(c, "without members", 59*time.Minute) != 1 {
		t.Error("the offset of a group without members expired too early")
	}
	if expireOffsetsIn(c, "without members", 61*time.Minute) != 0 {
		t.Error("the offset of a group without members did not expire")
	}
	if _, exists := c.Describe("without members"); exists {
		t.Error("a group with nothing left is still there")
	}

	if _, err := c.Leave("g", []MemberIdentity{{MemberID: joined.MemberID}}); err != nil {
		t.Fatal(err)
	}
	if expireOffsetsIn(c, "g", 59*time.Minute) != 1 {
		t.Error("the offset of a group that became empty expired too early")
	}
	if expireOffsetsIn(c, "g", 61*time.Minute) != 0 {
		t.Error("the offset of a group that became empty did not expire")
	}
}

// TestOffsetsOfUnreadTopicsExpire: a group of consumers keeps the offsets of topics that they read. Others expire.
func TestOffsetsOfUnreadTopicsExpire(t *testing.T) {
	c, _ := open(t, t.TempDir(), testConfig())
	r := joinRequest("g", "")
	metadata := kmsg.NewConsumerMemberMetadata()
	metadata.Topics = []string{"topic1"}
	r.ProtocolType, r.Protocols = "consumer", []Protocol{{"range", metadata.AppendTo(nil)}}
	joined := joinAsOnlyMember(t, c, r)
	commit(t, c, CommitRequest{
		Group:      "g",
		Generation: joined.Generation,
		MemberID:   joined.MemberID,
		Offsets:    []PartitionOffset{offsetOf(1, 3), offsetOf(2, 4)},
	})

	if n := expireOffsetsIn(c, "g", 59*time.Minute); n != 2 {
		t.Errorf("before the retention time is over, %d topics have an offset, want 2", n)
	}
	if n := expireOffsetsIn(c, "g", 61*time.Minute); n != 1 {
		t.Errorf("after the retention time, %d topics have an offset, want 1", n)
	}
	if _, exists := c.FetchOffset("g", topic.ID{1}, 0); !exists {
		t.Error("the offset of the topic that is read expired")
	}
}
