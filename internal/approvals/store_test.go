package approvals

import (
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/golden"
	"github.com/penstockio/penstock/internal/test/kafkatest"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/kafka/table"
)

var forTopic = api.NewRequest{Kind: api.RequestTopic, Topic: "orders", Partitions: 3, Reason: "a new shop"}

// newWorkers returns a function that opens further stores on one topic.
func newWorkers(t *testing.T) func() *Store {
	_, clients := kafkatest.NewCluster(t)
	return func() *Store {
		s := NewStore(clients, kafka.TopicSpec{Name: "requests", Replication: 1}, slog.New(slog.DiscardHandler))
		t.Cleanup(s.Close)
		return s
	}
}

func submit(t *testing.T, s *Store, user string) api.Request {
	t.Helper()
	r, err := s.Submit(t.Context(), user, forTopic)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestOneOfManyConcurrentDecisionsCountsAlsoAfterARestart(t *testing.T) {
	open := newWorkers(t)
	workers := []*Store{open(), open()}
	r := submit(t, workers[0], "shop")

	winners := make(chan string, 8)
	var deciding sync.WaitGroup
	for i := range cap(winners) {
		deciding.Go(func() {
			d := api.RequestDecision{State: api.RequestApproving, DecidedBy: fmt.Sprint(i)}
			if _, err := workers[i%2].Decide(t.Context(), r.ID, d); err == nil {
				winners <- d.DecidedBy
			}
		})
	}
	deciding.Wait()

	got, err := open().Get(t.Context(), r.ID)
	if count := len(winners); err != nil || count != 1 || got.DecidedBy != <-winners {
		t.Errorf("%d decisions have succeeded, and a new worker reads %+v, %v", count, got, err)
	}
}

func TestRequestsAreLimitedExpireAndAreDeleted(t *testing.T) {
	s, now := newWorkers(t)(), time.Now()
	s.now = func() time.Time { return now }
	for range maxPendingOfUser {
		submit(t, s, "shop")
	}
	if _, err := s.Submit(t.Context(), "shop", forTopic); !errors.Is(err, ErrLimit) {
		t.Errorf("a request beyond the limit got %v", err)
	}
	other := submit(t, s, "bank")

	now = now.Add(lifetime)
	r, err := s.Decide(t.Context(), other.ID, api.RequestDecision{State: api.RequestApproving})
	if err == nil || r.State != api.RequestExpired {
		t.Errorf("approving an old request gave %s, %v", r.State, err)
	}
	submit(t, s, "shop")

	now = now.Add(retention)
	if submit(t, s, "shop"); len(s.entries) != 1 {
		t.Errorf("%d requests are stored, want 1", len(s.entries))
	}
}

func TestInexactRequestsAreRefused(t *testing.T) {
	for body, want := range map[string]string{
		`{"kind":"super"}`:                                                     "the kind",
		`{"kind":"topic","topic":"a"}`:                                         "needs exactly",
		`{"kind":"topic","topic":"a","partitions":1,"reason":" "}`:             "a reason",
		`{"kind":"access","topic":"a","group":"g","operations":["read"]}`:      "needs exactly",
		`{"kind":"access","group":"*","operations":["read"]}`:                  "without a *",
		`{"kind":"access","topic":"a","operations":["all"]}`:                   "can't ask for all",
		`{"kind":"access","group":"a\u202e","operations":["read"]}`:            "control characters",
		`{"kind":"offsets","group":"g","offsets":[{"topic":"a","offset":-1}]}`: "negative",
	} {
		r := api.NewRequest{Reason: "why"}
		if err := json.Unmarshal([]byte(body), &r); err != nil {
			t.Fatal(err)
		}
		if err := check(r); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", body, err, want)
		}
	}
}

func TestRecordsKeepTheirFormat(t *testing.T) {
	at := time.Date(2026, 1, 31, 10, 0, 0, 0, time.UTC)
	r := api.Request{ID: "id", NewRequest: forTopic, User: "shop", Created: at}
	r.State, r.Expires = api.RequestPending, at.Add(lifetime)
	decision := api.RequestDecision{State: api.RequestApproving, DecidedBy: "admin", Decided: at, Comment: "fine"}
	outcome := decision
	outcome.State, outcome.Error = api.RequestFailed, "it exists"

	var text []byte
	for _, stored := range []table.Record{
		record{Request: &r}.withKey("id"),
		record{Decision: &decision}.withKey("id/random"),
		record{Outcome: &outcome}.withKey("id/outcome"),
	} {
		text = fmt.Appendf(text, "%s %s\n", stored.Key, stored.Value)
	}

	golden.Compare(t, "records.txt", text)
}
