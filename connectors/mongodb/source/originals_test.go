package source

import (
	"testing"

	"go.mongodb.org/mongo-driver/v2/x/bsonx/bsoncore"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

func TestARowTellsOfBytesThatAreNoUTF8(t *testing.T) {
	for text, want := range map[string]tablestream.Loss{"a\xffb": tablestream.LossOfText, "a\ufffdb": "", "ab": ""} {
		document := bsoncore.NewDocumentBuilder().AppendInt32("_id", 1).AppendString("name", text).Build()

		row := new(rowWriter).write(&collection{isReplica: true}, document, document)

		if got, _ := row.Originals.Of(1); got.Loss != want {
			t.Errorf("the document with %q has the loss %q, want %q", text, got.Loss, want)
		}
	}
}

func TestTheOriginalOfADocumentHasItsBytes(t *testing.T) {
	document := bsoncore.NewDocumentBuilder().AppendInt32("_id", 1).AppendString("name", "\"é\xff\n").Build()

	row := new(rowWriter).write(&collection{isReplica: true}, document, document)

	const want = `{"_id":1,"name":"\"é` + "\xff" + `\n"}`
	if got, _ := row.Originals.Of(1); string(got.Data) != want {
		t.Errorf("the original is %q, want %q", got.Data, want)
	}
}

func TestAnEventIsRefusedForBytesThatAreNoUTF8UnlessASettingAcceptsThat(t *testing.T) {
	for _, c := range []struct {
		text, mode string
		isRefused  bool
	}{{"a\xffb", "fail", true}, {"a\xffb", "warn", false}, {"a\ufffdb", "fail", false}} {
		s, err := newSettings(map[string]string{uriKey: "mongodb://db", "topic.prefix": "shop", cdc.UnfitValuesKey: c.mode})
		if err != nil {
			t.Fatal(err)
		}
		users, err := s.newCollection(sourcedb.TableID{Namespace: "shop", Name: "users"}, connectapi.StringSchema)
		if err != nil {
			t.Fatal(err)
		}
		document := bsoncore.NewDocumentBuilder().AppendInt32("_id", 1).AppendString("name", c.text).Build()

		var w rowWriter
		w.write(users, document, document)

		if err := w.check(users); cdc.IsLoss(err) != c.isRefused {
			t.Errorf("%q with %s gives %v", c.text, c.mode, err)
		}
	}
}
