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
	NeedServers(t)

	lib, dir := kafkaLib(t), t.TempDir()
	port := freePorts(2) // Kafka's controller listens on the second one
	script := filepath.Join(Root(), "internal/testenv/parts/kafka/start-broker.sh")
	cmd := exec.Command("bash", script, lib, dir, strconv.Itoa(port))
	cmd.Env = append(os.Environ(), environment...)
	p, err := start(filepath.Join(dir, "log"), cmd)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.kill)
	addr := "127.0.0.1:" + strconv.Itoa(port)

	ctx, cancel := context.WithTimeout(context.Background(), startTimeout)
	defer cancel()
	if err := p.await(ctx, "Apache Kafka", func() bool { return listens(addr) }); err != nil {
		t.Fatal(err)
	}
	return addr
}

// shortLivedJava is an environment variable for Java servers of tests. They end before the optimizing compiler pays off,
// and they start faster if their classes are not verified.
const shortLivedJava = "JAVA_TOOL_OPTIONS=-XX:TieredStopAtLevel=1 -XX:+UseSerialGC " +
	"-XX:+UnlockDiagnosticVMOptions -XX:-BytecodeVerificationRemote"
