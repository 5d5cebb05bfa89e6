package sharegroup

import (
	"bytes"
	"os"
	"testing"

	"github.com/penstockio/penstock/broker/topic"
)

var sampleLock = &lock{id: 1 << 62, holder: "a", expires: 1_800_000_000_001, isTied: true}

var sampleRecords = map[string]*record{
	"group.bin": {
		number: 1 << 60,
		group:  &storedGroup{id: "g", exists: true, ownSettings: map[string]string{"a": "1", "b": ""}},
	},
	"checksum.bin": {
		number:   1,
		queue:    7,
		progress: &progress{checksum: reference{11, 2000, 1, Rejected}.checksum(), heldThrough: 12},
	},
	"consumers.bin": {
		number: 1,
		group:  &storedGroup{id: "g", exists: true, hasConsumers: true, aliveLanes: []laneKey{{topic: "jobs", name: "v2"}}},
	},
	"locks.bin": {
		number: 1,
		queue:  7,
		progress: &progress{next: 30, delayed: 1, runs: runs{
			run{first: 3, last: 4, deliveries: 1}.lockWith(sampleLock),
			{first: 5, last: 9, deliveries: 1},
			run{first: 12, last: 12, deliveries: 2}.lockWith(&lock{id: 9, holder: "b", expires: 1_800_000_000_000}),
			run{first: 20, last: 21, deliveries: 1}.lockWith(sampleLock),
		}},
		addedDelays: []reference{{offset: 25, time: asideTime + int64(laneIDOf("v2"))}},
	},
	"partition.bin": {
		number:    1 << 60,
		queue:     7,
		isCleared: true,
		keptBelow: 3,
		progress: &progress{
			id:              PartitionID{topic.ID{1}, 2},
			knownPartitions: 4,
			next:            1 << 40,
			runs:            runs{{first: 5, last: 9, deliveries: 1}, {first: 20, last: 20, holder: "m", deliveries: 3}},
			delayed:         1,
			deadLetters:     2,
			latestTime:      1_800_000_000_000,
		},
		removedDelays:  []reference{{offset: 5, time: 1000, deliveries: 1}},
		removedLetters: []reference{{offset: 1, time: 900, deliveries: 5, reason: LockExpired}},
		addedDelays:    []reference{{offset: 10, time: 1_800_000_000_000}},
		addedLetters:   []reference{{11, 2000, 1, Rejected}, {12, 2000, 5, Released}},
	},
}

func TestRecordBytes(t *testing.T) {
	for name, r := range sampleRecords {
		stored, err := os.ReadFile("testdata/" + name)
		if err != nil {
			t.Fatal(err)
		}

		decoded, err := decodeRecord(stored)

		// Some of the files have version 1, which differs only in the first byte.
		want := append([]byte{recordVersion}, stored[1:]...)
		if err != nil || !bytes.Equal(decoded.encode(), want) || !bytes.Equal(r.encode(), want) {
			t.Errorf("%s was decoded as %+v, %v", name, decoded, err)
		}
	}
}

func FuzzDecodeRecord(f *testing.F) {
	for _, r := range sampleRecords {
		f.Add(r.encode())
	}
	f.Fuzz(func(_ *testing.T, payload []byte) { _, _ = decodeRecord(payload) })
}
