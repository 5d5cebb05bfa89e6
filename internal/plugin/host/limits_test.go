package host

import (
	"fmt"
	"strings"
	"testing"
)

func TestValuesForTargetsAreLimited(t *testing.T) {
	values := map[string]float64{}
	for i := range 10_200 {
		values[fmt.Sprint("rows@table", i)] = 1
	}
	if err := checkReportedMetrics(values); err != nil {
		t.Fatal(err)
	}

	values["rows@one more"] = 1
	if checkReportedMetrics(values) == nil {
		t.Error("too many values were accepted")
	}
	if checkReportedMetrics(map[string]float64{"rows@" + strings.Repeat("x", 257): 1}) == nil {
		t.Error("a long name of a target was accepted")
	}
}
