package rocketmq

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/rest/api"
)

// All tests of the classic clients run in a network namespace. Java's client takes any message id for the address of a
// broker, and tries to connect to it.

// The folders in the cache that have the jars of each client.
const (
	java4  = "rocketmq-4"
	java5  = "rocketmq"
	spring = "rocketmq-spring"
)

// classicBroker is a bundled broker with all its listeners.
type classicBroker struct {
	*penstock
	nameServer, mqtt string
}

func startClassicBroker(t testing.TB) *classicBroker {
	address := func() string { return fmt.Sprint("127.0.0.1:", testenv.FreePort()) }
	b := &classicBroker{penstock: &penstock{port: testenv.FreePort()}, nameServer: address(), mqtt: address()}

	settings := filepath.Join(t.TempDir(), "penstock.properties")
	must(t, os.WriteFile(settings, []byte("broker.rocketmq.transaction.check.interval.ms=1000\n"), 0o600))
	b.Broker = testenv.NewBroker(t, "--config", settings, "--namesrv-listen", b.nameServer, "--rocketmq-listen",
		b.endpoint(),
		"--mqtt-listen", b.mqtt, "--mqtt-topic-map", "in/#=>inbound,out/#=>outbound")
	b.Start(t)
	return b
}

// requireAccessKey creates a user, and returns the environment that gives its key to a program.
func (b *classicBroker) requireAccessKey(t *testing.T) []string {
	b.run(t, "", "user create admin --super --no-password")
	var key api.AccessKey
	must(t, json.Unmarshal(b.run(t, "", "user access-key create admin -o json"), &key))
	return []string{"ACCESS_KEY=" + key.AccessKey, "SECRET=" + key.Secret}
}

// javaCommand compiles the programs in a folder of testdata with a client's jars, and returns the command that runs
// one.
func javaCommand(t testing.TB, jars, folder, nameServer string, arguments ...string) *exec.Cmd {
	home, libraries := t.TempDir(), filepath.Join(testenv.Cache(), jars, "lib", "*") // the clients log into their home
	sources, err := filepath.Glob(filepath.Join("testdata", folder, "*.java"))
	must(t, err)

	options := []string{"-J-XX:TieredStopAtLevel=1", "-encoding", "UTF-8", "-proc:none", "-cp", libraries, "-d", home}
	javac := exec.CommandContext(t.Context(), "javac", append(options, sources...)...)
	if output, err := javac.CombinedOutput(); err != nil {
		t.Fatalf("compiling: %v\n%s", err, output)
	}

	options = []string{"-Duser.home=" + home, "-Drocketmq.namesrv.addr=" + nameServer, "-cp", home + ":" + libraries}
	if _, isBenchmark := t.(*testing.B); !isBenchmark {
		options = append(options, "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC")
	}
	return exec.CommandContext(t.Context(), "java", append(options, arguments...)...)
}

func startProgram(t testing.TB, name string, cmd *exec.Cmd, env ...string) *program {
	cmd.Env = append(os.Environ(), env...)
	g := &grid{t: t}
	g.start(name, cmd)
	return g.programs[0]
}

// awaitEnd waits until a program has ended, and returns it.
func (p *program) awaitEnd(t testing.TB) *program {
	t.Helper()
	testenv.Eventually(t, 3*patience, p.language+" has ended", func() bool { return wait.IsClosed(p.ended) })
	return p
}

// checkScenarios runs Scenarios.java, and returns the facts that it has found.
func checkScenarios(t *testing.T, jars, nameServer string, env []string, options ...string) map[string]string {
	const scenarios = 15
	p := startProgram(t, jars, javaCommand(t, jars, "classic", nameServer, append(options, "Scenarios")...),
		env...).awaitEnd(t)
	if passed := p.lines("ok"); len(passed) != scenarios {
		t.Errorf("%d of %d scenarios have passed, and these have failed: %v", len(passed), scenarios, p.lines("FAILED"))
	}

	facts := map[string]string{}
	for _, line := range p.lines("fact") {
		what, value, _ := strings.Cut(line, ": ")
		facts[what] = value
	}
	return facts
}

