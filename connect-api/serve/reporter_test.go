package serve

import (
	"maps"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/penstockio/penstock/connect-api/connectpb"
)

func TestEveryReportHasAllMetrics(t *testing.T) {
	var last *connectpb.Report
	r := &reporter{send: func(m *connectpb.Report) { last = m }}

	r.report("", map[string]float64{"rows": 1, "files": 1})
	r.report("a lock", map[string]float64{"rows": 2})
	r.close()

	if want := map[string]float64{"rows": 2, "files": 1}; last.WaitingFor != "a lock" || !maps.Equal(last.Metrics, want) {
		t.Errorf("the last report is %v, want the metrics %v", last, want)
	}
}

func TestReportWithInvalidUTF8CanBeSent(t *testing.T) {
	var sent *connectpb.Report
	r := &reporter{send: func(m *connectpb.Report) { sent = m }}

	r.report("a lock on caf\xe9", nil)

	if _, err := proto.Marshal(sent); err != nil {
		t.Error(err)
	}
}

func TestActivityAndReasonForWaitingKeepEachOther(t *testing.T) {
	sent := make(chan *connectpb.Report, 3)
	r := &reporter{send: func(m *connectpb.Report) { sent <- m }}
	defer r.close()

	r.reportActivity("first")
	r.report("a lock", nil)
	r.reportActivity("caf\xe9")

	for _, want := range []string{"first/", "first/a lock", "caf\uFFFD/a lock"} {
		if got := <-sent; got.Activity+"/"+got.WaitingFor != want {
			t.Errorf("got the report %v, want %s", got, want)
		}
	}
}
