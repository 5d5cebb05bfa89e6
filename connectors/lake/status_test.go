package lake

import (
	"fmt"
	"strings"
	"testing"
)

func (h *harness) wantInStatus(texts ...string) {
	h.t.Helper()
	for _, text := range texts {
		if !strings.Contains(h.host.activity, text) {
			h.t.Errorf("the status says %q, want %q in it", h.host.activity, text)
		}
	}
}

func TestTheWarningOfAChangedTypeNamesEachTopic(t *testing.T) {
	h := newHarness(t, "location", t.TempDir(), "format.class", "CsvFormat")

	for i := range maxNamedTopics + 1 {
		for offset, value := range []string{`{"a":1}`, `{"a":"text"}`, `{"a":true}`} {
			h.write(rec{topic: fmt.Sprint("t", i), offset: int64(offset), value: value})
		}
	}

	h.wantInStatus("offset 1 of t0-0 and at offset 1 of t1-0", "t9-0 and in further topics does not fit")
}
