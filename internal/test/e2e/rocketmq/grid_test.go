package rocketmq

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/rest/api"
)

func TestOfficialClientsWithDefaultsAndAccessKeys(t *testing.T) {
	tier.In(t, tier.Clients)
	p := startPenstock(t)
	p.run(t, "", "user create admin --super --no-password")
	p.run(t, "", "user create shop --no-password")
	p.run(t, "", "acl add --allow --user shop --topic orders --topic steps --op read,write")
	p.run(t, "", "acl add --allow --user shop --group * --op read")
	var key api.AccessKey
	must(t, json.Unmarshal(p.run(t, "", "user access-key create shop -o json"), &key))

	p.Kill() // the key must be readable after a restart
	p.Start(t)

	// Most clients sign their local time as if it were UTC.
	g := startGrid(t, p.endpoint(), "ACCESS_KEY="+key.AccessKey, "SECRET="+key.Secret, "TZ=Asia/Shanghai")
	g.check()
}

func TestOfficialClientsWithOtherTransportAndKafkaProducer(t *testing.T) {
	tier.In(t, tier.Clients)
	p := startPenstock(t)
	trust := "GRPC_DEFAULT_SSL_ROOTS_FILE_PATH=" + filepath.Join(p.dataDir(), "keys", "rocketmq.crt")
	g := startGrid(t, fmt.Sprint("localhost:", p.port), "OTHER_TRANSPORT=1", trust)

	p.run(t, "kafka-record", "topic produce orders --header UNIQ_KEY=id-1 --header TAGS=paid --header KEYS=key --header amount=20")

	g.check("id-1 kafka-record paid key 20")
}

// TestOfficialClientsOnRocketMQ shows that the grid expects what RocketMQ does.
func TestOfficialClientsOnRocketMQ(t *testing.T) {
	tier.In(t, tier.Oracle)
	if !testenv.InLoopbackNamespace(t, "rocketmq", "rocketmq-clients") {
		return
	}

	g := startGrid(t, startRocketMQ(t, "go-fifo", "java-fifo", "python-fifo", "node-fifo"))
	g.unchecked = []string{"go-fifo", "node-fifo"} // see the faults of clients in docs/broker/rocketmq-clients.md
	g.check()
}

func TestDemo(t *testing.T) {
	tier.In(t, tier.Clients)
	bin, err := testenv.Build()
	must(t, err)

	output, err := exec.CommandContext(t.Context(), buildExample(t, "demo"), filepath.Join(bin, "penstock")).CombinedOutput()

	if err != nil || !strings.Contains(string(output), "The demo took") {
		t.Errorf("%v\n%s", err, output)
	}
}

var examples = filepath.Join(testenv.Root(), "examples", "rocketmq")

func buildExample(t *testing.T, folder string) string {
	program := filepath.Join(t.TempDir(), "example")
	build := exec.Command("go", "build", "-C", filepath.Join(examples, folder), "-trimpath", "-ldflags=-w", "-o", program)
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if output, err := build.CombinedOutput(); err != nil {
		t.Fatalf("building %s: %v\n%s", folder, err, output)
	}
	return program
}

// grid runs the program of examples/rocketmq/clients in each language. Each receives what all have sent.
type grid struct {
	t         testing.TB
	programs  []*program
	unchecked []string // consumer groups
}

// program is a running client. It prints a line for each message: sent, or the name of the consumer, and then the id,
// the body, the tag, the key and the property amount.
type program struct {
	language string
	output   string // the file with what it has printed
	stdin    io.WriteCloser
	ended    chan struct{}
}

// await waits until a condition holds, and fails at once if the program ends.
func (p *program) await(t testing.TB, what string, holds func() bool) {
	t.Helper()
	testenv.Eventually(t, patience, p.language+" "+what, func() bool {
		if wait.IsClosed(p.ended) {
			t.Fatalf("the program in %s has ended", p.language)
		}
		return holds()
	})
}

func (p *program) text() string {
	text, _ := os.ReadFile(p.output)
	return string(text)
}

