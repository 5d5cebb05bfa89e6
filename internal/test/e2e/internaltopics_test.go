package e2e

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// TestADeletedInternalTopicIsTold deletes the topic of connectors' configurations under a worker. The worker says so, keeps its
// connectors running, and neither spins nor floods its log.
func TestADeletedInternalTopicIsTold(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := server(t, "file")
	in, topic := filepath.Join(s.Dir, "in"), "lines"
	write(t, in, "one\n")
	s.Create(t, topic, fileSource(in, topic))
	newTap(t, s, topic).count(t, time.Minute, 1)

	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if _, err := kadm.NewClient(client(t, s)).DeleteTopic(ctx, "connect-configs"); err != nil {
		t.Fatal(err)
	}
	var said string
	testenv.Eventually(t, time.Minute, "health names the topic", func() bool {
		said = call(t, s, "GET", "/health", "").body
		return strings.Contains(said, "connect-configs")
	})
	for _, word := range []string{"unhealthy", "was deleted", "restart all workers"} {
		if !strings.Contains(said, word) {
			t.Errorf("health does not say %q: %s", word, said)
		}
	}

	before, cpu := len(s.Log()), cpuTime(t, s.PID())
	add(t, in, "two\n")
	newTap(t, s, topic).count(t, time.Minute, 2)
	time.Sleep(2 * time.Second) // long enough for a loop without a pause to show
	if grown := len(s.Log()) - before; grown > 100_000 {
		t.Errorf("the log grew by %d bytes in two seconds", grown)
	}
	if used := cpuTime(t, s.PID()) - cpu; used > time.Second {
		t.Errorf("the server used %v of CPU in two seconds", used)
	}
}

// cpuTime returns the CPU time that a process has used.
func cpuTime(t testing.TB, pid int) time.Duration {
	t.Helper()
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		t.Fatal(err)
	}
	fields := strings.Fields(string(b[bytes.LastIndexByte(b, ')')+1:]))
	const ticksPerSecond = 100
	ticks := 0
	for _, f := range fields[11:13] { // user and system time
		n, err := strconv.Atoi(f)
		if err != nil {
			t.Fatal(err)
		}
		ticks += n
	}
	return time.Duration(ticks) * time.Second / ticksPerSecond
}
