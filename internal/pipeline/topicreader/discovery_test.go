package topicreader

import (
	"fmt"
	"strings"
	"testing"
)

func TestATableIsPausedWhileItsTopicIsDenied(t *testing.T) {
	w := newWorld(t, 1, "")
	w.put(0, "", `{"n":1}`)
	w.catchUp()

	w.MayRead = func(string) bool { return false }
	w.put(0, "", `{"n":2}`)
	w.catchUp(resume)

	if s := w.streams[0]; s.barrier == w.barrier {
		t.Errorf("the table has caught up: %+v", s.describe())
	}
	w.expectStatus("may no longer read")
	w.MayRead = w.cfg.MayRead
	w.expect("n:1", "n:2")
}

func TestATopicWithOnlyUnreadableMessagesIsPausedUntilOneCanBeRead(t *testing.T) {
	w := newWorld(t, 1, "")
	w.cfg.Spec.DeadLetterTopic = "dead"
	w.restart()

	for offset := range 2 { // each message is sampled only once
		w.put(0, "", "text")
		w.catchUp()
		w.catchUp()

		tables := w.listTables()
		if len(tables) != 1 || !strings.Contains(tables[0].Cause, fmt.Sprint("offset ", offset)) {
			t.Fatalf("the tables are %+v", tables)
		}
	}

	w.put(0, "", `{"n":1}`)
	w.expect("n:1")
	w.expectStatus("Count:2")
}
