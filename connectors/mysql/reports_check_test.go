package mysql_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/penstockio/penstock/connectors/internal/cdctest"
	"github.com/penstockio/penstock/connectors/mysql/internal/mysqltest"
	"github.com/penstockio/penstock/internal/test/testenv"
)

// checkEvents compares the events since the last check with the lines of an @expect.
func (r *reportRun) checkEvents(lines []string) error {
	r.stopWriter()
	if err := r.connector.CatchUp(); err != nil {
		return err
	}

	want := cdctest.ExpandExpectations(lines)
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
	return cdctest.CompareEvents(got, want)
}

// formatEvents returns records in the notation of @expect.
func (r *reportRun) formatEvents(records []cdctest.Record) []string {
	shown, _ := r.report.Find("show")
	return cdctest.Notation{Namespace: reportDatabase, Shown: strings.Fields(shown)}.Format(r.withoutSignals(records))
}

func (r *reportRun) withoutSignals(records []cdctest.Record) []cdctest.Record {
	return slices.DeleteFunc(records, func(record cdctest.Record) bool {
		return record.Table() == r.connector.Config["signal.data.collection"]
	})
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
	err := r.stop()
	if err == nil {
		return errors.New("the task goes on")
	}
	if !cdctest.ContainsWords(err.Error(), words) {
		return fmt.Errorf("the error does not mention %q: %w", words, err)
	}
	return cdctest.CompareEvents(r.formatEvents(r.connector.Records()[r.checkedRecords:]), nil)
}

func (r *reportRun) checkWarning(words string) error {
	if err := r.connector.CatchUp(); err != nil {
		return err
	}

	for _, line := range r.connector.LogLines() {
		if cdctest.ContainsWords(line, "level=WARN "+words) {
			return nil
		}
	}
	return fmt.Errorf("no warning mentions %q", words)
}

func (r *reportRun) awaitLogLine(words string) {
	testenv.Eventually(r.t, time.Minute, "the log has "+words, func() bool {
		return slices.ContainsFunc(r.connector.LogLines(), func(line string) bool { return cdctest.ContainsWords(line, words) })
	})
}

func (r *reportRun) checkValidation(words string) error {
	findings, err := r.connector.Validate()
	if result := fmt.Sprint(findings, err); !cdctest.ContainsWords(result, words) {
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
		texts = append(texts, cdctest.FormatRow(record.Value))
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
	if r.report.Has("no-replica") {
		return nil
	}

	fresh := mysqltest.NewConnector(r.t, r.definition, r.server, r.connector.Config)
	fresh.Config["snapshot.mode"] = "initial"
	fresh.Start()
	if err := fresh.CatchUp(); err != nil {
		return fmt.Errorf("taking a new snapshot: %w", err)
	}

	got := cdctest.Replica{AllowRepeats: r.report.Has("allow-repeats"), HasFixedColumns: !r.report.MayChangeColumns()}
	if err := got.Apply(r.withoutSignals(r.connector.Records())...); err != nil {
		return err
	}
	var want cdctest.Replica
	if err := want.Apply(r.withoutSignals(fresh.Records())...); err != nil {
		return fmt.Errorf("in a new snapshot: %w", err)
	}
	return got.Compare(&want)
}
