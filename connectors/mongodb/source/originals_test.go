package source

import (
	"testing"

	"go.mongodb.org/mongo-driver/v2/x/bsonx/bsoncore"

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
