package polling

import (
	"context"
	"errors"
	"fmt"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/internal/pipeline/spec/copies"
	"github.com/penstockio/penstock/internal/pipeline/spec/pollspec"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
)

// validate checks the rules, the cursors and the queries against the database. Its error may only consist of warnings.
func (s *System) validate(ctx context.Context) error {
	session, err := s.Connect(ctx, cdc.NewUnreportedStatus())
	if err != nil {
		return refusal(err)
	}
	defer session.Close()

	listed, err := s.list(ctx, session)
	if err != nil {
		return refusal(err)
	}

	var findings []error
	if warning := blockingOf(ctx, session); warning != "" {
		findings = append(findings, warningf("%s", warning))
	}
	if s.spec.Copy == copies.InParallel && s.Settings.Loads == streamspec.InRanges && !s.SharesSnapshots && !s.usesPool() {
		findings = append(findings, warningf("the parts of the tables are read at different moments, so the copy is only "+
			"consistent if nobody writes meanwhile. With --consistent, a single reader reads all tables in one transaction"))
	}
	if s.Settings.ReplicaRules == "" && len(s.spec.Queries) == 0 {
		return errors.Join(findings...)
	}

	var outlines []cdc.Outline
	for _, o := range eachToDescribe(ctx, session, listed.captured) {
		outline := cdc.Outline{ID: o.ID}
		if t, err := session.Describe(ctx, o); err == nil {
			outline.Columns, outline.Key = t.columnNames(), t.Key
			findings = append(findings, s.checkCursor(ctx, o, t))
		} else if o.SQL != "" { // a table that can't be read is only paused
			findings = append(findings, refusal(fmt.Errorf("the query for table %q has failed: %w", o.ID.Name, err)))
		}
		outlines = append(outlines, outline)

		if o.SQL != "" && s.Settings.CompiledRules().Restricts() {
			findings = append(findings, warningf("the query %s does not get the masks and filters of the tables that it reads. "+
				"Check that it shows nothing that they hide", o.ID.Name))
		}
	}
	return errors.Join(append(findings, s.Settings.CheckRules(outlines))...)
}

// refusal makes an error a finding about the source. The worker would otherwise take it for a failure of the validation itself.
func refusal(err error) error { return connectapi.ConfigError(pollspec.Key, err) }

func warningf(format string, args ...any) error {
	return &connectapi.ConfigWarning{Key: pollspec.Key, Text: fmt.Sprintf(format, args...)}
}

func (s *System) checkCursor(ctx context.Context, o Object, t *Table) error {
	c := s.cursorOf(o.ID)
	if c.Column == "" || s.isCopy() {
		return nil
	}

	scan, column := t.cursorScan(c)
	switch {
	case scan == nil && s.Settings.IsNamedByRule(o.ID):
		return fmt.Errorf("table %s has no column %s that can be its cursor. Correct its rule", o.ID, c.Column)
	case scan == nil:
		return warningf("table %s lacks the cursor %s, so each round reads all its rows", o.ID, c.Column)
	case len(t.Key) == 0 && len(s.Settings.CompiledRules().NamedKey(nameOf(o.ID))) == 0:
		return warningf("table %s has no key, so its cursor is not used, and each round reads all its rows. Name a key in its rule", o.ID)
	case o.IsView: // the indexes of its tables may serve it
		return nil
	}

	if isIndexed, err := scan.IsIndexed(ctx, column); isIndexed || err != nil {
		return err
	}
	return warningf("the cursor %s of table %s has no index, so the source scans the whole table in each round. "+
		"Create an index that begins with that column", column, o.ID)
}
