package table_test

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"testing"
	"testing/synctest"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/internal/test/testenv"
)

type rows = map[string]map[string]string

var (
	texts     = envelopeOf(connectapi.OptionalStringSchema, "large")
	partition = connectapi.TopicPartition{Topic: "t"}
)

func expectRows(t *testing.T, m *memory, name string, want rows) {
	t.Helper()
	if got := m.tables[name].rows; !reflect.DeepEqual(got, want) {
		t.Fatalf("table %s has\n%v, want\n%v", name, got, want)
	}
}

// randomChange returns a change of a table, and makes it in a model. The change has no effect if the target rejects it.
func randomChange(t *testing.T, random *rand.Rand, model rows) record {
	id, v := random.Int32N(8), fmt.Sprint(random.IntN(1000))
	key := fmt.Sprint(id)

	switch n := random.IntN(100); {
	case n == 0:
		clear(model)
		return record{value: event(t, texts, "t", id, nil).value}
	case n < 5:
		return event(t, texts, "u", id, map[string]any{"v": "bad"})
	case n < 20:
		delete(model, key)
		return event(t, texts, "d", id, nil)
	case n < 30:
		delete(model, key)
		return record{key: event(t, texts, "d", id, nil).key}
	case n < 55 && model[key] != nil:
		model[key]["v"] = v
		return event(t, texts, "u", id, map[string]any{"v": v, "large": table.DefaultPlaceholder})
	}
	model[key] = map[string]string{"id": key, "v": v, "large": "L" + v}
	return event(t, texts, "c", id, map[string]any{"v": v, "large": "L" + v})
}

func TestTablesEqualTheirModelThroughErrorsAndCrashes(t *testing.T) {
	seed, commits := testenv.Seed(t), 0
	for round := range uint64(testenv.Rounds(60, 2000)) {
		random, faults := rand.New(rand.NewPCG(seed, round)), rand.New(rand.NewPCG(round, seed))
		w, m, models := newWorker(t), newMemory(), map[string]rows{"a": {}, "b": {}}
		m.fault = func(string) error {
			if faults.IntN(10) == 0 {
				return connectapi.Retry(errors.New("away"), 0)
			}
			return nil
		}
		for _, topic := range []string{"a", "b"} {
			w.produce(topic, event(t, texts, "c", 0, map[string]any{}), event(t, texts, "d", 0, nil))
			for range 200 {
				w.produce(topic, randomChange(t, random, models[topic]))
			}
		}

		options := table.TargetOptions{BatchRows: 1 + random.IntN(60), BatchBytes: 1 + random.IntN(20_000), Linger: time.Hour}
		encoder := &encodingMemory{memory: m}
		target := []table.Target{m, encoder}[round%2]
		w.start(target, options)
		for range 20 {
			must(t, w.deliver(random.IntN(25)))
			switch random.IntN(4) {
			case 0:
				w.start(target, options)
			case 1:
				must(t, w.commit(random.IntN(2) == 0))
			}
		}
		w.drain()

		for topic, model := range models {
			expectRows(t, m, topic, model)
			if got := w.committed[connectapi.TopicPartition{Topic: topic}]; got != 202 {
				t.Fatalf("topic %s is committed up to %d", topic, got)
			}
		}
		commits += encoder.commits
	}

	if commits == 0 {
		t.Error("no transaction was committed")
	}
}

func TestEncoderTakesRowsWhileABatchIsWrittenAndOffsetsWaitForThat(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, m, mayGoOn := newWorker(t), newMemory(), make(chan error)
		m.fault = func(string) error { return <-mayGoOn }
		w.start(&encodingMemory{memory: m}, table.TargetOptions{BatchRows: 2, Linger: time.Hour})
		for id := range int32(4) {
			w.produce("t", event(t, texts, "c", id, map[string]any{}))
		}

		must(t, w.deliver(4))
		must(t, w.commit(false))
		before := w.committed[partition]
		close(mayGoOn)
		synctest.Wait()
		must(t, w.commit(false))

		if after := w.committed[partition]; before != 0 || after != 2 {
			t.Errorf("offset %d is committed during the write, and %d after it", before, after)
		}
	})
}

