package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/test/testenv"
)

// arm is one system under test. The two Kafka arms share a process and differ only in a topic setting.
type arm struct {
	name        string
	topicConfig map[string]*string // applied to every topic that the arm creates
	start       func() (*server, error)
	srv         *server // nil while no server is running
	isShared    bool    // whether the server keeps running between runs
}

// server is a running process.
type server struct {
	cmd  *exec.Cmd
	addr string
	dir  string
}

func (s *server) pid() int { return s.cmd.Process.Pid }

// stop asks the process to exit and waits for it. It kills the process after 20 seconds.
func (s *server) stop() {
	_ = s.cmd.Process.Signal(syscall.SIGTERM)
	done := make(chan struct{})
	go func() { _ = s.cmd.Wait(); close(done) }()
	select {
	case <-done:
	case <-time.After(20 * time.Second):
		_ = s.cmd.Process.Kill()
		<-done
	}
}

// kill ends the process at once and waits for it.
func (s *server) kill() {
	_ = s.cmd.Process.Kill()
	_ = s.cmd.Wait()
}

// armSet holds the arms in the order in which they run.
type armSet struct{ list []*arm }

// The names of the arms, as they are printed.
const (
	penstockArm   = "penstock"
	controlArm    = "penstock (A/A)"
	listenersArm  = "penstock, all on" // it also listens for RocketMQ and MQTT clients, and has none
	kafkaArm      = "kafka"
	kafkaFlushArm = "kafka with flush"
	kliteArm      = "klite"
	floorArm      = "floor"
)

// selectArms returns the arms whose name contains filter. It does not start their servers.
func selectArms(filter string) (*armSet, error) {
	one := "1"
	kafka := sharedKafka()
	all := []*arm{
		{name: penstockArm, start: startPenstock},
		{name: kafkaArm, start: kafka, isShared: true},
		{name: kafkaFlushArm, start: kafka, isShared: true, topicConfig: map[string]*string{"flush.messages": &one}},
		{name: kliteArm, start: startKlite},
		{name: floorArm, start: startFloor},
		{name: listenersArm, start: startPenstockWithListeners},
		{name: controlArm, start: startPenstock},
	}

	selected := &armSet{}
	for _, a := range all {
		isMissing := a.name == kliteArm && os.Getenv("KLITE") == ""
		if isMissing || !strings.Contains(a.name, filter) {
			continue
		}
		selected.list = append(selected.list, a)
	}
	return selected, nil
}

func (arms *armSet) stop() {
	for _, a := range arms.list {
		if a.srv != nil {
			a.srv.stop()
		}
	}
}

// ensureServer starts the arm's server unless it is already running.
func (a *arm) ensureServer() (err error) {
	if a.srv == nil {
		a.srv, err = a.start()
	}
	return err
}

// releaseServer stops the arm's server and deletes its data, unless the server is shared.
func (a *arm) releaseServer() {
	if a.isShared || a.srv == nil {
		return
	}

	a.srv.stop()
	os.RemoveAll(a.srv.dir)
	a.srv = nil
}

// spawn starts a process that logs to out.log in dir. The process is killed if the benchmark dies.
func spawn(dir, addr string, env []string, name string, args ...string) (*server, error) {
	out, err := os.Create(filepath.Join(dir, "out.log"))
	if err != nil {
		return nil, err
	}
	defer out.Close()

	cmd := exec.Command(name, args...)
	cmd.Stdout, cmd.Stderr = out, out
	cmd.Env = append(os.Environ(), env...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("starting %s: %w", name, err)
	}

	return &server{cmd: cmd, addr: addr, dir: dir}, nil
}

// waitReady returns s once it answers a ping. After the timeout, it stops the server and returns an error that
// includes the end of its output.
func (s *server) waitReady(timeout time.Duration) (*server, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()

	cl, err := kgo.NewClient(kgo.SeedBrokers(s.addr), kgo.RequestRetries(0))
	if err != nil {
		return nil, err
	}
	defer cl.Close()

	for {
		err := cl.Ping(ctx)
		if err == nil {
			return s, nil
		}
		if ctx.Err() != nil {
			s.stop()
			b, _ := os.ReadFile(filepath.Join(s.dir, "out.log"))
			return nil, fmt.Errorf("%s is not ready within %v: %w\n%s", s.cmd.Path, timeout, err, b[max(0, len(b)-2000):])
		}
		time.Sleep(5 * time.Millisecond)
	}
}

func freeLocalAddr() string { return "127.0.0.1:" + strconv.Itoa(testenv.FreePort()) }

func startPenstock() (*server, error) {
	dir := testenv.TempDir("psbench")
	return startPenstockIn(dir)
}

