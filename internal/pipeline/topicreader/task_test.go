package topicreader

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/internal/pipeline/spec/eventspec"
	"github.com/penstockio/penstock/internal/pipeline/spec/topicspec"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/internal/test/golden"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/runtime/kafka"
)

var (
	resume = streamformat.Signal{Action: streamformat.ActionResume}
	resync = streamformat.Signal{Action: streamformat.ActionLoad, Reason: topicspec.UserReason}
)

// crash lets the task make several records, of which only some reach the stream. One more arrives when the next task
// has begun.
func (w *world) crash(random *rand.Rand) {
	ctx := w.t.Context()
	must(w.t, w.refresh(ctx))
	must(w.t, w.store.flush(ctx))
	must(w.t, w.store.await(ctx))

	s := w.streams[0]
	must(w.t, s.advance(ctx))
	must(w.t, w.consumer.poll(ctx))
	for in := s.inputs[0]; s.takesMessages() && random.IntN(12) > 0; s.cut() {
		if p, _ := in.next(ctx, w.refreshAt); p != nil {
			s.take(ctx, in, p)
		}
	}

	b := w.store.takeBatch()
	sent := random.IntN(len(b.records[s]) + 1)
	late := b.records[s][sent:]
	b.records[s] = b.records[s][:sent]
	must(w.t, w.store.write(ctx, b))

	if w.restart(); len(late) > 0 && random.IntN(2) == 0 {
		must(w.t, w.writer.ProduceSync(ctx, late[0]).FirstErr())
		w.catchUp()
	}
}

func TestNoMessageIsAppendedTwiceOrLostInCrashes(t *testing.T) {
	w, random := newWorld(t, 3, ""), rand.New(rand.NewPCG(testenv.Seed(t), 0))

	var want []string
	for range testenv.Rounds(15, 200) {
		for range 1 + random.IntN(8) {
			w.put(random.Int32N(3), "", fmt.Sprintf(`{"n":%d}`, len(want)))
			want = append(want, fmt.Sprint("n:", len(want)))
		}
		w.crash(random)
	}

	w.expect(want...)
}

func TestRandomEventsEndInTheRightRows(t *testing.T) {
	w, random := newWorld(t, 3, ""), rand.New(rand.NewPCG(testenv.Seed(t), 0))
	rows, texts := map[int]string{}, map[int]string{}
	var log []func()
	write := func(id, pos int, op, text string) {
		after := fmt.Sprintf(`{"id":%d,"n":%d,"text":%q}`, id, pos, text)
		rows[id] = fmt.Sprintf("id:%d n:%d text:%s", id, pos, texts[id])
		log = append(log, func() { w.put(int32(id%3), fmt.Sprintf(`{"id":%d}`, id), event(pos, op, "null", after)) })
	}
	remove := func(id, pos int) {
		key := fmt.Sprintf(`{"id":%d}`, id)
		delete(rows, id)
		log = append(log, func() { w.put(int32(id%3), key, event(pos, "d", key, "null"), "") })
	}

	for pos := 1; pos <= testenv.Rounds(150, 1500); pos++ {
		sent := len(log)
		switch id, other, n := random.IntN(8), random.IntN(8), random.IntN(20); {
		case rows[id] == "":
			texts[id] = fmt.Sprint("t", pos)
			write(id, pos, "c", texts[id])
		case n < 8 && rows[other] == "":
			texts[other] = texts[id]
			remove(id, pos)
			write(other, pos, "c", table.DefaultPlaceholder)
		case n < 14:
			write(id, pos, "u", table.DefaultPlaceholder)
		case n < 19:
			remove(id, pos)
		default:
			clear(rows)
			log = append(log, func() { w.put(random.Int32N(3), "", event(pos, "t", "null", "null")) })
		}

		if random.IntN(10) == 0 { // Debezium starts again
			sent = max(sent-random.IntN(10), 0)
		}
		for _, send := range log[sent:] {
			send()
		}
		if pos%25 == 0 {
			w.expect(slices.Collect(maps.Values(rows))...)
		} else if random.IntN(15) == 0 {
			w.crash(random)
		}
	}

	w.catchUp(resync)
	w.expect(slices.Collect(maps.Values(rows))...)
}