func TestRowsBehindAFailedBatchOfAnEncoderAreAppendedOnceAndInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, m, failures := newWorker(t), newMemory(), 2 // the first attempt, and that through Apply
		m.fault = func(string) error {
			if failures--; failures >= 0 {
				return errors.New("permission denied")
			}
			return nil
		}
		w.start(&encodingMemory{memory: m}, table.TargetOptions{BatchRows: 3, Linger: time.Hour, IsolatesTables: true})
		var want []map[string]string
		for v := range 5 {
			w.produce("t", record{value: jsonOf(fmt.Sprintf(`{"v":%d}`, v))})
			want = append(want, map[string]string{"v": fmt.Sprint(v)})
		}

		for range 4 {
			must(t, w.deliver(100))
			time.Sleep(2 * time.Minute)
			must(t, w.commit(false))
		}
		w.drain()

		if got := m.tables["t"].appended; !reflect.DeepEqual(got, want) || w.committed[partition] != 5 {
			t.Errorf("the rows are %v, and %v is committed", got, w.committed)
		}
	})
}

func TestOnlyTheLastChangeOfAKeyIsWritten(t *testing.T) {
	w, m := newWorker(t), newMemory()
	w.start(m, table.TargetOptions{})
	for i := range 100 {
		w.produce("t", event(t, texts, "u", 1, map[string]any{"v": fmt.Sprint(i)}))
	}

	w.drain()

	expectRows(t, m, "t", rows{"1": {"id": "1", "v": "99", "large": "null"}})
	if m.applied != 1 || w.metrics[connectapi.TargetMetric("rows", "t")] != 1 {
		t.Errorf("%d rows were applied, and the metrics are %v", m.applied, w.metrics)
	}
}

func TestOffsetsDoNotPassChangesThatWait(t *testing.T) {
	w, m := newWorker(t), newMemory()
	w.start(m, table.TargetOptions{BatchRows: 2, Linger: time.Hour})
	for id := range int32(3) {
		w.produce("t", event(t, texts, "c", id, map[string]any{}))
	}

	must(t, w.deliver(3))
	must(t, w.commit(false))

	if got := w.committed[partition]; got != 2 || len(m.tables["t"].rows) != 2 {
		t.Errorf("offset %d is committed with the rows %v", got, m.tables["t"].rows)
	}
}

func TestChangesOfALostPartitionAreNotWritten(t *testing.T) {
	w, m := newWorker(t), newMemory()
	w.start(m, table.TargetOptions{})
	w.produce("t", event(t, texts, "c", 1, map[string]any{}))
	must(t, w.deliver(1))

	must(t, w.task.(connectapi.Assigner).Revoked(t.Context(), []connectapi.TopicPartition{partition}, true))
	must(t, w.commit(true))

	if m.applied != 0 || len(w.committed) != 0 {
		t.Errorf("%d rows were applied, and %v is committed", m.applied, w.committed)
	}
}

func TestRowsWithoutAKeyAreAppendedOnceAroundARejectedOne(t *testing.T) {
	for endsAtFailure, want := range map[bool]int{false: 4, true: 2} {
		w, m := newWorker(t), newMemory()
		w.endsAtFailure = endsAtFailure
		w.start(m, table.TargetOptions{})
		for _, v := range []string{`"a"`, `"b","w":1`, `"bad","w":2`, `"c","w":3`, `"d"`} {
			w.produce("t", record{value: jsonOf(`{"v":` + v + `}`)})
		}

		w.drain()

		_, hasFailed := w.failed[connectapi.Origin{Topic: "t", Offset: 2}]
		if got := m.tables["t"].appended; len(got) != want || !hasFailed || len(w.failed) != 1 {
			t.Errorf("if a failure ends the task is %v, the rows are %v and the failures %v", endsAtFailure, got, w.failed)
		}
	}
}

func TestFieldWithoutAColumnIsLeftOutWithAWarning(t *testing.T) {
	w, m := newWorker(t), newMemory()
	w.start(m, table.TargetOptions{IgnoresNewFields: true})
	w.produce("t", event(t, texts, "c", 1, map[string]any{"v": "a"}))
	w.produce("t", event(t, envelopeOf(connectapi.OptionalStringSchema, "new"), "c", 2, map[string]any{"v": "b", "new": "x"}))

	w.drain()

	if row := m.tables["t"].rows["2"]; row["v"] != "b" || row["new"] != "" {
		t.Errorf("the row is %v", row)
	}
	if c := w.condition(table.CodeFieldIgnored); c.Subject.Table != "t" {
		t.Errorf("the condition is %+v", c)
	}
}

func TestTableThatIsGoneIsReported(t *testing.T) {
	w, m := newWorker(t), newMemory()
	w.start(m, table.TargetOptions{})
	w.produce("t", event(t, texts, "c", 1, map[string]any{}))
	w.drain()

	delete(m.tables, "t")
	w.produce("t", event(t, envelopeOf(connectapi.OptionalStringSchema), "c", 2, map[string]any{}))
	w.drain()

	if c := w.condition(table.CodeTargetLost); c.Severity != connectapi.SeverityDataLoss {
		t.Errorf("the condition is %+v", c)
	}
}

