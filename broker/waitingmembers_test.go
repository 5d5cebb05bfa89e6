package broker

import (
	"errors"
	"os"
	"runtime"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func liveHeap() int64 {
	runtime.GC()
	runtime.GC() // the second one empties pools
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

// metricValue returns the value of a counter or a gauge without labels.
func metricValue(t *testing.T, metrics *prometheus.Registry, name string) float64 {
	families, err := metrics.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, family := range families {
		if m := family.GetMetric()[0]; family.GetName() == name {
			return m.GetCounter().GetValue() + m.GetGauge().GetValue()
		}
	}
	t.Fatalf("there is no metric %s", name)
	return 0
}

// sendTogether sends a request for each member, and completes none before all have begun. So each is read into a buffer of
// its own, and not into the one that the request before it has given back.
func sendTogether(t *testing.T, members []*groupMember, request func(*groupMember) kmsg.Request) {
	lastBytes := make([]byte, len(members))
	for i, m := range members {
		encoded := m.encode(request(m))
		lastBytes[i] = encoded[len(encoded)-1]
		if err := m.write(encoded[:len(encoded)-1]); err != nil {
			t.Fatal(err)
		}
	}

	for i, m := range members {
		if err := m.write(lastBytes[i : i+1]); err != nil {
			t.Fatal(err)
		}
	}
}

// paddedRequest has some bytes after its last field, which a broker ignores.
type paddedRequest struct {
	kmsg.Request
	padding int
}

func (r paddedRequest) AppendTo(dst []byte) []byte {
	return append(r.Request.AppendTo(dst), make([]byte, r.padding)...)
}

// A member can wait for half an hour, and meanwhile its request counts against no budget.
func TestMembersThatWaitKeepNothingOfTheirRequests(t *testing.T) {
	const members, padding = 32, 3 << 20
	padded := map[string]func(*groupMember) kmsg.Request{
		"Stable": func(m *groupMember) kmsg.Request {
			return paddedRequest{m.joinRequest("changed"), padding} // after a change it waits for the leader
		},
		"CompletingRebalance": func(m *groupMember) kmsg.Request {
			return m.syncRequest(map[string]string{m.id: string(make([]byte, padding))}) // only the leader's assignments count
		},
	}

	for state, request := range padded {
		metrics := prometheus.NewRegistry()
		settings := map[string]string{requestMemory: "17179869184"} // all requests fit at once
		b := startBrokerWithMetrics(t, Config{DataDir: t.TempDir(), Settings: settings}, metrics)
		var followers []*groupMember
		for i := range members {
			_, follower := groupInState(t, b, string(rune('a'+i)), state)
			followers = append(followers, follower)
		}
		before := liveHeap()

		sendTogether(t, followers, request)

		waitFor(t, "all requests have come and count no more", func() bool {
			return metricValue(t, metrics, "penstock_broker_request_bytes_total") > members*padding &&
				metricValue(t, metrics, "penstock_broker_request_memory_bytes") < padding
		})

		// The pool of buffers keeps 16 MiB.
		waitFor(t, "the requests are freed in "+state, func() bool { return liveHeap()-before < members*padding/3 })

		followers[0].conn.SetReadDeadline(time.Now().Add(50 * time.Millisecond))
		if _, err := followers[0].read(); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("in %s the member does not wait: %v", state, err)
		}
	}
}
