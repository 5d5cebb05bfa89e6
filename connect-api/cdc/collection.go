package cdc

import (
	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/internal/format/avroname"
)

// These are the values of a collection's row.
const (
	idValue = iota
	contentValue
	descriptionValue
)

// NewCollectionTable returns a table whose events have the form that Debezium gives to those of a document database. The fields
// before and after are single values, and updateDescription says what an update has changed.
//
// A [Row] has the field id of the key, which is a string, then a value of the schema content, and in an update perhaps one of the
// schema description. Both schemas must be optional. Column filters and masks do not apply, and table streams can't have the table.
func (s *Settings) NewCollectionTable(id sourcedb.TableID, content, description, source *connectapi.Schema) (*sourcedb.Table, error) {
	topic := s.TopicOf(id)
	name := avroname.AdjustFull(s.SchemaNames, topic)
	key, err := connectapi.NewStruct(name+".Key").Field("id", connectapi.StringSchema).Build()
	if err != nil {
		return nil, err
	}
	envelope, err := connectapi.NewStruct(name+".Envelope").
		Field("before", content).
		Field("after", content).
		Field("updateDescription", description).
		Field("source", source).
		Field("op", connectapi.OptionalStringSchema).
		Field("ts_ms", connectapi.OptionalInt64Schema).
		Field("transaction", transactionBlockSchema).
		Build()
	if err != nil {
		return nil, err
	}

	t := &eventTable{
		Selection:    Selection{ID: id, KeyNames: []string{"id"}, key: []int{idValue}, primaryKey: []int{idValue}, value: []int{contentValue}},
		name:         id.String(),
		columns:      []sourcedb.Column{{Name: "id", Schema: connectapi.StringSchema}, {Name: "content", Schema: content}},
		isCollection: true,
		events:       connectapi.NewRoute(topic, key, envelope),
		tombstones:   connectapi.NewRoute(topic, key, nil),
		truncates:    connectapi.NewRoute(topic, nil, envelope),
	}
	return t.describe(source), nil
}

// appendCollectionEvent appends the envelope of a table from NewCollectionTable.
func (w *Writer) appendCollectionEvent(dst []byte, c *sourcedb.Change) []byte {
	appendValue := func(dst []byte, row *sourcedb.Row, i int) []byte {
		if row == nil || i >= len(row.Ends) {
			return connectapi.AppendNull(dst)
		}
		return append(dst, row.Value(i)...)
	}

	dst = appendValue(dst, c.Before, contentValue)
	dst = appendValue(dst, c.After, contentValue)
	dst = appendValue(dst, c.After, descriptionValue)
	dst = append(dst, c.Source...)
	dst = connectapi.AppendBytes(connectapi.AppendNotNull(dst), []byte{byte(c.Operation)})
	dst = connectapi.AppendInt(connectapi.AppendNotNull(dst), w.box.Current.Millis)
	return w.transaction.appendBlock(dst, eventsOf(c.Table).name)
}
