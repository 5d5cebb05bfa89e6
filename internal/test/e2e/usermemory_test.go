package e2e

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// docs/operation/multi-tenancy.md states these sizes.
const (
	userMemory        = 512 << 20
	serverWithOneUser = 1536 << 20 // resident, with all plugins
)

// These are all the connectors and tasks that a user may own.
const mostConnectors, tasksOfEach = 50, 4

// tenants is a server on which the users shop and mallory own connectors.
type tenants struct {
	*testenv.Penstock
	t     *testing.T
	admin *kgo.Client
	lines int // that have gone through the pipeline of shop
	peak  int // resident bytes
}

func startTenants(t *testing.T) *tenants {
	s := &tenants{Penstock: testenv.NewPenstock(t, []string{"file"}, "--data-dir", "penstock-data"), t: t}
	sh := shellAt(t, s.Dir)
	write(t, sh.path("server.properties"), fmt.Sprint("max.memory.per.user=", userMemory))
	s.Args = append(s.Args, "--config", sh.path("server.properties"), "--broker-listen", "SASL_PLAINTEXT://"+s.Broker)
	s.Env = []string{"PENSTOCK_BOOTSTRAP_USER=admin", "PENSTOCK_BOOTSTRAP_PASSWORD_FILE=" + sh.path("admin.password")}
	s.Start(t)

	for _, user := range []string{"shop", "mallory"} {
		sh.withInput(passwordOf(user)).expect(0, "user create "+user)
		sh.expect(0, fmt.Sprintf("acl add --allow --user %s --on-connector %[1]s-* --topic %[1]s.* --plugin * --op all", user))
	}

	var err error
	s.admin, err = kgo.NewClient(
		kgo.SeedBrokers(s.Broker),
		kgo.SASL(scram.Auth{User: "admin", Pass: passwordOf("admin")}.AsSha256Mechanism()),
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.ZstdCompression()),
		kgo.ProducerBatchMaxBytes(32<<20))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.admin.Close)
	return s
}

func (s *tenants) create(user, name string, cfg config) {
	s.t.Helper()
	body, _ := json.Marshal(cfg)
	expectAs(s.t, s.Penstock, user, "PUT /connectors/"+name+"/config", string(body), 201, name)
}

// await waits for a condition, and fails as soon as the server is too large.
func (s *tenants) await(what string, condition func() bool) {
	s.t.Helper()
	testenv.Eventually(s.t, 2*time.Minute, what, func() bool {
		if s.peak = max(s.peak, residentBytes(strconv.Itoa(s.PID()))); s.peak > serverWithOneUser {
			s.Kill()
			s.t.Fatalf("the server and its plugins take %d MiB", s.peak>>20)
		}
		return condition()
	})
}

// residentBytes returns the memory of a process and its children, without their executables.
func residentBytes(pid string) (bytes int) {
	status, _ := os.ReadFile("/proc/" + pid + "/status")
	_, after, _ := strings.Cut(string(status), "RssAnon:")
	_, _ = fmt.Sscan(after, &bytes)
	bytes <<= 10

	threads, _ := filepath.Glob("/proc/" + pid + "/task/*/children")
	for _, thread := range threads {
		children, _ := os.ReadFile(thread)
		for child := range strings.FieldsSeq(string(children)) {
			bytes += residentBytes(child)
		}
	}
	return bytes
}

// passLine waits until one more line has gone through the pipeline of shop, and returns how long that took.
func (s *tenants) passLine() time.Duration {
	s.t.Helper()
	in, err := os.OpenFile(filepath.Join(s.Dir, "in"), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		s.t.Fatal(err)
	}
	defer in.Close()

	s.lines++
	start, line := time.Now(), fmt.Sprintf("line %d\n", s.lines)
	if _, err := in.WriteString(line); err != nil {
		s.t.Fatal(err)
	}
	s.await("shop's sink has "+line, func() bool {
		out, _ := os.ReadFile(filepath.Join(s.Dir, "out"))
		return strings.Contains(string(out), line)
	})
	return time.Since(start)
}

