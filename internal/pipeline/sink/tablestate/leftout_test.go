package tablestate

import (
	"reflect"
	"strings"
	"testing"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablescan"
)

func leftOutRow(id string) LeftOutRow {
	return LeftOutRow{Key: tablescan.TupleOf([]byte(id)), ID: id, Reason: "failed to parse field [zip]"}
}

func TestLeftOutRowsKeepTheirFormat(t *testing.T) {
	s := State{Version: 6, Mode: replica.Mirror, HasLoaded: true}
	s.LeftOut = LeftOut{Live: LeftOutRows{leftOutRow("7"), leftOutRow("8")}, Staged: LeftOutRows{leftOutRow("7")}}
	s.LeftOut.Live[1].IsWanted, s.LeftOut.Staged[0].Hash = true, "00112233445566778899aabbccddeeff"
	s.AwaitChanges(s.LeftOut.Live)

	expectStored(t, "state-v6.json", s)
}

func TestAfterAScopeTheEarlierLeftOutRowsAreWanted(t *testing.T) {
	s := State{LeftOut: LeftOut{Live: LeftOutRows{leftOutRow("1"), leftOutRow("2")}, Staged: LeftOutRows{leftOutRow("2")}}}
	before := s

	s.MergeLeftOut()

	wanted := leftOutRow("1")
	wanted.IsWanted = true
	if want := (LeftOut{Live: LeftOutRows{wanted, leftOutRow("2")}}); !reflect.DeepEqual(s.LeftOut, want) || before.LeftOut.Live[0].IsWanted {
		t.Errorf("the state has %+v, and its copy %+v", s.LeftOut, before.LeftOut)
	}
}

func TestLongKeysCountTowardTheLimitOfLeftOutRows(t *testing.T) {
	rows := LeftOutRows{leftOutRow(strings.Repeat("k", 60_000))}

	if rows.AreTooMany() || !rows.With(LeftOutRows{leftOutRow(strings.Repeat("j", 60_000))}).AreTooMany() {
		t.Error("a state can hold one key of 60 KB with its id, and not two")
	}
}
