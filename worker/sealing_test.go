package worker

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/accesstest"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/worker/topics"
)

const configTopic = "connect-configs"

func newOpenWorker(t *testing.T) *securedWorker {
	t.Parallel()
	w := newWorkerWithFilePlugin(t)
	w.store, _ = accesstest.NewStore(access.Config{})
	return w
}

// keysWith returns the keys of the config topic whose last record contains a text.
func (w *securedWorker) keysWith(text string) []string {
	client, err := kgo.NewClient(kgo.SeedBrokers(w.brokers), kgo.ConsumeTopics(configTopic), kgo.KeepControlRecords())
	w.check(err)
	defer client.Close()
	ctx, cancel := context.WithTimeout(w.t.Context(), time.Minute)
	defer cancel()
	ends, err := kadm.NewClient(client).ListEndOffsets(ctx, configTopic)
	w.check(err)

	values := map[string]string{}
	for next := int64(0); next < ends[configTopic][0].Offset; {
		fetches := client.PollFetches(ctx)
		w.check(fetches.Err())
		for record := range fetches.RecordsAll() {
			values[string(record.Key)], next = string(record.Value), record.Offset+1
		}
	}
	maps.DeleteFunc(values, func(_, value string) bool { return !strings.Contains(value, text) })
	return slices.Sorted(maps.Keys(values))
}

func TestServerWithoutUsersSealsSecrets(t *testing.T) {
	w := newOpenWorker(t)
	w.start(w.path("data"), nil)

	w.check(w.put(t.Context(), "c", "file-sink", "topics", "shop.a", "db.password", "canary"))

	w.awaitTask("c", api.Running, "")
	if keys := w.keysWith("canary"); len(keys) > 0 {
		t.Errorf("the records %q have the secret in clear", keys)
	}
}

func TestFirstUserHasEarlierSecretsSealed(t *testing.T) {
	tier.In(t, tier.Full)
	w, ctx := newOpenWorker(t), t.Context()
	settings := map[string]string{"bus.webhook.allowed": "127.0.0.1", "rest.secrets.plain": "true"}
	w.start("", settings) // without a key
	w.check(w.put(ctx, "c", "file-sink", "topics", "shop.a", "db.password", "canary"))
	w.awaitTask("c", api.Running, "")
	hook, _ := countingServer(t)
	w.check(w.retry(func() error {
		inbound := map[string]api.InboundWebhook{"in": {Scheme: "token", Secrets: []string{"canary"}}}
		_, err := w.Buses().PutBus(ctx, api.Bus{Name: "shop", Webhooks: inbound})
		return err
	}))
	w.check(w.retry(func() error {
		targets := map[string]api.BusTarget{"t": {Webhook: &api.WebhookTarget{URL: hook + "/canary", Secrets: []string{"canary"}}}}
		return w.Buses().PutRules(ctx, "shop", []api.BusRule{{Name: "r", Pattern: []byte(`{"type": ["a"]}`), Targets: targets}})
	}))
	rule, err := w.Buses().Rule(ctx, "shop", "r")
	w.check(err)
	if url := rule.Targets["t"].Webhook.URL; url != hook+"/[hidden]" {
		t.Errorf("the webhook is shown as %s", url)
	}
	w.stop()
	w.storePausedPipeline("p", map[string]string{"db.password": "canary", "http.url": "https://example.com/canary"})
	w.start(w.path("data"), settings)
	if keys := w.keysWith("canary"); len(keys) < 5 {
		t.Fatalf("only the records %q have the secret in clear", keys)
	}

	accesstest.Change(t, w.store, func(c *access.Changes) error { return c.PutUser(access.User{Name: "admin", IsSuper: true}) })

	w.await("no record has the secret in clear", func() bool { return len(w.keysWith("canary")) == 0 })
	w.awaitTask("c", api.Running, "")
	for _, name := range []string{"c", "p.source"} {
		if info, _ := w.Info(name); info.Config["db.password"] != "canary" {
			t.Errorf("connector %s has the settings %v", name, info.Config)
		}
	}
	if sealed, err := w.Buses().Rule(ctx, "shop", "r"); err != nil || sealed.States["t"].Queue != rule.States["t"].Queue {
		t.Errorf("the rule was %+v, and is %+v, %v", rule, sealed, err)
	}
	if _, err := w.Buses().ParseWebhook(ctx, "shop", "in", map[string][]string{"X-Webhook-Token": {"canary"}}, []byte("{}")); err != nil {
		t.Errorf("the inbound webhook refuses its token: %v", err)
	}
}

func TestSavingAgainSealsAnEarlierWebhookOnAServerWithoutUsers(t *testing.T) {
	tier.In(t, tier.Full)
	w, ctx := newOpenWorker(t), t.Context()
	settings := map[string]string{"bus.webhook.allowed": "127.0.0.1"}
	hook, _ := countingServer(t)
	save := func(url string) {
		w.check(w.put(ctx, "c", "file-sink", "topics", "shop.a", "http.url", url))
		w.awaitTask("c", api.Running, "")
		w.check(w.retry(func() error {
			targets := map[string]api.BusTarget{"t": {Webhook: &api.WebhookTarget{URL: url}}}
			return w.Buses().PutRules(ctx, "shop", []api.BusRule{{Name: "r", Pattern: []byte(`{"type": ["a"]}`), Targets: targets}})
		}))
	}
	w.start("", settings) // without a key
	w.check(w.retry(func() error {
		_, err := w.Buses().PutBus(ctx, api.Bus{Name: "shop"})
		return err
	}))
	save(hook + "/canary")
	w.stop()
	w.start(w.path("data"), settings)
	if keys := w.keysWith("canary"); len(keys) < 2 {
		t.Fatalf("only the records %q have the path in clear", keys)
	}

	save(hook + "/[hidden]")

	w.await("no record has the path in clear", func() bool { return len(w.keysWith("canary")) == 0 })
}

// storePausedPipeline writes the record of a pipeline whose only connector has these settings as they are.
func (w *securedWorker) storePausedPipeline(name string, settings map[string]string) {
	source := map[string]string{
		"name":            name + ".source",
		"connector.class": "file-source",
		"file":            w.path(name),
		"topic":           "shop.b",
		"http.url":        "https://example.com",
	}
	maps.Copy(source, settings)

	w.storeRecord("penstock-pipeline-"+name, topics.Pipeline{
		Version:    1,
		ID:         "id",
		File:       api.Pipeline{Name: name, Targets: map[string]api.PipelineTarget{"hook": {URL: "webhook+" + source["http.url"]}}},
		Connectors: map[string]map[string]string{source["name"]: source},
		IsPaused:   true,
	})
}

// storeRecord writes a value to the config topic, as JSON.
func (w *securedWorker) storeRecord(key string, value any) {
	encoded, err := json.Marshal(value)
	w.check(err)

	client, err := kgo.NewClient(kgo.SeedBrokers(w.brokers))
	w.check(err)
	defer client.Close()
	record := &kgo.Record{Topic: configTopic, Key: []byte(key), Value: encoded}
	w.check(client.ProduceSync(w.t.Context(), record).FirstErr())
}
