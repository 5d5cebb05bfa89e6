package pipelineclient

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/mattn/go-isatty"
	"github.com/vbauerster/mpb/v8"
	"github.com/vbauerster/mpb/v8/decor"
	"golang.org/x/term"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/rest/api"
)

const (
	maxBars = 15 // with more tables, those are shown that need attention or are loading

	loadLineInterval = 10 * time.Second // between two lines about a load, without a terminal
	maxLinesAtOnce   = 50
)

// Progress shows how a pipeline gets on: with a bar for each table on a terminal, and else with a line for each
// change of a state. Problems and conditions are lines in both cases.
type Progress struct {
	out  io.Writer
	bars *mpb.Progress // nil without a terminal

	Warnings io.Writer // nil if they go to out

	width int // of the terminal

	IsOfCopy  bool // a table that has all its rows is "loaded"
	IsEndless bool // the command runs until it is stopped

	Hides func(api.PipelineStatus) bool // reports whether a status must not be shown; it may be nil

	slots   []*bar
	summary *bar

	printed  map[string]string // the last line about each subject
	causes   *PrintedCauses
	loadLine time.Time
	rates    loadRates
}

// bar is a line on a terminal. It shows different tables over time.
type bar struct {
	*mpb.Bar
	name, detail atomic.Pointer[string]
}

const barSteps, barWidth = 1000, 16

// fromLineStart begins a line in the first column, since the echo of Ctrl-C moves the cursor.
func fromLineStart(text string) string { return "\r" + text }

// NewProgress returns a display of progress that writes to out.
func NewProgress(out io.Writer, causes *PrintedCauses) *Progress {
	p := &Progress{out: out, causes: causes, printed: map[string]string{}, loadLine: time.Now()}
	if file, isFile := out.(*os.File); isFile && isatty.IsTerminal(file.Fd()) && os.Getenv("TERM") != "dumb" {
		width, _, _ := term.GetSize(int(file.Fd())) // 0 if it is unknown
		p.width = cmp.Or(width, 80) - 1
		p.bars = mpb.New(mpb.WithOutput(out), mpb.WithWidth(barWidth))
		p.out = p.bars // it prints lines above the bars
	}
	return p
}

func (p *Progress) close() {
	if p.bars == nil {
		return
	}
	for _, b := range append(p.slots, p.summary) {
		if b != nil {
			b.Abort(false) // it stays on the screen
		}
	}
	p.bars.Wait()
}

// TableRow is a table in a target.
type TableRow struct {
	api.TableState
	Name, Target string
}

// RowsOf returns a row for each table in each of its targets.
func RowsOf(status api.PipelineStatus) (rows []TableRow) {
	for _, table := range status.Tables {
		for _, target := range slices.Sorted(maps.Keys(table.Targets)) {
			rows = append(rows, TableRow{table.Targets[target], table.Name, target})
		}
	}
	return rows
}

// isWaiting reports whether a load says what it waits for.
func (r TableRow) isWaiting() bool { return r.IsBeingLoaded() && r.IsWaiting }

// IsHalted reports whether the table has failed or is paused.
func (r TableRow) IsHalted() bool { return r.State == api.TableFailed || r.State == api.TablePaused }

// RowsCell is like describeRows, but shows no number until the target has reported the table, as after a restart.
func (r TableRow) RowsCell() string {
	if (r.IsBeingLoaded() || r.IsStarting) && r.Table == "" && r.Rows == 0 {
		return "-"
	}
	return r.describeRows()
}

func (r TableRow) describeRows() string {
	if r.IsBeingLoaded() && r.ExpectedRows > r.Rows {
		return fmt.Sprintf("%d of about %d", r.Rows, r.ExpectedRows)
	}
	return fmt.Sprint(r.Rows)
}

// DescribeLag formats a lag, and rounds it if it is a second or more.
func DescribeLag(millis int64) string {
	lag := time.Duration(millis) * time.Millisecond
	if lag >= time.Second {
		lag = lag.Round(100 * time.Millisecond)
	}
	return lag.String()
}

// DescribeCounts says how many tables are in each state.
func DescribeCounts(status api.PipelineStatus) string {
	counts := map[string]int{starting: status.StartingTables}
	maps.Copy(counts, status.Counts)
	counts[api.TableLoading] -= status.StartingTables

	var parts []string
	for _, state := range slices.Sorted(maps.Keys(counts)) {
		if counts[state] > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", counts[state], state))
		}
	}
	return strings.Join(parts, ", ")
}