func checkReceived(t *testing.T, p *program, want string) {
	if got := p.awaitEnd(t).lines("received"); !slices.Equal(got, []string{want}) {
		t.Errorf("%s has received %q, want %q", p.language, got, want)
	}
}

func checkSpring(t *testing.T, nameServer string) {
	cmd := javaCommand(t, spring, "spring", nameServer, "shop.Shop", "--rocketmq.name-server="+nameServer,
		"--rocketmq.producer.group=spring-shop", "--rocketmq.producer.send-message-timeout=20000")
	checkReceived(t, startProgram(t, "Spring Boot", cmd), "checked delayed orderly plain")
}

func checkGo(t *testing.T, nameServer string, env ...string) {
	cmd := exec.CommandContext(t.Context(), buildExample(t, "classic"), nameServer)
	cmd.Dir = t.TempDir()
	p := startProgram(t, "Go", cmd, append(env, "HOME="+cmd.Dir)...)
	checkReceived(t, p, "async batch1 batch2 checked compressed delayed oneway retried sync")
}

func TestClassicJava4WithAccessKey(t *testing.T) {
	tier.In(t, tier.Clients)
	if testenv.InLoopbackNamespace(t, "rocketmq-classic") {
		b := startClassicBroker(t)
		checkScenarios(t, java4, b.nameServer, b.requireAccessKey(t))
	}
}

func TestClassicJava5WithAccessKeyTLSAndBinaryHeaders(t *testing.T) {
	tier.In(t, tier.Clients)
	if testenv.InLoopbackNamespace(t, "rocketmq-classic") {
		b := startClassicBroker(t)
		checkScenarios(t, java5, b.nameServer, b.requireAccessKey(t), "-Dtls.enable=true",
			"-Drocketmq.serialize.type=ROCKETMQ")
	}
}

func TestClassicSpringBootStarter(t *testing.T) {
	tier.In(t, tier.Clients)
	if testenv.InLoopbackNamespace(t, "rocketmq-classic") {
		b := startClassicBroker(t)
		b.run(t, "", "topic create orders --partitions 2")
		b.run(t, "", "topic create steps --partitions 2")
		checkSpring(t, b.nameServer)
	}
}

func TestClassicGoWithAccessKey(t *testing.T) {
	tier.In(t, tier.Clients)
	if testenv.InLoopbackNamespace(t, "rocketmq-classic") {
		b := startClassicBroker(t)
		b.run(t, "", "topic create payments --partitions 2")
		checkGo(t, b.nameServer, b.requireAccessKey(t)...)
	}
}

// TestClassicClientsBesideRocketMQ shows that the programs expect what RocketMQ does, and that the manual has each fact
// in which the servers differ.
func TestClassicClientsBesideRocketMQ(t *testing.T) {
	tier.In(t, tier.Oracle)
	if !testenv.InLoopbackNamespace(t, "rocketmq-classic") {
		return
	}
	peer := testenv.StartClassicRocketMQ(t, "enablePropertyFilter=true", "traceTopicEnable=true",
		"transactionCheckInterval=1000", "transactionTimeOut=1000", "brokerFastFailureEnable=false")

	theirs := checkScenarios(t, java5, peer.Addr(), nil)
	ours := checkScenarios(t, java5, startClassicBroker(t).nameServer, nil)
	for _, name := range []string{"orders", "steps", "payments"} {
		peer.Admin(t, "updateTopic", "-c", "DefaultCluster", "-t", name, "-r", "2", "-w", "2")
	}
	checkSpring(t, peer.Addr())
	checkGo(t, peer.Addr())

	manual, err := os.ReadFile(filepath.Join(testenv.Root(), "docs", "broker", "rocketmq-classic.md"))
	must(t, err)
	for _, what := range slices.Sorted(maps.Keys(theirs)) {
		row := fmt.Sprintf("| %s | %s | %s |", what, theirs[what], ours[what])
		if differs := theirs[what] != ours[what]; differs != strings.Contains(string(manual), row) {
			t.Errorf("the manual must have this row only if the servers differ:\n%s", row)
		}
	}
}
