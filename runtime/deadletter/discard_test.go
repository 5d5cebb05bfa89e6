package deadletter

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/test/kafkatest"
)

// notesByOwner keeps the last position of each owner.
type notesByOwner map[string][]connectapi.Position

func (n notesByOwner) Committed(_ context.Context, owner string) ([]connectapi.Position, error) {
	return n[owner], nil
}

func (n notesByOwner) Write(_ context.Context, owner string, position connectapi.Position) error {
	n[owner] = []connectapi.Position{position}
	return nil
}

func TestDiscardedLetterIsOnlyReplayedOnRequest(t *testing.T) {
	_, clients := kafkatest.NewCluster(t, kfake.SeedTopics(1, "letters"))
	producer, err := clients.Raw("test")
	if err != nil {
		t.Fatal(err)
	}
	defer producer.Close()
	if err := producer.ProduceSync(t.Context(), &kgo.Record{Topic: "letters"}, &kgo.Record{Topic: "letters"}).FirstErr(); err != nil {
		t.Fatal(err)
	}

	notes, first, second := notesByOwner{}, ID{Offset: 0}, ID{Offset: 1}
	open := func() *Queue {
		queue, err := Open(t.Context(), clients, "c", "letters", notes)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(queue.Close)
		return queue
	}
	expect := func(want ...Result) func([]Outcome, error) {
		return func(got []Outcome, err error) {
			t.Helper()
			if err != nil || len(got) != 2 || got[0].Result != want[0] || got[1].Result != want[1] {
				t.Errorf("got %+v and %v, want %q", got, err, want)
			}
		}
	}
	target := Target{
		Restore:    func(context.Context, *kgo.Record) (*kgo.Record, error) { return &kgo.Record{Topic: "rows"}, nil },
		CheckTopic: func(string) error { return nil },
	}
	replay := ReplayRequest{IDs: []ID{first, second}, Force: true, DryRun: true}

	expect(WouldDiscard, WouldDiscard)(open().Discard(t.Context(), replay.IDs, true))
	expect(Discarded, Failed)(open().Discard(t.Context(), []ID{first, {Offset: 9}}, false))

	expect(Discarded, WouldReplay)(open().Replay(t.Context(), replay, target))
	replay.Again = true
	expect(WouldReplay, WouldReplay)(open().Replay(t.Context(), replay, target))
}
