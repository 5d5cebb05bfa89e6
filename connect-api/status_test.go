package connectapi

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"
)

// textContext is the context of a worker that knows no conditions.
type textContext struct{ activity string }

func (*textContext) Log() *slog.Logger                 { return slog.New(slog.DiscardHandler) }
func (*textContext) Report(string, map[string]float64) {}
func (c *textContext) ReportActivity(text string)      { c.activity = text }

type reportingContext struct {
	textContext
	reports []StatusReport
}

func (c *reportingContext) ReportStatus(r StatusReport) { c.reports = append(c.reports, r) }

func (c *reportingContext) last() StatusReport { return c.reports[len(c.reports)-1] }

func TestStatusKeepsOneConditionForEachCodeAndSubject(t *testing.T) {
	task := &reportingContext{}
	status := NewStatus(task)
	price := Subject{Table: "orders", Column: "price"}

	status.Add(Condition{Code: "rounded", Subject: price, Message: "first", Count: 2})
	status.Add(Condition{Code: "rounded", Subject: price, Message: "second", Count: 3})
	status.Set(Condition{Code: "rounded", Subject: Subject{Table: "orders", Column: "tax"}})
	status.Set(Condition{Code: "rounded", Subject: Subject{Table: "orders", Column: "tax"}})

	got := task.last().Conditions
	if len(got) != 2 || got[0].Count != 5 || got[0].Message != "second" {
		t.Errorf("the conditions are %+v", got)
	}
	if len(task.reports) != 3 {
		t.Errorf("there were %d reports for 3 changes", len(task.reports))
	}
}

func TestClearingATableClearsItsColumns(t *testing.T) {
	status := NewStatus(&reportingContext{})
	status.Set(Condition{Code: "rounded", Subject: Subject{Table: "orders", Column: "price"}})
	status.Set(Condition{Code: "rounded", Subject: Subject{Table: "items", Column: "price"}})
	status.Set(Condition{Code: "lost", Subject: Subject{Table: "orders"}})

	status.Clear("rounded", Subject{Table: "orders"})

	got := status.Conditions()
	if len(got) != 2 || got[0].Subject.Table != "items" || got[1].Code != "lost" {
		t.Errorf("the conditions are %+v", got)
	}
}

func TestAConditionThatReturnsIsNoLongerResolved(t *testing.T) {
	task := &reportingContext{}
	status := NewStatus(task)
	lost := Condition{Code: "lost", Subject: Subject{Table: "orders"}, Severity: SeverityDataLoss}
	status.Set(lost)

	status.Resolve(Resolution{Code: "lost"})
	if got := task.last(); len(got.Conditions) != 0 || len(got.Resolved) != 1 {
		t.Fatalf("after Resolve the report is %+v", got)
	}

	status.Set(lost)
	if got := task.last(); len(got.Conditions) != 1 || len(got.Resolved) != 0 {
		t.Errorf("after Set the report is %+v", got)
	}
}

func TestAFullStatusDropsItsMildestCondition(t *testing.T) {
	status := NewStatus(&reportingContext{})
	status.Set(Condition{Code: "lost", Severity: SeverityDataLoss, Message: "x" + strings.Repeat("ä", MaxConditionBytes)})

	for i := range 2 * MaxConditions {
		status.Set(Condition{Code: "slow", Subject: Subject{Table: fmt.Sprint(i)}, Severity: SeverityWarning})
	}

	got := status.Conditions()
	if len(got) != MaxConditions || got[0].Code != "lost" {
		t.Fatalf("there are %d conditions, and the first is %q", len(got), got[0].Code)
	}
	if message := got[0].Message; len(message) > MaxConditionBytes || !utf8.ValidString(message) {
		t.Errorf("the long message has %d bytes, or is cut within a character", len(message))
	}
}

func TestAContextWithoutConditionsGetsThemAsText(t *testing.T) {
	task := &textContext{}
	status := NewStatus(task)

	status.SetActivity("streaming")
	status.Set(Condition{Code: "skipped", Severity: SeverityInfo, Message: "deletes are skipped"})
	status.Set(Condition{Code: "slow", Severity: SeverityWarning, Message: "two\nlines"})
	status.Set(Condition{Code: "lost", Severity: SeverityDataLoss, Message: "rows are lost"})

	want := []string{"info: deletes are skipped", "warning: two lines", "data-loss: rows are lost", "streaming"}
	if got := strings.Split(task.activity, "\n"); !slices.Equal(got, want) {
		t.Errorf("the activity is %q, want %q", got, want)
	}
}
