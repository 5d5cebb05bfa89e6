package writers

import (
	"errors"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	toolkit "github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/tableformats/internal/buffers"
	"github.com/penstockio/penstock/connectors/tableformats/internal/progress"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rowops"
	"github.com/penstockio/penstock/connectors/tableformats/internal/schemas"
	"github.com/penstockio/penstock/connectors/tableformats/internal/settings"
	"github.com/penstockio/penstock/internal/format/changeevent"
)

// checkNameClash returns an error if the names of two topics lead to this table by chance. Their rows would replace each other.
func (w *Writer) checkNameClash(p *progress.Progress) error {
	router := w.Settings.Router
	if !router.NamesAfterTopics() || w.Buffer.Key == nil {
		return nil
	}

	topics := p.AllTopics()
	for tp := range w.Buffer.Spans {
		topics = append(topics, tp.Topic)
	}
	for tp, s := range w.Buffer.Spans {
		i := slices.IndexFunc(topics, func(other string) bool { return other != tp.Topic && router.TableOfTopic(other) == w.Name })
		if i >= 0 && !s.IsRouted {
			return connectapi.ConfigErrorf("iceberg.tables.namespace",
				"the topics %s and %s both lead to table %s, where their rows would replace each other. Leave the setting "+
					"out, or rename one with the transform RegexRouter. To merge them, name the table in iceberg.tables",
				topics[i], tp.Topic, w.Name)
		}
	}
	return nil
}

var errMergedTruncation = errors.New("a table of the source was truncated, but the rows come from several, " +
	"so it is not known which of them are gone. " + settings.StartAgain)

// checkTruncation returns an error if it is not known which rows came before a truncation.
func (w *Writer) checkTruncation(e *rowops.Event) error {
	own := e.Origin.TopicPartition()
	switch {
	case w.progress.HasOtherThan(own), w.Buffer.HasPartition(func(tp connectapi.TopicPartition) bool { return tp != own }):
		return buffers.ErrTruncationOrder
	case w.Source.Table == schemas.SeveralTables:
		return errMergedTruncation
	}
	return nil
}

// checkRepeated warns if rows are appended from offsets that the table already has from another history of the topic.
func (w *Writer) checkRepeated(tp connectapi.TopicPartition, stored progress.Position, span *buffers.Span) {
	if stored.History != span.History && span.First < stored.Next {
		w.set.Conditions.Warn(w.Name, toolkit.CodeTopicRecreated,
			"topic %s was restored from a backup or created again. If its source sends rows a second time, table %s has "+
				"them twice, since they are only appended", tp.Topic, w.Name)
	}
}

// checkRecreated warns if rows are changed by a topic that has replaced the one from which the table has its rows.
func (w *Writer) checkRecreated(tp connectapi.TopicPartition, stored progress.Position, span *buffers.Span) {
	if stored.History != "" && !connectapi.IsSameTopic(stored.History, span.History) {
		w.set.Conditions.WarnOnce(w.Name, toolkit.CodeTopicRecreated,
			"topic %s was deleted and created again. If the sink had not read all of it, table %s lacks those changes. In "+
				"that case: %s", tp.Topic, w.Name, settings.StartAgain)
	}
}

// warnOfDoubts is called for a buffer that is committed.
func (w *Writer) warnOfDoubts() {
	if w.Buffer.LacksValues() {
		w.set.Conditions.Warn(w.Name, toolkit.CodeUnavailable,
			"table %s has the value %s, null or zero in rows for which it had no earlier value to keep. "+
				"Resync the table", w.Name, w.Settings.Placeholder)
	}
	if w.Buffer.Doubt != "" {
		w.set.Conditions.Warn(w.Name, toolkit.CodeOutOfOrder,
			"table %s may have old values or deleted rows: %s. To be sure of its rows: %s",
			w.Name, w.Buffer.Doubt, settings.StartAgain)
	}
}

// watchColumns warns if a column may have taken over the name of another, in a table that does not follow the source's
// columns. For the others, planEvolution finds that out.
func (w *Writer) watchColumns(e *rowops.Event) {
	if !e.IsWholeSchema || e.Row.IsNull() {
		return
	}

	doubts := w.set.columns.Watch(e.Origin, changeevent.Row{
		Target:   w.Name,
		Schema:   e.Row.Schema(),
		Key:      e.Key.Schema(),
		Envelope: e.Envelope,
	}, []byte(e.SourceTable))
	if len(doubts) == 0 {
		return
	}

	s := w.Settings
	hasStoredColumns := !e.Envelope.IsNull() && w.Source.Topic == e.Origin.Topic && w.Source.Table != schemas.SeveralTables
	isFollowed := s.Evolves && s.DropsColumns && hasStoredColumns && w.IsOnlyTopic(e.Origin.Topic)
	if !isFollowed {
		w.set.Conditions.DoubtOlderRows(w.Name, schemas.Alteration{Doubts: doubts, HasDoubtfulNames: true}, e)
	}
}

// noteDroppedFields warns if fields of an earlier event are left out although its time is later. Only its position has
// made it an earlier one, and the log may have been reset.
func (w *Writer) noteDroppedFields(s *shape, e *rowops.Event) {
	if len(s.droppedFields) == 0 || rowops.LogPlaceOf(e.Envelope).Time <= w.Source.Since.Time {
		return
	}

	w.set.Conditions.WarnOnce(w.Name, toolkit.CodeOutOfOrder, "table %s has left out %.200s at offset %d of topic %s. The event's "+
		"position in the binlog or WAL is before a change of the columns, but its time is after it. If the log was "+
		"reset, wait a minute, and resync the table (penstock connector snapshot)",
		w.Name, strings.Join(s.droppedFields, ", "), e.Origin.Offset, e.Origin.Topic)
}
