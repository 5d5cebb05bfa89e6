package postgres_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connectors/internal/cdctest"
	"github.com/penstockio/penstock/internal/test/tier"
)

func (r *reportRun) runCheck(directive, argument string) error {
	switch directive {
	case "expect":
		return r.checkEvents(strings.Split(argument, "\n"))
	case "equals":
		return r.checkTables(strings.Fields(argument))
	case "field":
		return r.checkField(argument)
	case "topic":
		return r.checkTopic(argument)
	case "replay":
		return r.checkReplay()
	case "refused":
		return r.checkRefusal(argument)
	case "warning":
		return r.checkWarning(argument)
	case "status":
		return r.checkStatus(argument)
	case "received":
		return r.connector.Await(func() bool { return len(r.uncheckedEvents()) >= r.number(argument) })
	case "invalid":
		return r.checkValidation(argument)
	case "true":
		return r.checkQuery(argument)
	}
	return errors.New("unknown directive")
}

// checkEvents compares the events since the last check with the lines of an @expect.
func (r *reportRun) checkEvents(lines []string) error {
	r.stopWriter()

	// The rows of a new table may come after the connector has caught up. The comparison shows what is missing.
	want := cdctest.ExpandExpectations(lines)
	if err := r.connector.CatchUp(); err != nil {
		return err
	}
	if len(r.uncheckedEvents()) < len(want) {
		_ = r.connector.Await(func() bool { return len(r.uncheckedEvents()) >= len(want) })
		if err := r.connector.CatchUp(); err != nil {
			return err
		}
	}

	records := r.connector.Records()
	got := r.formatEvents(records[r.checkedRecords:])
	r.checkedRecords = len(records)
	return cdctest.CompareEvents(got, want)
}

func (r *reportRun) uncheckedEvents() []string {
	return r.formatEvents(r.connector.Records()[r.checkedRecords:])
}

// formatEvents returns records in the notation of @expect.
func (r *reportRun) formatEvents(records []cdctest.Record) []string {
	shown, _ := r.report.Find("show")
	return cdctest.Notation{Namespace: "public", Shown: strings.Fields(shown)}.Format(r.withoutSignals(records))
}

func (r *reportRun) withoutSignals(records []cdctest.Record) []cdctest.Record {
	return slices.DeleteFunc(records, func(record cdctest.Record) bool {
		return record.Table() == r.connector.Config["signal.data.collection"]
	})
}

// checkTables waits until the events so far lead to the rows that SELECT returns for tables of the schema public.
func (r *reportRun) checkTables(tables []string) error {
	r.stopWriter()
	if err := r.connector.CatchUp(); err != nil {
		return err
	}

	var difference error
	compared := -1
	err := r.connector.Await(func() bool {
		if records := r.connector.Records(); len(records) != compared {
			compared, difference = len(records), r.compareWithTables(records, tables)
		}
		return difference == nil
	})
	if err != nil {
		return errors.Join(difference, err)
	}

	err = r.connector.CatchUp()
	r.checkedRecords = len(r.connector.Records())
	return err
}

func (r *reportRun) compareWithTables(records []cdctest.Record, tables []string) error {
	replica, err := r.buildReplica(records)
	for _, table := range tables {
		if err == nil {
			err = r.db.Compare(replica, "public."+table)
		}
	}
	return err
}

func (r *reportRun) buildReplica(records []cdctest.Record) (*cdctest.Replica, error) {
	replica := &cdctest.Replica{
		AllowRepeats:     r.report.Has("allow-repeats"),
		HasFixedColumns:  !r.report.MayChangeColumns(),
		HasPartialImages: true,
	}
	return replica, replica.Apply(r.withoutSignals(records)...)
}

