package topicreader

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/pipeline/spec/topicspec"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

func TestARuleThatFindsNothingPausesTheTableThatItWasMeantFor(t *testing.T) {
	for rules, cause := range map[string]string{
		`[{"match":"db1.shop.orders","mask":{"email":"hash"}},{"match":"*"}]`: "matches no table",
		`[{"match":"ordres","where":"row.id > 1"},{"match":"*"}]`:             "matches no table",
		`[{"match":"*"},{"match":"orders","mask":{"email":"hash"}}]`:          "comes after",
		`[{"match":"orders"},{"match":"orders","exclude":["email"]}]`:         "comes after",
		`[{"match":"*","exclude":["emial"]}]`:                                 "hides emial",
		`[{"match":"*","exclude":["email, phone"]}]`:                          "hides email, phone",
	} {
		t.Run(rules, func(t *testing.T) {
			w := newWorld(t, 1, rules)
			w.put(0, "", `{"id":1,"email":"a"}`)

			w.catchUp()
			w.catchUp(resume)

			w.expectStatus(cause)
			if w.streams[0].Definition != nil {
				t.Error("the table was sent")
			}
		})
	}
}

func TestARuleThatWaitsForItsTableHoldsUpNoOther(t *testing.T) {
	for _, rules := range []string{
		`[{"match":"people","exclude":["phone"]},{"match":"*"}]`,
		`[{"match":"people","exclude":["email"]},{"match":"orders","allow":["email"]}]`,
		`[{"match":"orders","allow":["email"]},{"match":"*","exclude":["email"]}]`,
		`[{"match":"*","exclude":["password"]}]`,
	} {
		t.Run(rules, func(t *testing.T) {
			w := newWorld(t, 1, rules)
			w.put(0, "", `{"id":1,"email":"a"}`)
			w.expect("email:a id:1")
		})
	}
}

func TestAPausedTableGoesOnWhenTheRuleHasFoundItsOwn(t *testing.T) {
	w := newWorld(t, 1, `[{"match":"people","exclude":["email"]},{"match":"*"}]`)
	w.put(0, "", `{"id":1,"email":"a"}`)
	w.catchUp()
	w.expectStatus("matches no table")

	_, err := w.adm.CreateTopic(t.Context(), 1, 1, nil, "shop.people")
	must(t, err)
	must(t, w.writer.ProduceSync(t.Context(), &kgo.Record{Topic: "shop.people", Value: []byte(`{"email":"b"}`)}).FirstErr())
	w.expect()
	w.expectStatus(`the rule for "people" hides a column of this name`)

	w.catchUp(w.approval("email"))
	w.expect("email:a id:1")
}

func TestATopicThatLeavesAMergedTableIsNamedAndKeepsItsRows(t *testing.T) {
	const onlyOrders = `[{"match":"orders*","to":"all","exclude":["pin"]}`
	for cause, edit := range map[string]func(*topicspec.Config){
		"no rule matches it":           func(c *topicspec.Config) { c.Rules = onlyOrders + "]" },
		"its rule now leads it":        func(c *topicspec.Config) { c.Rules = onlyOrders + `,{"match":"returns"}]` },
		"the source no longer selects": func(c *topicspec.Config) { c.Patterns = []string{orders} },
	} {
		t.Run(cause, func(t *testing.T) {
			w := newWorld(t, 1, `[{"match":"*","to":"all","exclude":["pin"]}]`)
			_, err := w.adm.CreateTopic(t.Context(), 1, 1, nil, "shop.returns")
			must(t, err)
			record := &kgo.Record{Topic: "shop.returns", Value: []byte(`{"id":1,"pin":7}`)}
			must(t, w.writer.ProduceSync(t.Context(), record).FirstErr())
			w.put(0, "", `{"id":2,"pin":7}`)
			w.expect("id:1", "id:2")

			edit(&w.own)
			w.restart()
			w.put(0, "", `{"id":3,"pin":7}`)
			w.catchUp()
			w.catchUp(w.approval("pin"), resume) // the topic that has left has another rule now
			w.catchUp(streamformat.Signal{Action: streamformat.ActionLoad, Reason: topicspec.UserReason})

			w.expect("id:1", "id:2", "id:3")
			w.expectStatus("shop.returns is not replicated into shop.all, because " + cause)
			w.expectCondition(codeResyncRefused, true)
		})
	}
}

func TestADeselectedTopicShowsAsDroppedAndGoesOnLater(t *testing.T) {
	w := newWorld(t, 1, "")
	w.put(0, "", `{"id":1}`)
	w.expect("id:1")
	w.expire(1)

	w.own.Rules = `[{"match":"people"}]`
	w.restart()
	w.put(0, "", `{"id":2}`)
	w.expect("id:1")
	w.expectStatus("State:dropped")

	w.own.Rules = ""
	w.restart()
	w.expect("id:1", "id:2")
	w.expectStatus("State:streaming")
}
