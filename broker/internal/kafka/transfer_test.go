package kafka

import (
	"testing"
	"time"
)

func TestOnlyTransfersThatHardlyMoveAreSlow(t *testing.T) {
	now := time.Now()
	var tr transfer
	if tr.isSlow(now) {
		t.Error("it is slow without a transfer")
	}

	tr.begin(now)
	for range 100 { // 100 KiB a second
		now = now.Add(time.Second)
		tr.add(100<<10, now)
		if tr.isSlow(now) {
			t.Fatal("a steady transfer is slow")
		}
	}
	if deadline, isUnderWay := tr.deadline(30 * time.Second); !isUnderWay || deadline.Before(now.Add(10*time.Second)) {
		t.Errorf("the deadline of a steady transfer is %v, now is %v", deadline, now)
	}

	for range 10 { // a byte a second
		now = now.Add(time.Second)
		tr.add(1, now)
	}
	if !tr.isSlow(now) {
		t.Error("a byte a second is fast enough")
	}
}

func TestPausesDoNotCountForATransfer(t *testing.T) {
	now := time.Now()
	var tr transfer
	tr.begin(now)

	tr.end()
	tr.resume(time.Minute)
	if now = now.Add(time.Minute); tr.isSlow(now) {
		t.Error("a transfer is slow after a pause")
	}
}