func TestRepeatedEventsAreSkippedButNotThoseAfterAFailover(t *testing.T) {
	w := newWorld(t, 1, "")
	first, second := event(10, "c", "null", `{"n":1}`), event(11, "c", "null", `{"n":1}`)

	w.put(0, "", first, second, second, first, second, event(12, "u", `{"n":1}`, `{"n":2}`))
	w.put(0, "", strings.Replace(event(1, "c", "null", `{"n":3}`), `"ts_ms":1000`, `"ts_ms":9000`, 1))

	w.expect("n:1", "n:2", "n:3")
}

func TestAnEventWithoutAKeyIsKnownInAnyPartition(t *testing.T) {
	w := newWorld(t, 2, "")
	first, lost, last := event(1, "c", "null", `{"n":1}`), event(2, "c", "null", `{"n":2}`), event(3, "c", "null", `{"n":1}`)
	w.put(0, "", first, last)
	w.catchUp()
	w.restart()

	w.put(1, "", first, last)
	w.put(0, "", lost)

	w.expect("n:1", "n:1", "n:2")
	w.catchUp(resync)
	w.expect("n:1", "n:1", "n:2")
}

func TestALateTruncationKeepsTheRowsAfterIt(t *testing.T) {
	w := newWorld(t, 3, "")
	w.put(1, `{"id":1}`, event(1, "c", "null", `{"id":1}`))
	w.put(1, `{"id":4}`, event(4, "c", "null", `{"id":4}`))
	w.expect("id:1", "id:4")

	w.put(0, "", event(3, "t", "null", "null"))
	w.expect("id:4")
	w.put(2, `{"id":2}`, event(2, "c", "null", `{"id":2}`))

	w.expect("id:4")
}

func TestALoadForOneTargetLeavesTheOthersAlone(t *testing.T) {
	w := newWorld(t, 1, `[{"match":"*","key":["id"]}]`)
	w.put(0, "1", `{"id":1,"n":1}`, `{"id":1,"n":2}`)
	w.put(0, "2", `{"id":2}`, "")
	w.expect("id:1 n:2")

	w.catchUp(streamformat.Signal{Action: streamformat.ActionLoad, Targets: []string{"b"}})

	if a, b := w.replicaOf("a"), w.replicaOf("b"); a.changes != 4 || len(b.rows) != 1 || w.streams[0].loaded != 2 {
		t.Errorf("the targets have %v and %v", a, b)
	}
}

func TestAnotherTypeRebuildsOnlyATableWhoseTopicHasEverything(t *testing.T) {
	w := newWorld(t, 1, "")
	w.put(0, "", `{"a":1,"b":1}`)
	w.expect("a:1 b:1")
	w.put(0, "", `{"a":1.5}`)
	w.expect("a:1 b:1", "a:1.5")

	w.expire(1)
	w.put(0, "", `{"b":2.5}`)
	w.catchUp(resync)

	w.expect("a:1 b:1", "a:1.5", "b_float64:2.5")
	w.expectStatus("is not resynced")
	w.expectStatus("are in the column b_float64")
}

func TestAnEditedRulePausesATableThatCannotBeRebuilt(t *testing.T) {
	w := newWorld(t, 1, "")
	w.put(0, "", `{"n":1}`, `{"n":2}`, `{"n":3}`)
	w.catchUp()
	w.own.Rules = `[{"match":"*","where":"row.n > 1"}]`
	w.restart()
	w.expect("n:2", "n:3")

	w.expire(3)
	w.put(0, "", `{"n":4}`, `{"n":5}`)
	w.own.Rules = `[{"match":"*","where":"row.n > 4"}]`
	w.restart()
	w.expect("n:2", "n:3")
	w.expectStatus("Resume it")

	w.catchUp(resume)
	w.expect("n:2", "n:3", "n:5")
}

