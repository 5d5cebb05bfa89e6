package wire

import (
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/plugin/connectpb"
)

func sendTables(t *testing.T, tables []connectapi.TableStatus) (_ []connectapi.TableStatus, bytes int, _ error) {
	t.Helper()
	var sent, received connectpb.Report
	EncodeStatus(&sent, connectapi.StatusReport{Tables: tables})
	encoded, err := proto.Marshal(&sent)
	if err == nil {
		err = proto.Unmarshal(encoded, &received)
	}
	if err != nil {
		t.Fatal(err)
	}

	status, err := DecodeStatus(&received)
	return status.Tables, len(encoded), err
}

func TestTablesArriveAsTheyWereReported(t *testing.T) {
	table := connectapi.TableStatus{
		Topic: "t", Table: "n", State: connectapi.TablePaused, Cause: "c", NeedsLoad: true,
		Barrier: 1, Approval: "a", Rows: 2, ExpectedRows: 3, Lag: time.Second,
		VisibleRows: connectapi.RowsComplete, Remedy: connectapi.RemedyResync,
	}
	for _, want := range [][]connectapi.TableStatus{nil, {}, {table}} {
		if got, _, err := sendTables(t, want); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("got %#v, %v, want %#v", got, err, want)
		}
	}
}

func TestAListOfTablesIsCompleteOrRefused(t *testing.T) {
	long := []connectapi.TableStatus{{Cause: strings.Repeat("\xe9x", 1000)}}

	got, bytes, err := sendTables(t, slices.Repeat(long, connectapi.MaxTables))
	_, _, tooMany := sendTables(t, slices.Repeat(long, connectapi.MaxTables+5))

	if err != nil || len(got) != connectapi.MaxTables || bytes > 4<<20 || tooMany == nil {
		t.Errorf("%d tables take %d bytes: %v; more give %v", len(got), bytes, err, tooMany)
	}
}
