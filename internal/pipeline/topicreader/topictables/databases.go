package topictables

import (
	"fmt"

	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
)

// A table of PostgreSQL or SQL Server is named after its schema, so the tables of two databases can collide. If the first
// rule for a new table has the form DATABASE.SCHEMA.TABLE, the database becomes a part of its namespace. A stored table
// keeps its name while a rule matches that.

// NameWithDatabase returns the table's name with DATABASE.SCHEMA as its namespace, if its events have both.
func (t *Table) NameWithDatabase() tablestream.Name {
	if t.Database == "" {
		return t.Name
	}
	return tablestream.Name{Namespace: t.Database + "." + t.Described.Namespace, Table: t.Described.Table}
}

func (t *Table) noteDatabase(e *Event) {
	if t.Database == "" && e.isEnvelope && e.origin.hasSchema && t.Described.Table != "" {
		t.Database = string(e.origin.database)
	}
}

// WarnOfShortNames returns an error for each stored table that does not get the rule which names its database.
func (s *Settings) WarnOfShortNames(tables []*Table) (problems []error) {
	for _, t := range tables {
		if long := t.NameWithDatabase(); s.rules.NamesDatabase(t.Name, long) {
			problems = append(problems, fmt.Errorf("the rule for %s does not apply to topic %s, whose table keeps the name %s "+
				"while a rule matches that (match: %q)", long, t.ShownTopic, t.Name, t.rule.Match))
		}
	}
	return problems
}

// Rename gives one of the stream's tables another name, whose rule leads into the same stream.
func (s *Stream) Rename(t *Table, name tablestream.Name) {
	t.Name = name
	t.Open(t.settings, t.report)
	if s.Definition != nil && s.Definition.Columns[0].ID == streamspec.ShardColumn {
		s.RuleIDs[t.Topic] = "renamed" // its rows have the old name, so this counts as an edit
	}
}
