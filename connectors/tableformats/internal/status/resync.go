package status

import (
	"fmt"

	connectapi "github.com/penstockio/penstock/connect-api"
	toolkit "github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rowops"
	"github.com/penstockio/penstock/connectors/tableformats/internal/schemas"
)

// EarlierRowsWarning returns the beginning of the message of LacksEarlierRows.
func EarlierRowsWarning(table string) string { return "table " + table + " lacks its earlier rows" }

// OlderRowsWarning returns the beginning of the message of DoubtOlderRows.
func OlderRowsWarning(table string) string {
	return "older rows of table " + table + " may differ from the source"
}

// LacksEarlierRows warns of a table that begins in the middle of its topic. It has no wrong rows, so a snapshot mends it.
func (s *Status) LacksEarlierRows(table, topic, reason string) {
	if !s.isLoaded[table] {
		s.task.Status.Set(connectapi.Condition{
			Code:     toolkit.CodeTargetLost,
			Subject:  connectapi.Subject{Topic: topic, Table: table},
			Severity: connectapi.SeverityDataLoss,
			Message: fmt.Sprintf("%s: %s. Resync the table. If its source can't do that: stop the connector, drop the table if it "+
				"exists (penstock lake drop %s %s), reset the offsets, and resume",
				EarlierRowsWarning(table), reason, s.settings.Connector, table),
			Remedy: connectapi.Remedy{Action: connectapi.ActionResync},
		})
	}
}

// DoubtOlderRows warns if the older rows of a table may differ from the source's after an alteration for an event.
func (s *Status) DoubtOlderRows(table string, a schemas.Alteration, e *rowops.Event) {
	if len(a.Doubts) == 0 {
		return
	}
	s.isLoaded[table] = false
	if e.MayBeginSnapshot() {
		return
	}

	// If the source's own rows have changed, it loads the table again or has a lasting warning. It knows nothing of a column
	// that the sink has emptied, or that has the values of another.
	c := toolkit.OlderRows(table, e.Origin.Topic, a.Doubts...)
	if a.HasDoubtfulNames {
		c.Message += ". If no column has taken over the name of another, acknowledge this"
	} else if !a.EmptiesColumn {
		c.Severity = connectapi.SeverityWarning
	}
	s.task.Status.Set(c)
}

// NoteSnapshot withdraws the warnings that a snapshot mends, if an event shows that the source loads the table again. An earlier
// task may have given them.
func (s *Status) NoteSnapshot(table string, e *rowops.Event) {
	if !e.IsRead || s.isLoaded[table] || !e.MayBeginSnapshot() {
		return
	}

	s.isLoaded[table] = true
	for code, text := range map[string]string{
		toolkit.CodeTargetLost: EarlierRowsWarning(table),
		toolkit.CodeOlderRows:  OlderRowsWarning(table),
	} {
		s.task.Status.Resolve(connectapi.Resolution{Code: code, Subject: connectapi.Subject{Table: table}})
		s.task.Status.Resolve(connectapi.Resolution{MessagePrefix: text}) // as an earlier release has stored it
	}
}
