package source

import (
	"testing"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/x/bsonx/bsoncore"
)

func parse(t *testing.T, text string) bsoncore.Document {
	t.Helper()
	var document bson.Raw
	if err := bson.UnmarshalExtJSON([]byte(text), false, &document); err != nil {
		t.Fatal(err)
	}
	return bsoncore.Document(document)
}

func TestDifferentIDsHaveDifferentTexts(t *testing.T) {
	for id, want := range map[string]string{
		`{"$oid": "5f0000000000000000000001"}`: `5f0000000000000000000001`,
		`"5f0000000000000000000001"`:           `"5f0000000000000000000001"`,
		`7`:                                    `7`,
		`"7"`:                                  `"7"`,
		`"\"7\""`:                              `"\"7\""`,
		`"ann"`:                                `ann`,
		`""`:                                   ``,
		`null`:                                 `null`,
		`{"a": [1, true]}`:                     `{"a":[1,true]}`,
	} {
		key := parse(t, `{"_id": `+id+`}`)
		got := string(appendRowID(nil, key.Lookup("_id")))
		back, err := bson.Marshal(bson.M{"_id": parseRowID(got)})

		if got != want || string(back) != string(key) {
			t.Errorf("%s has the text %s, which stands for %s (%v); want %s", id, got, bson.Raw(back), err, want)
		}
	}
}

func TestExcludedFieldsAreLeftOutOfDocumentsAndUpdates(t *testing.T) {
	excluded := paths{{"pin"}, {"cards", "number"}}
	document := parse(t, `{"pin": 1, "cards": [{"number": 1, "kind": 2}], "other": {"pin": 3}}`)
	update := parse(t, `{"pin.a": 1, "cards.0.number": 1, "cards.1": {"number": 1, "kind": 2}, "cards.2.kind": 3}`)

	if got, want := string(rowStyle.appendDocument(nil, document, excluded)), `{"cards":[{"kind":2}],"other":{"pin":3}}`; got != want {
		t.Errorf("the document is %s, want %s", got, want)
	}
	if got, want := string(updateStyle.appendDocument(nil, update, excluded)), `{"cards.1": {"kind": 2}, "cards.2.kind": 3}`; got != want {
		t.Errorf("the update is %s, want %s", got, want)
	}
}

func TestEqualNumbersAreTheSameID(t *testing.T) {
	for id, want := range map[string]string{`3.0`: "3", `{"$numberLong": "3"}`: "3", `-0.0`: "0", `3.5`: "3.5"} {
		if got := string(appendRowID(nil, parse(t, `{"_id": `+id+`}`).Lookup("_id"))); got != want {
			t.Errorf("%s has the text %s, want %s", id, got, want)
		}
	}
}
