package topicreader

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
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
		`[{"match":"people","exclude":["email"]},{"match":"orders"}]`,
		`[{"match":"orders"},{"match":"*","exclude":["email"]}]`,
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

	w.expect("email:a id:1")
}
