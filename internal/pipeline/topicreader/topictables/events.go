package topictables

import (
	"cmp"
	"errors"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// Event is a message with what it asks of its table. It refers to the memory of the message's key and value.
type Event struct {
	// The caller sets these. A key or a value without a schema is JSON.
	connectapi.Record
	Unavailable []string // see changeevent.UnavailableHeader
	Partitions  int      // of its topic

	Stamp Stamp

	op                       table.Op
	key, before, row, source connectapi.Value
	origin                   origin
	isEnvelope, isInferred   bool

	givenKey    connectapi.Value // key, unless the event is a document
	isDocument  bool             // see documents.go
	mayBeRepeat bool
}

// IsTruncation reports whether the event removes all rows.
func (e *Event) IsTruncation() bool { return e.op == table.Truncate }

func (e *Event) isTombstone() bool { return e.Value.IsNull() }

// Millis returns when the change was made in its database, or else when the message was sent.
func (e *Event) Millis() int64 { return cmp.Or(e.Stamp.Micros/1000, e.Stamp.Sent) }

// Parser parses the messages of one topic.
type Parser struct {
	settings *Settings
	sources  sourceReader
	wrapper  *connectapi.Schema // the last struct around a value that has no fields
	lastRow  *connectapi.Schema // the last schema that has fields
}

// NewParser returns a parser for a topic.
func (s *Settings) NewParser() *Parser { return &Parser{settings: s} }

// Parse completes an event whose Record is set.
func (p *Parser) Parse(e *Event) error {
	c, err := p.settings.reader.Read(&e.Record)
	if err != nil && (c.Form != table.Envelope || c.Op == table.Append) {
		return err
	}

	e.givenKey, e.isDocument, e.mayBeRepeat = c.Key, false, false
	e.op, e.key, e.before, e.row, e.source = c.Op, c.Key, c.Before, c.Row, c.Source
	e.isEnvelope, e.isInferred, e.Stamp = c.Form == table.Envelope, c.IsInferred, Stamp{Sent: e.Time.UnixMilli()}
	switch {
	case e.isEnvelope:
		if err := p.sources.read(e); err != nil {
			return err
		}
		if e.hasDocument() { // the reader has refused it, since it expects a struct
			return e.readDocument()
		}
		return err
	case e.isTombstone(), c.IsMarkedDeleted:
		e.op = table.Delete
		return nil
	}

	if e.op = table.Append; e.row.Schema() != p.lastRow && !table.HasColumns(e.row.Schema()) {
		return p.wrap(e)
	}
	p.lastRow = e.row.Schema()
	return nil
}

// wrap makes a row of a value that has no fields, such as a number.
func (p *Parser) wrap(e *Event) (err error) {
	if p.wrapper == nil || p.wrapper.Fields()[0].Schema != e.row.Schema() {
		if p.wrapper, err = connectapi.NewStruct("").Field("value", e.row.Schema()).Build(); err != nil {
			return err
		}
	}

	encoded, err := connectapi.AppendNested(nil, e.row)
	e.row = connectapi.NewValue(p.wrapper, encoded)
	return err
}

// ErrNoTable means that a topic has Debezium's records about itself.
var ErrNoTable = errors.New("it has Debezium's heartbeats, transactions, schema changes or logical messages, and no rows")

// NewTable returns the table of a topic, from some of its first events. The table has no columns yet. Unless the events
// name their table, it is named after topicName.
func (s *Settings) NewTable(topicName string, sample []*Event) (*Table, error) {
	t := &Table{Topic: sample[0].Topic, ShownTopic: topicName}
	t.Name = NameOfTopic(topicName)

	for _, e := range sample {
		switch {
		case e.op == table.None, !e.isEnvelope && isOfDebezium(e.row.Schema()):
			return nil, ErrNoTable
		case e.isEnvelope:
			t.HasDocuments = e.isDocument
			if t.HasEvents, t.Described = true, e.origin.name(); t.Described.Table != "" {
				t.Name = tablestream.Name{Namespace: cmp.Or(t.Described.Namespace, t.Name.Namespace), Table: t.Described.Table}
			}
			t.noteDatabase(e)
			if long := t.NameWithDatabase(); s.rules.NamesDatabase(t.Name, long) && s.rules.Allows(t.Name) {
				t.Name = long
			}
			return t, nil
		}
	}
	return t, nil
}

func isOfDebezium(value *connectapi.Schema) bool {
	if value == nil {
		return false
	}
	has := func(field string) bool { return value.FieldIndex(field) >= 0 }
	return strings.HasPrefix(value.Name(), "io.debezium.connector.") ||
		has("ddl") && has("tableChanges") || has("event_count") && has("data_collections")
}

// NameOfTopic returns the name of the table for a topic. What precedes its last dot is the namespace.
func NameOfTopic(topic string) tablestream.Name {
	if dot := strings.LastIndexByte(topic, '.'); dot > 0 && dot < len(topic)-1 {
		return tablestream.Name{Namespace: strings.ReplaceAll(topic[:dot], ".", "_"), Table: topic[dot+1:]}
	}
	return tablestream.Name{Namespace: "topics", Table: topic}
}
