package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

// shell runs penstock as a user does, in a home folder of its own.
type shell struct {
	t      *testing.T
	binary string
	home   string
	stdin  string
}

// newShell returns a shell whose current context has the addresses.
func newShell(t *testing.T, workerURL, brokers string) shell {
	t.Helper()
	bin, err := testenv.Build()
	if err != nil {
		t.Fatal(err)
	}
	sh := shell{t: t, binary: filepath.Join(bin, "penstock"), home: t.TempDir()}
	sh.expect(0, "context set test --url "+workerURL+" --bootstrap-servers "+brokers)
	return sh
}

func (sh shell) path(name string) string { return filepath.Join(sh.home, name) }

func (sh shell) withInput(text string) shell {
	sh.stdin = text
	return sh
}

func (sh shell) command(line string) *exec.Cmd {
	cmd := exec.CommandContext(sh.t.Context(), sh.binary, strings.Fields(line)...)
	cmd.Dir, cmd.Env, cmd.Stdin = sh.home, []string{"HOME=" + sh.home}, strings.NewReader(sh.stdin)
	return cmd
}

// plantedSecret begins the passwords in these tests.
const plantedSecret = "hunter"

// expect runs a command and returns its stdout. It checks the exit code, and that stdout or stderr contain the texts and
// no secret. All runs of white space count as one space.
func (sh shell) expect(code int, line string, texts ...string) string {
	sh.t.Helper()
	var stdout, stderr strings.Builder
	cmd := sh.command(line)
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	err := cmd.Run()

	output := stdout.String() + stderr.String()
	sh.t.Logf("$ penstock %s\n%s", line, output)
	if cmd.ProcessState.ExitCode() != code {
		sh.t.Fatalf("it ended with %v, want exit status %d", err, code)
	}
	if strings.Contains(output, plantedSecret) && !strings.Contains(line, "--show-secrets") {
		sh.t.Fatal("it printed a secret")
	}
	for _, text := range texts {
		if !strings.Contains(strings.Join(strings.Fields(output), " "), text) {
			sh.t.Fatalf("it did not print %q", text)
		}
	}
	return stdout.String()
}

// await repeats a command until it prints a text.
func (sh shell) await(line, text string) {
	sh.t.Helper()
	testenv.Eventually(sh.t, time.Minute, line+" prints "+text, func() bool {
		output, _ := sh.command(line).Output()
		return strings.Contains(string(output), text)
	})
}

func (sh shell) awaitFile(name, content string) {
	sh.t.Helper()
	testenv.Eventually(sh.t, time.Minute, fmt.Sprintf("%s holds %q", name, content), func() bool {
		return readFile(sh.t, sh.path(name)) == content
	})
}

func TestCommandLineOnPenstock(t *testing.T) {
	t.Parallel()
	s := server(t, "file")
	sh := newShell(t, s.REST, s.Broker)

	applyFilePipeline(sh)
	rewindFilePipeline(sh)
	sh.expect(0, "connector offsets set out --to earliest --dry-run", `{"kafka_offset":0}`)
	sh.expect(4, "connector snapshot in a.b", "takes no signals")
	sh.expect(0, "topic create zipped --config compression.type=gzip", "compression.type has no effect")
	changeAndPruneFilePipeline(sh)
}

func TestCommandLineOnKafkaConnect(t *testing.T) {
	tier.In(t, tier.Oracle)
	t.Parallel()
	kafka := testenv.StartKafka(t)
	connect := testenv.NewJavaConnect(t, kafka)
	connect.Start(t)
	sh := newShell(t, connect.REST, kafka)

	applyFilePipeline(sh)
	rewindFilePipeline(sh)
	for _, line := range []string{"logs in", "acknowledge in", "snapshot in a.b", "offsets set out --to earliest --dry-run"} {
		sh.expect(4, "connector "+line, "needs Penstock")
	}
	changeAndPruneFilePipeline(sh)
	useTopicsAndGroups(sh)
}

func TestDoctorFindsThatKafkaHasNoTransactions(t *testing.T) {
	tier.In(t, tier.Oracle)
	t.Parallel()
	kafka := testenv.StartKafka(t, "transaction.state.log.replication.factor=3")
	sh := newShell(t, "127.0.0.1:1", kafka)

	sh.expect(1, "doctor", "transactions fail transaction.state.log.replication.factor is 3", "connect-status ok is not used")
}