// checkField checks the schema of a column in the last event that has a row. The argument is the column and some words.
func (r *reportRun) checkField(argument string) error {
	column, words, _ := strings.Cut(argument, " ")
	for _, record := range slices.Backward(r.connector.Records()) {
		if record.After() == nil {
			continue
		}
		field, ok := record.After().Schema().Field(column)
		if !ok {
			return fmt.Errorf("the last row has no column %s", column)
		}

		schema := field.Schema
		text := fmt.Sprintf("optional=%t default=%v parameters=%v", schema.Optional(), schema.Default(), schema.Parameters())
		if !cdctest.ContainsWords(text, words) {
			return fmt.Errorf("the column has %s", text)
		}
		return nil
	}
	return errors.New("there is no row")
}

// checkTopic checks how many records a topic has. The argument is the topic and the number.
func (r *reportRun) checkTopic(argument string) error {
	topic, want, _ := strings.Cut(argument, " ")
	records := slices.DeleteFunc(r.connector.Records(), func(record cdctest.Record) bool { return record.Topic != topic })
	if len(records) != r.number(want) {
		return fmt.Errorf("the topic has %d records", len(records))
	}
	return nil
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
		r.connector.AwaitFreeSlot()
		r.connector.Start()
		err := r.connector.CatchUp()
		if err == nil {
			err = cdctest.CompareEvents(r.formatEvents(r.connector.Records()), want)
		}
		if err != nil {
			return fmt.Errorf("after a crash at %s: %w", positions[n-1].Offset, err)
		}
	}
	return nil
}

// checkRefusal checks that the task fails with an error that contains the words, and has sent no unexpected event.
func (r *reportRun) checkRefusal(words string) error {
	err := r.connector.Await(func() bool { return false })
	r.connector.Stop()
	r.isRunning = false

	if errors.Is(err, cdctest.ErrTimeout) {
		return errors.New("the task goes on")
	}
	if !cdctest.ContainsWords(err.Error(), words) {
		return fmt.Errorf("the error does not mention %q: %w", words, err)
	}
	return cdctest.CompareEvents(r.uncheckedEvents(), nil)
}

// checkWarning waits for a warning that contains the words. What the task says that it waits for counts as one.
func (r *reportRun) checkWarning(words string) error {
	err := r.connector.Await(func() bool {
		warnings := r.connector.Warnings()
		for _, report := range r.connector.Reports() {
			warnings = append(warnings, report.WaitingFor)
		}
		return anyContainsWords(warnings, words)
	})
	if err != nil {
		return fmt.Errorf("no warning mentions %q: %w", words, err)
	}
	return nil
}

// checkStatus waits until the task's activity contains the words.
func (r *reportRun) checkStatus(words string) error {
	if err := r.connector.Await(func() bool { return cdctest.ContainsWords(r.connector.Activity(), words) }); err != nil {
		return fmt.Errorf("the status is %q: %w", r.connector.Activity(), err)
	}
	return nil
}

func anyContainsWords(texts []string, words string) bool {
	return slices.ContainsFunc(texts, func(text string) bool { return cdctest.ContainsWords(text, words) })
}

func (r *reportRun) checkValidation(words string) error {
	findings, err := r.connector.Validate()
	var texts []string
	for _, finding := range findings {
		texts = slices.Concat(texts, finding.Errors, finding.Warnings)
	}

	if !anyContainsWords(texts, words) {
		return errors.Join(fmt.Errorf("no finding mentions %q: %q", words, texts), err)
	}
	return nil
}

func (r *reportRun) checkQuery(query string) error {
	if result := r.session().Value(query); result != "t" {
		return fmt.Errorf("the query returns %q", result)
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
		return errors.New("the server has sent too few bytes for @cut-after")
	}
	if r.report.Has("no-replica") {
		return nil
	}

	got, err := r.buildReplica(r.connector.Records())
	if err != nil || !tier.IsLong() { // a second connector would take a third of the time
		return err
	}

	rows, err := r.connector.NewSnapshot()
	if err != nil {
		return err
	}
	var want cdctest.Replica
	if err := want.Apply(r.withoutSignals(rows)...); err != nil {
		return fmt.Errorf("in a new snapshot: %w", err)
	}
	return got.Compare(&want)
}
