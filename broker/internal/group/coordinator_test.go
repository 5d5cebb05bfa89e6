package group

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/penstockio/penstock/broker/datadir"
	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/broker/topic"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func testConfig() Config {
	return Config{
		MinSessionTimeout: 10 * time.Millisecond,
		MaxSessionTimeout: time.Hour,
		MaxSize:           1000,
		OffsetsRetention:  time.Hour,
	}
}

// open starts a coordinator over a store in dir. The returned function closes both; the end of the test does
// so, too. The topic with id {1} is called topic1, and so on.
func open(t *testing.T, dir string, cfg Config) (*Coordinator, func()) {
	t.Helper()
	log := slog.New(slog.NewTextHandler(io.Discard, nil))
	options := store.Options{Directory: datadir.Options{SegmentBytes: 8 << 20, MaxMessageBytes: 1 << 20}}
	st, err := store.Open(dir, options, log, nil)
	if err != nil {
		t.Fatal(err)
	}
	c := New(st, cfg, log, nil)
	if err := st.Start(context.Background()); err != nil {
		t.Fatal(err)
	}
	c.Start(func(id topic.ID) (string, bool) { return fmt.Sprintf("topic%d", id[0]), true })

	var once sync.Once
	closeAll := func() {
		once.Do(func() {
			c.Close()
			checkMemory(t, c)
			if err := st.Close(context.Background()); err != nil {
				t.Error(err)
			}
		})
	}
	t.Cleanup(closeAll)
	return c, closeAll
}

// joinRequest is that of a dynamic member. memberID is empty for a new one.
func joinRequest(groupID, memberID string) JoinRequest {
	return JoinRequest{
		Group:            groupID,
		MemberID:         memberID,
		ProtocolType:     "test",
		Protocols:        []Protocol{{"p", []byte("meta")}},
		SessionTimeout:   10 * time.Second,
		RebalanceTimeout: 10 * time.Second,
		Client:           Client{ID: "c", Host: "/h"},
	}
}

// joinAsOnlyMember lets a member join an empty group, and assigns "all" to it. Then the group is stable.
func joinAsOnlyMember(t *testing.T, c *Coordinator, r JoinRequest) JoinResult {
	t.Helper()
	joined := c.Join(t.Context(), r)
	if joined.Err != nil || joined.LeaderID != joined.MemberID {
		t.Fatalf("joining: %+v", joined)
	}

	synced := c.Sync(t.Context(), SyncRequest{
		Group:       r.Group,
		Generation:  joined.Generation,
		MemberID:    joined.MemberID,
		InstanceID:  r.InstanceID,
		Assignments: map[string][]byte{joined.MemberID: []byte("all")},
	})
	if synced.Err != nil || string(synced.Assignment) != "all" {
		t.Fatalf("syncing: %+v", synced)
	}
	return joined
}

// offsetOf is an offset of the first partition of a topic.
func offsetOf(topicID byte, offset int64) PartitionOffset {
	return PartitionOffset{Topic: topic.ID{topicID}, OffsetAndMetadata: OffsetAndMetadata{Offset: offset}}
}

// commit commits offsets and waits until they are durable.
func commit(t *testing.T, c *Coordinator, r CommitRequest) {
	t.Helper()
	if err := tryCommit(c, r); err != nil {
		t.Fatalf("committing offsets: %v", err)
	}
}

func tryCommit(c *Coordinator, r CommitRequest) error {
	wait, err := c.CommitOffsets(r)
	if err != nil {
		return err
	}
	return wait()
}
