package e2e

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

//tier:long These tests run hand-written connectors with real servers.

// expect makes a call, given as "METHOD path body", and checks the status and some parts of the answer.
func expect(t testing.TB, s *testenv.Penstock, request string, code int, parts ...string) {
	t.Helper()
	words := append(strings.SplitN(request, " ", 3), "")
	got := call(t, s, words[0], words[1], words[2])
	for _, part := range append(parts, "") {
		if got.code != code || !strings.Contains(got.body, part) {
			t.Fatalf("%s: got %d %s\nwant %d with %s", request, got.code, got.body, code, part)
		}
	}
}

// awaitAnswer waits until the answer to a GET contains a text.
func awaitAnswer(t testing.TB, s *testenv.Penstock, path, part string) {
	t.Helper()
	testenv.Eventually(t, time.Minute, path+" has "+part, func() bool { return strings.Contains(call(t, s, "GET", path, "").body, part) })
}

// awaitContent waits until a file consists of some lines, which are given with blanks between them.
func awaitContent(t testing.TB, file, lines string) {
	t.Helper()
	want := strings.ReplaceAll(lines, " ", "\n") + "\n"
	testenv.Eventually(t, time.Minute, "the file has "+lines, func() bool { return len(readFile(t, file)) >= len(want) })
	if got := readFile(t, file); got != want {
		t.Fatalf("the file has %q, want %q", got, want)
	}
}

func TestOffsetsOfOneTopicAreMoved(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := server(t, "file")
	produce(t, s, value("skipped", "a"), value("kept", "b"))
	out := filepath.Join(s.Dir, "out")
	s.Create(t, "out", fileSink(out, "skipped,kept"))
	expect(t, s, "PUT /connectors/out/stop", 204)
	const patch = "PATCH /connectors/out/offsets?stop=true "
	expect(t, s, patch+`{"to":"earliest"}`, 200)

	expect(t, s, patch+`{"to":"latest","topic":"other"}`, 400, "does not read a topic")
	expect(t, s, patch+`{"topic":"skipped"}`, 400, "only for a request with")
	expect(t, s, patch+`{"to":"latest","topic":"skipped"}`, 200, "1 record(s) are skipped")

	expect(t, s, "GET /connectors/out/offsets", 200,
		`"kafka_topic":"kept"},"offset":{"kafka_offset":0}`, `"kafka_topic":"skipped"},"offset":{"kafka_offset":1}`)
}

func TestOffsetsOfASinkAreMoved(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := server(t, "file")
	start := time.Now().Add(-time.Hour).UTC().Truncate(time.Second)
	for i, text := range []string{"a", "b", "c"} {
		produce(t, s, &kgo.Record{Topic: "t", Value: []byte(text), Timestamp: start.Add(time.Duration(i) * time.Minute)})
	}
	out := filepath.Join(s.Dir, "out")
	s.Create(t, "out", fileSink(out, "t"))
	awaitAnswer(t, s, "/connectors/out/offsets", `"kafka_offset":3`)
	const patch = "PATCH /connectors/out/offsets"
	const given = ` {"offsets":[{"partition":{"kafka_topic":%q,"kafka_partition":0},"offset":{"kafka_offset":%d}}]}`

	// None of these changes anything.
	expect(t, s, patch+`?dry_run=true {"to":"earliest"}`, 200, `"old":{"kafka_offset":3},"new":{"kafka_offset":0}`, "3 record(s) are read again")
	expect(t, s, patch+` {"to":"earliest"}`, 400, "STOPPED")
	expect(t, s, patch+`?stop=true&dryrun=true {"to":"earliest"}`, 400, "dry_run")
	expect(t, s, patch+"?stop=true"+fmt.Sprintf(given, "t", 4), 400, "beyond the end")
	expect(t, s, patch+"?stop=true"+fmt.Sprintf(given, "other", 0), 400, "no topic")

	expect(t, s, patch+"?stop=true"+fmt.Sprintf(given, "t", 2), 200)
	awaitContent(t, out, "a b c c")
	expect(t, s, patch+`?stop=true {"to":"`+start.Add(time.Second).Format(time.RFC3339)+`"}`, 200)
	awaitContent(t, out, "a b c c b c")
	expect(t, s, "DELETE /api/v1/connectors/out/offsets?stop=true", 200)
	awaitContent(t, out, "a b c c b c a b c")

	expect(t, s, "PUT /connectors/out/pause", 202)
	awaitTask(t, s, "out", time.Minute, "PAUSED")
	expect(t, s, patch+`?stop=true {"to":"earliest"}`, 200, "PAUSED")
	expect(t, s, patch+`?stop=true {"to":"latest"}`, 200, "3 record(s) are skipped")
	produce(t, s, value("t", "d"))
	expect(t, s, "PUT /connectors/out/resume", 202)
	awaitContent(t, out, "a b c c b c a b c d")

	removeRecords(t, s, "t", 2)
	expect(t, s, patch+`?dry_run=true {"to":"earliest"}`, 200, "begins at offset 2", "connector snapshot")
	expect(t, s, "PUT /connectors/out/stop", 204)
	expect(t, s, "DELETE /connectors/out/offsets", 200, "reset successfully", "may lack rows")
}

