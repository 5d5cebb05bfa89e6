package deadletter

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/test/kafkatest"
)

type noNotes struct{}

func (noNotes) Committed(context.Context, string) ([]connectapi.Position, error) { return nil, nil }
func (noNotes) Write(context.Context, string, connectapi.Position) error         { return nil }

func TestTruncationSupersedesTheDeadLettersBeforeIt(t *testing.T) {
	_, clients := kafkatest.NewCluster(t, kfake.SeedTopics(1, "rows", "letters"))
	producer, err := clients.Raw("test")
	if err != nil {
		t.Fatal(err)
	}
	defer producer.Close()

	// All records have one timestamp, and each has failed.
	records := []struct {
		key   []byte
		value string
		want  Result
	}{
		{[]byte("1"), "before", Superseded},
		{nil, "before", Superseded},
		{nil, "truncate", Failed},
		{[]byte("2"), "after", WouldReplay},
		{nil, "after", WouldReplay},
	}
	now, request := time.Now(), ReplayRequest{DryRun: true}
	for i, r := range records {
		record := kgo.Record{Topic: "rows", Key: r.key, Value: []byte(r.value), Timestamp: now}
		letter := record
		letter.Topic = "letters"
		letter.Headers = Failure{Connector: "c", Origin: connectapi.Origin{Topic: "rows", Offset: int64(i)}}.Headers()
		if err := producer.ProduceSync(t.Context(), &record, &letter).FirstErr(); err != nil {
			t.Fatal(err)
		}
		request.IDs = append(request.IDs, ID{Offset: int64(i)})
	}
	queue, err := Open(t.Context(), clients, "c", "letters", noNotes{})
	if err != nil {
		t.Fatal(err)
	}
	defer queue.Close()

	outcomes, err := queue.Replay(t.Context(), request, Target{
		Cluster: clients,
		Restore: func(_ context.Context, letter *kgo.Record) (*kgo.Record, error) {
			return &kgo.Record{Topic: "rows", Key: letter.Key, Value: letter.Value, Timestamp: letter.Timestamp}, nil
		},
		CheckTopic:   func(string) error { return nil },
		CheckCompare: func(context.Context, string) error { return nil },
		IsTruncation: func(_ context.Context, r *kgo.Record) (bool, error) { return string(r.Value) == "truncate", nil },
	})
	if err != nil {
		t.Fatal(err)
	}

	for i, r := range records {
		if got := outcomes[i]; got.Result != r.want || r.want == Failed && !errors.Is(got.Err, errLaterRows) {
			t.Errorf("%s %s: got %+v, want %s", r.key, r.value, got, r.want)
		}
	}
}