func TestLostMessagesAreAGapThatOutlastsACrash(t *testing.T) {
	w := newWorld(t, 1, "")
	w.put(0, "", `{"n":0}`)
	w.catchUp()
	w.restart()
	w.put(0, "", `{"n":1}`, `{"n":2}`, `{"n":3}`)
	w.expire(3)

	w.expect("n:0", "n:3")
	w.restart()
	w.expectStatus("offsets 1 to 2 in partition 0")

	_, err := w.adm.DeleteTopic(t.Context(), orders)
	must(t, err)
	w.expect("n:0", "n:3")
	_, err = w.adm.CreateTopic(t.Context(), 1, 1, nil, orders)
	must(t, err)
	w.writer.PurgeTopicsFromClient(orders)
	w.put(0, "", `{"n":4}`)

	w.catchUp(resync)
	w.expect("n:0", "n:3", "n:4")
	w.expectStatus("deleted and created again")
}

func TestAnUnreadableMessagePausesItsTableOrBecomesADeadLetter(t *testing.T) {
	for rules, want := range map[string]string{
		"":                                  "secret",
		`[{"match":"*","exclude":["pin"]}]`: `{"topic":"shop.orders","partition":0,"offset":1}`,
	} {
		t.Run(want[:6], func(t *testing.T) {
			w := newWorld(t, 1, rules)
			w.put(0, "key", `{"n":1}`, "secret", `{"a":1,"b":1,"c":1,"d":1,"e":1}`, `{"n":2}`)
			w.expect("n:1")
			w.expectStatus("offset 1 in partition 0")

			w.cfg.Spec.DeadLetterTopic = "dead"
			w.restart()
			w.catchUp()
			w.catchUp(resync)

			w.expect("n:1", "n:2")
			w.expectStatus("Count:2")
			letters := w.read("dead")
			if len(letters) != 2 || string(letters[0].Value) != want || rules != "" &&
				(letters[0].Key != nil || len(letters[0].Headers) != 3) {
				t.Errorf("got %d dead letters, first %+v", len(letters), letters[0])
			}
		})
	}
}

func TestAListOfColumnsHoldsForKeysAndDeadLetters(t *testing.T) {
	for _, columns := range []string{`"n"`, `"n","_key"`} {
		t.Run(columns, func(t *testing.T) {
			w := newWorld(t, 1, `[{"match":"*","columns":[`+columns+`]}]`)
			w.cfg.Spec.DeadLetterTopic = "dead"
			w.restart()

			w.put(0, `{"pin":"secret"}`, `{"n":1,"pin":"secret"}`, `{"pin":"secret`)
			w.catchUp()

			if rows := w.replicaOf("a").rows; len(rows) != 1 || strings.Contains(fmt.Sprint(rows), "secret") {
				t.Errorf("the rows are %v", rows)
			}
			letters := w.read("dead")
			if len(letters) != 1 {
				t.Fatalf("got %d dead letters", len(letters))
			}
			if text := fmt.Sprintf("%s %s %s", letters[0].Key, letters[0].Value, letters[0].Headers); strings.Contains(text, "secret") {
				t.Errorf("the dead letter is %s", text)
			}
		})
	}
}

func TestAHiddenColumnThatMayBeRenamedPausesItsTable(t *testing.T) {
	w := newWorld(t, 1, `[{"match":"*","exclude":["email"]}]`)
	w.put(0, `{"id":1}`, event(1, "c", "null", `{"id":1,"email":"a"}`), event(2, "u", "null", `{"id":1,"mail":"a"}`))

	w.expect("id:1")
	w.restart()
	w.expect("id:1")
	w.expectStatus("lacks the column email")

	w.catchUp(resume)
	w.expect("id:1")
	w.expectStatus("column mail of table shop.orders waits")

	w.catchUp(w.approval("mail"))
	w.expect("id:1 mail:a")
}

