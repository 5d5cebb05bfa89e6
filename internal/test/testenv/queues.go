package testenv

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

// The login of all queue servers that ask for one.
const (
	QueueUser     = "penstock"
	QueuePassword = "open-sesame"
)

// QueueServer is a message broker of another project. It keeps its data when it is started again, and is killed with
// its test.
type QueueServer struct {
	restartable

	readyLine string // that its log has once for each start; empty: it is ready when it listens
	starts    int
}

func newQueueServer(t testing.TB, need string, ports int) *QueueServer {
	t.Helper()
	Need(t, need)
	s := &QueueServer{restartable: restartable{Port: freePorts(ports), name: need, dir: TempDir("ps" + need)}}
	t.Cleanup(func() {
		if s.process != nil {
			s.process.kill() // also the rest of its group, if it has ended
		}
	})
	return s
}

// write writes a file into the server's folder, and returns its path.
func (s *QueueServer) write(t testing.TB, name, format string, args ...any) string {
	t.Helper()
	path := filepath.Join(s.dir, name)
	if err := os.WriteFile(path, fmt.Appendf(nil, format, args...), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// Start starts the server, and waits until it is ready.
func (s *QueueServer) Start(t testing.TB) {
	t.Helper()
	s.starts++
	err := s.start()
	if err == nil && s.readyLine != "" {
		ctx, cancel := context.WithTimeout(context.Background(), startTimeout)
		defer cancel()
		err = s.process.await(ctx, s.name, func() bool {
			log, _ := os.ReadFile(s.process.log)
			return strings.Count(string(log), s.readyLine) >= s.starts
		})
	}
	if err != nil {
		t.Fatal(err)
	}
}

// Stop ends the server with SIGTERM.
func (s *QueueServer) Stop() {
	s.process.stop(time.Minute)
	s.process.kill() // the rest of its group
}

// Hang suspends the server until Continue is called, and waits until all of its threads have stopped. Its sockets stay open.
func (s *QueueServer) Hang(t testing.TB) {
	t.Helper()
	_ = syscall.Kill(-s.process.cmd.Process.Pid, syscall.SIGSTOP)
	Eventually(t, 30*time.Second, "a server that got SIGSTOP has stopped", s.process.isSuspended)
}

// Continue lets the server go on after Hang.
func (s *QueueServer) Continue() { _ = syscall.Kill(-s.process.cmd.Process.Pid, syscall.SIGCONT) }

// StartNATS starts a NATS server with JetStream, and with further arguments.
func StartNATS(t testing.TB, args ...string) *QueueServer {
	t.Helper()
	s := newQueueServer(t, "nats", 1)
	program := Program(t, "nats", "nats-server")
	own := []string{
		"-a", "127.0.0.1", "-p", strconv.Itoa(s.Port), "-js", "-sd", s.dir, "--user", QueueUser, "--pass", QueuePassword,
	}
	s.command = func() *exec.Cmd { return exec.Command(program, append(own, args...)...) }
	s.Start(t)
	return s
}

// StartMosquitto starts an MQTT broker without a login, and with further lines of configuration. Packets may have 1 MB, and
// nobody may publish below denied/.
func StartMosquitto(t testing.TB, lines ...string) *QueueServer {
	t.Helper()
	s := newQueueServer(t, "mosquitto", 1)
	// After a restart, mosquitto applies no "topic" rule to an anonymous session until its client is back, and drops its messages.
	acl := s.write(t, "acl", "pattern deny denied/#\npattern readwrite #\n")
	own := []string{"acl_file " + acl, "persistence true", "persistence_location " + s.dir + "/", "max_packet_size 1000000"}
	own = append(own, "set_tcp_nodelay true")
	return s.startMosquitto(t, append(own, lines...))
}

// StartBareMosquitto starts mosquitto as a peer for benchmarks: without ACLs and persistence, and with our window of messages.
func StartBareMosquitto(t testing.TB) *QueueServer {
	t.Helper()
	return newQueueServer(t, "mosquitto", 1).startMosquitto(t, []string{"max_inflight_messages 256", "connection_messages false"})
}

func (s *QueueServer) startMosquitto(t testing.TB, lines []string) *QueueServer {
	t.Helper()
	config := s.write(t, "mosquitto.conf",
		"listener %d 127.0.0.1\nallow_anonymous true\nuser root\nmax_queued_messages 0\n%s\n",
		s.Port, strings.Join(lines, "\n"))
	s.command = func() *exec.Cmd {
		return exec.Command(filepath.Join(Cache(), "mosquitto/usr/sbin/mosquitto"), "-c", config)
	}
	s.Start(t)
	return s
}

// StartRabbitMQ starts RabbitMQ. Messages may have 1 MB.
func StartRabbitMQ(t testing.TB) *QueueServer {
	t.Helper()
	s := newQueueServer(t, "rabbitmq", 3)
	s.readyLine = "Server startup complete"
	s.write(t, "plugins", "[].\n")
	s.write(t, "rabbitmq.conf",
		"listeners.tcp.1 = 127.0.0.1:%d\ndefault_user = %s\ndefault_pass = %s\nmax_message_size = 1000000\n"+
			"log.console = true\n", s.Port, QueueUser, QueuePassword)
	s.command = func() *exec.Cmd { return s.script("rabbitmq", "server") }
	s.Start(t)
	return s
}

// StartArtemis starts ActiveMQ Artemis.
func StartArtemis(t testing.TB) *QueueServer {
	t.Helper()
	s := newQueueServer(t, "artemis", 1)
	s.readyLine = "AMQ221007" // the server is active
	s.command = func() *exec.Cmd { return s.script("artemis", QueueUser, QueuePassword) }
	s.Start(t)
	return s
}

// StartRocketMQ starts a name server and a broker with its gRPC proxy, which has the first port. The broker has the next one.
// They listen on all interfaces, so the test must be in a namespace; see [InLoopbackNamespace].
func StartRocketMQ(t testing.TB) *QueueServer {
	t.Helper()
	if os.Getenv(inNamespaceVariable) == "" {
		t.Fatal("RocketMQ needs a network namespace; call InLoopbackNamespace")
	}

	s := newQueueServer(t, "rocketmq", 3)
	s.readyLine = "rocketmq-proxy startup successfully"
	s.command = func() *exec.Cmd { return s.script("rocketmq", "server") }
	s.Start(t)
	return s
}

// StartClassicRocketMQ starts a name server, whose address is that of the result, and a broker with further settings. Like
// StartRocketMQ it needs a namespace.
func StartClassicRocketMQ(t testing.TB, settings ...string) *QueueServer {
	t.Helper()
	if os.Getenv(inNamespaceVariable) == "" {
		t.Fatal("RocketMQ needs a network namespace; call InLoopbackNamespace")
	}

	s := newQueueServer(t, "rocketmq", 5)
	s.readyLine = "boot success. serializeType=JSON and name server is"
	s.write(t, "classic.conf", "%s\n", strings.Join(settings, "\n"))
	s.command = func() *exec.Cmd { return s.script("rocketmq", "classic") }
	s.Start(t)
	return s
}

// Admin runs rabbitmqctl or RocketMQ's mqadmin, and returns its output.
func (s *QueueServer) Admin(t testing.TB, args ...string) string {
	t.Helper()
	output, err := s.script(s.name, append([]string{"admin"}, args...)...).CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, output)
	}
	return string(output)
}

func (s *QueueServer) script(name string, args ...string) *exec.Cmd {
	script := filepath.Join(Root(), "internal/test/testenv/parts", name, "run.sh")
	return exec.Command("bash",
		append([]string{script, filepath.Join(Cache(), name), s.dir, strconv.Itoa(s.Port)}, args...)...)
}
