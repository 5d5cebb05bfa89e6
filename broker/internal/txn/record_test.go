package txn

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/test/golden"
)

func sampleRecord() *Record {
	return &Record{
		Producer:           Producer{TransactionalID: "g-c-0", ProducerID: 4242, Epoch: 3},
		PreviousProducerID: 17,
		PreviousEpoch:      2,
		TimeoutMs:          60000,
		State:              Ongoing,
		Partitions: []Partition{
			{Topic: topic.ID{1, 2}, Partition: 3, Queue: 77},
			{Topic: topic.ID{1, 2}, Queue: 74},
		},
		Groups:       []string{"g", "h"},
		StartTimeMs:  1796000000000,
		UpdateTimeMs: 1796000000999,
	}
}

func TestRecordBytes(t *testing.T) {
	golden.Compare(t, "txn.bin", sampleRecord().encode())

	decoded, err := decodeRecord(sampleRecord().encode())
	if err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff(sampleRecord(), decoded, cmp.AllowUnexported(Record{})); d != "" {
		t.Error(d)
	}
}

func TestContinuationBytes(t *testing.T) {
	continuation := sampleRecord()
	continuation.isContinuation = true
	golden.Compare(t, "continuation.bin", continuation.encode())

	if decoded, err := decodeRecord(continuation.encode()); err != nil || !decoded.isContinuation {
		t.Errorf("the record was decoded as %+v: %v", decoded, err)
	}
}

func TestDeletedRecordBytes(t *testing.T) {
	deleted := Record{Producer: Producer{TransactionalID: "g-c-0"}, isDeleted: true}
	golden.Compare(t, "deleted.bin", deleted.encode())

	if decoded, err := decodeRecord(deleted.encode()); err != nil || !decoded.isDeleted {
		t.Errorf("the record was decoded as %+v: %v", decoded, err)
	}
}

func TestReservationBytes(t *testing.T) {
	golden.Compare(t, "reservation.bin", encodeReservation(3000))

	if reservedUntil, err := decodeReservation(encodeReservation(3000)); err != nil || reservedUntil != 3000 {
		t.Errorf("the reservation was decoded as %d: %v", reservedUntil, err)
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(sampleRecord().encode())
	f.Add(encodeReservation(1000))
	f.Add([]byte{recordVersion, 0x80})

	// Numbers that are too large for their field are cut when they are decoded for the first time.
	ignoreCutNumbers := cmpopts.IgnoreFields(Record{},
		"ProducerID", "Epoch", "PreviousProducerID", "PreviousEpoch", "TimeoutMs", "Partitions")

	f.Fuzz(func(t *testing.T, payload []byte) {
		if reservedUntil, err := decodeReservation(payload); err == nil && reservedUntil <= 0 {
			t.Fatalf("ids are reserved until %d", reservedUntil)
		}

		r, err := decodeRecord(payload)
		if err != nil {
			return
		}
		again, err := decodeRecord(r.encode())
		if err != nil {
			t.Fatalf("what was decoded can't be read back: %v", err)
		}
		if d := cmp.Diff(r, again, cmp.AllowUnexported(Record{}), ignoreCutNumbers, cmpopts.EquateEmpty()); d != "" {
			t.Fatal(d)
		}
	})
}
