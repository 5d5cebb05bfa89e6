package control

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/pipeline/requests/cutovers"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/rest/api"
)

// QuietTime is for how long a source must have had no change before a cutover goes on.
const QuietTime = 3 * time.Second

// CheckQuiet returns an error if somebody has written to a source between two looks at it, or is writing.
func CheckQuiet(first, last cutovers.Activity) error {
	const advice = "Stop the application's writes, and run the cutover again"
	before, after := first.Activity, last.Activity
	openTable, openTransaction := cmp.Or(after.OpenTable, before.OpenTable), cmp.Or(last.OpenTransaction, first.OpenTransaction)

	switch {
	case before.Task != after.Task:
		return fmt.Errorf("the source's task was restarted, so it is not known whether the source is still being written. %s", advice)
	case before.Changes != after.Changes:
		return fmt.Errorf("the source is still being written: table %s has had changes during the cutover. %s", after.LastTable, advice)
	case before.Schema != after.Schema:
		return fmt.Errorf("the source is still being written: a table was created, dropped or altered during the cutover. %s", advice)
	case openTable != tablestream.Name{}:
		return fmt.Errorf("the source is still being written: a transaction that has written table %s is open. %s", openTable, advice)
	case openTransaction != "":
		return fmt.Errorf("the source is still being written: a transaction that has written rows is open, such as %s. %s",
			openTransaction, advice)
	}
	return nil
}

// Shortfall is what would be missing if a pipeline ended now, apart from the writes that [CheckQuiet] finds.
type Shortfall struct {
	Missing   []string // a sentence for each object, from [DescribeGaps]
	Replaced  []string // from [FindReplaced]
	Losses    []string // the messages of all other conditions of the severity data-loss
	Different int      // the tables in which the last verification has found differences
	WhyUnseen string   // see [cutovers.Activity]
}

// ShortfallOf returns what the status of a pipeline says about its source and the targets that are handed over.
func ShortfallOf(status api.PipelineStatus, targets []string) Shortfall {
	s := Shortfall{Replaced: FindReplaced(status, targets), Different: CountVerified(status, targets).Different}
	addLosses := func(name string, conditions []api.ConditionGroup) {
		for _, c := range conditions {
			if isDataLoss(c) && !isOfReplacement(c) {
				s.Losses = append(s.Losses, name+": "+c.Message)
			}
		}
	}

	addLosses(pipelinefile.SourceName, status.Source.Conditions)
	for _, target := range status.Targets {
		if slices.Contains(targets, target.Name) {
			addLosses(target.Name, target.Conditions)
		}
	}
	return s
}

// FindReplaced returns a sentence for each kind of value that one of some targets has replaced.
func FindReplaced(status api.PipelineStatus, targets []string) (sentences []string) {
	for _, target := range status.Targets {
		for _, c := range target.Conditions {
			if slices.Contains(targets, target.Name) && isOfReplacement(c) {
				sentences = append(sentences, target.Name+": "+c.Message)
			}
		}
	}
	return sentences
}

func isDataLoss(c api.ConditionGroup) bool { return c.Severity == connectapi.SeverityDataLoss.String() }

// isOfReplacement also counts the values in _originals, since a cutover drops that column.
func isOfReplacement(c api.ConditionGroup) bool {
	return c.Code == streamformat.CodeReplacedAsAllowed || c.Code == streamformat.CodeValuesInOriginals || isDataLoss(c) && slices.Contains([]string{
		table.CodeNotFinite, table.CodeNULCharacter, table.CodeDateOutOfRange, table.CodeInvalidDate, table.CodeNotTimeOfDay,
		table.CodeTooManyDigits, table.CodeShapeChanged, table.CodeJSONChanged, table.CodeValueRounded, "value-replaced",
	}, c.Code)
}

