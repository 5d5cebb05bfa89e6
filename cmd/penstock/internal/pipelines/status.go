package pipelines

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/pipelineclient"
	"github.com/penstockio/penstock/rest/api"
)

// maxListedTables is about what a screen has room for.
const maxListedTables = 50

// readersOf has the texts for the values of [api.TableState.VisibleRows].
var readersOf = map[string]string{
	api.RowsComplete:   "readers still see the old rows",
	api.RowsIncomplete: "the load has not ended, so readers see only some rows or none",
}

// tablesTable returns the printed status of a pipeline, with its problems first. If it has more rows than a limit, those that
// need no attention are only counted.
func tablesTable(status api.PipelineStatus, limit int) *client.Table {
	items := status.TablesInTargets()
	t := client.NewTable("TABLE", "TARGET", "STATE", "ROWS", "LAG", "INTERVAL", "VERIFIED", "CAUSE")
	var approvals []string
	causes, readers, unlisted := statusCauses{}, pipelineclient.GroupedNames{}, unlistedTables{}

	for _, item := range items {
		if len(items) > limit && !needsAttention(item) {
			unlisted.add(item)
			continue
		}

		r := pipelineclient.TableRow{TableState: item.TableState, Name: item.Name, Target: item.Target}
		state, lag := pipelineclient.ShownStateOf(r.TableState), pipelineclient.DescribeLag(r.LagMillis)
		interval := describeInterval(r.CommitIntervalMillis)
		t.Add(r.Name, r.Target, state, r.RowsCell(), lag, interval, describeVerified(r.Verified), causes.cell(r))
		if text := readersOf[r.VisibleRows]; text != "" {
			readers.Add(text, r.Name+" in "+r.Target)
		}
		if r.NeedsApproval {
			approvals = append(approvals, fmt.Sprintf("To approve the change of %s: penstock pipeline resume %s %s",
				client.OneLine(r.Name), status.Name, pipelineclient.ShellQuoted(client.OneLine(r.Name))))
		}
	}

	for _, sentence := range status.DescribeWaitingColumns() {
		approvals = append(approvals, client.OneLine(sentence))
	}

	if !slices.ContainsFunc(items, func(item api.TableInTarget) bool { return item.CommitIntervalMillis > 0 }) {
		removeColumn(t, "INTERVAL") // only lakes have one
	}

	lines := slices.Concat(unlisted.lines(), []string{"", describeState(status)},
		describeOutages(status, causes), causes.notes(), readers.Lines(pipelineclient.NamesFirst), approvals,
		describeConditions(status, causes), describeServers(status), describeTraffic(status),
		describeLog(status.Source), describeBacklog(status.Backlog))
	t.Footer = strings.Join(lines, "\n") + "\n"
	return t
}

func removeColumn(t *client.Table, title string) {
	column := slices.Index(t.Header, title)
	t.Header = slices.Delete(t.Header, column, column+1)
	for i, row := range t.Rows {
		t.Rows[i] = slices.Delete(row, column, column+1)
	}
}

// namesTable returns the names of all tables in their order, which scripts rely on.
func namesTable(status api.PipelineStatus) *client.Table {
	t := client.NewTable("TABLE")
	for _, r := range pipelineclient.RowsOf(status) {
		t.Add(r.Name)
	}
	return t
}

// needsAttention reports whether a table has a problem of its own, a running load or waiting documents. A table that is only
// behind shares that with the others of its target, and the count shows their lag.
func needsAttention(t api.TableInTarget) bool {
	t.IsBehind = false
	return t.IsTroubled() || t.IsBeingLoaded() && t.Rows > 0 || t.WaitingDocuments > 0
}

// unlistedTables counts the tables that a status leaves out, by target and state.
type unlistedTables map[[2]string]struct {
	count                     int
	lagMillis, intervalMillis int64 // the highest
}

func (u unlistedTables) add(t api.TableInTarget) {
	key := [2]string{t.Target, pipelineclient.ShownStateOf(t.TableState)}
	group := u[key]
	group.count, group.lagMillis = group.count+1, max(group.lagMillis, t.LagMillis)
	group.intervalMillis = max(group.intervalMillis, t.CommitIntervalMillis)
	u[key] = group
}

