package topicreader

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

//tier:race Its goroutines share state.

func TestRulesSeparateOrMergeTheTablesOfTwoDatabases(t *testing.T) {
	w := newWorld(t, 1, "")
	for _, db := range []string{"a", "b"} {
		must(t, w.EnsureTopic(t.Context(), db, nil))
		value := fmt.Appendf(nil, `{"op":"c","after":{"id":1,"of":%q},"source":{"db":%[1]q,"schema":"dbo","table":"orders"}}`, db)
		must(t, w.writer.ProduceSync(t.Context(), &kgo.Record{Topic: db, Key: []byte(firstKey), Value: value}).FirstErr())
	}
	w.expect("id:1 of:a")
	w.expectStatus(`{match: "b.dbo.orders", to: "b.orders"}`)

	w.own.Rules = `[{"match":"*.dbo.orders","to":"tenants.orders"},{"match":"*"}]`
	w.restart()
	w.expect("id:1 of:a")
	w.expectStatus("tenants.orders State:streaming")
	w.expectStatus("keeps the name dbo.orders")

	w.own.Rules = `[{"match":"*.dbo.orders","to":"dbo.orders"}]`
	for range 2 {
		w.restart()
		w.expect("id:1 of:a", "id:1 of:b")
	}
}
