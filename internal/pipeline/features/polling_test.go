package features

import (
	"fmt"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
)

func TestKeysMustFitTheWayOfGettingChanges(t *testing.T) {
	for _, c := range []struct{ source, target, rest, want string }{
		{"changes: poll, every: 2h", "", "tables: [{match: a, cursor: id, overlap: 0}], queries: {q: {sql: SELECT 1}}", "<nil>"},
		{"changes: pull", "", "", "must be log or poll"},
		{"every: 1m", "", "", "source.every only applies to polling"},
		{"", "", "queries: {q: {sql: SELECT 1}}", "queries only applies to polling"},
		{"", "", "tables: [{match: a, cursor: id}]", "cursor only applies to polling"},
		{"changes: poll", "consistency: transactional", "", "needs the source's binlog or WAL"},
		{"changes: poll", "old_values: true", "", "old_values needs the source's binlog or WAL"},
		{"changes: poll, compare_every: soon", "", "", "source.compare_every must be a time"},
		{"changes: poll", "", "tables: [{match: a, overlap: 1m}]", "no effect without a cursor"},
		{"changes: poll", "", "tables: [{match: a, cursor: id, overlap: -1}]", "or a whole number"},
		{"changes: poll", "", `queries: {q: {sql: ";"}}`, `needs "sql"`},
	} {
		const file = `{name: shop, source: {url: "mysql://a@b/c", %s}, targets: {t: {url: "sqlite:///d", %s}}, %s}`
		p, err := pipelinefile.Parse(fmt.Appendf(nil, file, c.source, c.target, c.rest))
		if err == nil {
			err = CheckFile(p)
		}
		if !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%+v gives %v", c, err)
		}
	}
}
