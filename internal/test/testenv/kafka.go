package testenv

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

// KafkaTool returns a command that runs a Java class from Apache Kafka's clients and tools, or a Java source file
// that uses them.
func KafkaTool(ctx context.Context, t testing.TB, class string, args ...string) *exec.Cmd {
	t.Helper()
	NeedServers(t)

	lib := kafkaLib(t)
	java, err := Lookup("java")
	if err != nil {
		t.Fatal(err)
	}

	javaArgs := []string{"-Xmx256m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", lib + "/*", class}
	return exec.CommandContext(ctx, java, append(javaArgs, args...)...)
}

// kafkaLib returns the folder with Apache Kafka's jars.
func kafkaLib(t testing.TB) string {
	t.Helper()
	lib := filepath.Join(Cache(), "kafka", "lib")
	if !fileExists(filepath.Join(Cache(), "kafka", ".ok")) {
		t.Fatalf("Apache Kafka's clients and tools are not in %s: run make deps", lib)
	}
	return lib
}

// Kcat runs kcat with some standard input and returns its output.
func Kcat(t testing.TB, in []byte, args ...string) []byte {
	t.Helper()
	bin, err := Lookup("kcat")
	if err != nil {
		t.Fatal(err)
	}

	cmd := exec.Command(bin, args...)
	out, err := runWith(cmd, in)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

func runWith(cmd *exec.Cmd, in []byte) ([]byte, error) {
	cmd.Stdin = bytes.NewReader(in)
	out, err := cmd.Output()
	if err != nil {
		var stderr []byte
		if e, ok := err.(*exec.ExitError); ok { // what Output returns
			stderr = e.Stderr
		}
		return out, fmt.Errorf("running %s: %w: %s", filepath.Base(cmd.Path), err, stderr)
	}
	return out, nil
}

// StartKafka starts a broker of Apache Kafka and returns its address. settings are added to its
// configuration. It is stopped when the test ends.
func StartKafka(t testing.TB, settings ...string) string {
	t.Helper()
	return startKafka(t, "KAFKA_EXTRA="+strings.Join(settings, "\n"), "KAFKA_HEAP=-Xms128m -Xmx512m", shortLivedJava)
}

// StartKafkaForBenchmarks is like StartKafka, with Java's optimizing compiler and the heap of Kafka's own script.
func StartKafkaForBenchmarks(t testing.TB) string {
	t.Helper()
	return startKafka(t, "KAFKA_HEAP=-Xms1g -Xmx1g")
}

func startKafka(t testing.TB, environment ...string) string {
	t.Helper()
	b := newKafkaBroker(t)
	b.environment = environment
	b.Start(t)
	return b.Addr()
}

// KafkaBroker is a node of Apache Kafka that is both a broker and a controller.
type KafkaBroker struct {
	port        int // the controller listens on the next one
	dir         string
	environment []string
	process     *process
}

func newKafkaBroker(t testing.TB) *KafkaBroker {
	t.Helper()
	NeedServers(t)
	return &KafkaBroker{port: freePorts(2), dir: t.TempDir()}
}

// StartKafkaCluster starts three brokers with the ids 1 to 3. Each topic has three replicas by default, and a write needs
// two of them. settings are added to their configuration. They are stopped when the test ends.
func StartKafkaCluster(t testing.TB, settings ...string) []*KafkaBroker {
	t.Helper()
	brokers := []*KafkaBroker{newKafkaBroker(t), newKafkaBroker(t), newKafkaBroker(t)}
	var voters []string
	for i, b := range brokers {
		voters = append(voters, fmt.Sprintf("%d@127.0.0.1:%d", i+1, b.port+1))
	}

	for i, b := range brokers {
		own := append([]string{
			fmt.Sprint("node.id=", i+1), "controller.quorum.voters=" + strings.Join(voters, ","),
			"default.replication.factor=3", "min.insync.replicas=2", "offsets.topic.replication.factor=3",
			"transaction.state.log.replication.factor=3", "transaction.state.log.min.isr=2",
		}, settings...)
		b.environment = []string{"KAFKA_EXTRA=" + strings.Join(own, "\n"), "KAFKA_HEAP=-Xms128m -Xmx512m", shortLivedJava}
		b.launch(t)
	}
	for _, b := range brokers { // none is ready without another
		b.await(t)
	}
	return brokers
}

// KafkaDefaults are the settings with which [StartKafkaCluster] replicates topics and waits for groups as Kafka does by default.
var KafkaDefaults = []string{"default.replication.factor=1", "min.insync.replicas=1", "group.initial.rebalance.delay.ms=3000"}

// Addr returns the broker's host and port.
func (b *KafkaBroker) Addr() string { return "127.0.0.1:" + strconv.Itoa(b.port) }

// Start starts the broker. After Kill it has the same port and the same data again.
func (b *KafkaBroker) Start(t testing.TB) {
	t.Helper()
	b.launch(t)
	b.await(t)
}

// Kill ends the broker with SIGKILL.
func (b *KafkaBroker) Kill() { b.process.kill() }

func (b *KafkaBroker) launch(t testing.TB) {
	t.Helper()
	script := filepath.Join(Root(), "internal/test/testenv/parts/kafka/start-broker.sh")
	cmd := exec.Command("bash", script, kafkaLib(t), b.dir, strconv.Itoa(b.port))
	cmd.Env = append(os.Environ(), b.environment...)

	p, err := start(filepath.Join(b.dir, "log"), cmd)
	if err != nil {
		t.Fatal(err)
	}
	if b.process == nil {
		t.Cleanup(b.Kill)
	}
	b.process = p
}

func (b *KafkaBroker) await(t testing.TB) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), startTimeout)
	defer cancel()
	if err := b.process.await(ctx, "Apache Kafka", func() bool { return listens(b.Addr()) }); err != nil {
		t.Fatal(err)
	}
}

// shortLivedJava is an environment variable for Java servers of tests. They end before the optimizing compiler pays off,
// and they start faster if their classes are not verified.
const shortLivedJava = "JAVA_TOOL_OPTIONS=-XX:TieredStopAtLevel=1 -XX:+UseSerialGC " +
	"-XX:+UnlockDiagnosticVMOptions -XX:-BytecodeVerificationRemote"