// lines returns the rest of the complete lines that begin with a word.
func (p *program) lines(word string) (lines []string) {
	for line := range strings.Lines(p.text()) {
		if rest, ok := strings.CutPrefix(line, word+" "); ok && strings.HasSuffix(rest, "\n") {
			lines = append(lines, strings.TrimSpace(rest))
		}
	}
	return lines
}

// startGrid starts the programs, and waits until their consumers have started.
func startGrid(t *testing.T, endpoint string, env ...string) *grid {
	testenv.Need(t, "rocketmq-clients")
	installed, home := filepath.Join(testenv.Cache(), "rocketmq-clients"), t.TempDir() // the clients log into their home
	env = append(env, "HOME="+home, "NODE_PATH="+filepath.Join(installed, "node_modules"))

	g := &grid{t: t}
	for language, args := range map[string][]string{
		"go":     {buildExample(t, "clients/go")},
		"java":   {"java", "-XX:TieredStopAtLevel=1", "-Duser.home=" + home, "-cp", installed + "/lib/*", "Client.java"},
		"python": {filepath.Join(installed, "venv", "bin", "python"), "client.py"},
		"node":   {"node", "client.js"},
	} {
		cmd := exec.CommandContext(t.Context(), args[0], append(args[1:], endpoint)...)
		cmd.Dir, cmd.Env = filepath.Join(examples, "clients"), append(os.Environ(), env...)
		g.start(language, cmd)
	}

	for _, p := range g.programs {
		p.await(t, "is ready", func() bool { return strings.Contains(p.text(), "ready\n") })
	}
	return g
}

func (g *grid) start(language string, cmd *exec.Cmd) {
	t := g.t
	p := &program{language: language, output: filepath.Join(t.TempDir(), "output"), ended: make(chan struct{})}
	output, err := os.Create(p.output)
	must(t, err)
	defer output.Close()

	cmd.Stdout, cmd.Stderr = output, output
	p.stdin, err = cmd.StdinPipe()
	must(t, err)
	must(t, cmd.Start())
	go func() {
		_ = cmd.Wait() // the end of the test kills it
		close(p.ended)
	}()
	t.Cleanup(func() {
		<-p.ended
		if t.Failed() {
			t.Logf("%s has printed:\n%s", language, p.text())
		}
	})
	g.programs = append(g.programs, p)
}

// check has each program send its messages, and checks what each consumer receives of these and of others.
func (g *grid) check(others ...string) {
	const sentByEach = 8
	t, sent := g.t, others
	for _, p := range g.programs {
		_, err := io.WriteString(p.stdin, "\n")
		must(t, err)
		p.await(t, "has sent", func() bool { return len(p.lines("sent")) == sentByEach })
		sent = append(sent, p.lines("sent")...)
	}

	want := map[string][]string{}
	for _, line := range sent {
		fields := strings.Fields(line)
		body, tag, amount := fields[1], fields[2], fields[4]
		if strings.Contains(body, "-step") {
			want["fifo"] = append(want["fifo"], line)
			continue
		}
		if tag != "open" {
			want["simple"] = append(want["simple"], line)
		}
		if amount == "20" {
			want["push"] = append(want["push"], line)
		}
	}

	// What must not arrive was sent before the last message that must.
	deadline := time.Now().Add(patience)
	for _, p := range g.programs {
		for consumer, lines := range want {
			if slices.Contains(g.unchecked, p.language+"-"+consumer) {
				continue
			}
			for len(p.lines(consumer)) < len(lines) && time.Now().Before(deadline) {
				time.Sleep(50 * time.Millisecond)
			}
			if got, lines := inOrder(consumer, p.lines(consumer)), inOrder(consumer, lines); got != lines {
				t.Errorf("the %s consumer of %s has received:\n%s\nwant:\n%s", consumer, p.language, got, lines)
			}
		}
	}
}

// inOrder returns lines sorted by body. For the FIFO consumer, those of one sender keep their order.
func inOrder(consumer string, lines []string) string {
	key := func(line string) string {
		body := strings.Fields(line)[1]
		if consumer == "fifo" {
			body, _, _ = strings.Cut(body, "-")
		}
		return body
	}
	sorted := slices.SortedStableFunc(slices.Values(lines), func(a, b string) int { return strings.Compare(key(a), key(b)) })
	return strings.Join(sorted, "\n")
}
