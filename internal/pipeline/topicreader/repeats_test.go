package topicreader

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

func TestANewEventWithALowerPositionIsNoRepeat(t *testing.T) {
	// Each event has the value of its row, and then its position. All are from the same millisecond.
	for name, events := range map[string][]string{
		"SQL Server updates several keys": {
			`1 "commit_lsn":"27:700:9","change_lsn":"27:700:1"`,
			`2 "commit_lsn":"27:758:9","change_lsn":"27:758:5"`,
			`3 "commit_lsn":"27:758:9","change_lsn":"27:758:2"`,
			`1 "commit_lsn":"27:700:9","change_lsn":"27:700:1"`,
			`2 "commit_lsn":"27:758:9","change_lsn":"27:758:5"`,
			`3 "commit_lsn":"27:758:9","change_lsn":"27:758:2"`,
		},
		"another MySQL replica": {
			`1 "file":"a.000009","pos":100,"row":0,"gtid":"3e11-9e33:9"`,
			`2 "file":"a.000009","pos":200,"row":0,"gtid":"3e11-9e33:10"`,
			`1 "file":"b.000002","pos":500,"row":0,"gtid":"3e11-9e33:9"`,
			`2 "file":"b.000002","pos":600,"row":0,"gtid":"3e11-9e33:10"`,
			`3 "file":"b.000002","pos":700,"row":0,"gtid":"3e11-9e33:11"`,
		},
		"another MariaDB replica within a transaction": {
			`1 "file":"a.000009","pos":100,"row":0,"gtid":"0-1-9"`,
			`2 "file":"b.000002","pos":600,"row":0,"gtid":"0-1-9"`,
			`3 "file":"b.000002","pos":700,"row":0,"gtid":"0-1-10"`,
		},
		"PostgreSQL with an older last commit": {
			`1 "sequence":"[\"50\",\"61\"]","txId":7`,
			`2 "sequence":"[\"50\",\"62\"]","txId":7`,
			`1 "sequence":"[null,\"61\"]","txId":7`,
			`2 "sequence":"[null,\"62\"]","txId":7`,
			`3 "sequence":"[null,\"63\"]","txId":7`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, 1, "")

			for _, e := range events {
				n, position, _ := strings.Cut(e, " ")
				w.put(0, "", fmt.Sprintf(`{"op":"c","after":{"n":%s},"source":{"ts_ms":1000,%s}}`, n, position))
			}

			w.expect("n:1", "n:2", "n:3")
		})
	}
}

func TestARepeatIsAppliedIfCompactionHasRemovedItsOriginal(t *testing.T) {
	w, ctx := newWorld(t, 1, ""), t.Context()
	_, err := w.adm.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: "cleanup.policy", Value: new("compact")}}, orders)
	must(t, err)

	// An aborted message leaves the same hole in the offsets as the original of event 1 would.
	client, err := w.Clients.Internal("app", kgo.TransactionalID("app"))
	must(t, err)
	defer client.Close()
	must(t, client.BeginTransaction())
	must(t, client.ProduceSync(ctx, &kgo.Record{Topic: orders, Key: []byte("1")}).FirstErr())
	must(t, client.EndTransaction(ctx, kgo.TryAbort))

	for _, id := range []int{2, 3, 1, 2, 3} {
		row := fmt.Sprintf(`{"id":%d}`, id)
		w.put(0, row, event(id, "c", "null", row))
	}

	w.expect("id:1", "id:2", "id:3")
	w.catchUp(resync)
	w.expect("id:1", "id:2", "id:3")
}

func TestEventsAtOnePositionAreSkippedOnlyIfTheyHaveComeBefore(t *testing.T) {
	const lsn, binlog = `"sequence":"[\"50\",\"61\"]","txId":7`, `"file":"a.000001","pos":9,"row":N`
	for name, c := range map[string]struct {
		position, key string // N stands for the row's value
		first, later  string // the values before and after a stall
		want          string
		isUncertain   bool
		isScattered   bool
	}{
		"an equal row":             {position: lsn, first: "01234", later: "06789", want: "0012346789", isUncertain: true},
		"an equal row, scattered":  {position: lsn, first: "01", later: "06", want: "0016", isUncertain: true, isScattered: true},
		"only equal rows":          {position: lsn, first: "00", later: "00", want: "0000", isUncertain: true},
		"a whole repeat":           {position: lsn, first: "012", later: "01203", want: "00123"},
		"a repeat, scattered":      {position: lsn, first: "012", later: "0123", want: "0123", isScattered: true},
		"a single row":             {position: lsn, first: "0", later: "0", want: "0"},
		"from the middle":          {position: lsn, first: "0123", later: "234", want: "01234"},
		"from the middle, by key":  {position: lsn, key: `{"n":N}`, first: "0123", later: "34", want: "01234"},
		"from the middle, by row":  {position: binlog, first: "0123", later: "34", want: "01234"},
		"new rows within a repeat": {position: binlog, first: "012", later: "05", want: "0125", isUncertain: true},
	} {
		t.Run(name, func(t *testing.T) {
			partitions := int32(1)
			if c.isScattered {
				partitions = 2
			}
			w := newWorld(t, partitions, "")
			w.sent = time.Now()

			for _, values := range []string{c.first, c.later} {
				for _, n := range values {
					fill := strings.NewReplacer("N", string(n)).Replace
					w.put(0, fill(c.key), fill(`{"op":"c","after":{"n":N},"source":{"ts_ms":1000,`+c.position+`}}`))
				}
				w.restart()
				w.catchUp()
				w.sent = w.sent.Add(1500 * time.Millisecond)
			}

			if c.isUncertain {
				w.expectStatus("may be new or repeated")
				w.expectCondition("repeat-uncertain", false)
				w.catchUp(resume)
			}

			var want []string
			for _, n := range c.want {
				want = append(want, "n:"+string(n))
			}
			w.expect(want...)
			w.expectCondition("repeat-uncertain", c.isUncertain)
			if got := w.replicaOf("a").changes; got != len(want) {
				t.Errorf("a history would have %d rows, want %d", got, len(want))
			}
		})
	}
}

func TestNegativePositionsOfMariaDBLoseNoEvent(t *testing.T) {
	for key, want := range map[string][]string{`{"n":N}`: {"n:1", "n:2", "n:3"}, "": {"n:1", "n:2", "n:3", "n:2", "n:3"}} {
		t.Run(key, func(t *testing.T) {
			w := newWorld(t, 1, "")

			for _, n := range []int{1, 2, 3, 2, 3} {
				w.put(0, strings.ReplaceAll(key, "N", fmt.Sprint(n)), fmt.Sprintf(`{"op":"c","after":{"n":%d},"source":{"ts_ms":1000,`+
					`"file":"a.000001","pos":%d,"row":0,"gtid":"0-1-%d"}}`, n, -40-10*n, 9+n/3))
			}

			if key == "" {
				w.expect(want[:3]...)
				w.expectStatus("binlog_legacy_event_pos")
				w.catchUp(resume)
			}

			w.expect(want...)
			w.expectCondition("repeat-uncertain", key == "")
			if got := w.replicaOf("a").changes; got != len(want) {
				t.Errorf("a history would have %d rows, want %d", got, len(want))
			}
		})
	}
}
