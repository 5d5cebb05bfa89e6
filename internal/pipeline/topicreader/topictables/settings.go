package topictables

import (
	"cmp"
	"errors"
	"fmt"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/format/javaregexp"
	"github.com/penstockio/penstock/internal/pipeline/source/rules"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/pipeline/spec/topicspec"
)

// Settings is what all tables of a source share. It is not safe for concurrent use.
type Settings struct {
	topicspec.Config

	rules  *rules.Set
	reader *table.Reader
	recent recentRows
	seen   seenEvents
}

// NewSettings compiles the rules of a configuration.
func NewSettings(cfg topicspec.Config) (*Settings, error) {
	if cfg.ChecksSecret {
		if err := rules.CheckSecret(string(cfg.Secret)); err != nil {
			return nil, connectapi.ConfigError(streamspec.SecretKey, err)
		}
	}
	set, err := rules.Parse(cfg.Rules, string(cfg.Secret))
	if err != nil {
		return nil, connectapi.ConfigError(streamspec.RulesKey, err)
	}

	excluded, err := javaregexp.CompileList(cfg.ExcludedTables)
	if err != nil {
		return nil, connectapi.ConfigError("table.exclude.list", err)
	}
	set.SplitsFields = true
	set.Lists = func(name string) bool {
		isExcluded, err := excluded.Match(name)
		return !isExcluded && err == nil // a pattern that takes too long may be meant for this table
	}

	reader := table.NewReader(connectapi.RecordShape{}, table.ReaderOptions{Placeholder: cfg.Placeholder})
	return &Settings{Config: cfg, rules: set, reader: reader}, nil
}

// HidesAnything reports whether any rule hides a column, or leaves out rows.
func (s *Settings) HidesAnything() bool { return s.rules.HidesColumns() || s.rules.HidesRows() }

// StreamOf returns the name that a table has in the targets, and whether the table is selected.
func (s *Settings) StreamOf(name tablestream.Name) (_ tablestream.Name, isReplicated bool) {
	return s.rules.Target(name), s.rules.Selects(name)
}

// WhyLeftOut returns why a table is not selected.
func (s *Settings) WhyLeftOut(name tablestream.Name) string { return s.rules.WhyLeftOut(name) }

// ErrMayLeak is in those errors of [Settings.CheckLeaks] that a further table can end.
var ErrMayLeak = rules.ErrMayLeak

// CheckLeaks returns an error if a table of a stream shows what a rule was probably meant to hide, since that rule finds
// nothing in all the tables of the source.
func (s *Settings) CheckLeaks(stream *Stream, all []*Table) error {
	inner := forRules(all)
	for _, t := range forRules(stream.Tables) {
		if err := cmp.Or(s.rules.CheckUnusedRules(t, inner), s.rules.CheckSpelling(t, inner)); err != nil {
			return err
		}
	}
	return nil
}

// Unmatched returns an error for each rule that matches none of the tables, or names a column that they lack.
func (s *Settings) Unmatched(tables []*Table) []error { return s.rules.Warnings(forRules(tables)) }

func forRules(tables []*Table) (inner []*rules.Table) {
	for _, t := range tables {
		inner = append(inner, &t.Table)
	}
	return inner
}

// Obstacle is an error that pauses a table even if there is a dead letter topic, since the later messages would have it
// too.
type Obstacle struct {
	error

	// Approve removes the obstacle when a user resumes the table. It is nil if resuming is not enough.
	Approve func()
}

func obstaclef(approve func(), format string, args ...any) error {
	return &Obstacle{fmt.Errorf(format, args...), approve}
}

// IsObstacle reports whether an error is an [Obstacle].
func IsObstacle(err error) bool {
	_, isObstacle := errors.AsType[*Obstacle](err)
	return isObstacle
}
