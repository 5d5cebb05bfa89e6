package control

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/rest/api"
)

// problem is something that keeps a pipeline from following its source, or that a target is known to lack.
type problem struct {
	text      string
	connector string   // of the source or the target that it is about
	causes    []string // lines with what the text leaves out
	isLag     bool
}

// problemsOf returns the texts of a pipeline's problems.
func problemsOf(status *api.PipelineStatus) (texts []string) {
	for _, p := range findProblems(status) {
		texts = append(texts, p.text)
	}
	return texts
}

// findProblems returns the problems of a pipeline. A load is no problem, and neither is a user's pause.
func findProblems(status *api.PipelineStatus) (problems []problem) {
	add := func(connector, format string, args ...any) *problem {
		problems = append(problems, problem{text: fmt.Sprintf(format, args...), connector: connector})
		return &problems[len(problems)-1]
	}

	for i, side := range append(status.AllSources(), status.Targets...) {
		name := "target " + side.Name
		if i < len(status.AllSources()) {
			name = side.SourceTitle()
		}

		var added *problem
		switch {
		case side.State == api.Failed:
			added = add(side.Connector, "%s has failed: %.300s", name, side.Problem)
		case side.IsUnreachable:
			added = add(side.Connector, "%s does not respond (%.300s)", name, side.Problem)
		case side.IsStalled:
			added = add(side.Connector, "%s makes no progress (%.300s)", name, side.Problem)
		}
		if added != nil && !strings.Contains(added.text, side.Problem) {
			added.causes = []string{side.Problem}
		}
	}
	for _, c := range status.Source.Conditions {
		if c.Code == streamformat.CodeSourceReplaced || c.Code == streamformat.CodeCascadeFailed {
			if added := add(status.Source.Connector, "%.300s", c.Message); added.text != c.Message {
				added.causes = []string{c.Message}
			}
		}
	}
	for _, loss := range status.Losses() {
		add(loss.Connector, "%s. %s", loss, api.AcknowledgeAdvice(status.Name))
	}
	for _, sentence := range status.DescribeWaitingColumns() {
		add(status.Source.Connector, "%s", sentence)
	}

	for _, target := range status.Targets {
		addTables := func(what string, matches func(api.TableState) bool) {
			if names, causes := tablesThat(status.Tables, target.Name, matches); len(names) > 0 {
				add(target.Connector, "%s in target %s: %s", what, target.Name, listFirst(names)).causes = causes
			}
		}
		for _, state := range []string{api.TableFailed, api.TablePaused} {
			addTables(state, func(t api.TableState) bool { return t.State == state })
		}
		addTables("being loaded after a failure", func(t api.TableState) bool { return t.Failure != "" })
		addTables("refused rows are left out", func(t api.TableState) bool { return t.LeftOutRows > 0 })
		addTables("verify has found differences", api.TableState.IsWrong)

		if status.OverdueMillis(target.Name) > api.MaxHealthyLag.Milliseconds() && !status.IsPaused {
			lag := time.Duration(target.StreamingLagMillis) * time.Millisecond
			add(target.Connector, "target %s is %s behind", target.Name, lag.Round(time.Second)).isLag = true
		}
	}
	return problems
}

// maxNames is how many tables a message names.
const maxNames = 5

// tablesThat returns the names of the tables whose state in a target matches, and the causes of the first ones.
func tablesThat(tables []api.PipelineTable, target string, matches func(api.TableState) bool) (names, causes []string) {
	for _, table := range tables {
		state := table.Targets[target]
		if !matches(state) {
			continue
		}

		names = append(names, table.Name)
		if cause := cmp.Or(state.Failure, state.Cause); cause != "" && len(names) <= maxNames {
			causes = append(causes, "table "+table.Name+": "+cause)
		}
	}
	return names, causes
}

func listFirst(names []string) string {
	if more := len(names) - maxNames; more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:maxNames], ", "), more)
	}
	return strings.Join(names, ", ")
}