// applyFilePipeline creates the connectors in and out, which copy two lines from one file to another.
func applyFilePipeline(sh shell) {
	t := sh.t
	os.Mkdir(sh.path("files"), 0o755)
	write(t, sh.path("in"), "a\nb\n")
	write(t, sh.path("files/in.yaml"), "name: in\nconnector.class: FileStreamSource\ntopic: lines\nfile: "+sh.path("in"))
	write(t, sh.path("files/out.properties"),
		"name=out\nconnector.class=FileStreamSink\ntopics=lines\nmy.password=hunter1\nfile="+sh.path("out"))
	invalid := sh.withInput("{name: bad, connector.class: FileStreamSource, file: x, topic: x, tasks.max: many}")

	sh.expect(0, "plugin list", "source")
	sh.expect(0, "plugin describe FileStreamSource", "topic STRING (required)")
	sh.withInput("{name: a, connector.class: None, pin: hunter1}").expect(4, "connector apply -f -", "None")
	invalid.expect(1, "connector validate -f files -f -", "in ok", "bad fail", "tasks.max")
	invalid.expect(4, "connector apply -f files -f -", "nothing was changed")
	sh.expect(0, "connector apply -f files --dry-run")
	sh.expect(1, "connector diff -f files", "create in", "create out", "+ topics = lines")

	sh.expect(0, "topic create lines --config compression.type=gzip")
	sh.expect(0, "connector apply -f files --wait 1m", "in created out created")
	sh.awaitFile("out", "a\nb\n")

	sh.expect(0, "connector diff -f files")
	sh.expect(4, "connector create -f files", "exists already")
	sh.expect(0, "connector list", "out sink FileStreamSink RUNNING 1/1")
	sh.expect(0, "connector status in -o yaml", "state: RUNNING")
	sh.expect(3, "connector status none")
	sh.expect(0, "connector get out -o json", `"my.password": "[hidden]"`)
	sh.withInput(sh.expect(0, "connector get --show-secrets -o yaml")).expect(0, "connector diff --prune -f -")
	sh.expect(0, "__complete connector pause o", "out")
	sh.expect(0, "doctor", "connector in ok", "group connect-out ok")
}

// rewindFilePipeline changes the offsets of a running sink and of a paused source.
func rewindFilePipeline(sh shell) {
	sh.await("connector offsets get out", `{"kafka_offset":2}`)
	offsets := sh.expect(0, "connector offsets get out -o json")
	write(sh.t, sh.path("offsets.json"), strings.Replace(offsets, `"kafka_offset": 2`, `"kafka_offset": 1`, 1))

	const change = `{"kafka_offset":2} {"kafka_offset":1}`
	sh.expect(0, "connector offsets set out -f offsets.json --dry-run", change)
	sh.expect(2, "connector offsets set out -f offsets.json", change, "add --yes")
	sh.expect(0, "connector offsets set out -f offsets.json --yes", change)
	sh.awaitFile("out", "a\nb\nb\n")

	// The sink runs on after a change that is refused.
	sh.expect(0, "connector resume out --wait 1m")
	sh.withInput(`{"offsets": [{"partition": {"a": 1}, "offset": {}}]}`).expect(4, "connector offsets set out -f - --yes")

	sh.expect(0, "connector pause in --wait 1m")
	sh.expect(0, "connector offsets reset in --yes", "position")
	sh.await("connector status in", "PAUSED")
	sh.expect(0, "connector resume in --wait 1m")
	sh.awaitFile("out", "a\nb\nb\na\nb\n")
}

func changeAndPruneFilePipeline(sh shell) {
	sh.expect(4, "group reset connect-out --to earliest --yes", "has members")
	sh.expect(0, "connector restart in --task 0")
	sh.expect(0, "connector restart in out --only-failed")
	sh.expect(0, "connector stop out --wait 1m")
	add(sh.t, sh.path("files/out.properties"), "\nmy.password=hunter2\nmy.token=hunter3")
	sh.expect(0, "connector apply -f files", "+ my.token = [hidden]", "in unchanged out updated")

	os.Mkdir(sh.path("empty"), 0o755)
	sh.expect(2, "connector apply --prune --yes -f empty", "has no file")
	sh.expect(2, "connector apply --prune --yes -f -", "no connector")
	sh.expect(2, "connector apply --prune -f files/in.yaml", "add --yes to delete out")
	sh.expect(0, "connector apply --prune --prune-only ou --yes -f files/in.yaml")
	sh.expect(0, "connector apply --prune --yes -f files/in.yaml", "out deleted")
	sh.expect(3, "connector delete --yes out in", "in deleted")
	sh.expect(0, "connector list -o json", "[]")
}

