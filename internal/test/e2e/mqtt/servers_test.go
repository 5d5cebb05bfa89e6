package mqtt

import (
	"bytes"
	"fmt"
	"net"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
)

//tier:norace What these tests check runs in other processes.

func TestMain(m *testing.M) { testenv.Main(m) }

const patience = 2 * time.Minute

// penstock is a bundled broker that serves MQTT.
type penstock struct {
	*testenv.Broker
	port int // for MQTT clients
}

// startPenstock starts a broker with a topic map. args are added to its command line.
func startPenstock(t testing.TB, topicMap string, args ...string) *penstock {
	p := &penstock{port: testenv.FreePort()}
	p.Broker = testenv.NewBroker(t, append(args, "--mqtt-listen", p.endpoint(), "--mqtt-topic-map", topicMap)...)
	p.Start(t)
	return p
}

// Start starts the broker, and waits for its local socket, which opens after the listeners.
func (p *penstock) Start(t testing.TB) {
	t.Helper()
	p.Broker.Start(t)
	testenv.Eventually(t, patience, "the broker has started", func() bool {
		socket, err := net.Dial("unix", filepath.Join(p.Dir, "data", "admin.sock"))
		return err == nil && socket.Close() == nil
	})
}

func (p *penstock) endpoint() string { return fmt.Sprint("127.0.0.1:", p.port) }

// run runs a command of penstock through the broker's socket, and returns its output.
func (p *penstock) run(t testing.TB, input, command string) string {
	t.Helper()
	bin, err := testenv.Build()
	must(t, err)

	args := append(strings.Fields(command), "--data-dir", filepath.Join(p.Dir, "data"))
	var stderr bytes.Buffer
	cmd := exec.CommandContext(t.Context(), filepath.Join(bin, "penstock"), args...)
	cmd.Stdin, cmd.Stderr = strings.NewReader(input), &stderr
	output, err := cmd.Output()
	if err != nil {
		t.Fatalf("penstock %s: %v\n%s", command, err, &stderr)
	}
	return string(output)
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
