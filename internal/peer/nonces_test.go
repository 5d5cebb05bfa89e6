package peer

import (
	"fmt"
	"testing"
	"time"
)

func TestUsersWhoFloodLeaveRoomForOthers(t *testing.T) {
	now := time.Now()
	v, calls := NewVerifier("w", now), 0
	call := func(caller Caller) error {
		calls++
		return v.remember(Claim{Caller: caller, Nonce: fmt.Sprint(calls)}, now)
	}

	for user := range 20 {
		for call(Caller{User: fmt.Sprint("eve", user)}) == nil {
		}
	}
	ofWorker, ofAdmin := call(Self), call(Caller{User: "admin"})
	now = now.Add(3 * maxClockSkew)
	later := call(Caller{User: "eve0"})

	if ofWorker != nil || ofAdmin != nil || later != nil {
		t.Errorf("got %v, %v and %v", ofWorker, ofAdmin, later)
	}
}
