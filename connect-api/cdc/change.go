package cdc

import (
	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/topicrules"
	"github.com/penstockio/penstock/internal/pipeline/source/outbox"
)

// OperationOf returns the operation of a change in the log.
func OperationOf(before, after *sourcedb.Row) sourcedb.Operation {
	switch {
	case before == nil:
		return sourcedb.Create
	case after == nil:
		return sourcedb.Delete
	}
	return sourcedb.Update
}

// AddChange adds the records for a change, unless the configuration skips it. A delete is followed by a tombstone. An
// update that changes the key becomes a delete and a create. The writer keeps no memory of c.
func (w *Writer) AddChange(c *sourcedb.Change) {
	w.counts.count(c)
	if w.replicator != nil {
		w.replicator.engine.Changes().Add(c)
		return
	}

	w.addChange(c)
	if w.window != nil {
		w.window.apply(c)
	}
}

func (w *Writer) addChange(c *sourcedb.Change) {
	t := eventsOf(c.Table)
	switch {
	case w.isSkipped[c.Operation]:
	case c.Operation != sourcedb.Update:
		w.addEvent(c, nil)
	case c.Before == nil || c.LacksOldKey:
		w.addEvent(c, nil)
	case !haveEqualColumns(c.Before, c.After, t.key):
		w.addKeyChange(c)
	case !w.settings.SkipsUnchanged || c.IsBeforePartial || !haveEqualColumns(c.Before, c.After, t.value):
		w.addEvent(c, nil)
	}
}

func (w *Writer) addKeyChange(c *sourcedb.Change) {
	t := eventsOf(c.Table)
	keyHeader := func(name string, row *sourcedb.Row) []outbox.Header {
		return []outbox.Header{{Name: name, Value: connectapi.NewValue(t.events.Key, appendColumns(nil, row, t.key))}}
	}
	addUnlessSkipped := func(part *sourcedb.Change, headers []outbox.Header) {
		if !w.splitsBeforeSkipping || !w.isSkipped[part.Operation] {
			w.addEvent(part, headers)
		}
	}

	deleted := *c
	deleted.Operation, deleted.After = sourcedb.Delete, nil
	addUnlessSkipped(&deleted, keyHeader("__debezium.newkey", c.After))

	created := *c
	created.Operation, created.Before = sourcedb.Create, nil
	created.IsRepeated = c.IsRepeated && !c.MayBeUnfinished
	addUnlessSkipped(&created, keyHeader("__debezium.oldkey", c.Before))
}

func (w *Writer) addEvent(c *sourcedb.Change, headers []outbox.Header) {
	t, b := eventsOf(c.Table), w.box.Current
	w.countEvent(t.name, c.IsRepeated)
	if c.IsRepeated && !c.MayBeUnfinished {
		return
	}

	if c.After != nil && len(c.After.Unavailable) > 0 {
		headers = t.appendUnavailableHeader(headers, c.After)
	}

	if c.Operation == sourcedb.Truncate && len(w.settings.shape.Topics) > 0 {
		headers = append(headers, outbox.Header{Name: topicrules.RoutedHeader, Value: connectapi.NewValue(connectapi.StringSchema, []byte("true"))})
	}

	event := outbox.Record{Route: t.events, Headers: headers}
	hasKey := c.Table.HasKey() && (c.Operation != sourcedb.Delete || !c.LacksOldKey)
	switch {
	case c.Operation == sourcedb.Truncate:
		event.Route = t.truncates
	case !hasKey:
	case c.Operation == sourcedb.Delete:
		event.Key = b.Extend(appendColumns(b.Data, c.Before, t.key))
	default:
		event.Key = b.Extend(appendColumns(b.Data, c.After, t.key))
	}

	b.NoteTime()
	event.Value = b.Extend(w.appendEnvelope(b.Data, c))
	if !c.IsRepeated {
		b.Records = append(b.Records, event)
	}

	if c.Operation == sourcedb.Delete && w.settings.SendsTombstones && hasKey {
		b.Records = append(b.Records, outbox.Record{Route: t.tombstones, Key: event.Key, Headers: headers})
	}
}

func (w *Writer) appendEnvelope(dst []byte, c *sourcedb.Change) []byte {
	t := eventsOf(c.Table)
	if t.isCollection {
		return w.appendCollectionEvent(dst, c)
	}

	dst = t.appendValue(dst, c.Before)
	dst = t.appendValue(dst, c.After)
	dst = append(dst, c.Source...)
	dst = w.transaction.appendBlock(dst, t.name)
	dst = connectapi.AppendBytes(dst, []byte{byte(c.Operation)})
	return append(dst, w.box.Current.Times...)
}