func TestASinkThatMayHaveMissedTombstonesWarns(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := server(t, "file")
	sh := newShell(t, s.REST, s.Broker)
	for topic, policy := range map[string]string{"compacted": "compact", "plain": "delete"} {
		sh.expect(0, "topic create "+topic+" --config cleanup.policy="+policy+" --config delete.retention.ms=60000")
		for range 4 {
			produce(t, s, &kgo.Record{Topic: topic, Key: []byte("k"), Value: []byte("v"), Timestamp: time.Now().Add(-time.Hour)})
		}
		expect(t, s, fmt.Sprintf(`POST /connectors {"name":%q,"initial_state":"STOPPED","config":{"connector.class":"file-sink",`+
			`"topics":%[1]q,"file":%q,"key.converter":"StringConverter","value.converter":"StringConverter"}}`,
			topic, filepath.Join(s.Dir, topic)), 201)
		expect(t, s, fmt.Sprintf(`PATCH /connectors/%s/offsets {"offsets":[{"partition":{"kafka_topic":%[1]q,"kafka_partition":0},`+
			`"offset":{"kafka_offset":1}}]}`, topic), 200)
		expect(t, s, "PUT /connectors/"+topic+"/resume", 202)
		testenv.Eventually(t, time.Minute, "all is read", func() bool { return committed(t, s, "connect-"+topic, topic) == 4 })
	}

	awaitAnswer(t, s, "/connectors/compacted/status", "may keep deleted rows")
	if status := call(t, s, "GET", "/connectors/plain/status", "").body; strings.Contains(status, "deleted rows") {
		t.Errorf("false alarm: %s", status)
	}
}

// removeRecords removes the records below an offset from the first partition of a topic, as retention does.
func removeRecords(t *testing.T, s *testenv.Penstock, topic string, below int64) {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(s.Broker))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()

	var offsets kadm.Offsets
	offsets.AddOffset(topic, 0, below, -1)
	answers, err := kadm.NewClient(client).DeleteRecords(t.Context(), offsets)
	if err = cmp.Or(err, answers.Error()); err != nil {
		t.Fatal(err)
	}
}

func TestOffsetsOfASourceAreMoved(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	for _, place := range []string{"shared topic", "own topic", "other cluster"} {
		t.Run(place, func(t *testing.T) {
			s := server(t, "file")
			target := s
			in, out := filepath.Join(s.Dir, "in"), filepath.Join(s.Dir, "out")
			cfg := fileSource(in, "t")
			switch place {
			case "own topic":
				cfg["offsets.storage.topic"] = "own-offsets"
			case "other cluster":
				target = server(t, "file")
				cfg["producer.override.bootstrap.servers"] = target.Broker
			}
			write(t, in, "a\nb\n")
			s.Create(t, "in", cfg)
			target.Create(t, "out", fileSink(out, "t"))
			awaitAnswer(t, s, "/connectors/in/offsets", `"position":4`)
			const patch = "PATCH /connectors/in/offsets?stop=true"
			const given = ` {"offsets":[{"partition":{"filename":%q},"offset":{"position":%d}}]}`

			expect(t, s, "DELETE /connectors/in/offsets?dry_run=true", 200, `"new":null`)
			expect(t, s, patch+fmt.Sprintf(given, in, -1), 400, "refuses")
			expect(t, s, patch+fmt.Sprintf(given, in, 2), 200)
			awaitContent(t, out, "a b b")
			expect(t, s, patch+` {"to":"earliest"}`, 200)
			awaitContent(t, out, "a b b a b")

			expect(t, s, "PUT /connectors/in/stop", 204)
			expect(t, s, "DELETE /connectors/in/offsets", 200)
			expect(t, s, "GET /connectors/in/offsets", 200, `{"offsets":[]}`)
			add(t, in, "skipped\nha")
			expect(t, s, patch+` {"to":"latest"}`, 200)
			add(t, in, "lf\n")
			expect(t, s, "PUT /connectors/in/resume", 202)
			awaitContent(t, out, "a b b a b half")
		})
	}
}

func TestSourceKeepsItsPlaceWhenItsOffsetTopicChanges(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := server(t, "file")
	in, out := filepath.Join(s.Dir, "in"), filepath.Join(s.Dir, "out")
	write(t, in, "")
	s.Create(t, "in", fileSource(in, "t"))
	s.Create(t, "out", fileSink(out, "t"))

	for i, topic := range []string{"null", `"own"`, "null", `"own"`} {
		expect(t, s, `PATCH /connectors/in/config {"offsets.storage.topic":`+topic+"}", 200)
		// This changes no offset, but the earlier task has ended afterwards.
		expect(t, s, `PATCH /connectors/in/offsets?stop=true {"offsets":[{"partition":{"filename":"other"},"offset":null}]}`, 200)
		add(t, in, fmt.Sprintln(i))
		awaitAnswer(t, s, "/connectors/in/offsets", fmt.Sprintf(`"position":%d`, 2*i+2))
	}

	awaitContent(t, out, "0 1 2 3")
	newTap(t, s, "own").until(t, time.Minute, "the task's offset", func(records []*kgo.Record) bool {
		return slices.ContainsFunc(records, func(r *kgo.Record) bool { return strings.Contains(string(r.Value), `"position":4`) })
	})
	expect(t, s, `PATCH /connectors/in/config {"offsets.storage.topic":"_schemas"}`, 400, "internal topic")
}

func TestTopicsRegexIsReadAsInJava(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := server(t, "file")
	out := filepath.Join(s.Dir, "out")
	cfg := fileSink(out, "")
	cfg["topics.regex"] = `shop\.(?!secret).*`
	s.Create(t, "out", cfg)

	produce(t, s, value("shop.secrets", "hidden"), value("shop.orders", "order"))

	awaitContent(t, out, "order")
	produce(t, s, value("shop.items", "item"))
	awaitContent(t, out, "order item")
}
