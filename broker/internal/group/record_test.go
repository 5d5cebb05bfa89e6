package group

import (
	"bytes"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/test/golden"
)

func sampleGroup() *group {
	g := newGroup(nil, "orders-group")
	g.generation, g.protocol, g.emptySinceMs = 7, "range", 1796000000000
	g.addMember(&member{
		id:               "m1",
		clientID:         "c",
		clientHost:       "/127.0.0.1",
		sessionTimeout:   45 * time.Second,
		rebalanceTimeout: time.Minute,
		protocolType:     "consumer",
		protocols:        []Protocol{{"range", []byte{1, 2}}, {"sticky", []byte{}}},
		assignment:       []byte{3},
	})
	g.addMember(&member{
		id:               "m2",
		instanceID:       "i",
		isInProcess:      true,
		sessionTimeout:   time.Second,
		rebalanceTimeout: time.Second,
		protocolType:     "consumer",
		protocols:        []Protocol{{"range", []byte{9}}},
		assignment:       []byte{},
	})
	return g
}

func TestGroupRecordBytes(t *testing.T) {
	g := sampleGroup()
	golden.Compare(t, "group.bin", g.encode())
	golden.Compare(t, "deleted.bin", g.encodeDeletion())

	decoded, isDeleted, err := decodeGroup(g.encode())
	if err != nil || isDeleted {
		t.Fatal(isDeleted, err)
	}

	if !bytes.Equal(decoded.encode(), g.encode()) {
		t.Error("the decoded group is encoded in another way")
	}
	if decoded.leaderID != "m1" || decoded.state != Stable || decoded.staticMembers["i"] != "m2" {
		t.Errorf("the group was decoded as %+v", decoded)
	}
	ignoreRuntimeState := cmpopts.IgnoreFields(member{}, "sessionTimer", "joinReply", "syncReply")
	if d := cmp.Diff(g.members, decoded.members, cmp.AllowUnexported(member{}), ignoreRuntimeState); d != "" {
		t.Error(d)
	}
}

func sampleOffsets() []PartitionOffset {
	return []PartitionOffset{
		{
			Topic:             topic.ID{1},
			Partition:         3,
			OffsetAndMetadata: OffsetAndMetadata{Offset: 1 << 40, LeaderEpoch: 2, Metadata: "m"},
		},
		{
			Topic:             topic.ID{2},
			OffsetAndMetadata: OffsetAndMetadata{LeaderEpoch: -1},
		},
		{
			Topic:             topic.ID{2},
			Partition:         1,
			OffsetAndMetadata: OffsetAndMetadata{LeaderEpoch: -1},
			isDeleted:         true,
		},
	}
}

func TestOffsetRecordBytes(t *testing.T) {
	transactional := func(outcome transactionOutcome) offsetRecord {
		return offsetRecord{
			groupID:    "g",
			timeMs:     1796000000000,
			offsets:    sampleOffsets(),
			producerID: 1234,
			outcome:    outcome,
		}
	}

	for file, r := range map[string]offsetRecord{
		"offsets.bin": {
			groupID:    "g",
			timeMs:     1796000000000,
			offsets:    sampleOffsets(),
			producerID: noProducer,
		},
		"txn-open.bin":      transactional(noOutcome),
		"txn-committed.bin": transactional(transactionCommitted),
		"txn-aborted.bin":   transactional(transactionAborted),
	} {
		golden.Compare(t, file, r.encode())

		decoded, err := decodeOffsetRecord(r.encode())
		if err != nil {
			t.Fatal(err)
		}
		if d := cmp.Diff(r, decoded, cmp.AllowUnexported(offsetRecord{}, PartitionOffset{})); d != "" {
			t.Errorf("%s: %s", file, d)
		}
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(sampleGroup().encode())
	f.Add(sampleGroup().encodeDeletion())
	committed := offsetRecord{groupID: "g", timeMs: 1, offsets: sampleOffsets(), producerID: noProducer}
	f.Add(committed.encode())
	transactional := committed
	transactional.producerID, transactional.outcome = 7, transactionCommitted
	f.Add(transactional.encode())
	f.Add([]byte{recordVersion, 0x4a, 0x02, 0x0a, 0x7f})

	f.Fuzz(func(t *testing.T, payload []byte) {
		if g, isDeleted, err := decodeGroup(payload); err == nil && !isDeleted {
			again, _, err := decodeGroup(g.encode())
			if err != nil {
				t.Fatalf("what was decoded can't be read back: %v", err)
			}
			if !bytes.Equal(again.encode(), g.encode()) {
				t.Fatal("a second round differs")
			}
		}
		if r, err := decodeOffsetRecord(payload); err == nil {
			again, err := decodeOffsetRecord(r.encode())
			if err != nil {
				t.Fatalf("what was decoded can't be read back: %v", err)
			}
			if len(again.offsets) != len(r.offsets) || again.producerID != r.producerID || again.outcome != r.outcome {
				t.Fatalf("%+v became %+v", r, again)
			}
		}
	})
}
