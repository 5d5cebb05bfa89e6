package convert

import (
	"bytes"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestTraceHeadersKeepTheirBytes(t *testing.T) {
	configured, err := NewHeader("org.apache.kafka.connect.json.JsonConverter", Options{}, map[string]string{})
	if err != nil {
		t.Fatal(err)
	}

	for _, name := range []string{"traceparent", "tracestate", "baggage"} {
		for _, data := range [][]byte{nil, []byte("a=1"), []byte(`"quoted"`), []byte("007"), {0xff, 0}} {
			c, record := ForHeader(name, configured), &kgo.Record{}

			got, err := c.Encode(t.Context(), record, c.Decode(t.Context(), record, data))

			if err != nil || !bytes.Equal(got, data) {
				t.Errorf("%s: %q became %q, %v", name, data, got, err)
			}
		}
	}
}
