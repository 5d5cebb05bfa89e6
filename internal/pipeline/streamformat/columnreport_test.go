package streamformat

import (
	"fmt"
	"testing"
)

func TestALongReportCountsTheColumnsThatItLeavesOut(t *testing.T) {
	var report ColumnReport
	for i := range 701 {
		report.Waiting = append(report.Waiting, WaitingColumn{Name: fmt.Sprint("c", i), Reason: "it is new"})
	}

	text := report.Encode()

	if got := DecodeColumnReport(text); len(text) > maxReportBytes || len(got.Waiting)+got.MoreWaiting != 701 {
		t.Errorf("%d bytes list %d columns and count %d more", len(text), len(got.Waiting), got.MoreWaiting)
	}
}
