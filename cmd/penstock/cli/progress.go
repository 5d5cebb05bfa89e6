package cli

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

	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/rest/api"
)

const (
	maxBars = 15 // with more tables, those are shown that need attention or are loading

	loadLineInterval = 10 * time.Second // between two lines about a load, without a terminal
	maxLinesAtOnce   = 50
)

// progress shows how a pipeline gets on: with a bar for each table on a terminal, and else with a line for each
// change of a state. Problems and conditions are lines in both cases.
type progress struct {
	out  io.Writer
	bars *mpb.Progress // nil without a terminal

	warnings io.Writer // nil if they go to out

	width int // of the terminal

	isOfCopy bool // a table that has all its rows is "loaded"

	slots   []*bar
	summary *bar

	printed  map[string]string // the last line about each subject
	causes   *printedCauses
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

func newProgress(out io.Writer, causes *printedCauses) *progress {
	p := &progress{out: out, causes: causes, printed: map[string]string{}, loadLine: time.Now()}
	if file, isFile := out.(*os.File); isFile && isatty.IsTerminal(file.Fd()) && os.Getenv("TERM") != "dumb" {
		width, _, _ := term.GetSize(int(file.Fd())) // 0 if it is unknown
		p.width = cmp.Or(width, 80) - 1
		p.bars = mpb.New(mpb.WithOutput(out), mpb.WithWidth(barWidth))
		p.out = p.bars // it prints lines above the bars
	}
	return p
}

func (p *progress) close() {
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

// tableRow is a table in a target.
type tableRow struct {
	api.TableState
	name, target string
}

func rowsOf(status api.PipelineStatus) (rows []tableRow) {
	for _, table := range status.Tables {
		for _, target := range slices.Sorted(maps.Keys(table.Targets)) {
			rows = append(rows, tableRow{table.Targets[target], table.Name, target})
		}
	}
	return rows
}

func (r tableRow) isLoading() bool {
	return r.State == api.TableLoading || r.State == api.TableResyncing
}

// isWaiting reports whether a load says what it waits for.
func (r tableRow) isWaiting() bool { return r.isLoading() && r.IsWaiting }

func (r tableRow) isHalted() bool { return r.State == api.TableFailed || r.State == api.TablePaused }

// rowsCell is like describeRows, but shows no number until the target has reported the table, as after a restart.
func (r tableRow) rowsCell() string {
	if r.isLoading() && r.Table == "" && r.Rows == 0 {
		return "-"
	}
	return r.describeRows()
}

func (r tableRow) describeRows() string {
	if r.isLoading() && r.ExpectedRows > r.Rows {
		return fmt.Sprintf("%d of about %d", r.Rows, r.ExpectedRows)
	}
	return fmt.Sprint(r.Rows)
}

func describeLag(millis int64) string {
	lag := time.Duration(millis) * time.Millisecond
	if lag >= time.Second {
		lag = lag.Round(100 * time.Millisecond)
	}
	return lag.String()
}

func describeCounts(status api.PipelineStatus) string {
	var parts []string
	for _, state := range slices.Sorted(maps.Keys(status.Counts)) {
		parts = append(parts, fmt.Sprintf("%d %s", status.Counts[state], state))
	}
	return strings.Join(parts, ", ")
}

// warningsOf returns the messages of the conditions that need attention.
func warningsOf(status api.PipelineStatus) (warnings []string) {
	for _, c := range append(status.AllSources(), status.Targets...) {
		for _, condition := range c.Conditions {
			messages := condition.Messages()
			switch {
			case repeatsCause(condition):
				messages = nil
			case condition.Severity == "info" && condition.Code != tablestream.CodeNotReplicated && condition.Code != api.CodeLoadsInBlocks:
				messages = nil
			case condition.Severity == "error": // the line of each table has its cause
				messages = messages[:1]
			}
			for _, message := range messages {
				warnings = append(warnings, c.Name+": "+message)
			}
		}
	}
	return warnings
}

func (p *progress) warn(warnings []string) {
	for _, warning := range warnings {
		fmt.Fprintln(cmp.Or(p.warnings, p.out), "Warning: "+printable(warning))
	}
}

func (p *progress) update(status api.PipelineStatus, now time.Time) {
	lines, causes, rows := map[string]string{}, map[string]string{}, rowsOf(status) // the maps are by subject
	if p.isOfCopy {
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
		subject, line := "1 "+r.name+" "+r.target, fmt.Sprintf("%s in %s: %s", oneLine(r.name), r.target, r.State)
		switch {
		case r.isHalted() || r.isWaiting() || r.State == api.TableResyncing && r.Cause != "" && p.bars == nil:
			lines[subject] = line + ": " + r.Cause
			if r.isHalted() {
				causes[subject] = r.Cause
			}
		case p.bars == nil && r.Table != "":
			lines[subject] = line
		}
		if isLoadLineDue && r.isLoading() && r.Rows > 0 {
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
func (p *progress) printNew(lines, causes map[string]string, status api.PipelineStatus) {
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
		text.WriteString(printable(p.causes.once(lines[subject], causes[subject])) + "\n")
	}
	if more := len(changed) - maxLinesAtOnce; more > 0 {
		fmt.Fprintf(&text, "and %d more; in all %s\n", more, describeCounts(status))
	}
	if text.Len() > 0 {
		_, _ = io.WriteString(p.out, text.String()) // the work goes on without its progress
	}
}

func (p *progress) updateBars(rows []tableRow, status api.PipelineStatus, now time.Time) {
	if len(rows) > maxBars {
		urgency := func(r tableRow) int {
			return slices.Index([]bool{r.isHalted(), r.isLoading() && r.Rows > 0, r.isLoading(), true}, true)
		}
		slices.SortStableFunc(rows, func(a, b tableRow) int { return urgency(a) - urgency(b) })
		rows = rows[:maxBars]
	}

	if p.summary == nil {
		p.summary = p.addBar(mpb.NopStyle(), maxBars)
	}
	// Room is left for the bar, the blanks around it, and the state.
	nameWidth := min(p.width/4, 40)
	room := p.width - nameWidth - barWidth - len("  resyncing ")
	p.summary.show(lastRunes(status.Name+":", nameWidth), cmp.Or(describeCounts(status), "starting"), 0)
	for len(p.slots) > len(rows) {
		p.slots[len(p.slots)-1].Abort(true)
		p.slots = p.slots[:len(p.slots)-1]
	}

	for i, r := range rows {
		if i == len(p.slots) {
			p.slots = append(p.slots, p.addBar(mpb.BarStyle(), i))
		}

		name, done := r.name, int64(barSteps)
		if len(status.Targets) > 1 {
			name += " → " + r.target
		}
		detail := fmt.Sprintf("%-9s lag %s", r.State, describeLag(r.LagMillis))
		if p.isOfCopy {
			detail = fmt.Sprintf("%-9s %d rows", r.State, r.Rows)
		}
		if r.isLoading() || r.isHalted() {
			detail = fmt.Sprintf("%-9s %s", r.State, p.rates.describeWithin(r, now, room))
			done = min(barSteps*r.Rows/max(r.ExpectedRows, r.Rows, 1), barSteps-1)
		}
		p.slots[i].show(lastRunes(oneLine(name), nameWidth), detail, done)
	}
}

func (p *progress) addBar(style mpb.BarFillerBuilder, place int) *bar {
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
