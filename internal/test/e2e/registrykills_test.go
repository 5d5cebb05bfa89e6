package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

//tier:long These tests run the schema registry on a real server.

// registered is what the registry has answered for a schema.
type registered struct {
	ID      int `json:"id"`
	Version int `json:"version"`
}

// postSchema registers a schema whose only field has the given name.
func postSchema(ctx context.Context, url, subject, field string) (registered, error) {
	schema := fmt.Sprintf(`{"type":"record","name":"R","fields":[{"name":%q,"type":"int","default":0}]}`, field)
	body, err := json.Marshal(map[string]string{"schema": schema})
	if err != nil {
		return registered{}, err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, url+"/subjects/"+subject+"/versions", strings.NewReader(string(body)))
	if err != nil {
		return registered{}, err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return registered{}, err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != http.StatusOK {
		return registered{}, fmt.Errorf("%s: %s %w", response.Status, text, err)
	}
	var answer registered
	return answer, json.Unmarshal(text, &answer)
}

// TestSchemasSurviveKills registers schemas while the server is killed again and again. Every schema that was registered
// must be there in the end with its id, and no id may belong to two schemas. PENSTOCK_KILLS is the number of kills.
func TestSchemasSurviveKills(t *testing.T) {
	tier.In(t, tier.Full, tier.Chaos)
	t.Parallel()
	kills := tier.Kills(5, 50)
	s := testenv.NewPenstock(t, nil)
	s.Start(t)

	const clients = 4
	ctx, stop := context.WithCancel(t.Context())
	var mu sync.Mutex
	answers := map[string]registered{} // by "subject field"
	var registering sync.WaitGroup
	for client := range clients {
		registering.Go(func() {
			for i := 0; ctx.Err() == nil; i++ {
				subject, field := fmt.Sprintf("subject%d", i%7), fmt.Sprintf("f%d_%d", client, i/7)
				answer, err := postSchema(ctx, s.REST, subject, field)
				if err != nil {
					time.Sleep(5 * time.Millisecond) // it was killed
					continue
				}
				mu.Lock()
				answers[subject+" "+field] = answer
				mu.Unlock()
			}
		})
	}
	for i := range kills {
		time.Sleep(time.Duration(50+i*37%200) * time.Millisecond)
		s.Kill()
		s.Start(t)
	}
	testenv.Eventually(t, time.Minute, "enough schemas are registered", func() bool {
		mu.Lock()
		defer mu.Unlock()
		return len(answers) >= kills
	})
	stop()
	registering.Wait()

	fields := map[int]string{} // the schema of each id
	for key, answer := range answers {
		subject, field, _ := strings.Cut(key, " ")
		if other, ok := fields[answer.ID]; ok && other != field {
			t.Errorf("the id %d was given to the schemas with %s and %s", answer.ID, other, field)
		}
		fields[answer.ID] = field

		again, err := postSchema(t.Context(), s.REST, subject, field)
		if err != nil || again != answer {
			t.Errorf("%s was registered as %+v, and now it is %+v (%v)", key, answer, again, err)
		}
	}
	t.Logf("%d schemas were registered during %d kills", len(answers), kills)
}

// TestManySchemas starts a registry with up to 100,000 schemas in its topic, as Confluent's registry has written them.
func TestManySchemas(t *testing.T) {
	tier.In(t, tier.Full, tier.Chaos)
	t.Parallel()
	s := testenv.NewPenstock(t, nil)
	s.Start(t)
	if _, err := postSchema(t.Context(), s.REST, "first", "f"); err != nil { // creates the topic
		t.Fatal(err)
	}

	count := testenv.Rounds(20_000, 100_000)
	producer, err := kgo.NewClient(kgo.SeedBrokers(s.Broker))
	if err != nil {
		t.Fatal(err)
	}
	defer producer.Close()
	for i := 2; i <= count; i++ {
		subject := fmt.Sprintf("topic%d-value", i)
		schema, err := json.Marshal(fmt.Sprintf(`{"type":"record","name":"R","fields":[{"name":"f%d","type":"int"}]}`, i))
		if err != nil {
			t.Fatal(err)
		}
		producer.Produce(t.Context(), &kgo.Record{
			Topic: "_schemas",
			Key:   fmt.Appendf(nil, `{"keytype":"SCHEMA","subject":"%s","version":1,"magic":1}`, subject),
			Value: fmt.Appendf(nil, `{"subject":"%s","version":1,"id":%d,"schema":%s,"deleted":false}`, subject, i, schema),
		}, nil)
	}
	if err := producer.Flush(t.Context()); err != nil {
		t.Fatal(err)
	}

	if err := s.Stop(); err != nil {
		t.Fatal(err)
	}
	s.Start(t)
	start := time.Now()
	answer, err := postSchema(t.Context(), s.REST, "one-more", "new")
	took := time.Since(start)
	if err != nil || answer.ID != count+1 {
		t.Errorf("the next schema is %+v (%v), want the id %d", answer, err, count+1)
	}
	t.Logf("the first call took %v", took.Round(time.Millisecond))
}

func TestIDsAreNotGivenAgainAfterTheSchemaTopicIsLost(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := testenv.NewPenstock(t, nil)
	s.Start(t)
	lost, err := postSchema(t.Context(), s.REST, "a", "debit")
	if err != nil {
		t.Fatal(err)
	}

	if _, err := kadm.NewClient(client(t, s)).DeleteTopic(t.Context(), "_schemas"); err != nil {
		t.Fatal(err)
	}
	testenv.Eventually(t, time.Minute, "health names the topic", func() bool {
		return strings.Contains(call(t, s, "GET", "/health", "").body, "_schemas")
	})
	s.Kill()
	s.Start(t)

	if next, err := postSchema(t.Context(), s.REST, "b", "credit"); err != nil || next.ID <= lost.ID {
		t.Errorf("after id %d was lost, the next schema is %+v (%v)", lost.ID, next, err)
	}
	if !strings.Contains(s.Log(), "has lost schemas") {
		t.Error("the log does not name the loss")
	}
}
