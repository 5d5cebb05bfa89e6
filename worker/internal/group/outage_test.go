package group

import (
	"slices"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/kafkatest"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/worker/internal/assign"
)

// TestMembersKeepTheirIDsThroughAnOutage has a broker that is away for longer than a session timeout. The
// workers give up their work and come back under the ids that the broker still knows, so that it waits for
// nobody.
func TestMembersKeepTheirIDsThroughAnOutage(t *testing.T) {
	tier.In(t, tier.Full)
	broker := testenv.NewBroker(t)
	broker.Start(t)
	clients := kafkatest.NewClients(t, broker.Addr)
	view := &fakeView{configured: map[string]assign.Work{"x": {Tasks: 5}}}
	var workers []*fakeWorker
	for _, url := range []string{"http://a/", "http://b/", "http://c/"} {
		workers = append(workers, startWorker(t, clients, view, url, 30*time.Second))
	}
	isShared := func() bool {
		total := 0
		for _, w := range workers {
			n := w.countUnits()
			if n == 0 {
				return false
			}
			total += n
		}
		return total == 6
	}
	memberIDs := func() []string {
		var ids []string
		for _, w := range workers {
			w.mu.Lock()
			ids = append(ids, w.memberID)
			w.mu.Unlock()
		}
		return ids
	}

	eventually(t, "the work is shared", isShared)
	before := memberIDs()
	broker.Kill()
	eventually(t, "all workers have lost their membership", func() bool {
		return !slices.ContainsFunc(workers, func(w *fakeWorker) bool {
			w.mu.Lock()
			defer w.mu.Unlock()
			return w.losses == 0
		})
	})
	broker.Start(t)
	isBack := time.Now()
	eventually(t, "the work is shared again", isShared)

	if after := memberIDs(); !slices.Equal(before, after) {
		t.Errorf("the members are %v, and were %v", after, before)
	}
	t.Logf("the work was shared again %v after the broker was back", time.Since(isBack).Round(time.Millisecond))
}
