package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

// dlq runs `penstock dlq` and checks a part of what it prints.
func dlq(t *testing.T, s *testenv.Penstock, args, want string) {
	t.Helper()
	bin, err := testenv.Build()
	if err != nil {
		t.Fatal(err)
	}

	output, err := exec.Command(filepath.Join(bin, "penstock"), strings.Fields("dlq "+args+" --url "+s.REST)...).CombinedOutput()
	if got := strings.Join(strings.Fields(string(output)), " "); !strings.Contains(got, want) {
		t.Fatalf("dlq %s: %v\n%s\nwant %s", args, err, output, want)
	}
}

func TestDeadLettersOfASinkAreWrittenOnceAndReplayedOnce(t *testing.T) {
	t.Parallel()
	s := server(t, "file")
	produce(t, s, value("t", "1"), value("t", "two"), value("t", "three"), value("t", "4"))
	out := filepath.Join(s.Dir, "out")
	cfg := fileSink(out, "t")
	cfg["value.converter"], cfg["value.converter.schemas.enable"], cfg["errors.tolerance"] = jsonConverter, "false", "all"
	cfg["errors.deadletterqueue.topic.name"], cfg["errors.deadletterqueue.context.headers.enable"] = "failed", "true"
	s.Create(t, "out", cfg)
	awaitContent(t, out, "1 4")

	expect(t, s, "DELETE /connectors/out/offsets?stop=true", 200)
	awaitContent(t, out, "1 4 1 4")
	if letters := newTap(t, s, "failed").toEnd(t, "failed"); len(letters) != 2 {
		t.Errorf("the queue has %d records, want each of the two once", len(letters))
	}
	dlq(t, s, "list out", "t:0:2 VALUE_CONVERTER false")
	dlq(t, s, "list out --limit 1", "--from 0:1")
	dlq(t, s, "show out 0:1", `value: "three"`)
	dlq(t, s, "show out 0:2", "no such dead letter")

	expect(t, s, `PATCH /connectors/out/config {"value.converter":"StringConverter"}`, 200)
	expect(t, s, `PATCH /connectors/out/offsets?stop=true {"to":"latest"}`, 200) // the earlier task has ended after this
	sh := newShell(t, s.REST, s.Broker)
	sh.expect(0, "doctor", "connector out warn topic failed has dead letters that were not replayed")
	dlq(t, s, "replay out --all --dry-run", "0:1 would be replayed t")
	sh.expect(2, "dlq replay out --all", "add --yes to replay 2 dead letter(s)")
	dlq(t, s, "replay out 0:0 --topic _schemas --yes", "internal topic")
	dlq(t, s, "replay out 0:1 0:7 --yes", "1 of 2 dead letters failed")
	dlq(t, s, "replay out 0:1 --yes", "replayed before")
	dlq(t, s, "replay out --all --yes", "0:0 replayed t")
	awaitContent(t, out, "1 4 1 4 three two")
	dlq(t, s, "list out", "t:0:1 VALUE_CONVERTER true")
}

