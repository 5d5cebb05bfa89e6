package serve

import (
	"fmt"
	"maps"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/plugin/connectpb"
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

func TestAReportWithoutNewsIsNotSent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var sent atomic.Int64
		r := &reporter{send: func(*connectpb.Report) { sent.Add(1) }}
		defer r.close()

		for _, waitingFor := range []string{"", "", "a lock", "a lock", "", ""} {
			r.report(waitingFor, nil)
			time.Sleep(time.Minute)
		}

		if sent.Load() != 3 {
			t.Errorf("%d reports are sent, want 3", sent.Load())
		}
	})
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

func TestTargetsBeyondTheLimitAreReportedTogether(t *testing.T) {
	values := metricValues{declared: []connectapi.Metric{{Name: "rows", Counter: true}, {Name: "lag"}}}

	values.set(connectapi.TargetMetric("rows", strings.Repeat("long", 100)), 5)
	for round := range 2 {
		for i := range 10_000 {
			target := fmt.Sprint("table", i)
			values.set(connectapi.TargetMetric("rows", target), float64(round+1))
			values.set(connectapi.TargetMetric("lag", target), float64(i))
		}
	}
	got := values.forReport()

	if len(got) != 2*1001 {
		t.Errorf("the report has %d values", len(got))
	}
	for key, want := range map[string]float64{"rows@table999": 2, "rows@(other)": 5 + 2*9000, "lag@(other)": 9999} {
		if got[key] != want {
			t.Errorf("%s is %v, want %v", key, got[key], want)
		}
	}
}

func TestDataLossIsSentAtOnce(t *testing.T) {
	lost := connectapi.Condition{Code: "rows-lost", Severity: connectapi.SeverityDataLoss, Message: "rows are missing"}
	var last *connectpb.Report
	r := &reporter{send: func(m *connectpb.Report) { last = m }}

	r.reportActivity("streaming")
	r.reportStatus(connectapi.StatusReport{Conditions: []connectapi.Condition{lost}})
	r.close()

	if len(last.Conditions) != 1 || last.Conditions[0].Code != lost.Code || last.Activity != "" {
		t.Errorf("the last report is %v", last)
	}
}

func TestNewStatesOfTablesAreSentInABurstAndThenAtTheirInterval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sent := make(chan time.Time, 1)
		r := &reporter{send: func(*connectpb.Report) { sent <- time.Now() }}
		defer r.close()

		var delays []time.Duration
		for barrier := range int64(30) {
			reportedAt := time.Now()
			r.reportStatus(connectapi.StatusReport{Tables: []connectapi.TableStatus{{Topic: "orders", Barrier: barrier}}})
			delays = append(delays, (<-sent).Sub(reportedAt))
		}

		if delays[5] != 0 || delays[29] != tableReportInterval {
			t.Errorf("the delays are %v", delays)
		}
	})
}