// WarningsOf returns the messages of the conditions that need attention.
func WarningsOf(status api.PipelineStatus) (warnings []string) {
	for _, c := range append(status.AllSources(), status.Targets...) {
		for _, condition := range c.Conditions {
			messages := condition.Messages()
			switch {
			case RepeatsCause(condition):
				messages = nil
			case condition.Severity == "info" && condition.Code != streamformat.CodeNotReplicated && condition.Code != api.CodeLoadsInBlocks:
				messages = nil
			case condition.Severity == "error": // the line of each table has its cause
				messages = messages[:1]
			}
			for _, message := range messages {
				warnings = append(warnings, c.Name+": "+message)
			}
		}
	}
	for _, table := range status.Tables {
		warnings = append(warnings, table.DescribeWaitingColumns(status.Name)...)
	}
	return warnings
}

func (p *Progress) warn(warnings []string) {
	for _, warning := range warnings {
		fmt.Fprintln(cmp.Or(p.Warnings, p.out), "Warning: "+client.Printable(warning))
	}
}

func (p *Progress) update(status api.PipelineStatus, now time.Time) {
	if p.Hides != nil && p.Hides(status) {
		return
	}

	lines, causes, rows := map[string]string{}, map[string]string{}, RowsOf(status) // the maps are by subject
	if p.IsOfCopy {
		status.Counts = asLoaded(rows)
	}
	p.rates = p.rates.next(rows, now)
	for _, c := range append(status.AllSources(), status.Targets...) {
		if c.Problem != "" {
			lines["0 "+c.Name], causes["0 "+c.Name] = c.Name+": "+c.Problem, c.Problem
		}
	}

	isLoadLineDue := p.bars == nil && now.Sub(p.loadLine) >= loadLineInterval
	for _, r := range rows {
		subject, line := "1 "+r.Name+" "+r.Target, fmt.Sprintf("%s in %s: %s", client.OneLine(r.Name), r.Target, r.State)
		switch {
		case r.IsHalted() || r.isWaiting() || r.State == api.TableResyncing && r.Cause != "" && p.bars == nil:
			lines[subject] = line + ": " + r.Cause
			if r.IsHalted() {
				causes[subject] = r.Cause
			}
		case p.bars == nil && r.Table != "":
			lines[subject] = line
		}
		if isLoadLineDue && r.IsBeingLoaded() && r.Rows > 0 {
			lines[subject+" rows"] = line + ", " + p.rates.describe(r, now)
		}
	}
	if isLoadLineDue {
		p.loadLine = now
	}

	p.causes.keepOnly(causes)
	p.printNew(lines, causes, status)
	if p.bars != nil {
		p.updateBars(rows, status, now)
	}
}

// printNew prints the lines that differ from the last ones about their subjects.
func (p *Progress) printNew(lines, causes map[string]string, status api.PipelineStatus) {
	var changed []string
	for subject, line := range lines {
		if line != p.printed[subject] {
			changed = append(changed, subject)
		}
	}
	slices.Sort(changed)
	p.printed = lines

	var text strings.Builder
	for _, subject := range changed[:min(len(changed), maxLinesAtOnce)] {
		text.WriteString(client.Printable(p.causes.once(lines[subject], causes[subject])) + "\n")
	}
	if more := len(changed) - maxLinesAtOnce; more > 0 {
		fmt.Fprintf(&text, "and %d more; in all %s\n", more, DescribeCounts(status))
	}
	if text.Len() > 0 {
		_, _ = io.WriteString(p.out, text.String()) // the work goes on without its progress
	}
}

