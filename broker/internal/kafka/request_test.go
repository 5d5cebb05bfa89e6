package kafka

import (
	"slices"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/internal/access"
)

// An OffsetFetch reserves memory for one group after the other. If it were answered although one of them got none, that
// group would seem to have no offsets.
func TestFailedReservationIsNotForgotten(t *testing.T) {
	r := requestOfAdmin(t, newTurnServer(t), &kmsg.OffsetFetchRequest{})

	r.reserveResponse(r.conn.maxResponseMemory() + 1)

	if r.reserveResponse(1) || r.failure == nil {
		t.Error("the request would be answered")
	}
}

func TestLargestResponseFollowsTheConfiguredMemory(t *testing.T) {
	s := newTurnServer(t)
	s.responseBudget = newBudget((&Config{RequestMemory: 32 << 20}).responseMemory(), connAllowance)

	for user, limit := range map[string]int64{"shop": 32 << 20, "admin": 128 << 20} {
		identity := s.access.NewSession(access.Origin{}, access.Identity{User: user})
		m := &reservation{conn: newConn(s, nil, &Listener{}, &session{Session: identity}), ctx: t.Context()}
		if m.growResponse(limit+1) == nil || m.growResponse(limit) != nil {
			t.Errorf("the limit of %s is not %d", user, limit)
		}
		m.release()
	}
}

func TestRepeatedTopicsOfOffsetFetchAreMerged(t *testing.T) {
	merged := mergeRepeatedTopics([]kmsg.OffsetFetchRequestGroupTopic{
		{Topic: "a", Partitions: []int32{0}}, {Topic: "b"}, {Topic: "a", Partitions: []int32{1}},
	})

	if len(merged) != 2 || !slices.Equal(merged[0].Partitions, []int32{0, 1}) {
		t.Errorf("got %v", merged)
	}
}

func TestProduceExplainsOnlyItsFirstErrors(t *testing.T) {
	server := &Server{}
	server.metrics = newMetrics(prometheus.NewRegistry(), server)
	p := &produceRequest{server: server, response: kmsg.NewPtrProduceResponse()}
	var last kmsg.ProduceResponseTopicPartition

	for range maxExplainedErrors + 1 {
		last = newProducePartition(0)
		p.refuse(&last, kerr.InvalidRequest)
	}

	if last.ErrorCode == noError || last.ErrorMessage != nil {
		t.Errorf("got %+v", last)
	}
}