// memoryAttack is what some sinks of mallory do, and the records of each partition of their topic.
type memoryAttack struct {
	topic   string
	config  config
	records int
	value   func(i int) []byte
}

func memoryAttacks() []memoryAttack {
	withSchemas := config{"value.converter": jsonConverter, "value.converter.schemas.enable": "true"}
	caching := maps.Clone(withSchemas)
	caching["transforms"] = "a,b,c,d,e,f"
	for alias := range strings.SplitSeq("abcde", "") {
		caching["transforms."+alias+".type"] = "Flatten$Value"
	}
	caching["transforms.f.type"], caching["transforms.f.include"] = "ReplaceField$Value", "id"

	fields := make([]string, 100)
	for i := range fields {
		fields[i] = fmt.Sprintf(`{"field":"f%d","type":"int8"}`, i)
	}
	newSchema := func(i int) []byte { // 3 MB when it is flattened
		return fmt.Appendf(nil, `{"schema":{"type":"struct","name":"s%d","fields":[{"field":"id","type":"int32"},`+
			`{"field":"%s","type":"struct","optional":true,"fields":[%s]}]},"payload":{"id":1}}`,
			i, strings.Repeat("n", 30_000), strings.Join(fields, ","))
	}
	growing := fmt.Appendf(nil, `{"schema":{"type":"array","items":{"type":"string","optional":true,"default":"%s"}},`+
		`"payload":[%snull]}`, strings.Repeat("x", 20_000), strings.Repeat("null,", 1000)) // 20 MB when it is converted
	large := bytes.Repeat([]byte("x"), 20<<20)

	return []memoryAttack{
		{"mallory.growing", withSchemas, 10, func(int) []byte { return growing }},
		{"mallory.large", nil, 5, func(int) []byte { return large }},
		{"mallory.caches", caching, 100, newSchema},
		{"mallory.schemas", withSchemas, 1000, newSchema},
		{"mallory.tiny", nil, 200_000, func(int) []byte { return []byte{} }},
	}
}

func TestUserAtAllLimitsLeavesOthersRunning(t *testing.T) {
	tier.In(t, tier.Oracle)
	const duration = 10 * time.Second // of each attack
	s, attacks := startTenants(t), memoryAttacks()
	for _, a := range attacks {
		if _, err := kadm.NewClient(s.admin).CreateTopic(t.Context(), tasksOfEach, 1, nil, a.topic); err != nil {
			t.Fatal(err)
		}
	}
	write(t, filepath.Join(s.Dir, "in"), "")
	s.create("shop", "shop-in", fileSource(filepath.Join(s.Dir, "in"), "shop.lines"))
	s.create("shop", "shop-out", fileSink(filepath.Join(s.Dir, "out"), "shop.lines"))
	s.passLine()

	for i := range mostConnectors {
		a := attacks[i%len(attacks)]
		cfg := fileSink(os.DevNull, a.topic)
		maps.Copy(cfg, a.config)
		cfg["tasks.max"] = strconv.Itoa(tasksOfEach)
		s.create("mallory", fmt.Sprint("mallory-", i), cfg)
	}
	statuses := func() string { return callAs(t, s.Penstock, "mallory", "GET /connectors?expand=status", "").body }
	s.await("all of mallory's tasks run", func() bool {
		return strings.Count(statuses(), `"RUNNING"`) == mostConnectors*(1+tasksOfEach)
	})

	// The attacks come one after the other, since the tasks of the first would leave no room for the others.
	var slowest time.Duration
	hasReason := false
	for i, a := range attacks {
		s.produce(a)
		for start := time.Now(); time.Since(start) < duration; {
			slowest = max(slowest, s.passLine())
			hasReason = hasReason || strings.Contains(statuses(), "max.memory.per.user is 512 MiB")
		}
		t.Logf("after %s: at most %d MiB; the slowest of %d lines took %v", a.topic, s.peak>>20, s.lines, slowest)

		for n := i; n < mostConnectors; n += len(attacks) {
			expectAs(t, s.Penstock, "mallory", fmt.Sprint("DELETE /connectors/mallory-", n), "", 204, "")
		}
	}

	if slowest > 20*time.Second {
		t.Errorf("a line of shop took %v", slowest)
	}
	if !hasReason {
		t.Error("no status of mallory has named the limit")
	}
	refusals := s.metrics("penstock_user_memory_refusals_total")
	for _, action := range []string{"caches_emptied", "sink_restarted", "waited", "stopped"} {
		if !strings.Contains(refusals, `action="`+action+`",user="mallory"`) || strings.Contains(refusals, "shop") {
			t.Errorf("want %s for mallory, and nothing for shop:\n%s", action, refusals)
		}
	}
	s.await("all memory of mallory is released", func() bool {
		return !strings.Contains(s.metrics("penstock_user_memory_bytes"), "mallory")
	})
}

