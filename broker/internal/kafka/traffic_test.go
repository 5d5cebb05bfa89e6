package kafka

import (
	"fmt"
	"testing"
	"time"
)

func TestOnlySomeTopicsHaveTheirOwnTrafficAndOnlyWhileTheyAreUsed(t *testing.T) {
	all := &traffic{exists: func(name string) bool { return name != "t1" }, byTopic: map[string]*topicTraffic{}}
	for i := range 100_000 {
		all.of(fmt.Sprint("t", i)).producedBytes.Add(1)
	}
	if others := all.others.producedBytes.Load(); others != 100_000-maxTrafficTopics {
		t.Errorf("the other topics have %d bytes", others)
	}

	now := time.Now()
	if left := all.expire(now); len(left) != maxTrafficTopics-1 || left["t1"] != nil {
		t.Errorf("%d topics are left after one was deleted", len(left))
	}

	all.of("t0").fetchedBytes.Add(1)
	if left := all.expire(now.Add(2 * trafficExpiry)); len(left) != 1 || left["t0"] == nil {
		t.Errorf("%d topics are left of which one is used", len(left))
	}
	if all.of("t99999") == &all.others {
		t.Error("another topic does not get the room")
	}
}