func (p *Progress) updateBars(rows []TableRow, status api.PipelineStatus, now time.Time) {
	if len(rows) > maxBars {
		urgency := func(r TableRow) int {
			return slices.Index([]bool{r.IsHalted(), r.IsBeingLoaded() && r.Rows > 0, r.IsBeingLoaded(), true}, true)
		}
		slices.SortStableFunc(rows, func(a, b TableRow) int { return urgency(a) - urgency(b) })
		rows = rows[:maxBars]
	}

	if p.summary == nil {
		p.summary = p.addBar(mpb.NopStyle(), maxBars)
	}
	// Room is left for the bar, the blanks around it, and the state.
	nameWidth := min(p.width/4, 40)
	room := p.width - nameWidth - barWidth - len("  resyncing ")
	p.summary.show(lastRunes(status.Name+":", nameWidth), cmp.Or(DescribeCounts(status), starting), 0)
	for len(p.slots) > len(rows) {
		p.slots[len(p.slots)-1].Abort(true)
		p.slots = p.slots[:len(p.slots)-1]
	}

	for i, r := range rows {
		if i == len(p.slots) {
			p.slots = append(p.slots, p.addBar(mpb.BarStyle(), i))
		}

		name, done := r.Name, int64(barSteps)
		if len(status.Targets) > 1 {
			name += " → " + r.Target
		}
		detail := fmt.Sprintf("%-9s lag %s", r.State, DescribeLag(r.LagMillis))
		if p.IsOfCopy {
			detail = fmt.Sprintf("%-9s %d rows", r.State, r.Rows)
		}
		if r.IsStarting {
			detail, done = starting, 0
		} else if r.IsBeingLoaded() || r.IsHalted() {
			detail = fmt.Sprintf("%-9s %s", r.State, p.rates.describeWithin(r, now, room))
			done = min(barSteps*r.Rows/max(r.ExpectedRows, r.Rows, 1), barSteps-1)
		}
		p.slots[i].show(lastRunes(client.OneLine(name), nameWidth), detail, done)
	}
}

func (p *Progress) addBar(style mpb.BarFillerBuilder, place int) *bar {
	b := &bar{}
	b.name.Store(new(""))
	b.detail.Store(new(""))
	name := decor.Any(func(decor.Statistics) string { return *b.name.Load() }, decor.WCSyncWidthR)

	// A bar that is made without a total does not end when it is full, so a resync can use it again.
	b.Bar = p.bars.New(0, style, mpb.BarPriority(place),
		mpb.PrependDecorators(decor.Meta(name, fromLineStart)),
		mpb.AppendDecorators(decor.Any(func(decor.Statistics) string { return *b.detail.Load() })))
	b.SetTotal(barSteps, false)
	return b
}

func (b *bar) show(name, detail string, done int64) {
	b.name.Store(&name)
	b.detail.Store(&detail)
	b.SetCurrent(done)
}

// lastRunes shortens a name at its start.
func lastRunes(name string, limit int) string {
	if runes := []rune(name); len(runes) > limit && limit > 0 {
		return "…" + string(runes[len(runes)-limit+1:])
	}
	return name
}

// asLoaded renames the state of the tables that have all their rows, since those of a copy do not stream. It counts the states.
func asLoaded(rows []TableRow) map[string]int {
	counts := map[string]int{}
	for i := range rows {
		if rows[i].State == api.TableStreaming {
			rows[i].State = "loaded"
		}
		counts[rows[i].State]++
	}
	return counts
}

// HasProblems is shown in the place of a state that would mislead.
const HasProblems = "has problems"

// starting is shown in the place of loading until a task has reported its tables.
const starting = "starting"

// ShownStateOf returns the state of a table for people.
func ShownStateOf(t api.TableState) string {
	if t.IsStarting {
		return starting
	}
	return t.State
}

// ShownState returns the state of a pipeline for people. The API has the worst state of its tables, but a pipeline is only
// called paused if a user has paused it, and one with a problem never looks well. The console does the same.
func ShownState(status api.PipelineStatus) string {
	switch {
	case status.IsPaused, status.State == api.TableFailed, status.State == api.PipelineDeleting, status.State == api.PipelineCutOver:
	case status.State == api.TablePaused, len(status.Problems) > 0:
		return HasProblems
	case status.State == api.TableLoading && status.Counts[api.TableLoading] == status.StartingTables:
		return starting
	}
	return status.State
}

// PipelinesTable returns a table with a row for each pipeline.
func PipelinesTable(statuses ...api.PipelineStatus) *client.Table {
	t := client.NewTable("NAME", "STATE", "SOURCE", "TARGETS", "TABLES", "LAG")
	for _, status := range statuses {
		var targets []string
		for _, target := range status.Targets {
			targets = append(targets, target.Name)
		}
		t.Add(status.Name, ShownState(status), status.Source.URL, strings.Join(targets, ","),
			DescribeCounts(status), DescribeLag(status.LagMillis))
	}
	return t
}
