package redis

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// worker is a penstock server whose connectors use one Redis.
type worker struct {
	*testenv.Penstock
	*server
	kafka *kgo.Client
}

func startWorker(t *testing.T, args ...string) *worker {
	w := &worker{Penstock: testenv.NewPenstock(t, []string{"redis"}), server: startServer(t, "redis", args...)}
	w.Penstock.Start(t)

	var err error
	w.kafka, err = kgo.NewClient(kgo.SeedBrokers(w.Broker), kgo.AllowAutoTopicCreation())
	must(t, err)
	t.Cleanup(w.kafka.Close)
	return w
}

// createSink creates a sink for the topic with its name, whose keys are strings and whose values are JSON.
func (w *worker) createSink(name string, pairs ...string) {
	w.Create(w.t, name, w.config(append([]string{
		"connector.class", "com.redis.kafka.connect.RedisSinkConnector",
		"topics", name,
		"key.converter", "org.apache.kafka.connect.storage.StringConverter",
		"value.converter", "org.apache.kafka.connect.json.JsonConverter",
		"value.converter.schemas.enable", "false",
		"errors.tolerance", "all",
		"errors.retry.delay.max.ms", "500",
	}, pairs...)...))
}

// produce sends records as KEY=VALUE. One without a value is a tombstone.
func (w *worker) produce(topic string, records ...string) {
	for _, text := range records {
		key, value, hasValue := strings.Cut(text, "=")
		record := &kgo.Record{Topic: topic, Key: []byte(key)}
		if hasValue {
			record.Value = []byte(value)
		}
		must(w.t, w.kafka.ProduceSync(w.t.Context(), record).FirstErr())
	}
}

// await waits until the response to a command contains a text.
func (w *worker) await(command, want string) {
	w.t.Helper()
	var arguments []any
	for word := range strings.FieldsSeq(command) {
		arguments = append(arguments, word)
	}
	testenv.Eventually(w.t, time.Minute, command+" gives "+want, func() bool {
		return strings.Contains(fmt.Sprint(w.client.Do(w.t.Context(), arguments...).Val()), want)
	})
}

// status returns the status of a connector as JSON.
func (w *worker) status(name string) string {
	status, _ := w.Client().Status(w.t.Context(), name)
	text, _ := json.Marshal(status)
	return string(text)
}

func (w *worker) awaitStatus(name, want string) {
	w.t.Helper()
	testenv.Eventually(w.t, time.Minute, "the status has "+want, func() bool { return strings.Contains(w.status(name), want) })
}

func TestSinkWritesEachType(t *testing.T) {
	tier.In(t, tier.Oracle)
	w := startWorker(t)
	must(t, w.client.Set(t.Context(), "hash:taken", "text", 0).Err())
	w.produce("hash", `a={"n":1,"gone":2}`, `taken={"n":1}`, `b={"n":2}`, `a={"n":[3],"gone":null}`, "b", `c=7`, `d={"n":4}`)
	w.produce("string", `a={"n": 1}`, `b="plain"`)
	w.produce("stream", `a={"n":1}`, "a", `a={"n":2}`)
	for _, topic := range []string{"list", "set", "zset"} {
		w.produce(topic, "a=1", "b=2.5", "a", "c=3")
	}

	for _, kind := range []string{"hash", "string", "stream", "list", "set", "zset"} {
		w.createSink(kind, "redis.type", kind, "redis.key.ttl", "1000", "redis.multiexec", fmt.Sprint(kind == "list"))
	}

	w.await("HGETALL hash:d", "[n 4]")
	w.await("HGETALL hash:a", "[n [3]]")
	w.await("EXISTS hash:b hash:c", "0")
	w.awaitStatus("hash", "records-discarded")
	w.await("MGET string:a string:b", `[{"n": 1} plain]`)
	w.await("XREVRANGE stream + - COUNT 1", "[n 2]")
	w.await("XLEN stream", "2")
	w.await("LRANGE list 0 -1", "[b c]")
	w.await("SMISMEMBER set a b c", "[0 1 1]")
	w.await("ZRANGE zset 0 -1 WITHSCORES", "[b 2.5 c 3]")
	if ttl := w.client.TTL(t.Context(), "hash:d").Val(); ttl <= 0 {
		t.Errorf("the key expires after %v", ttl)
	}
}

func TestSinkWaitsForMemoryAndReplicas(t *testing.T) {
	tier.In(t, tier.Oracle)
	w := startWorker(t)
	w.produce("full", "a=1")
	w.createSink("full", "redis.type", "STRING", "redis.multiexec", "true")
	w.await("GET full:a", "1")

	must(t, w.client.ConfigSet(t.Context(), "maxmemory", "1").Err())
	w.produce("full", "a=2")
	w.awaitStatus("full", "OOM")
	must(t, w.client.ConfigSet(t.Context(), "maxmemory", "0").Err())
	w.await("GET full:a", "2")

	w.produce("copied", "a=1")
	w.createSink("copied", "redis.type", "STRING", "redis.wait.replicas", "1", "redis.wait.timeout", "10")
	w.awaitStatus("copied", "0 replicas have the batch")
}

