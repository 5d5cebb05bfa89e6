package topicreader

import (
	"fmt"
	"strings"
	"testing"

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
