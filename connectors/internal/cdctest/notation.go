package cdctest

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Notation shows a change event as one line: its operation, its table, and the row. That is the row before a delete, and
// the row after other changes.
type Notation struct {
	Namespace string // the database or schema that is left out of the names of tables

	// Shown lists parts that are added in brackets: key, topic, before, or a path such as source.query. With
	// tombstones, these are shown too.
	Shown []string
}

// Format returns a line for each change event, schema change and logical message among the records.
func (n Notation) Format(records []Record) []string {
	var events []string
	for _, record := range records {
		switch {
		case record.Op() == "m":
			message := Field(record.Value, "message")
			events = append(events, fmt.Sprintf("m %s %s", Field(message, "prefix"), Field(message, "content")))
		case record.Op() != "":
			events = append(events, n.formatChangeEvent(record))
		case record.Value == nil && slices.Contains(n.Shown, "tombstones"):
			events = append(events, "tombstone "+FormatRow(record.Key))
		case Field(record.Value, "ddl") != nil:
			events = append(events, fmt.Sprint("ddl ", Field(record.Value, "ddl")))
		}
	}
	return events
}

func (n Notation) formatChangeEvent(record Record) string {
	words := []string{record.Op(), strings.TrimPrefix(record.Table(), n.Namespace+".")}
	for _, part := range n.Shown {
		switch part {
		case "tombstones":
		case "key":
			words = append(words, "["+FormatRow(record.Key)+"]")
		case "before":
			words = append(words, "["+FormatRow(record.Before())+"]")
		case "topic":
			words = append(words, "["+record.Topic+"]")
		default:
			words = append(words, fmt.Sprintf("[%v]", Field(record.Value, strings.Split(part, ".")...)))
		}
	}

	switch record.Op() {
	case "r", "c", "u":
		words = append(words, FormatRow(record.After()))
	case "d":
		words = append(words, FormatRow(record.Before()))
	}
	return strings.Join(words, " ")
}

// ExpandExpectations returns one line for each expected event.
func ExpandExpectations(lines []string) []string {
	var events []string
	for _, line := range lines {
		prefix, event, _ := strings.Cut(line, " times ")
		if count, err := strconv.Atoi(prefix); err == nil {
			for i := range count {
				events = append(events, NumberStatement(event, i+1))
			}
		} else if line != "nothing" && line != "anything" {
			events = append(events, line)
		}
	}
	return events
}

// CompareEvents returns an error for the first event that differs. Successive snapshot rows may come in any order. Three
// dots at the end of an expected event match any rest.
func CompareEvents(got, want []string) error {
	const end = "(no more events)"
	got, want = append(sortSnapshotRows(got), end), append(sortSnapshotRows(want), end)
	for i := range min(len(got), len(want)) {
		prefix, isPrefix := strings.CutSuffix(want[i], "...")
		matchesPrefix := isPrefix && strings.HasPrefix(got[i], prefix)
		if got[i] != want[i] && !matchesPrefix {
			return fmt.Errorf("event %d differs\n got: %.500s\nwant: %.500s", i+1, got[i], want[i])
		}
	}
	return nil
}

// sortSnapshotRows returns the events with each run of snapshot rows sorted, since a snapshot promises no order.
func sortSnapshotRows(events []string) []string {
	events = slices.Clone(events)
	start := 0
	for i, event := range events {
		if !strings.HasPrefix(event, "r ") {
			slices.Sort(events[start:i])
			start = i + 1
		}
	}
	slices.Sort(events[start:])
	return events
}
