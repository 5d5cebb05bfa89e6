package jsonvalue

import (
	"bytes"
	"math/rand/v2"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
)

func TestStructsThatBeginAlikeAreWrittenAsWithoutMemory(t *testing.T) {
	row := connectapi.NewStruct("row").
		Field("a", connectapi.StringSchema).
		Field("b", connectapi.StringSchema).
		Field("c", connectapi.StringSchema).
		MustBuild()
	pair := connectapi.NewStruct("pair").Field("before", row).Field("after", row).MustBuild()
	texts := []string{"", "0123456789", "0123456789", "0123456789", "012345678x", strings.Repeat("x", 900)}
	random, remembering := rand.New(rand.NewPCG(1, 2)), Format{}.Remembering()

	for range 5000 {
		var encoded []byte
		for range 6 {
			encoded = connectapi.AppendString(encoded, texts[random.IntN(len(texts))])
		}
		if random.IntN(20) == 0 {
			encoded = encoded[:random.IntN(len(encoded))]
		}

		got, err := remembering.Append(nil, connectapi.NewValue(pair, encoded))

		want, wantErr := Format{}.Append(nil, connectapi.NewValue(pair, encoded))
		if (err == nil) != (wantErr == nil) || err == nil && !bytes.Equal(got, want) {
			t.Fatalf("got %s, %v\nwant %s, %v", got, err, want, wantErr)
		}
	}
}
