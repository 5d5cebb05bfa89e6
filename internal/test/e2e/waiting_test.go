package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

//tier:long These tests run hand-written connectors with real servers.

// gauge returns the value of a metric's series that has all these labels; -1 if there is none.
func gauge(t testing.TB, s *testenv.Penstock, name string, labels ...string) float64 {
	t.Helper()
	for line := range strings.Lines(call(t, s, "GET", "/metrics", "").body) {
		found := strings.HasPrefix(line, name+"{")
		for _, label := range labels {
			found = found && strings.Contains(line, label)
		}
		if found {
			value, err := strconv.ParseFloat(strings.Fields(line)[1], 64)
			if err != nil {
				t.Fatal(err)
			}
			return value
		}
	}
	return -1
}

// TestAHangingSinkIsSeen lets a sink write into a pipe that nobody reads. The task runs, and its status, the log, the metrics and
// /health say that it does not come on, until somebody reads.
func TestAHangingSinkIsSeen(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := server(t, "file")
	pipe := filepath.Join(s.Dir, "pipe")
	if err := syscall.Mkfifo(pipe, 0o600); err != nil {
		t.Fatal(err)
	}
	s.Create(t, "hangs", fileSink(pipe, "lines"))
	const records = 2000
	fill(t, s, "lines", strings.Repeat("x", 100), 0, records) // more than a pipe holds

	var body string
	testenv.Eventually(t, time.Minute, "the status says what the task waits for", func() bool {
		body = call(t, s, "GET", "/connectors/hangs/status", "").body
		return strings.Contains(body, "waiting_for")
	})
	if !regexp.MustCompile(`"state":"RUNNING".*"waiting_for":"the plugin to write the records it has","waiting_since":"20`).MatchString(body) {
		t.Errorf("the status is %s", body)
	}
	testenv.Eventually(t, time.Minute, "the lag is that of the committed offset", func() bool {
		return gauge(t, s, "penstock_sink_lag_records", `connector="hangs"`) == records
	})
	if n := gauge(t, s, "penstock_task_waiting_seconds", `connector="hangs"`); n < 3 {
		t.Errorf("it has waited for %v seconds", n)
	}
	if n := gauge(t, s, "penstock_task_state", `connector="hangs"`, `task="0"`, `state="RUNNING"`); n != 1 {
		t.Errorf("the metric of the state is %v", n)
	}
	if !strings.Contains(s.Log(), `msg="the task waits"`) {
		t.Error("the log does not say that the task waits")
	}
	awaitAnswer(t, s, "/health", "that wait for something: 1")

	reader, err := os.Open(pipe)
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	go func() { _, _ = reader.WriteTo(discard{}) }()
	testenv.Eventually(t, time.Minute, "the task goes on", func() bool {
		return !strings.Contains(call(t, s, "GET", "/connectors/hangs/status", "").body, "waiting_for") &&
			gauge(t, s, "penstock_sink_lag_records", `connector="hangs"`) == 0
	})
}

type discard struct{}

func (discard) Write(b []byte) (int, error) { return len(b), nil }

func TestSinkSaysThatItWaitsForItsOwnCluster(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s, other := server(t, "file"), testenv.NewBroker(t)
	cfg := fileSink(filepath.Join(s.Dir, "out"), "t")
	cfg["consumer.override.bootstrap.servers"] = "PLAINTEXT://" + other.Addr
	cfg["consumer.override.isolation.level"] = "read_committed "

	s.Create(t, "out", cfg)
	awaitAnswer(t, s, "/connectors/out/status", "a broker of the consumer's cluster")

	other.Start(t)
	produce(t, &testenv.Penstock{Broker: other.Addr}, value("t", "a"))
	awaitContent(t, cfg["file"], "a")
}
