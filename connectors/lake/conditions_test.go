package lake

import (
	"fmt"
	"strings"
	"testing"

	"github.com/penstockio/penstock/connectors/lake/internal/rows"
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

	for i := range 11 {
		for offset, value := range []string{`{"a":1}`, `{"a":"text"}`, `{"a":true}`} {
			h.write(rec{topic: fmt.Sprint("t", i), offset: int64(offset), value: value})
		}
	}

	h.wantInStatus(rows.CodeMixedTypes+": the JSON at offset 1 of t0-0", "offset 1 of t10-0 does not fit")
}

func TestTheStatusWarnsIfAnotherConnectorHasWrittenTheRecords(t *testing.T) {
	for _, format := range []string{"parquet", "json"} {
		for name, c := range map[string]struct {
			second          string
			isAtOnce, warns bool
		}{
			"later":             {"b", false, true},
			"at once":           {"b", true, true},
			"itself":            {"a", false, false},
			"itself, two tasks": {"a", true, false},
		} {
			t.Run(format+", "+name, func(t *testing.T) {
				dir := t.TempDir()
				first := newHarness(t, "name", "a", "location", dir, "format.class", format)
				second := newHarness(t, "name", c.second, "location", dir, "format.class", format)

				first.write(strs(0, 3)...)
				if !c.isAtOnce {
					first.commit(true)
				}
				second.write(strs(0, 3)...)
				first.commit(true)
				second.commit(true)

				wantNames(t, dir, "t/partition=0/t+0+0000000000."+format)
				if c.warns {
					second.wantInStatus(codeSharedLocation + ": connector a has written records of topic t")
				} else if second.host.activity != "" {
					t.Errorf("the status says %q", second.host.activity)
				}
			})
		}
	}
}
