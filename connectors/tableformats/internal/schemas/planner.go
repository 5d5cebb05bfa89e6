package schemas

import (
	"strings"

	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
	"github.com/penstockio/penstock/connectors/tableformats/internal/settings"
)

// Planner has what decides the schema of one table.
type Planner struct {
	Settings *settings.Settings
	Name     string
	settings.Table
	Writer Writer

	// The writer sets these from the last version of the table that it has loaded.
	Layout *rows.Layout
	Source SourceSchema
}

// Writer tells which rows a table has or is about to get.
type Writer interface {
	// IsOnlyTopic reports whether there are no rows from other topics. Those may still have a column that this one has lost.
	IsOnlyTopic(topic string) bool

	// HasWaitingRows reports whether rows wait for their commit.
	HasWaitingRows() bool
}

func (p *Planner) rules() rows.Rules {
	s := p.Settings
	return rows.Rules{ForceOptional: s.ForceOptional, IgnoreCase: s.IgnoreCase, TimesAsMicros: s.TimeType == "micros"}
}

// IsSameName reports whether a field and a column with these names belong together.
func (p *Planner) IsSameName(a, b string) bool {
	return a == b || p.Settings.IgnoreCase && strings.EqualFold(a, b)
}
