package rocketmq

import (
	"bytes"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
)

func TestMain(m *testing.M) { testenv.Main(m) }

const patience = 2 * time.Minute

// topics are those that the tests use, with their message types.
var topics = map[string]string{"orders": "MIXED", "steps": "FIFO", "normal": "NORMAL", "probe": "MIXED"}

// penstock is a bundled broker with the topics.
type penstock struct {
	*testenv.Broker
	port int // for RocketMQ clients
}

func startPenstock(t testing.TB) *penstock {
	p := &penstock{port: testenv.FreePort()}
	p.Broker = testenv.NewBroker(t, "--rocketmq-listen", p.endpoint())
	p.Start(t)

	for name, messageType := range topics {
		p.run(t, "", fmt.Sprintf("topic create %s --partitions 2 --config rocketmq.message.type=%s", name, messageType))
	}
	return p
}

func (p *penstock) endpoint() string { return fmt.Sprint("127.0.0.1:", p.port) }

func (p *penstock) dataDir() string { return filepath.Join(p.Dir, "data") }

// run runs a command of penstock for the broker, and returns its output.
func (p *penstock) run(t testing.TB, input, command string) []byte {
	t.Helper()
	bin, err := testenv.Build()
	must(t, err)

	args := strings.Fields(command)
	if args[0] == "topic" || args[0] == "group" {
		args = append(args, "--bootstrap-servers", p.Addr)
	} else {
		args = append(args, "--data-dir", p.dataDir())
	}

	var stderr bytes.Buffer
	cmd := exec.CommandContext(t.Context(), filepath.Join(bin, "penstock"), args...)
	cmd.Stdin, cmd.Stderr = strings.NewReader(input), &stderr
	output, err := cmd.Output()
	if err != nil {
		t.Fatalf("penstock %s: %v\n%s", command, err, &stderr)
	}
	return output
}

// startRocketMQ starts RocketMQ with the topics. Unlike the bundled broker, it must be told which groups are FIFO.
func startRocketMQ(t *testing.T, fifoGroups ...string) (endpoint string) {
	server := testenv.StartRocketMQ(t)
	broker := fmt.Sprint("127.0.0.1:", server.Port+1)
	for name, messageType := range topics {
		server.Admin(t, "updateTopic", "-b", broker, "-t", name, "-r", "2", "-w", "2", "-a", "+message.type="+messageType)
	}
	for _, group := range fifoGroups {
		server.Admin(t, "updateSubGroup", "-b", broker, "-g", group, "-o", "true")
	}

	testenv.Eventually(t, patience, "the topics have routes", newProbe(t, server.Addr()).knowsTopics)
	return server.Addr()
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
