package naming

import (
	"strings"
	"testing"

	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

func TestNameIsNotCutWithinACharacter(t *testing.T) {
	name := strings.Repeat("ü", 70)
	for d, kept := range map[sqldb.Dialect]int{sqldb.PostgreSQL: 31, sqldb.MySQL: 64, sqldb.SQLite: 70} {
		if got, want := cutName(d, name, 0), strings.Repeat("ü", kept); got != want {
			t.Errorf("%s: got %q, want %q", d, got, want)
		}
	}
}
