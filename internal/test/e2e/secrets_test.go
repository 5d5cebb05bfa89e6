package e2e

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/peer"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// TestReferences runs connectors whose configurations hold references (KIP-297), in a worker whose own does, and looks that what
// they stand for is where it is needed and nowhere else; beside it, what the status topic says of the topics they use.
func TestReferences(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	dir := t.TempDir()
	in, out := filepath.Join(dir, "in-5ecret"), filepath.Join(dir, "out-5ecret")
	write(t, in, "one\ntwo\n")
	write(t, filepath.Join(dir, "keys.properties"), "in="+in+"\nout="+out+"\ntopic=topic-5ecret\ngroup=group-5ecret\npattern=5ecret(\n")
	write(t, filepath.Join(dir, "converter"), stringConverter)
	s := newServer(t, "file")
	write(t, filepath.Join(s.Dir, "penstock.properties"), `offset.flush.interval.ms=200
log.level=debug
config.storage.topic=configs
config.providers=file,dir,env
config.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider
config.providers.file.param.allowed.paths=`+dir+`
config.providers.dir.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider
config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider
config.providers.env.param.allowlist.pattern=PENSTOCK_TEST_.*
value.converter=${dir:`+dir+`:converter}
`)
	s.Start(t)
	ref := func(key string) string { return "${file:" + filepath.Join(dir, "keys.properties") + ":" + key + "}" }
	source := config{"connector.class": "file-source", "file": ref("in"), "topic": ref("topic")}
	sink := config{"connector.class": "file-sink", "file": ref("out"), "topics": ref("topic"), "consumer.override.group.id": ref("group")}
	for name, cfg := range map[string]config{"in": source, "out": sink} {
		if a := post(t, s, name, cfg); a.code != 201 || strings.Contains(a.body, "5ecret") {
			t.Fatalf("%s: %d %s", name, a.code, a.body)
		}
	}
	testenv.Eventually(t, 60*time.Second, "the lines have arrived", func() bool { return readFile(t, out) == "one\ntwo\n" })

	for _, name := range []string{"in", "out"} {
		testenv.Eventually(t, 20*time.Second, "the topic of "+name+" is noted", func() bool {
			return call(t, s, "GET", "/connectors/"+name+"/topics", "").body == `{"`+name+`":{"topics":["topic-5ecret"]}}`
		})
		for _, path := range []string{"", "/config", "/status", "/tasks", "/tasks-config"} {
			if a := want(t, s, 200, "GET", "/connectors/"+name+path, ""); strings.Contains(a.body, "5ecret") {
				t.Errorf("%s%s answers a value: %s", name, path, a.body)
			}
		}
	}
	if a := want(t, s, 200, "GET", "/connectors/in/tasks-config", ""); !strings.Contains(a.body, ref("in")) {
		t.Errorf("a task is stored without its reference: %s", a.body)
	}
	testenv.Eventually(t, 30*time.Second, "the sink's offsets are read in the group that the reference names", func() bool {
		return strings.Contains(call(t, s, "GET", "/connectors/out/offsets", "").body, `"kafka_offset":2`)
	})
	// Forgotten while the task runs, and noted again with the next record.
	want(t, s, 202, "PUT", "/connectors/in/topics/reset", "")
	if a := want(t, s, 200, "GET", "/connectors/in/topics", ""); a.body != `{"in":{"topics":[]}}` {
		t.Error(a.body)
	}
	add(t, in, "three\n")
	testenv.Eventually(t, 60*time.Second, "the topic is noted again", func() bool {
		return strings.Contains(call(t, s, "GET", "/connectors/in/topics", "").body, "topic-5ecret")
	})

	// What is wrong is told with the reference in it.
	for body, says := range map[string]string{
		fmt.Sprintf(`{"connector.class":"file-source","topic":"x","file":%q}`, ref("none")):                       ref("none"),
		fmt.Sprintf(`{"connector.class":"file-source","topic":"x","file":"f","tasks.max":%q}`, ref("topic")):      "Invalid value " + ref("topic") + " for configuration tasks.max",
		`{"connector.class":"file-source","topic":"x","file":"${env:PATH}"}`:                                      "allowlist.pattern",
		fmt.Sprintf(`{"connector.class":"file-sink","topics":"x","file":"${file:%s:a}"}`, "/etc/ssl/openssl.cnf"): "can't be resolved",
		fmt.Sprintf(`{"connector.class":"file-source","topic":"x","file":"f","transforms":%q}`, ref("topic")):     "must hold the names themselves",
		fmt.Sprintf(`{"connector.class":"file-source","topic":"x","file":"f","transforms":"r","transforms.r.type":"RegexRouter",
			"transforms.r.replacement":"x","transforms.r.regex":%q}`, ref("pattern")): "a bracket is not closed",
	} {
		if a := want(t, s, 400, "PUT", "/connectors/wrong/config", body); !strings.Contains(a.body, says) || strings.Contains(a.body, "5ecret") {
			t.Errorf("%s: %s, want %q in it", body, a.body, says)
		}
	}
	if log := readFile(t, filepath.Join(s.Dir, "log")); strings.Contains(log, "in-5ecret") || strings.Contains(log, "out-5ecret") {
		t.Error("a value was logged")
	}

	// The config topic holds references alone. With the key in it, a Java worker's call to fence is signed.
	var key peer.Key
	tap := newTap(t, s, "configs")
	tap.until(t, 30*time.Second, "the configurations are written", func(recs []*kgo.Record) bool {
		commits := 0
		for _, r := range recs {
			if strings.Contains(string(r.Value), "5ecret") {
				t.Errorf("%s holds a value: %s", r.Key, r.Value)
			}
			if string(r.Key) == "session-key" {
				var v struct{ Key []byte }
				if err := json.Unmarshal(r.Value, &v); err != nil {
					t.Fatal(err)
				}
				key.Secret = v.Key
			}
			if strings.HasPrefix(string(r.Key), "commit-") {
				commits++
			}
		}
		return commits == 2
	})
	for name, code := range map[string]int{"in": 204, "out": 400, "none": 404} {
		h := http.Header{}
		peer.Default.Sign(key, h, nil)
		a := call(t, s, "PUT", "/connectors/"+name+"/fence", "", peer.SignatureHeader, h.Get(peer.SignatureHeader), peer.AlgorithmHeader, peer.Default.Algorithm)
		if a.code != code {
			t.Errorf("fencing %s: %d %s, want %d", name, a.code, a.body, code)
		}
	}
	want(t, s, 400, "PUT", "/connectors/in/fence", "")

	want(t, s, 204, "DELETE", "/connectors/in", "")
	testenv.Eventually(t, 30*time.Second, "its topic is forgotten", func() bool {
		return call(t, s, "GET", "/connectors/in/topics", "").body == `{"in":{"topics":[]}}`
	})
}

