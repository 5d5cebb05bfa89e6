package pipeline

import (
	"fmt"
	"strings"
	"time"

	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/rest/api"
)

// problemsOf returns what keeps a pipeline from following its source, and what its targets are known to lack. A load is no
// problem, and neither is a user's pause.
func problemsOf(status *api.PipelineStatus) (problems []string) {
	add := func(format string, args ...any) { problems = append(problems, fmt.Sprintf(format, args...)) }

	for i, side := range append(status.AllSources(), status.Targets...) {
		name := "target " + side.Name
		if i < len(status.AllSources()) {
			name = side.SourceTitle()
		}
		switch {
		case side.State == api.Failed:
			add("%s has failed: %.300s", name, side.Problem)
		case side.IsUnreachable:
			add("%s does not respond (%.300s)", name, side.Problem)
		case side.IsStalled:
			add("%s makes no progress (%.300s)", name, side.Problem)
		}
	}
	for _, c := range status.Source.Conditions {
		if c.Code == tablestream.CodeSourceReplaced || c.Code == tablestream.CodeCascadeFailed {
			add("%.300s", c.Message)
		}
	}
	for _, loss := range status.Losses() {
		add("%s. %s", loss, api.AcknowledgeAdvice(status.Name))
	}
	problems = append(problems, status.DescribeWaitingColumns()...)

	for _, target := range status.Targets {
		for _, state := range []string{api.TableFailed, api.TablePaused} {
			if names := namesOf(status.Tables, target.Name, func(t api.TableState) bool { return t.State == state }); names != "" {
				add("%s in target %s: %s", state, target.Name, names)
			}
		}
		if names := namesOf(status.Tables, target.Name, func(t api.TableState) bool { return t.Failure != "" }); names != "" {
			add("being loaded after a failure in target %s: %s", target.Name, names)
		}
		if names := namesOf(status.Tables, target.Name, func(t api.TableState) bool { return t.LeftOutRows > 0 }); names != "" {
			add("refused rows are left out in target %s: %s", target.Name, names)
		}
		if names := namesOf(status.Tables, target.Name, isWrong); names != "" {
			add("verify has found differences in target %s: %s", target.Name, names)
		}
		if status.OverdueMillis(target.Name) > api.MaxHealthyLag.Milliseconds() && !status.IsPaused {
			lag := time.Duration(target.StreamingLagMillis) * time.Millisecond
			add("target %s is %s behind", target.Name, lag.Round(time.Second))
		}
	}
	return problems
}

func isWrong(t api.TableState) bool {
	return t.Verified != nil && t.Verified.IsWrong && t.State == api.TableStreaming
}

// namesOf lists the first tables whose state in a target matches.
func namesOf(tables []api.PipelineTable, target string, matches func(api.TableState) bool) string {
	var names []string
	for _, table := range tables {
		if matches(table.Targets[target]) {
			names = append(names, table.Name)
		}
	}
	return listFirst(names)
}

func listFirst(names []string) string {
	const maxNames = 5
	if more := len(names) - maxNames; more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:maxNames], ", "), more)
	}
	return strings.Join(names, ", ")
}