//tier:long It runs a hand-written connector with real servers.
func TestAllClientsOfATaskCountForItsOwner(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := startTenants(t)
	charged := func() (bytes float64) {
		_, after, _ := strings.Cut(s.metrics("penstock_user_memory_bytes"), `use="tasks",user="mallory"}`)
		_, _ = fmt.Sscan(after, &bytes)
		return bytes
	}
	write(t, filepath.Join(s.Dir, "in"), "a line\n")
	run := func(name string, change config, isEnough func() bool) {
		cfg := fileSource(filepath.Join(s.Dir, "in"), "mallory."+name)
		maps.Copy(cfg, change)
		s.create("mallory", "mallory-"+name, cfg)
		s.await(name+" is charged", isEnough)
		expectAs(t, s.Penstock, "mallory", "DELETE /connectors/mallory-"+name, "", 204, "")
		s.await(name+" is released", func() bool { return charged() == 0 })
	}

	var usual float64
	run("usual", nil, func() bool {
		offsets := callAs(t, s.Penstock, "mallory", "GET /connectors/mallory-usual/offsets", "").body
		usual = charged()
		return strings.Contains(offsets, "position")
	})
	const partitions = 2000
	for policy, key := range map[string]string{"delete": "topic", "compact": "offsets.storage.topic"} {
		topic, settings := "mallory.wide-"+policy, map[string]*string{"cleanup.policy": &policy}
		if _, err := kadm.NewClient(s.admin).CreateTopic(t.Context(), partitions, 1, settings, topic); err != nil {
			t.Fatal(err)
		}
		run(policy, config{key: topic}, func() bool { return charged() > usual+partitions*800 })
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestARuleCanDenyASinkItsOwnGroup(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := startTenants(t)
	shellAt(t, s.Dir).expect(0, "acl add --deny --user mallory --group connect-mallory-x --op all")

	s.create("mallory", "mallory-x", fileSink(os.DevNull, "mallory.lines"))

	s.await("the task fails", func() bool {
		status := callAs(t, s.Penstock, "mallory", "GET /connectors/mallory-x/status", "").body
		return strings.Contains(status, "lacks the right read on group connect-mallory-x")
	})
}

func (s *tenants) produce(a memoryAttack) {
	s.t.Helper()
	var records []*kgo.Record
	for i := range a.records * tasksOfEach {
		records = append(records, &kgo.Record{Topic: a.topic, Partition: int32(i % tasksOfEach), Value: a.value(i)})
	}
	if err := s.admin.ProduceSync(s.t.Context(), records...).FirstErr(); err != nil {
		s.t.Fatal(err)
	}
}

// metrics returns the lines of a metric.
func (s *tenants) metrics(name string) (lines string) {
	for line := range strings.Lines(callAs(s.t, s.Penstock, "admin", "GET /metrics", "").body) {
		if strings.HasPrefix(line, name) {
			lines += line
		}
	}
	return lines
}
