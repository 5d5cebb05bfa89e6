package mysql_test

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/penstockio/penstock/connectors/mysql/internal/mysqltest"
)

// checkEvents compares the events since the last check with the lines of an @expect.
func (r *reportRun) checkEvents(lines []string) error {
	r.stopWriter()
	if err := r.connector.CatchUp(); err != nil {
		return err
	}

	want := expandExpectations(lines)
	if r.connector.Config["signal.data.collection"] != "" {
		_ = r.connector.Await(func() bool { // the comparison below shows what is missing
			return len(r.formatEvents(r.connector.Records()[r.checkedRecords:])) >= len(want)
		})
	}

	records := r.connector.Records()
	got := r.formatEvents(records[r.checkedRecords:])
	r.checkedRecords = len(records)
	if lines[0] == "anything" {
		return nil
	}
	return compareEvents(got, want)
}

// expandExpectations returns one line for each expected event.
func expandExpectations(lines []string) []string {
	var events []string
	for _, line := range lines {
		prefix, event, _ := strings.Cut(line, " times ")
		if count, err := strconv.Atoi(prefix); err == nil {
			for i := range count {
				events = append(events, numberStatement(event, i+1))
			}
		} else if line != "nothing" && line != "anything" {
			events = append(events, line)
		}
	}
	return events
}

func compareEvents(got, want []string) error {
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

// formatEvents returns records in the notation of @expect.
func (r *reportRun) formatEvents(records []mysqltest.Record) []string {
	var events []string
	for _, record := range r.withoutSignals(records) {
		if event := r.formatEvent(record); event != "" {
			events = append(events, event)
		}
	}
	return events
}

func (r *reportRun) withoutSignals(records []mysqltest.Record) []mysqltest.Record {
	return slices.DeleteFunc(records, func(record mysqltest.Record) bool {
		return record.Table() == r.connector.Config["signal.data.collection"]
	})
}

// formatEvent returns a record in the notation of @expect, or an empty string if the report does not look at it.
func (r *reportRun) formatEvent(record mysqltest.Record) string {
	argument, _ := r.report.find("show")
	shown := strings.Fields(argument)
	switch {
	case record.Op() != "":
		return formatChangeEvent(record, shown)
	case record.Value == nil && slices.Contains(shown, "tombstones"):
		return "tombstone " + mysqltest.FormatRow(record.Key)
	case mysqltest.Field(record.Value, "ddl") != nil:
		return fmt.Sprint("ddl ", mysqltest.Field(record.Value, "ddl"))
	}
	return ""
}

func formatChangeEvent(record mysqltest.Record, shown []string) string {
	words := []string{record.Op(), strings.TrimPrefix(record.Table(), reportDatabase+".")}
	for _, part := range shown {
		switch part {
		case "tombstones":
		case "key":
			words = append(words, "["+mysqltest.FormatRow(record.Key)+"]")
		case "topic":
			words = append(words, "["+record.Topic+"]")
		default:
			words = append(words, fmt.Sprintf("[%v]", mysqltest.Field(record.Value, strings.Split(part, ".")...)))
		}
	}

	switch record.Op() {
	case "r", "c", "u":
		words = append(words, mysqltest.FormatRow(record.After()))
	case "d":
		words = append(words, mysqltest.FormatRow(record.Before()))
	}
	return strings.Join(words, " ")
}

// checkReplay crashes the connector back to each position of the stream. The events must be the same each time.
func (r *reportRun) checkReplay() error {
	if err := r.connector.CatchUp(); err != nil {
		return err
	}
	want := r.formatEvents(r.connector.Records())

	positions := r.connector.Positions()
	for n := len(positions); n >= r.firstStreamed; n-- {
		r.connector.Crash(n)
		r.connector.Start()
		err := r.connector.CatchUp()
		if err == nil {
			err = compareEvents(r.formatEvents(r.connector.Records()), want)
		}
		if err != nil {
			return fmt.Errorf("after a crash at %s: %w", positions[n-1].Offset, err)
		}
	}
	return nil
}

// checkRefusal checks that the task fails with an error that contains the words, and has sent no unexpected event.
func (r *reportRun) checkRefusal(words string) error {
	err := r.stop()
	if err == nil {
		return errors.New("the task goes on")
	}
	if !containsWords(err.Error(), words) {
		return fmt.Errorf("the error does not mention %q: %w", words, err)
	}
	return compareEvents(r.formatEvents(r.connector.Records()[r.checkedRecords:]), nil)
}

func (r *reportRun) checkWarning(words string) error {
	if err := r.connector.CatchUp(); err != nil {
		return err
	}

	for _, line := range r.connector.LogLines() {
		if containsWords(line, "level=WARN "+words) {
			return nil
		}
	}
	return fmt.Errorf("no warning mentions %q", words)
}

func (r *reportRun) checkValidation(words string) error {
	findings, err := r.connector.Validate()
	if result := fmt.Sprint(findings, err); !containsWords(result, words) {
		return fmt.Errorf("the validation does not mention %q: %s", words, result)
	}
	return nil
}

// checkSecret checks that a text is neither in the log, nor in a record, nor in the schema history.
func (r *reportRun) checkSecret(secret string) error {
	if err := r.connector.CatchUp(); err != nil {
		return err
	}

	texts := r.connector.LogLines()
	for _, record := range r.connector.Records() {
		texts = append(texts, mysqltest.FormatRow(record.Value))
	}
	for _, record := range r.connector.Topic(reportHistoryTopic) {
		texts = append(texts, string(record.Value.Encoded()))
	}

	for _, text := range texts {
		if strings.Contains(text, secret) {
			return fmt.Errorf("the secret is in %s", text)
		}
	}
	return nil
}

// checkEnd checks that no event is left, and that the events result in the same tables as a new snapshot.
func (r *reportRun) checkEnd() error {
	if err := r.checkEvents([]string{"nothing"}); err != nil {
		return err
	}
	r.connector.Stop()
	if r.proxy.HasPendingFault() {
		return errors.New("the server has sent too few bytes for @cut-after or @stall-after")
	}
	if r.report.has("no-replica") {
		return nil
	}

	fresh := mysqltest.NewConnector(r.t, r.definition, r.server, r.connector.Config)
	fresh.Config["snapshot.mode"] = "initial"
	fresh.Start()
	if err := fresh.CatchUp(); err != nil {
		return fmt.Errorf("taking a new snapshot: %w", err)
	}

	got := mysqltest.Replica{AllowRepeats: r.report.has("allow-repeats"), HasFixedColumns: !r.report.mayChangeColumns()}
	if err := got.Apply(r.withoutSignals(r.connector.Records())...); err != nil {
		return err
	}
	var want mysqltest.Replica
	if err := want.Apply(r.withoutSignals(fresh.Records())...); err != nil {
		return fmt.Errorf("in a new snapshot: %w", err)
	}
	return got.Compare(&want)
}

func containsWords(text, words string) bool {
	for word := range strings.FieldsSeq(words) {
		if !strings.Contains(text, word) {
			return false
		}
	}
	return true
}