//tier:long It runs a hand-written connector with real servers.
func TestDeadLettersOfASourceAreReplayedThroughItsTransforms(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	for _, exactlyOnce := range []string{"disabled", "enabled"} {
		t.Run(exactlyOnce, func(t *testing.T) {
			s := newServer(t, "file")
			add(t, filepath.Join(s.Dir, "penstock.properties"), "exactly.once.source.support="+exactlyOnce+"\n")
			s.Start(t)
			in, long := filepath.Join(s.Dir, "in"), strings.Repeat("x", 5000)
			write(t, in, "a\n"+long+"\nb\n")
			cfg := fileSource(in, "small")
			cfg["errors.tolerance"], cfg["errors.deadletterqueue.topic.name"] = "all", "failed"
			cfg["topic.creation.default.partitions"], cfg["topic.creation.default.replication.factor"] = "1", "1"
			cfg["topic.creation.default.max.message.bytes"] = "2000"

			s.Create(t, "in", cfg)
			awaitAnswer(t, s, "/api/v1/connectors/in/dlq", "KAFKA_PRODUCE")
			dlq(t, s, "show in 0:0", `of source partition {"filename":`)
			awaitAnswer(t, s, "/connectors/in/offsets", `"position":5005`)
			expect(t, s, `PATCH /connectors/in/config {"transforms":"r","transforms.r.type":"RegexRouter","transforms.r.regex":".*",`+
				`"transforms.r.replacement":"large","topic.creation.default.max.message.bytes":null}`, 200)
			dlq(t, s, "replay in --all --yes", "0:0 replayed large")

			replayed := newTap(t, s, "large").count(t, time.Minute, 1)[0]
			if string(replayed.Value) != long || len(replayed.Headers) != 1 || string(replayed.Headers[0].Value) != "failed:0:0" {
				t.Errorf("the replayed record has %d bytes and the headers %q", len(replayed.Value), replayed.Headers)
			}
		})
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestSkippedRecordIsLoggedIfThereIsNoDeadLetterQueue(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := server(t, "file")
	produce(t, s, &kgo.Record{Topic: "t", Value: []byte("no JSON")})
	cfg := fileSink(filepath.Join(s.Dir, "out"), "t")
	cfg["value.converter"], cfg["errors.tolerance"] = jsonConverter, "all"

	s.Create(t, "out", cfg)

	testenv.Eventually(t, time.Minute, "the log names the record", func() bool {
		return strings.Contains(s.Log(), "topic=t partition=0 offset=0")
	})
	dlq(t, s, "list out", "has no dead letter queue")

	sh := newShell(t, s.REST, s.Broker)
	sh.await("connector list", "\n- task 0: skipped 1 record(s)")
	sh.expect(1, "connector status", "Warnings for out:", "- task 0: skipped", "penstock connector logs out", "records-discarded")
	sh.expect(0, "doctor", "connector out warn task 0: skipped")
}

//tier:long It runs a hand-written connector with real servers.
func TestReplayDoesNotBringAnOldStateOfARowBack(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := server(t, "file")
	now := time.Now()
	produce(t, s,
		&kgo.Record{Topic: "t", Timestamp: now, Key: []byte("deleted"), Value: []byte("bad")},
		&kgo.Record{Topic: "t", Timestamp: now, Key: []byte("inserted")},
		&kgo.Record{Topic: "t", Timestamp: now, Key: []byte("inserted"), Value: []byte("bad")},
		&kgo.Record{Topic: "t", Timestamp: now.Add(time.Minute), Key: []byte("deleted")})

	for _, hasHeaders := range []string{"true", "false"} {
		name := "headers-" + hasHeaders
		cfg := fileSink(filepath.Join(s.Dir, name), "t")
		cfg["value.converter"], cfg["errors.tolerance"] = jsonConverter, "all"
		cfg["errors.deadletterqueue.topic.name"], cfg["errors.deadletterqueue.context.headers.enable"] = name, hasHeaders
		s.Create(t, name, cfg)
		awaitAnswer(t, s, "/connectors/"+name+"/status", "skipped 2 record(s)")

		dlq(t, s, "replay --all --dry-run --topic t "+name, "0:0 superseded - - 0:1 would be replayed")
		dlq(t, s, "replay --all --dry-run --force --topic t "+name, "0:0 would be replayed")
	}

	dlq(t, s, "list headers-true", "superseded")
	dlq(t, s, "discard headers-false --all --superseded --yes", "0:0 discarded")
	dlq(t, s, "list headers-false", "discarded")
	dlq(t, s, "replay --dry-run headers-false 0:0 0:1", "0:0 discarded - - 0:1 would be replayed")

	recreateTopic(t, s, "t") // the tombstone is gone
	dlq(t, s, "replay --dry-run headers-true 0:0", "not in its topic any more")
}

//tier:long It runs a hand-written connector with real servers.
func TestDeadLettersOfSeveralTopicsAreNotReplayedToOne(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := server(t, "file")
	produce(t, s, &kgo.Record{Topic: "t", Value: []byte("bad")}, &kgo.Record{Topic: "u", Value: []byte("bad")})
	cfg := fileSink(filepath.Join(s.Dir, "out"), "t,u")
	cfg["value.converter"], cfg["errors.tolerance"] = jsonConverter, "all"
	cfg["errors.deadletterqueue.topic.name"], cfg["errors.deadletterqueue.context.headers.enable"] = "failed", "false"
	s.Create(t, "out", cfg)
	awaitAnswer(t, s, "/connectors/out/status", "skipped 2 record(s)")

	dlq(t, s, "replay --all --dry-run --topic t out", "Replay one at a time")
	dlq(t, s, "replay --dry-run --topic t out 0:0", "0:0 would be replayed")
	dlq(t, s, "replay --all --dry-run --force --topic t out", "0:1 would be replayed")
}

//tier:long It runs a hand-written connector with real servers.
func TestReplayBringsADeleteEventAndThenItsTombstone(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s, now := server(t, "file"), time.Now()
	produce(t, s,
		&kgo.Record{Topic: "t", Timestamp: now, Key: []byte("k"), Value: []byte("update")},
		&kgo.Record{Topic: "t", Timestamp: now, Key: []byte("k"), Value: []byte("delete")},
		&kgo.Record{Topic: "t", Timestamp: now, Key: []byte("k")})
	out := filepath.Join(s.Dir, "out")
	cfg := fileSink(out, "t")
	cfg["value.converter"], cfg["errors.tolerance"] = jsonConverter, "all"
	cfg["errors.deadletterqueue.topic.name"], cfg["errors.deadletterqueue.context.headers.enable"] = "failed", "true"
	s.Create(t, "out", cfg)
	awaitAnswer(t, s, "/connectors/out/status", "skipped 2 record(s)")
	expect(t, s, `PATCH /connectors/out/config {"value.converter":"StringConverter"}`, 200)

	// An edit of the offsets returns only when the earlier task has ended.
	expect(t, s, `PATCH /connectors/out/offsets?stop=true {"to":"latest"}`, 200)
	awaitAnswer(t, s, "/connectors/out/status", "unless they have been replayed. When that is dealt with") // it outlives the task

	dlq(t, s, "replay out --yes 0:0 0:1", "0:0 superseded - - 0:1 replayed")

	testenv.Eventually(t, time.Minute, "the sink has the delete, and the tombstone again", func() bool {
		written, _ := os.ReadFile(out)
		return strings.HasSuffix(string(written), "delete\nnull\n")
	})
}

//tier:long It runs a hand-written connector with real servers.
func TestReplayOfASourceKnowsTheOrderWithinATransaction(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	db, s := testenv.SharedMariaDB(t), server(t, "mysql")
	db.Exec(t, "CREATE OR REPLACE DATABASE replays; CREATE TABLE replays.t (id INT PRIMARY KEY, n TEXT); "+
		"INSERT INTO replays.t VALUES (0, '0')")
	s.Create(t, "in", mysqlSource(db, "p", "replays", config{
		"errors.tolerance": "all", "errors.deadletterqueue.topic.name": "failed",
		"transforms": "row,cast", "transforms.row.type": "ExtractNewRecordState",
		"transforms.cast.type": "Cast$Value", "transforms.cast.spec": "n:int32",
	}))
	rows := newTap(t, s, "p.replays.t")
	rows.count(t, time.Minute, 1)

	db.Exec(t, "BEGIN; INSERT INTO replays.t VALUES (1, '1'); UPDATE replays.t SET n = 'last' WHERE id = 1; "+
		"INSERT INTO replays.t VALUES (2, 'first'); UPDATE replays.t SET n = '2' WHERE id = 2; COMMIT")
	rows.count(t, time.Minute, 3)
	awaitAnswer(t, s, "/api/v1/connectors/in/dlq", `"id":"0:1"`)
	expect(t, s, `PATCH /connectors/in/config {"transforms.cast.spec":"n:string"}`, 200)

	dlq(t, s, "replay in --all --yes", "0:0 replayed p.replays.t - 0:1 superseded")
}

//tier:long It runs a hand-written connector with real servers.
func TestSinksMayNotFeedEachOtherWithDeadLetters(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := server(t, "file")
	for topic, queue := range map[string]string{"a": "b", "b": "c", "c": "d"} {
		cfg := fileSink(filepath.Join(s.Dir, topic), topic)
		cfg["errors.tolerance"], cfg["errors.deadletterqueue.topic.name"] = "all", queue
		s.Create(t, topic, cfg)
	}

	answer := call(t, s, "PATCH", "/connectors/c/config", `{"errors.deadletterqueue.topic.name":"a"}`)

	if !strings.Contains(answer.body, "through those of a, b") {
		t.Errorf("the answer is %s", answer.body)
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestADeadLetterThatIsTooLargeFailsAtItsRecord(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := server(t, "file")
	s.Create(t, "out", config{
		"connector.class":                    "FileStreamSink",
		"file":                               filepath.Join(s.Dir, "out.txt"),
		"topics":                             "in",
		"value.converter":                    jsonConverter,
		"errors.tolerance":                   "all",
		"errors.deadletterqueue.topic.name":  "dlq",
		"producer.override.max.request.size": "1000",
	})

	produce(t, s, value("in", strings.Repeat("no JSON ", 1000)))

	awaitOnlyTask(t, s, "out", "the task names the record and the limits", func(_ api.StateInfo, task api.TaskState) bool {
		return strings.HasPrefix(task.FailedRecord, "in:0:0@") && strings.Contains(task.Trace, "max.message.bytes of topic dlq")
	})
}