func TestSinkWritesToACluster(t *testing.T) {
	tier.In(t, tier.Oracle)
	w := startWorker(t, "--cluster-enabled", "yes", "--cluster-port", fmt.Sprint(testenv.FreePort()), "--cluster-announce-ip", "127.0.0.1")
	must(t, w.client.ClusterAddSlotsRange(t.Context(), 0, 16383).Err())
	w.produce("rows", "a=1", "b=2")

	w.createSink("rows", "redis.type", "STRING", "redis.cluster", "true")

	w.await("GET rows:a", "1")
	w.await("GET rows:b", "2")
}

func TestValidationNamesWhatIsWrong(t *testing.T) {
	tier.In(t, tier.Full)
	s := startServer(t, "redis", "--requirepass", "right", "--maxmemory", "100mb", "--maxmemory-policy", "allkeys-lru")
	definition, err := Sink.Definition()
	must(t, err)

	for want, config := range map[string]map[string]string{
		"refuses the login":     s.config("redis.password", "hidden"),
		"NOAUTH":                s.config(),
		"must be like redis://": s.config("redis.uri", "redis://me:hidden@%"),
		"unreachable":           s.config("redis.uri", fmt.Sprint("redis://127.0.0.1:", testenv.FreePort())),
		"lacks the JSON module": s.config("redis.uri", "redis://right@"+s.Addr(), "redis.type", "JSON"),
		"may evict any key":     s.config("redis.password", "right", "replica.enabled", "true"),
	} {
		findings, err := definition.Validate(t.Context(), config)
		if got := fmt.Sprint(findings, err); !strings.Contains(got, want) || strings.Contains(got, "hidden") {
			t.Errorf("validation says %s, want %q and no password", got, want)
		}
	}
}

func TestConnectorsOutlastAServerThatComesBackEmpty(t *testing.T) {
	tier.In(t, tier.Chaos)
	const outage = time.Minute
	w := startWorker(t)
	add := func(n int) string { return w.client.Do(t.Context(), "XADD", "in", "*", "n", n).Val().(string) }

	// A consumer that is gone has left the first entry pending.
	first := add(1)
	must(t, w.client.XGroupCreate(t.Context(), "in", "kafka-consumer-group", "0").Err())
	must(t, w.client.Do(t.Context(), "XREADGROUP", "GROUP", "kafka-consumer-group", "gone", "STREAMS", "in", ">").Err())
	second := add(2)
	w.Create(t, "in", w.config("connector.class", "com.redis.kafka.connect.RedisStreamSourceConnector", "tasks.max", "1",
		"redis.stream.name", "in", "topic", "out", "redis.stream.claim.idle.ms", "2000", "errors.retry.delay.max.ms", "500",
		"key.converter", "org.apache.kafka.connect.storage.StringConverter"))
	w.createSink("out", "redis.type", "SET")
	w.await("SMISMEMBER out "+first+" "+second, "[1 1]")
	w.await("XPENDING in kafka-consumer-group", "[0 ")

	w.Redis.Kill()
	w.produce("out", "meanwhile=1")
	w.awaitStatus("out", "unreachable")
	time.Sleep(outage)
	if slices.ContainsFunc([]string{"in", "out"}, func(name string) bool { return strings.Contains(w.status(name), "FAILED") }) {
		t.Errorf("a task has failed: %s %s", w.status("in"), w.status("out"))
	}
	w.Redis.Start(t)

	w.await("SMISMEMBER out meanwhile "+add(3), "[1 1]")
	w.awaitStatus("out", "target-lost")
	w.awaitStatus("in", codeEntriesLost)
}

func TestTheExampleRuns(t *testing.T) {
	tier.In(t, tier.Oracle)
	w := startWorker(t)
	example, err := os.ReadFile("../../examples/redis/stream.yaml")
	must(t, err)
	bin, err := testenv.Build()
	must(t, err)

	apply := exec.Command(bin+"/penstock", "connector", "apply", "-f", "-", "--url", w.REST)
	apply.Stdin = strings.NewReader(strings.ReplaceAll(string(example), "127.0.0.1:6379", w.Addr()))
	if output, err := apply.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, output)
	}
	must(t, w.client.Do(t.Context(), "XADD", "clicks", "1-0", "page", "/home").Err())

	w.await("GET clicks:1-0", `{"id":"1-0","body":{"page":"/home"},"stream":"clicks"}`)
}
