package schema

import (
	"os"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/internal/relational"
)

func TestRecordWithAncestriesKeepsItsFormat(t *testing.T) {
	want := Ancestry{
		ID: TableID{"shop", "archive"},
		Lineage: relational.Lineage{
			Tables:  []sourcedb.TableID{{Namespace: "shop", Name: "customer"}},
			Columns: map[string][]string{"pan": {"card"}},
		},
		Dropped:     []string{"phone"},
		Predecessor: []string{"id", "pan"},
		VacatedAt:   1798171200,
	}
	golden, err := os.ReadFile("testdata/record-v2.json")
	if err != nil {
		t.Fatal(err)
	}

	record, err := Dialect{}.ParseRecord(golden)
	if err != nil {
		t.Fatal(err)
	}

	if !reflect.DeepEqual(record.Ancestries, []Ancestry{want}) {
		t.Errorf("got %+v, want %+v", record.Ancestries, want)
	}
	if got := string(record.Marshal()); got != strings.TrimSpace(string(golden)) {
		t.Errorf("it is written as %s", got)
	}
}

func TestOnlyAncestriesOfLongVacantNamesExpire(t *testing.T) {
	c := NewCatalog(Dialect{})
	for name, vacatedAt := range map[string]int64{"old": 100, "recent": 300, "used": 0} {
		c.PutAncestries(Ancestry{ID: TableID{"shop", name}, Predecessor: []string{"id"}, VacatedAt: vacatedAt})
	}

	c.ExpireAncestries(time.Unix(200, 0))

	if left := c.Ancestries(); len(left) != 2 || left[0].ID.Name != "recent" || left[1].ID.Name != "used" {
		t.Errorf("got %+v", left)
	}
}
