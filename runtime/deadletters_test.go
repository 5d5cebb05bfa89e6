package runtime

import (
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/accesstest"
	"github.com/penstockio/penstock/runtime/budget"
	"github.com/penstockio/penstock/runtime/deadletter"
	"github.com/penstockio/penstock/runtime/providers"
)

// The broker counts the topics that a client creates for the user whom its id names.
func TestReplayWorksForTheOwnerOfItsConnector(t *testing.T) {
	r := newTestRuntime(t)
	config := &providers.Resolved{Values: map[string]string{OwnerKey: FormatOwner(access.Identity{User: "shop"})}}

	for _, isSink := range []bool{true, false} {
		producer, err := (&DeadLetters{rt: r.deadLetterOpener, config: config, isSink: isSink}).newProducer()
		if err != nil {
			t.Fatal(err)
		}

		if id, _ := producer.OptValue(kgo.ClientID).(string); access.OwnerOfClientID(id) != "shop" {
			t.Errorf("the id of the producer is %q", id)
		}
		producer.Close()
	}
}

func TestReplayNeedsTheRightOfItsCaller(t *testing.T) {
	store, _ := accesstest.NewStore(access.Config{})
	accesstest.PutUser(t, store, access.User{Name: "admin", IsSuper: true})
	accesstest.PutUser(t, store, access.User{Name: "eve"})
	accesstest.Allow(t, store, "User:eve", access.Topic, "own", access.Write)
	ctx := access.NewContext(t.Context(), store.NewSession(access.Origin{}, access.Identity{User: "eve"}))

	for _, isSink := range []bool{true, false} {
		letters := &DeadLetters{isSink: isSink, rights: newTestRuntime(t).rightsOf("without-owner", nil)}
		if own, other := letters.requireForReplay(ctx, "own"), letters.requireForReplay(ctx, "other"); own != nil || other == nil {
			t.Errorf("isSink=%v: the caller's topic: %v; another one: %v", isSink, own, other)
		}
	}
}

func TestReplayOfASourceCountsForItsOwner(t *testing.T) {
	rt := &deadLetterOpener{environment: &environment{budgets: budget.New(budget.Config{Bytes: taskSize / 2}, prometheus.NewRegistry())}}
	letters := &DeadLetters{rt: rt, config: &providers.Resolved{}, owner: "alice"}

	_, err := letters.Replay(t.Context(), deadletter.ReplayRequest{DryRun: true})

	if err == nil || !strings.Contains(err.Error(), budget.Key) {
		t.Errorf("got %v", err)
	}
}
