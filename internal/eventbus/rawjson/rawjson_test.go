package rawjson

import (
	"encoding/json"
	"math/rand/v2"
	"testing"
)

func TestStringsEndWhereJSONEndsThem(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 2000 {
		value := make([]byte, random.IntN(8))
		for i := range value {
			value[i] = `"\\a`[random.IntN(4)]
		}
		quoted, _ := json.Marshal(string(value))

		if end := stringEnd([]byte(`\`+string(quoted)+`,"b"`), 1); end != 1+len(quoted) {
			t.Fatalf("%s ends after %d bytes", quoted, end-1)
		}
		if open := quoted[:len(quoted)-1]; stringEnd(open, 0) != len(open) {
			t.Fatalf("%s ends before the text", open)
		}
	}
}
