package store

import (
	"testing"

	"github.com/penstockio/penstock/broker/internal/statemachine"
)

// laterField is a field of a later version, in bytes.
var laterField = []byte{0x7a, 2, 'h', 'i'}

func TestFieldsOfLaterVersionsAreIgnored(t *testing.T) {
	const laterVersion = 2
	payload := statemachine.AppendNumber([]byte{laterVersion}, fieldOperation, uint64(queueOpened))
	payload = append(payload, laterField...)
	payload = statemachine.AppendNumber(payload, fieldLogAppendTime, 1)

	r, err := decodeQueueRecord(payload)

	if err != nil || r.operation != queueOpened || !r.policy.LogAppendTime {
		t.Fatalf("decoded %+v: %v", r, err)
	}
}

func TestDamagedQueueRecordsAreRefused(t *testing.T) {
	for _, payload := range [][]byte{nil, {0}, {1, 0x08}, {1, 0x7a, 9, 'x'}} {
		if _, err := decodeQueueRecord(payload); err == nil {
			t.Errorf("%x was accepted", payload)
		}
	}
}

func FuzzQueueRecord(f *testing.F) {
	for _, r := range []queueRecord{
		{operation: queueOpened, policy: forever},
		{operation: queueDropped},
		{operation: queueNextOffsetRaised, nextOffset: 7},
	} {
		f.Add(r.encode())
	}
	f.Add(append([]byte{recordVersion}, laterField...))
	f.Fuzz(func(t *testing.T, payload []byte) {
		r, err := decodeQueueRecord(payload)
		if err != nil {
			return
		}
		again, err := decodeQueueRecord(r.encode())
		if err != nil || again.operation != r.operation {
			t.Fatalf("%+v became %+v: %v", r, again, err)
		}
	})
}

func FuzzExpired(f *testing.F) {
	f.Add(encodeExpired([]int64{7, 1 << 40}))
	f.Add(append([]byte{recordVersion}, laterField...))
	f.Fuzz(func(t *testing.T, payload []byte) {
		ids, err := decodeExpired(payload)
		if err == nil && len(ids) > len(payload)/2 {
			t.Fatalf("%d ids in %d bytes", len(ids), len(payload))
		}
	})
}
