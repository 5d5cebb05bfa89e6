package offsets

import (
	"os"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/postgres/internal/pgoutput"
	"github.com/penstockio/penstock/connectors/postgres/internal/shapes"
)

func TestOffsetHasItsStoredForm(t *testing.T) {
	o := Offset{Position: 0x1_0000_2000, Micros: 1_700_000_000_000_000, Extension: Extension{
		History: History{
			System:     "7400000000000000001",
			Timeline:   2,
			Sent:       0x1_0000_3001,
			Start:      0x1_0000_0010,
			QuietFrom:  0x1_0000_1030,
			LastCommit: 0x1_0000_1030,
			Last:       pgoutput.Transaction{XID: 4_000_000_000, Commit: 0x1_0000_1000, Micros: 1_700_000_000_000_000},
			Partial: PartialTransaction{
				XID:      7,
				LSN:      0x1_0000_0800,
				Count:    3,
				Commit:   0x1_0000_3000,
				Micros:   1_700_000_000_000_001,
				Kind:     pgoutput.Update,
				Complete: 0x1_0000_0700,
			},
		},
		Publications: []string{"dbz_publication"},
		Tables:       StreamedTables{Newest: 16400, NewestFirst: 16390, Filters: 7, Former: []uint32{16395}},
		Hidden:       shapes.HiddenColumns{{Table: 16390, Number: 2, Name: [3]string{"public", "t", "secret"}, Place: 1, Type: 25}},
		MadeSlot:     "shop",
	}}
	o.Tables.SetChecksums(map[TableMark]uint16{MarkOf(16400, true): 1, MarkOf(16390, false): 2})
	o.IncrementalJobs = cdc.Jobs{{Table: sourcedb.TableID{Namespace: "public", Name: "t"}, TableNumber: 16390, After: sourcedb.Bound{"5"}}}
	golden, err := os.ReadFile("../../testdata/offset-v1.json")
	if err != nil {
		t.Fatal(err)
	}

	stored := o.Stored()
	decoded, err := Decode(connectapi.Offset(strings.TrimSpace(string(golden))))

	if string(stored)+"\n" != string(golden) {
		t.Errorf("got\n%s\nwant\n%s", stored, golden)
	}
	if err != nil || decoded.Stored() != stored || !decoded.Tables.Has(16400) || decoded.Tables.Has(16395) {
		t.Errorf("it is read as %+v (%v)", decoded, err)
	}
}

func TestPositionsAboveTheLargestSignedNumberSurvive(t *testing.T) {
	o := Offset{Position: 1<<63 + 5}

	decoded, err := Decode(o.Stored())

	if err != nil || decoded.Position != o.Position {
		t.Errorf("got %s (%v), want %s", decoded.Position, err, o.Position)
	}
}