func startPenstockWithListeners() (*server, error) {
	return startPenstockWith(testenv.TempDir("psbench"),
		"--rocketmq-listen", freeLocalAddr(), "--mqtt-listen", freeLocalAddr(), "--mqtt-topic-map", "#=>mqtt")
}

func penstockProgram() string {
	return cmp.Or(os.Getenv("PENSTOCK"), filepath.Join(testenv.Root(), "bin/penstock"))
}

func startPenstockIn(dir string) (*server, error) { return startPenstockWith(dir) }

func startPenstockWith(dir string, flags ...string) (*server, error) {
	addr := freeLocalAddr()
	args := []string{"broker", "--data-dir", filepath.Join(dir, "data"), "--broker-listen", addr, "--log-level", "warn"}
	s, err := spawn(dir, addr, nil, penstockProgram(), append(args, flags...)...)
	if err != nil {
		return nil, err
	}

	return s.waitReady(3 * time.Minute) // Without its index, the broker must first read the whole log.
}

// sharedKafka returns a function that starts Kafka on the first call and returns the same server on later calls.
func sharedKafka() func() (*server, error) {
	var s *server
	return func() (*server, error) {
		if s != nil {
			return s, nil
		}

		var err error
		s, err = startKafkaIn(testenv.TempDir("pskafka"))
		return s, err
	}
}

// startKafkaIn starts Kafka with its data in dir, and with further environment variables.
func startKafkaIn(dir string, env ...string) (*server, error) {
	lib := filepath.Join(testenv.Cache(), "kafka", "lib")
	if _, err := os.Stat(lib); err != nil {
		//nolint:staticcheck // Apache is a proper noun.
		return nil, fmt.Errorf("Apache Kafka is not in %s: run make deps", lib)
	}

	port := strconv.Itoa(freePortPair())
	env = append(env, "KAFKA_EXTRA=log.segment.delete.delay.ms=100\nlog.cleaner.enable=false")
	script := filepath.Join(testenv.Root(), "internal/test/testenv/parts/kafka/start-broker.sh")
	s, err := spawn(dir, "127.0.0.1:"+port, env, "bash", script, lib, dir, port)
	if err != nil {
		return nil, err
	}
	return s.waitReady(120 * time.Second)
}

// freePortPair returns the first of two consecutive free ports. Kafka's controller uses the second.
func freePortPair() int {
	for {
		port := testenv.FreePort()
		if ln, err := net.Listen("tcp", "127.0.0.1:"+strconv.Itoa(port+1)); err == nil {
			ln.Close()
			return port
		}
	}
}

func startKlite() (*server, error) {
	dir, addr := testenv.TempDir("psklite"), freeLocalAddr()
	s, err := spawn(dir, addr, nil, os.Getenv("KLITE"),
		"--listen", addr, "--data-dir", filepath.Join(dir, "data"), "--log-level", "error")
	if err != nil {
		return nil, err
	}

	return s.waitReady(20 * time.Second)
}

// startFloor runs this program again as the floor server. See runFloor.
func startFloor() (*server, error) {
	dir, addr := testenv.TempDir("psfloor"), freeLocalAddr()
	s, err := spawn(dir, addr, nil, os.Args[0], "-floor", addr, filepath.Join(dir, "file"))
	if err != nil {
		return nil, err
	}

	return s, waitForFile(filepath.Join(dir, "file.ready"))
}

func waitForFile(name string) error {
	for range 3000 {
		if _, err := os.Stat(name); err == nil {
			return nil
		}
		time.Sleep(10 * time.Millisecond)
	}

	return errors.New("waiting for " + name + ": not there within 30 s")
}

// createTopic creates a topic and writes one probe record to each partition. It returns a function that deletes the
// topic.
func (a *arm) createTopic(name string, partitions int32) (func(), error) {
	cl, err := kgo.NewClient(kgo.SeedBrokers(a.srv.addr), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		return nil, err
	}

	adm := kadm.NewClient(cl)
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()

	if _, err := adm.CreateTopic(ctx, partitions, 1, a.topicConfig, name); err != nil {
		cl.Close()
		return nil, fmt.Errorf("creating topic %s on %s: %w", name, a.name, err)
	}

	// Kafka confirms a new topic before its partitions accept writes, so wait until each has accepted one.
	for i := range partitions {
		if err := cl.ProduceSync(ctx, &kgo.Record{Topic: name, Partition: i, Value: []byte("ready")}).FirstErr(); err != nil {
			cl.Close()
			return nil, fmt.Errorf("writing to the new topic %s on %s: %w", name, a.name, err)
		}
	}

	return func() {
		ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
		defer cancel()
		_, _ = adm.DeleteTopics(ctx, name)
		cl.Close()
	}, nil
}