func TestANewFieldThatMayBeAHiddenOrListedColumnPausesItsTable(t *testing.T) {
	const email, mail = `{"field":"email","type":"string"}`, `{"field":"mail","type":"string"}`
	for _, c := range []struct{ rule, fields, row, want string }{
		{`"columns":["id","email"]`, mail, `{"id":1,"mail":"b"}`, "lacks the listed column email"},
		{`"exclude":["email"]`, mail + "," + email, `{"id":1,"mail":"a","email":"b"}`, "column mail of table shop.orders waits"},
	} {
		t.Run(c.want, func(t *testing.T) {
			w := newWorld(t, 1, `[{"match":"*",`+c.rule+`}]`)

			w.put(0, `{"id":1}`, withSchema(email, eventOf("mysql", "c", "null", `{"id":1,"email":"a"}`)))
			w.catchUp()
			w.put(0, `{"id":1}`, withSchema(c.fields, eventOf("mysql", "u", "null", c.row)))
			w.catchUp()

			w.expectStatus(c.want)
		})
	}
}

func TestAFilterGetsUnchangedToastValues(t *testing.T) {
	w := newWorld(t, 1, `[{"match":"*","where":"row.n > 1"}]`)

	w.put(0, `{"id":1}`, event(1, "c", "null", `{"id":1,"n":1,"text":"long"}`),
		event(2, "u", "null", `{"id":1,"n":2,"text":"`+table.DefaultPlaceholder+`"}`))

	w.expect("id:1 n:2 text:long")
}

func TestNewPartitionsAreReadWithoutTheirAbortedTransactions(t *testing.T) {
	w, ctx := newWorld(t, 1, ""), t.Context()
	w.put(0, "", `{"n":1}`)
	w.catchUp()

	_, err := w.adm.CreatePartitions(ctx, 1, orders)
	must(t, err)
	client, err := w.Clients.Internal("app", kgo.TransactionalID("app"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	must(t, err)
	defer client.Close()
	begin := func(value string) {
		must(t, client.BeginTransaction())
		must(t, client.ProduceSync(ctx, &kgo.Record{Topic: orders, Partition: 1, Value: []byte(value)}).FirstErr())
	}
	begin(`{"n":2}`)
	must(t, kafka.CommitTransaction(ctx, client, orders))
	begin(`{"n":3}`)
	must(t, client.EndTransaction(ctx, kgo.TryAbort))

	w.expect("n:1", "n:2")
}

func TestAPatternLeavesOutInternalTopicsAndTheOwnOutput(t *testing.T) {
	w := newWorld(t, 1, "")
	w.cfg.Spec.Outputs = []eventspec.Spec{{Topic: "out.{table}"}}
	w.cfg.MayRead = func(topic string) bool { return topic != "private" }
	w.restart()
	w.put(0, "", `{"n":1}`)
	w.catchUp()

	for _, topic := range []string{
		"_schemas", "out.orders", "private", "q.zzzzzzzzzz.replica-state", "q.zzzzzzzzzz.source.a", "q.zzzzzzzzzz-signal",
		"m.zzzzzzzzzz.eu.table.shop.a", "m.zzzzzzzzzz.eu.replica-state", "m.zzzzzzzzzz.eu.schema-history",
		"m.zzzzzzzzzz.eu-signal", "shop.production.source.new",
	} {
		must(t, w.EnsureTopic(t.Context(), topic, nil))
		must(t, w.writer.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: []byte(`{"n":1}`)}).FirstErr())
	}
	w.catchUp()

	if got := slices.Sorted(maps.Keys(w.inputs)); !slices.Equal(got, []string{orders, "shop.production.source.new"}) {
		t.Errorf("it reads %q", got)
	}
	w.expectStatus("lacks the ACL read")
}

func TestEachVersionOfTheStateIsRead(t *testing.T) {
	for _, name := range []string{"state-v1.json", "state-v2.json"} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, 1, "")
			stored, err := os.ReadFile("testdata/" + name)
			must(t, err)

			must(t, w.restoreStream(stored))

			var old struct{ Era uint64 }
			must(t, json.Unmarshal(stored, &old))
			w.streams[0].Era = old.Era
			again, err := json.Marshal(&w.streams[0].streamState)
			must(t, err)
			golden.Compare(t, "state-v2.json", again)
		})
	}
}

// approval returns the signal that approves some columns of the first stream.
func (w *world) approval(columns ...string) streamformat.Signal {
	return streamformat.Signal{Action: streamformat.ActionApprove, Topics: []string{w.streams[0].topic}, Columns: columns}
}
