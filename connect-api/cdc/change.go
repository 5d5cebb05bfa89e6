package cdc

import (
	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/topicrules"
	"github.com/penstockio/penstock/internal/pipeline/source"
	"github.com/penstockio/penstock/internal/pipeline/source/outbox"
)

// Operation is the field op of an event.
type Operation byte

// These are the operations.
const (
	Read     Operation = 'r' // by a snapshot
	Create   Operation = 'c'
	Update   Operation = 'u'
	Delete   Operation = 'd'
	Truncate Operation = 't'
)

// Change is what has happened to a row, or with Truncate to all rows.
type Change struct {
	Table         *Table
	Operation     Operation
	Before, After *Row   // nil if the operation has none
	Source        []byte // the encoded source block
	TableNumber   uint32 // see [Version.Number]

	// IsBeforePartial says that Before has only the columns that identify the row in the log. LacksOldKey says that the
	// key of events is not among them. An update may also come without Before.
	IsBeforePartial, LacksOldKey bool

	// IsRepeated marks a change that was sent before a restart in the middle of its transaction. It is only counted.
	IsRepeated bool

	// MayBeUnfinished marks a repeated change of which only the first record was sent for certain. The others are added.
	MayBeUnfinished bool
}

// OperationOf returns the operation of a change in the log.
func OperationOf(before, after *Row) Operation {
	switch {
	case before == nil:
		return Create
	case after == nil:
		return Delete
	}
	return Update
}

// AddChange adds the records for a change, unless the configuration skips it. A delete is followed by a tombstone. An
// update that changes the key becomes a delete and a create. The writer keeps no memory of c.
func (w *Writer) AddChange(c *Change) {
	w.counts.count(c)
	if w.replicator != nil {
		w.replicator.engine.Changes().Add(&source.Change{
			Table:           c.Table.ID.name(),
			TableNumber:     c.TableNumber,
			Layout:          &c.Table.layout,
			Operation:       source.Operation(c.Operation),
			Before:          c.Before.forRules(),
			After:           c.After.forRules(),
			Origin:          connectapi.NewValue(c.Table.source, c.Source),
			IsBeforePartial: c.IsBeforePartial,
			IsRepeated:      c.IsRepeated,
		})
		return
	}

	w.addChange(c)
	if w.window != nil {
		w.window.apply(c)
	}
}

func (w *Writer) addChange(c *Change) {
	t := c.Table
	switch {
	case w.isSkipped[c.Operation]:
	case c.Operation != Update:
		w.addEvent(c, nil)
	case c.Before == nil || c.LacksOldKey:
		w.addEvent(c, nil)
	case !haveEqualColumns(c.Before, c.After, t.key):
		w.addKeyChange(c)
	case !w.settings.SkipsUnchanged || c.IsBeforePartial || !haveEqualColumns(c.Before, c.After, t.value):
		w.addEvent(c, nil)
	}
}

func (w *Writer) addKeyChange(c *Change) {
	keyHeader := func(name string, row *Row) []outbox.Header {
		return []outbox.Header{{Name: name, Value: connectapi.NewValue(c.Table.events.Key, appendColumns(nil, row, c.Table.key))}}
	}
	addUnlessSkipped := func(part *Change, headers []outbox.Header) {
		if !w.splitsBeforeSkipping || !w.isSkipped[part.Operation] {
			w.addEvent(part, headers)
		}
	}

	deleted := *c
	deleted.Operation, deleted.After = Delete, nil
	addUnlessSkipped(&deleted, keyHeader("__debezium.newkey", c.After))

	created := *c
	created.Operation, created.Before = Create, nil
	created.IsRepeated = c.IsRepeated && !c.MayBeUnfinished
	addUnlessSkipped(&created, keyHeader("__debezium.oldkey", c.Before))
}

func (w *Writer) addEvent(c *Change, headers []outbox.Header) {
	t, b := c.Table, w.box.Current
	w.countEvent(t.name, c.IsRepeated)
	if c.IsRepeated && !c.MayBeUnfinished {
		return
	}

	if c.After != nil && len(c.After.Unavailable) > 0 {
		headers = t.appendUnavailableHeader(headers, c.After)
	}

	if c.Operation == Truncate && len(w.settings.shape.Topics) > 0 {
		headers = append(headers, outbox.Header{Name: topicrules.RoutedHeader, Value: connectapi.NewValue(connectapi.StringSchema, []byte("true"))})
	}

	event := outbox.Record{Route: t.events, Headers: headers}
	hasKey := t.HasKey() && (c.Operation != Delete || !c.LacksOldKey)
	switch {
	case c.Operation == Truncate:
		event.Route = t.truncates
	case !hasKey:
	case c.Operation == Delete:
		event.Key = b.Extend(appendColumns(b.Data, c.Before, t.key))
	default:
		event.Key = b.Extend(appendColumns(b.Data, c.After, t.key))
	}

	b.NoteTime()
	event.Value = b.Extend(w.appendEnvelope(b.Data, c))
	if !c.IsRepeated {
		b.Records = append(b.Records, event)
	}

	if c.Operation == Delete && w.settings.SendsTombstones && hasKey {
		b.Records = append(b.Records, outbox.Record{Route: t.tombstones, Key: event.Key, Headers: headers})
	}
}

func (w *Writer) appendEnvelope(dst []byte, c *Change) []byte {
	t := c.Table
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