func TestTableGetsNewColumnsAndWiderTypes(t *testing.T) {
	w, m := newWorker(t), newMemory()
	w.start(m, table.TargetOptions{})
	narrow := envelopeOf(connectapi.Int32Schema)

	w.produce("t",
		event(t, narrow, "c", 1, map[string]any{"v": int32(1)}),
		event(t, envelopeOf(connectapi.Int64Schema, "note"), "c", 2, map[string]any{"v": int64(1 << 40), "note": "x"}),
		event(t, narrow, "c", 3, map[string]any{"v": int32(3)}))
	w.drain()

	natives := map[string]string{}
	for _, c := range m.tables["t"].Columns {
		natives[c.Name] = c.Native
	}
	if want := map[string]string{"id": "int32", "v": "int64", "note": "string"}; !maps.Equal(natives, want) {
		t.Errorf("the columns are %v, want %v", natives, want)
	}
	if got := m.tables["t"].rows; len(got) != 3 || got["2"]["v"] != "1099511627776" {
		t.Errorf("the rows are %v", got)
	}
}

func TestFieldGoesIntoAColumnThatDiffersOnlyInCase(t *testing.T) {
	for _, c := range []struct {
		fields, columns []string
		want            int
	}{
		{[]string{"City"}, []string{"id", "city"}, 1},
		{[]string{"City"}, []string{"city", "City"}, 1},
		{[]string{"City", "city"}, []string{"city"}, -1},
		{[]string{"City"}, []string{"city", "CITY"}, -1},
	} {
		if got := table.MatchColumn("City", c.fields, c.columns); got != c.want {
			t.Errorf("of the fields %v, City goes into column %d of %v, want %d", c.fields, got, c.columns, c.want)
		}
	}
}

func TestTypeThatNoColumnHoldsFailsTheTask(t *testing.T) {
	w := newWorker(t)
	w.start(newMemory(), table.TargetOptions{})
	w.produce("t",
		event(t, texts, "c", 1, map[string]any{}),
		event(t, envelopeOf(connectapi.BooleanSchema), "c", 2, map[string]any{"v": true}))

	err := w.deliver(2)

	if e, isOfTable := errors.AsType[*table.Error](err); !isOfTable || e.Table != "t" {
		t.Errorf("the error is %v", err)
	}
}

func TestFailingTableStopsNoOtherAndRecovers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, m := newWorker(t), newMemory()
		isBroken := true
		m.fault = func(name string) error {
			if name == "t" && isBroken {
				return errors.New("permission denied")
			}
			return nil
		}
		w.start(m, table.TargetOptions{IsolatesTables: true})
		run := func(id int32) {
			w.produce("t", event(t, texts, "c", id, map[string]any{}))
			w.produce("other", event(t, texts, "c", id, map[string]any{}))
			must(t, w.deliver(100))
			time.Sleep(2 * time.Minute)
			must(t, w.commit(false))
		}

		for id := range int32(4) {
			run(id)
		}
		c := w.condition(table.CodeTableSuspended)
		if len(m.tables["other"].rows) != 4 || w.committed[partition] != 0 || c.Subject.Table != "t" {
			t.Fatalf("the other table has %v, %v is committed, and the condition is %+v", m.tables["other"].rows, w.committed, c)
		}

		isBroken = false
		for id := range int32(3) {
			run(4 + id)
		}
		c = w.condition(table.CodeTableSuspended)
		if len(m.tables["t"].rows) != 7 || w.committed[partition] != 7 || c.Code != "" {
			t.Errorf("the table has %v, %v is committed, and the condition is %+v", m.tables["t"].rows, w.committed, c)
		}
	})
}

func TestRejectedRowSuspendsItsTableWithoutRepeatingOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, m := newWorker(t), newMemory()
		w.endsAtFailure = true
		w.start(m, table.TargetOptions{IsolatesTables: true})
		w.produce("t", record{value: jsonOf(`{"v":"a"}`)}, record{value: jsonOf(`{"v":"bad"}`)}, record{value: jsonOf(`{"v":"c"}`)})

		for range 6 {
			must(t, w.deliver(100))
			time.Sleep(2 * time.Minute)
			must(t, w.commit(false))
		}

		if got := m.tables["t"].appended; len(got) != 1 || w.committed[partition] != 1 || len(w.failed) != 0 {
			t.Errorf("the rows are %v, %v is committed, and %v have failed", got, w.committed, w.failed)
		}
	})
}
