package e2e

import (
	"maps"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

const (
	exactlyOnceWorker  = "exactly.once.source.support=enabled"
	timeoutOverrideKey = "producer.override.transaction.timeout.ms"
)

func startExactlyOnceServer(t *testing.T, settings ...string) *testenv.Penstock {
	s := newServer(t, "file")
	add(t, filepath.Join(s.Dir, "penstock.properties"), strings.Join(append(settings, exactlyOnceWorker), "\n"))
	s.Start(t)
	return s
}

// intervalSource returns a source of a file with one line, which commits at an interval.
func intervalSource(t *testing.T, intervalMillis string, more config) config {
	in := filepath.Join(t.TempDir(), "in")
	write(t, in, "a\n")
	cfg := fileSource(in, "lines")
	cfg["transaction.boundary"], cfg["transaction.boundary.interval.ms"] = "interval", intervalMillis
	maps.Copy(cfg, more)
	return cfg
}

// expectTransactionTimeout creates a source, and checks which timeout the broker has for its transactions.
func expectTransactionTimeout(t *testing.T, s *testenv.Penstock, name string, cfg config, wantMillis int32) {
	t.Helper()
	s.Create(t, name, cfg)

	id := "connect-cluster-" + name + "-0"
	described := must(kadm.NewClient(client(t, s)).DescribeTransactions(t.Context(), id))[id]
	if described.TimeoutMillis != wantMillis {
		t.Errorf("%s has a transaction timeout of %d ms (%v), want %d", name, described.TimeoutMillis, described.Err, wantMillis)
	}
}

func TestTransactionTimeoutFollowsTheIntervalUnlessItIsSet(t *testing.T) {
	t.Parallel()
	s := startExactlyOnceServer(t)

	expectTransactionTimeout(t, s, "short", intervalSource(t, "20000", nil), 60_000)
	expectTransactionTimeout(t, s, "long", intervalSource(t, "70000", nil), 130_000)
	expectTransactionTimeout(t, s, "poll", intervalSource(t, "70000", config{"transaction.boundary": "poll"}), 60_000)
	expectTransactionTimeout(t, s, "set", intervalSource(t, "70000", config{timeoutOverrideKey: "300000"}), 300_000)

	for _, cfg := range []config{
		intervalSource(t, "70000", config{timeoutOverrideKey: "70000"}),
		intervalSource(t, "9223372036854775807", nil),
	} {
		if got := post(t, s, "impossible", cfg); got.code != 400 || !strings.Contains(got.body, "set "+timeoutOverrideKey) {
			t.Errorf("an interval of %s ms gets %d %s", cfg["transaction.boundary.interval.ms"], got.code, got.body)
		}
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestWorkerKeepsToALowTransactionLimitOfTheBroker(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := startExactlyOnceServer(t, "broker.transaction.max.timeout.ms=30000", "producer.transaction.timeout.ms=25000")

	expectTransactionTimeout(t, s, "fits", intervalSource(t, "1000", nil), 25_000)
	expect(t, s, "DELETE /connectors/fits/offsets?stop=true", 200)

	post(t, s, "above", intervalSource(t, "70000", config{timeoutOverrideKey: "90000"}))
	awaitAnswer(t, s, "/connectors/above/status", "timeout of 90000 ms: raise its transaction.max.timeout.ms, or set "+timeoutOverrideKey)
}

//tier:long It runs a hand-written connector with real servers.
func TestTransactionThatTheConnectorNeverEndsFailsItsTask(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := scriptedServer(t, exactlyOnceWorker)
	cfg, _ := scripted(t, "Bulk", "bulk", config{
		"transaction.boundary":        "connector",
		timeoutOverrideKey:            "1000",
		"errors.restart.max.attempts": "0",
	})

	post(t, s, "bulk", cfg)

	trace := awaitTask(t, s, "bulk", time.Minute, "FAILED")
	if !strings.Contains(trace, "timed out after 1000 ms") || strings.Contains(trace, "another worker") {
		t.Errorf("the task has failed with: %s", trace)
	}
}

func TestIntervalAboveAMinuteIsCommittedOnKafka(t *testing.T) {
	tier.In(t, tier.Oracle)
	t.Parallel()
	addr := testenv.StartKafka(t, "transaction.abort.timed.out.transaction.cleanup.interval.ms=1000")
	w := workersOn(t, addr, 1, exactlyOnceWorker)[0]

	w.Create(t, "lines", intervalSource(t, "70000", nil))

	reader := &tap{cl: client(t, w, kgo.ConsumeTopics("lines"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))}
	if first := reader.count(t, 2*time.Minute, 1)[0]; first.Offset != 0 {
		t.Errorf("the first committed record has offset %d, so an earlier transaction was aborted", first.Offset)
	}
}
