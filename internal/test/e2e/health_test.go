package e2e

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

//tier:long These tests run hand-written connectors with real servers.

func awaitOverview(t *testing.T, s *testenv.Penstock, what string, ok func(api.Overview) bool) (overview api.Overview) {
	t.Helper()
	testenv.Eventually(t, time.Minute, what, func() bool {
		overview = api.Overview{}
		want(t, s, 200, "GET", "/api/v1/overview", "").into(t, &overview)
		return ok(overview)
	})
	return overview
}

func TestOverviewHasTheLagOfSinksThatDoNotRun(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := server(t, "file")
	produce(t, s, value("t", "1"), value("t", "2"))
	s.Create(t, "out", jsonFileSink(filepath.Join(s.Dir, "out"), "t", nil))
	testenv.Eventually(t, time.Minute, "the sink commits", func() bool { return committed(t, s, "connect-out", "t") == 2 })

	records := []*kgo.Record{value("t", "{no JSON")}
	for i := range 999 {
		records = append(records, value("t", fmt.Sprint(i)))
	}
	produce(t, s, records...)
	awaitTask(t, s, "out", time.Minute, "FAILED")

	overview := awaitOverview(t, s, "the failed sink is 1,000 records behind", func(o api.Overview) bool {
		return o.Connectors[api.Unhealthy] == 1 && o.Lag == 1000
	})
	if len(overview.Behind) != 1 {
		t.Errorf("these are behind: %+v", overview.Behind)
	}
	awaitAnswer(t, s, "/api/v1/connectors/out", `"lag":1000`)

	expect(t, s, "PUT /connectors/out/stop", 204)
	produce(t, s, value("t", "1"))
	awaitOverview(t, s, "the stopped sink is 1,001 records behind", func(o api.Overview) bool {
		return o.Connectors[api.IsStopped] == 1 && o.Lag == 1001
	})
}

func TestSinkThatDropsRecordsHasAWarningAsItsVerdict(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := server(t, "file")
	sh := newShell(t, s.REST, s.Broker)
	cfg := jsonFileSink(filepath.Join(s.Dir, "out"), "t", nil)
	cfg["errors.tolerance"] = "all"
	s.Create(t, "out", cfg)
	awaitOverview(t, s, "the sink is healthy", func(o api.Overview) bool { return o.Verdicts[api.Healthy] == 1 })
	sh.expect(0, "connector status --strict out")

	produce(t, s, value("t", "{no JSON"))

	overview := awaitOverview(t, s, "the sink has a warning", func(o api.Overview) bool { return o.Verdicts[api.HasWarnings] == 1 })
	if overview.Connectors[api.Healthy] != 1 || overview.Verdicts[api.Healthy] != 0 {
		t.Errorf("by health there are %v, and by verdict %v", overview.Connectors, overview.Verdicts)
	}
	awaitAnswer(t, s, "/api/v1/connectors?verdict=WARNING", `"name":"out"`)
	awaitAnswer(t, s, "/api/v1/connectors?verdict=HEALTHY", `"total":0`)
	sh.expect(1, "connector status out", "not healthy: out", "penstock connector acknowledge out --code records-discarded")

	cfg = jsonFileSink(filepath.Join(s.Dir, "other"), "t", nil)
	cfg["value.converter"], cfg["colour"] = "org.apache.kafka.connect.storage.StringConverter", "blue"
	s.Create(t, "other", cfg)
	awaitOverview(t, s, "a setting without effect counts too", func(o api.Overview) bool { return o.Verdicts[api.HasWarnings] == 2 })
}

func TestTaskThatKeepsFailingHasAWarningWhileItRuns(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := server(t, "file")
	s.Create(t, "out", jsonFileSink(filepath.Join(s.Dir, "out"), "t", nil))

	for failures := 1; failures <= 3; failures++ {
		killPlugins(t, s, "file")
		testenv.Eventually(t, time.Minute, "the task runs again", func() bool {
			status, err := s.Client().Status(t.Context(), "out")
			return err == nil && status.Tasks[0].State == api.Running && status.Tasks[0].RecentFailures == failures
		})
	}

	overview := awaitOverview(t, s, "the sink has a warning", func(o api.Overview) bool { return o.Verdicts[api.HasWarnings] == 1 })
	if warning := overview.Troubled[0].Warning; !strings.Contains(warning, "keeps failing: it was restarted 3 times") {
		t.Errorf("the warning is %q", warning)
	}

	newShell(t, s.REST, s.Broker).expect(0, "connector acknowledge out")
	awaitOverview(t, s, "the sink is healthy again", func(o api.Overview) bool { return o.Verdicts[api.Healthy] == 1 })
}

func TestDeadLettersWithoutContextHeadersGoBackToTheirTopics(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s, now := server(t, "file"), time.Now()
	record := func(topic, key, value string) *kgo.Record {
		return &kgo.Record{Topic: topic, Timestamp: now, Key: []byte(key), Value: []byte(value)}
	}
	produce(t, s, record("t", "a", "{of t"), record("t", "b", "{outdated"), record("t", "b", "1"), record("t", "c", "{twin"))
	cfg := jsonFileSink(filepath.Join(s.Dir, "out"), "t,u", nil)
	cfg["errors.tolerance"], cfg["errors.deadletterqueue.topic.name"] = "all", "failed"
	s.Create(t, "out", cfg)
	newTap(t, s, "failed").count(t, time.Minute, 3)
	produce(t, s, record("u", "a", "{of u"), record("u", "c", "{twin"))
	newTap(t, s, "failed").count(t, time.Minute, 5)
	expect(t, s, "PUT /connectors/out/stop", 204)

	var result api.ReplayResult
	want(t, s, 200, "POST", "/api/v1/connectors/out/dlq/replay", `{"ids": ["0:0", "0:1", "0:2", "0:3"]}`).into(t, &result)

	var got []string
	for _, item := range result.Items {
		got = append(got, strings.TrimSpace(item.Result+" "+item.Topic))
	}
	if strings.Join(got, ", ") != "replayed t, superseded, failed, replayed u" {
		t.Fatalf("the replay gave %+v", result.Items)
	}
	if ofU := newTap(t, s, "u").toEnd(t, "u"); len(ofU) != 3 || string(ofU[2].Value) != "{of u" || len(ofU[2].Headers) != 1 {
		t.Errorf("topic u has %d records, and the last is %+v", len(ofU), ofU[len(ofU)-1])
	}
}
