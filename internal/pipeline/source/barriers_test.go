package source_test

import (
	"fmt"
	"testing"

	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

func TestABarrierForSomeTablesLeavesTheOthersOut(t *testing.T) {
	inEachWorld(t, func(w *world) {
		w.create("logs", idKey, 1)
		w.start()
		w.expectEqual("orders")
		w.expectEqual("logs")
		send := func(barrier int64, topics ...string) {
			w.signal(streamformat.Signal{Action: streamformat.ActionBarrier, Barrier: barrier, Topics: topics})
		}
		await := func(name string, barrier int64) {
			w.await(fmt.Sprint("barrier ", barrier, " reaches ", name), func() bool { return w.target.copyOf(name).barrier >= barrier })
		}

		send(100, topicOf("orders"))
		await("orders", 100)
		send(110, topicOf("orders"))
		await("orders", 110)
		if got := w.target.copyOf("logs").barrier; got >= 100 {
			w.t.Errorf("the other table has got barrier %d", got)
		}

		// A barrier for all reaches all, whether one for some tables has overtaken it, comes after it, or comes before it.
		send(105)
		await("logs", 105)
		send(120)
		send(130, topicOf("orders"))
		await("logs", 120)
		send(140, topicOf("orders"))
		send(150)
		await("logs", 150)

		send(160, topicOf("orders"))
		send(170, topicOf("logs"))
		await("orders", 160)
		await("logs", 170)
	})
}
