package originals

import (
	"bytes"
	"encoding/json"
	"maps"
	"math/rand/v2"
	"testing"
	"unicode/utf8"
)

func TestTheJSONHasTextsAsStringsAndOtherBytesInBase64(t *testing.T) {
	texts := Texts{"session": []byte("a\x00b"), "born": []byte("1970-05-00"), `a"b`: []byte("\xff"), "doc": []byte(`"\u0000"`)}

	const want = `{"a\"b":{"base64":"/w=="},"born":"1970-05-00","doc":"\"\\u0000\"","session":{"base64":"YQBi"}}`
	if got := texts.AppendJSON(nil); string(got) != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestAnyTextsAreReadBack(t *testing.T) {
	pieces := []string{"a", "\x00", "\xed\xa0\x80", "😀", `"`, `\`, `\ud800`, "\n", "\u2028", "base64"}
	for seed := range uint64(500) {
		random := rand.New(rand.NewPCG(seed, 0))
		texts := Texts{}
		for _, name := range []string{"a", "base64", "名"}[:1+random.IntN(3)] {
			for range random.IntN(5) {
				texts[name] = append(texts[name], pieces[random.IntN(len(pieces))]...)
			}
		}

		object := texts.AppendJSON(nil)
		var respelled bytes.Buffer
		if err := json.Indent(&respelled, object, "", " "); err != nil || !utf8.Valid(object) {
			t.Fatalf("seed %d: %q is no valid JSON: %v", seed, object, err)
		}
		if got, err := Parse(respelled.Bytes()); err != nil || !maps.EqualFunc(got, texts, bytes.Equal) {
			t.Fatalf("seed %d: %s is read as %q (%v), want %q", seed, object, got, err, texts)
		}
	}
}