func (u unlistedTables) lines() (lines []string) {
	for _, key := range slices.SortedFunc(maps.Keys(u), func(a, b [2]string) int { return slices.Compare(a[:], b[:]) }) {
		group := u[key]
		lag := pipelineclient.DescribeLag(group.lagMillis)
		line := fmt.Sprintf("%d %s in %s, with a lag of at most %s", group.count, key[1], key[0], lag)
		if group.intervalMillis > 0 {
			line += " and commit intervals of at most " + describeInterval(group.intervalMillis)
		}
		lines = append(lines, line+" (--all lists them)")
	}
	return lines
}

func describeInterval(millis int64) string {
	if millis == 0 {
		return ""
	}
	return (time.Duration(millis) * time.Millisecond).String()
}

// describeTraffic returns a line for each target that pays for its writes.
func describeTraffic(status api.PipelineStatus) (lines []string) {
	for _, target := range status.Targets {
		if writes := target.Traffic.WritesPerMinute; writes > 0 {
			lines = append(lines, fmt.Sprintf("%s: %d paid writes a minute to its object store", target.Name, writes))
		}
	}
	return lines
}

// describeState returns the line that sums a pipeline up.
func describeState(status api.PipelineStatus) string {
	state, counts := pipelineclient.ShownState(status), cmp.Or(pipelineclient.DescribeCounts(status), "no table is reported")
	if state == pipelineclient.HasProblems || state == api.TableFailed { // the lines that follow say what has failed
		return fmt.Sprintf("Pipeline %s has problems: %s.", status.Name, counts)
	}
	return fmt.Sprintf("Pipeline %s is %s: %s.", status.Name, state, counts)
}

// describeOutages returns a line for each source or target that has failed or waits, unless a table has the same cause.
func describeOutages(status api.PipelineStatus, causes statusCauses) (lines []string) {
	for _, c := range append(status.AllSources(), status.Targets...) {
		switch {
		case c.Problem == "", causes[c.Problem] != nil:
		case c.IsUnreachable && c.URL != "": // not every error names its server
			lines = append(lines, fmt.Sprintf("%s (%s): %s", c.Name, c.URL, c.Problem))
		default:
			lines = append(lines, c.Name+": "+c.Problem)
		}
	}
	return lines
}

// describeConditions returns the lines for the conditions that repeat no cause of a table.
func describeConditions(status api.PipelineStatus, causes statusCauses) (lines []string) {
	hasHaltedTables := status.Counts[api.TablePaused]+status.Counts[api.TableFailed] > 0
	for _, c := range append(status.AllSources(), status.Targets...) {
		for _, condition := range c.Conditions {
			if hasHaltedTables && pipelineclient.RepeatsCause(condition) {
				continue
			}
			for _, message := range condition.Messages() {
				if !causes.isRepeatedBy(message) {
					lines = append(lines, fmt.Sprintf("%s: %s (%s): %s", c.Name, condition.Severity, condition.Code, message))
				}
			}
			if condition.Count > 0 {
				lines = append(lines, fmt.Sprintf("%s: values or records with %s: %d", c.Name, condition.Code, condition.Count))
			}
		}
	}

	if len(status.Losses()) > 0 {
		lines = append(lines, "When you have dealt with the missing or wrong data: penstock pipeline acknowledge "+status.Name)
	}
	return lines
}

// describeLog returns a line about the source's log, unless there is too little of it to matter.
func describeLog(source api.PipelineConnector) []string {
	const megabyte = 1_000_000
	if max(source.UnreadBytes, source.RetainedBytes) < megabyte {
		return nil
	}

	line := fmt.Sprintf("source: %d MB of its log are not read yet", source.UnreadBytes/megabyte)
	if source.RetainedBytes > 0 {
		line += fmt.Sprintf(", and it keeps %d MB for the replication slot", source.RetainedBytes/megabyte)
	}
	return []string{line}
}