// TestLargeConfigurationsAreRefused sends configurations that took gigabytes, or minutes of a core, to validate.
func TestLargeConfigurationsAreRefused(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := server(t, "file")
	cfg := config{"connector.class": "file-source", "topic": "x", "file": "f", "transforms": strings.Repeat("a,", 100_000)}
	if a := post(t, s, "transforms", cfg); a.code != 400 || !strings.Contains(a.body, "transforms has more than 200 names") || len(a.body) > 10_000 {
		t.Errorf("100,000 transforms: %d %.1000s", a.code, a.body)
	}

	delete(cfg, "transforms")
	for i := range 100_000 {
		cfg[fmt.Sprint("key", i)] = "x"
	}
	if a := post(t, s, "keys", cfg); a.code != 400 || !strings.Contains(a.body, "at most 3000 are allowed") {
		t.Errorf("100,000 keys: %d %.1000s", a.code, a.body)
	}
}

// newSealingServer starts a server that seals secrets although it has no users.
func newSealingServer(t *testing.T, plugins ...string) *testenv.Penstock {
	t.Helper()
	s := newServer(t, plugins...)
	write(t, filepath.Join(s.Dir, "key"), strings.Repeat("A", 43)+"=")
	write(t, filepath.Join(s.Dir, "penstock.properties"), "secrets.key.file=key\noffset.flush.interval.ms=200\n")
	s.Start(t)
	return s
}

func TestASealedSaltReachesThePluginAndNothingElse(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	db := testenv.SharedMariaDB(t)
	db.Exec(t, "CREATE DATABASE salted; CREATE TABLE salted.t (id INT PRIMARY KEY, a VARCHAR(64)); INSERT INTO salted.t VALUES (1, 'x')")
	s := newSealingServer(t, "mysql")

	const key = "column.mask.hash.v2.SHA-256.with.salt."
	s.Create(t, "salted", mysqlSource(db, "salted", "salted", config{key + "5ecret-salt": "salted.t.a"}))

	row := newTap(t, s, "salted.salted.t").count(t, time.Minute, 1)[0]
	if hash := fmt.Sprintf("%x", sha256.Sum256([]byte("5ecret-saltx"))); !strings.Contains(string(row.Value), hash) {
		t.Errorf("the row lacks %s: %s", hash, row.Value)
	}

	shown := want(t, s, 200, "GET", "/connectors/salted/config", "").body
	seen := []string{shown, want(t, s, 200, "PUT", "/connector-plugins/mysql/config/validate", shown).body, s.Log()}
	for _, path := range []string{"/status", "/tasks"} {
		seen = append(seen, want(t, s, 200, "GET", "/connectors/salted"+path, "").body)
	}
	hasCommit := func(records []*kgo.Record) bool {
		return slices.ContainsFunc(records, func(r *kgo.Record) bool { return string(r.Key) == "commit-salted" })
	}
	for _, record := range newTap(t, s, "connect-configs").until(t, time.Minute, "the tasks are committed", hasCommit) {
		seen = append(seen, string(record.Value))
	}
	if all := strings.Join(seen, "\n"); strings.Contains(all, "5ecret") || !strings.Contains(shown, key+"[hidden]") {
		t.Error(all)
	}
}