// Obstacles returns a paragraph with a remedy for each part of the shortfall that a request does not accept.
func (s Shortfall) Obstacles(request api.CutoverRequest) (all []string) {
	add := func(finding string, items []string, remedy string) {
		if len(items) > 0 {
			all = append(all, finding+":\n  "+strings.Join(items, "\n  ")+"\n"+remedy)
		}
	}

	if !request.AllowsMissing {
		add("the copy lacks parts of the source's schema", s.Missing, "Add them, or cut over without them with --allow-missing")
	}
	if !request.AllowsReplaced {
		remedy := "Correct them in the source and resync their tables, or accept the replacements with --allow-replaced. " +
			"The cutover then drops any column _originals"
		if request.Reverses {
			remedy += ". The way back may then write the replacements into the old database"
		}
		add("the copy has replaced values", s.Replaced, remedy)
	}
	add("data is missing or wrong", s.Losses, "Fix that, or acknowledge the conditions")

	if s.Different > 0 {
		all = append(all, fmt.Sprintf("the last verify has found differences in %d of the tables. Run penstock verify --repair",
			s.Different))
	}
	if s.WhyUnseen != "" && !request.AllowsUnseen {
		all = append(all, fmt.Sprintf("the source does not show its open transactions, whose commits would be lost, because %s. "+
			"If you are sure that none is open, add --allow-unseen-transactions", s.WhyUnseen))
	}
	return all
}

// HasCaughtUp reports whether all targets have all that the source had committed at a barrier. If something keeps one from getting
// there, it also says what that is.
func HasCaughtUp(status api.PipelineStatus, barrier int64) (hasCaughtUp bool, obstacle string) {
	for _, side := range append([]api.PipelineConnector{status.Source}, status.Targets...) {
		if side.IsDown() {
			return false, fmt.Sprintf("%s does not work: %s", side.Connector, side.Problem)
		}
	}

	hasCaughtUp = status.Source.HasListed
	for _, table := range status.Tables {
		for target, state := range table.Targets {
			switch state.State {
			case api.TableFailed, api.TablePaused:
				return false, fmt.Sprintf("table %s is %s in target %s: %s", table.Name, state.State, target, state.Cause)
			case api.TableStreaming, api.TableDropped:
				hasCaughtUp = hasCaughtUp && (table.Source == nil || state.Barrier >= barrier)
			default:
				hasCaughtUp = hasCaughtUp && table.Source == nil
			}
		}
	}
	return hasCaughtUp, ""
}

// CountVerified counts the streaming tables of some targets by their last verification.
func CountVerified(status api.PipelineStatus, targets []string) (v api.CutoverVerified) {
	for _, table := range status.Tables {
		for target, state := range table.Targets {
			switch last := state.Verified; {
			case state.State != api.TableStreaming || !slices.Contains(targets, target):
			case last != nil && last.IsWrong:
				v.Different++
			case last != nil && last.EqualAt != 0:
				v.Equal, v.OldestAt = v.Equal+1, min(cmp.Or(v.OldestAt, last.EqualAt), last.EqualAt)
			default:
				v.Unknown++
			}
		}
	}
	return v
}

// These bound a list of what a target lacks, since the report of a cutover is stored in one record.
const maxNamedGaps, maxGapsBytes = 1000, 256 << 10

// DescribeGaps returns a sentence for each of the first things that a target lacks, beginning with those that it has refused.
func DescribeGaps(target string, gaps []tablescan.SchemaGap) (sentences []string) {
	gaps = slices.Compact(slices.Concat(selectGaps(gaps, true), selectGaps(gaps, false)))
	size := 0
	for i, gap := range gaps {
		if i == maxNamedGaps || size > maxGapsBytes {
			return append(sentences, fmt.Sprintf("%s lacks %d more objects", target, len(gaps)-i))
		}

		sentence := fmt.Sprintf("%s lacks %.200s, because %.500s", target, gap.Object, gap.Reason)
		if gap.Table != (tablestream.Name{}) {
			sentence = fmt.Sprintf("table %s in %s", gap.Table, sentence)
		}
		sentences, size = append(sentences, sentence), size+len(sentence)
	}
	return sentences
}

func selectGaps(gaps []tablescan.SchemaGap, areRefused bool) []tablescan.SchemaGap {
	return slices.DeleteFunc(slices.Clone(gaps), func(gap tablescan.SchemaGap) bool { return gap.IsRefused != areRefused })
}

// DescribeDropped returns a warning for the tables of some targets that the source no longer has, or "".
func DescribeDropped(status api.PipelineStatus, targets []string) string {
	var names []string
	for _, table := range status.Tables {
		if slices.ContainsFunc(targets, func(target string) bool { return table.Targets[target].State == api.TableDropped }) {
			names = append(names, table.Name)
		}
	}
	if len(names) == 0 {
		return ""
	}
	return fmt.Sprintf("the source no longer has these tables, but their copies stay. With the full schema, their names "+
		"or those of their schemas now begin with _penstock_dropped_: %.2000s", strings.Join(names, ", "))
}