func TestCommandsForTopicsAndGroups(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := server(t, "file")
	useTopicsAndGroups(newShell(t, s.REST, s.Broker))
}

func useTopicsAndGroups(sh shell) {
	sh.expect(3, "topic produce orders")
	sh.expect(4, "topic create orders --config retention.ms=long", "retention.ms")
	sh.expect(0, "topic create orders --partitions 2 --config retention.ms=7200000")
	sh.await("topic list -o name", "orders\n")
	sh.withInput("a=1\nb=2\na=").expect(0,
		"topic produce orders --partition 1 --key-separator = --tombstones --header h=v", "orders 3")
	sh.withInput("a").expect(2, "topic produce orders --key-separator =", "line 1")
	sh.expect(0, "topic consume orders --headers --last 1", `[{"key":"h","value":"v"}],"key":"a","value":null`)
	sh.expect(0, "topic describe orders", " 1 0 3 ", "retention.ms 7200000")

	sink := fileSink(sh.path("orders"), "orders")
	sink["name"], sink["connector.class"] = "orders", "FileStreamSink"
	encoded, _ := json.Marshal(sink)
	sh.withInput(string(encoded)).expect(0, "connector create -f -")
	sh.await("group describe connect-orders -o json", `"committed_offset": 3`)
	sh.expect(4, "group delete connect-orders --yes", "has members")
	sh.expect(0, "connector stop orders")
	sh.await("group describe connect-orders", "members: 0")

	sh.expect(0, "group list", "connect-orders consumer Empty")
	sh.expect(4, "group reset connect-orders --to 9 --yes", "outside")
	sh.expect(0, "group reset connect-orders --to earliest --dry-run", "orders 1 3 0")
	sh.expect(0, "group reset connect-orders --to 1h --yes", "orders 1 3 0")
	sh.expect(0, "group describe connect-orders", "lag: 3")
	sh.expect(0, "group delete connect-orders --yes")
	sh.expect(3, "group describe connect-orders")
	sh.expect(2, "topic alter orders --partitions 3", "add --yes", "overtake")
	sh.expect(3, "topic alter none --partitions 3 --yes")
	sh.expect(4, "topic alter orders --partitions 1 --yes", "has 2 partitions")
	sh.expect(4, "topic alter orders --config retention.ms=long --yes", "retention.ms")
	sh.expect(0, "topic alter orders --partitions 3 --config max.message.bytes=54321 --delete-config retention.ms --yes")
	sh.await("topic describe orders -o yaml", "partition: 2")
	sh.await("topic describe orders", "54321")
	if strings.Contains(sh.expect(0, "topic describe orders"), " 7200000") {
		sh.t.Error("retention.ms was not deleted")
	}

	sh.expect(2, "topic delete orders", "add --yes")
	sh.expect(3, "topic delete orders none --yes", "orders deleted")
}

func TestDoctorFindsPlantedFaults(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := server(t, "file")
	sh := newShell(t, s.REST, s.Broker)
	admin := kadm.NewClient(client(t, s))

	produce(t, s, value("lines", "not JSON"))
	s.Create(t, "overtaken", fileSink(sh.path("out"), "lines"))
	sh.awaitFile("out", "not JSON\n")
	sh.expect(0, "connector stop overtaken --wait 1m")
	sh.await("group describe connect-overtaken", "members: 0")
	produce(t, s, value("lines", "removed"), value("lines", "not JSON"))
	admin.DeleteRecords(t.Context(), kadm.OffsetsList{{Topic: "lines", At: 2}}.Offsets())

	failing := fileSink(sh.path("other"), "lines")
	failing["value.converter"] = jsonConverter
	post(t, s, "failing", failing)
	awaitTask(t, s, "failing", time.Minute, "FAILED")
	sh.expect(0, "topic create split --partitions 2 --config cleanup.policy=compact")

	sh.expect(1, "connector status", "Task 0 of failing has failed")
	sh.expect(1, "connector resume failing --wait 1ms", "task 0 is FAILED")
	sh.expect(1, "doctor --config-topic split --offset-topic lines --status-topic none",
		"connector failing fail", "1 records of lines", "has 2 partitions", "cleanup.policy=delete", "topic none warn")
	sh.expect(0, "doctor --data-dir "+filepath.Join(s.Dir, "data"), "disk space", "fsync")
}

func TestLogsComeFromAllWorkersOnceAndWithoutSecrets(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	group := workers(t, 2)
	sh := newShell(t, group[0].REST, "127.0.0.1:1")
	sink := fileSink(sh.path("out"), "lines")
	sink["tasks.max"], sink["my.password"] = "4", "PAUSED" // a word that is sure to be logged
	post(t, group[0], "out", sink)
	moved(t, group[0], "out", 4, group...)

	followed, err := os.Create(sh.path("followed"))
	if err != nil {
		t.Fatal(err)
	}
	defer followed.Close()
	follower := sh.command("connector logs out --follow --level info -o json")
	follower.Stdout = followed
	if err := follower.Start(); err != nil {
		t.Fatal(err)
	}
	testenv.Eventually(t, time.Minute, "the first lines are printed", func() bool { return readFile(t, followed.Name()) != "" })

	sh.expect(0, "connector pause out --wait 1m")
	testenv.Eventually(t, time.Minute, "every task's pause is printed", func() bool {
		return strings.Count(readFile(t, followed.Name()), `a task's state changed","fields":{"state":"[hidden]"`) >= 4
	})
	follower.Process.Signal(os.Interrupt)
	if err := follower.Wait(); err != nil {
		t.Errorf("after Ctrl-C: %v", err)
	}
	seen := map[string]bool{}
	for line := range strings.Lines(readFile(t, followed.Name())) {
		if seen[line] {
			t.Errorf("printed twice: %s", line)
		}
		seen[line] = true
	}

	sh.expect(0, "connector logs out --since 1h --level info", workerID(group[0]), workerID(group[1]))
	sh.expect(3, "connector logs none")
	logs, err := group[1].Client().Logs(t.Context(), api.LogQuery{Connector: "out", Task: new(3), Limit: 1})
	if err != nil || len(logs.Lines) != 1 || *logs.Lines[0].Task != 3 || !logs.IsTruncated {
		t.Errorf("the last line of task 3: got %+v, %v", logs, err)
	}
	for _, query := range []string{"task=x", "level=x", "since=x", "limit=0", "cursor=x"} {
		want(t, group[0], 400, "GET", "/api/v1/logs?connector=out&"+query, "")
	}

	group[1].Kill()
	sh.expect(0, "connector logs out --limit 1", "the lines of worker "+workerID(group[1])+" are missing")
}

func TestStatusShowsWarningsInLinesAndGoesOnAfterAMissingName(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := server(t, "file")
	sh := newShell(t, s.Client().Base, s.Broker)
	write(t, sh.path("in.txt"), "")
	write(t, sh.path("in.properties"), "name=in\nconnector.class=file-source\ntopic=lines\nfile="+sh.path("in.txt")+`
topic.creation.enable=true
topic.creation.default.partitions=1
topic.creation.default.replication.factor=3
producer.override.batch.size=1000`)
	const replicas = "topic.creation.default.replication.factor=3 has no effect"
	const ignored = "ignored keys of Kafka Connect: producer.override.batch.size, topic.creation.enable"

	sh.expect(0, "connector validate -f in.properties", replicas, "sizes batches itself")
	sh.expect(0, "connector create -f in.properties", replicas, ignored)
	sh.await("connector status in", "\n- "+ignored)

	sh.expect(0, "connector list", "Warnings for in: - "+replicas)
	sh.expect(3, "connector status gone in", "Warnings for in: - "+replicas, "not found: gone")
	sh.expect(3, "connector get in gone", "in topic lines", "not found: gone")
	sh.expect(3, "connector status gone -o json", "not found: gone")
}
