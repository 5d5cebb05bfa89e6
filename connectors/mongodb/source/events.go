package source

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo/options"
	"go.mongodb.org/mongo-driver/v2/x/bsonx/bsoncore"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/mongodb/internal/server"
)

// columnNames are those of a collection in a table stream.
var columnNames = []string{"_id", "document"}

var (
	jsonSchema       = connectapi.NewSchema(connectapi.TypeString).Name("io.debezium.data.Json").Version(1).Optional().MustBuild()
	truncationSchema = connectapi.NewStruct("io.debezium.connector.mongodb.changestream.truncatedarray").Version(1).
				Field("field", connectapi.StringSchema).
				Field("size", connectapi.Int32Schema).
				MustBuild()
	descriptionSchema = connectapi.NewStruct("io.debezium.connector.mongodb.changestream.updatedescription").Version(1).Optional().
				Field("removedFields", connectapi.NewArray(connectapi.StringSchema).Optional().MustBuild()).
				Field("updatedFields", jsonSchema).
				Field("truncatedArrays", connectapi.NewArray(truncationSchema).Optional().MustBuild()).
				MustBuild()
)

func sourceSchema(head *cdc.SourceHead) *connectapi.Schema {
	return head.Schema().Name("io.debezium.connector.mongo.Source").
		Field("collection", connectapi.StringSchema).
		Field("ord", connectapi.Int32Schema).
		Field("lsid", connectapi.OptionalStringSchema).
		Field("txnNumber", connectapi.OptionalInt64Schema).
		Field("wallTime", connectapi.OptionalInt64Schema).
		MustBuild()
}

// collection says how the documents of a captured collection become rows. It does not change.
type collection struct {
	table     *sourcedb.Table
	excluded  paths
	isReplica bool

	textErr error // for a string that is not UTF-8; nil if the user accepts U+FFFD
}

// collectionOf returns a collection, or nil if it is not captured.
func (t *task) collectionOf(id sourcedb.TableID) (c *collection, err error) {
	const maxCollections = 100_000
	if c, isKnown := t.byID[id]; isKnown {
		return c, nil
	}
	if len(t.byID) >= maxCollections {
		clear(t.byID)
	}
	if !t.captures(id) {
		t.byID[id] = nil
		return nil, nil
	}

	if c, err = t.newCollection(id, t.source); err != nil {
		return nil, err
	}

	t.driver.UseTable(c.table)
	t.byID[id] = c
	return c, nil
}

// newCollection returns a captured collection. source is the schema of the source block.
func (s *settings) newCollection(id sourcedb.TableID, source *connectapi.Schema) (c *collection, err error) {
	c = &collection{excluded: s.excludedIn(id), isReplica: s.IsReplica}
	if !s.IsReplica {
		c.textErr = s.driver.CheckLoss(invalidText, "a document has a string that is not valid UTF-8")
		c.table, err = s.driver.NewCollectionTable(id, jsonSchema, descriptionSchema, source)
		return c, err
	}

	c.table, err = s.driver.NewTable(s.driver.Select(id, columnNames, columnNames[:1], nil), []sourcedb.Column{
		{Name: columnNames[0], Schema: connectapi.StringSchema, TypeName: "TEXT", Length: -1, Scale: -1, IsText: true},
		{Name: columnNames[1], Schema: jsonSchema, TypeName: "JSON", Length: -1, Scale: -1},
	}, source)
	return c, err
}

// rowWriter makes rows. It keeps its memory, so each is valid until the next.
type rowWriter struct {
	sourcedb.Row
	text []byte

	hasReplaced bool // a string of the row is not UTF-8
}

// check returns an error if the last row lacks something of its document.
func (w *rowWriter) check(c *collection) error {
	if w.hasReplaced {
		return c.textErr
	}
	return nil
}

// write returns the row for the _id in key, and a document or nil. The two may be the same.
func (w *rowWriter) write(c *collection, key, document bsoncore.Document) *sourcedb.Row {
	style, id := eventStyle, key.Lookup("_id")
	if c.isReplica {
		style, w.text = rowStyle, appendRowID(w.text[:0], id)
	} else {
		w.text = keyStyle.appendValue(w.text[:0], id, nil)
	}

	w.Reset()
	w.hasReplaced = hasReplacements(w.text, id.Data)
	if w.add(connectapi.AppendBytes(w.Data, w.text)); c.isReplica && w.hasReplaced {
		w.Originals = w.Originals.Append(tablestream.Original{Loss: tablestream.LossOfText, Data: bytes.Clone(w.text)})
	}
	if w.add(w.appendJSON(w.Data, style, document, c.excluded)); c.isReplica && document != nil && hasReplacements(w.text, document) {
		text := originalStyle.appendDocument(nil, document, c.excluded)
		w.Originals = w.Originals.Append(tablestream.Original{Column: 1, Loss: tablestream.LossOfText, Data: text})
	}
	return &w.Row
}

// hasReplacements reports whether the JSON for some BSON has U+FFFD in the place of bytes that are not UTF-8.
func hasReplacements(json, bson []byte) bool {
	count := func(text []byte) int {
		return bytes.Count(text, []byte("\uFFFD")) + bytes.Count(text, []byte(`\ufffd`))
	}
	found := count(json)
	return found > 0 && found > count(bson)
}

func (w *rowWriter) add(data []byte) { w.Data, w.Ends = data, append(w.Ends, len(data)) }

func (w *rowWriter) appendJSON(dst []byte, s *style, document bsoncore.Document, excluded paths) []byte {
	if document == nil {
		return connectapi.AppendNull(dst)
	}
	w.text = s.appendDocument(w.text[:0], document, excluded)
	w.hasReplaced = w.hasReplaced || s.isOfJava && hasReplacements(w.text, document)
	return connectapi.AppendBytes(connectapi.AppendNotNull(dst), w.text)
}

// addDescription adds the field updateDescription to the row.
func (w *rowWriter) addDescription(description bsoncore.Document, excluded paths) {
	listOf := func(name string, pathOf func(bsoncore.Value) bsoncore.Value) []bsoncore.Value {
		array, _ := description.Lookup(name).ArrayOK()
		values, _ := array.Values() // without the field, there are none
		return slices.DeleteFunc(values, func(v bsoncore.Value) bool {
			_, isExcluded := excluded.withinPath(pathOf(v).StringValue())
			return isExcluded
		})
	}
	appendList := func(dst []byte, values []bsoncore.Value, appendItem func([]byte, bsoncore.Value) []byte) []byte {
		if len(values) == 0 {
			return connectapi.AppendNull(dst)
		}
		dst = connectapi.AppendBlock(connectapi.AppendNotNull(dst), len(values))
		for _, v := range values {
			dst = appendItem(dst, v)
		}
		return connectapi.AppendEnd(dst)
	}

	removed := listOf("removedFields", func(v bsoncore.Value) bsoncore.Value { return v })
	data := appendList(connectapi.AppendNotNull(w.Data), removed, func(dst []byte, v bsoncore.Value) []byte {
		return connectapi.AppendString(dst, v.StringValue())
	})

	updated, _ := description.Lookup("updatedFields").DocumentOK()
	data = w.appendJSON(data, updateStyle, updated, excluded)

	fieldOf := func(v bsoncore.Value) bsoncore.Value { return v.Document().Lookup("field") }
	w.add(appendList(data, listOf("truncatedArrays", fieldOf), func(dst []byte, v bsoncore.Value) []byte {
		size, _ := v.Document().Lookup("newSize").AsInt64OK()
		return connectapi.AppendInt(connectapi.AppendString(dst, fieldOf(v).StringValue()), size)
	}))
}

// event has the fields of a change event. Those that it lacks are zero.
type event struct {
	operation string
	time      bson.Timestamp
	wallTime  int64
	txnNumber int64

	token, namespace, renamedTo, session  bsoncore.Document
	key, before, after, updateDescription bsoncore.Document
}

// millis returns when the change was made. Before MongoDB 6.0, only its second is known.
func (e *event) millis() int64 { return cmp.Or(e.wallTime, int64(e.time.T)*1000) }

func readEvent(raw bson.Raw) (e event) {
	for name, v := range elements(bsoncore.Document(raw)) {
		switch document, _ := v.DocumentOK(); string(name) {
		case "_id":
			e.token = document
		case "operationType":
			e.operation, _ = v.StringValueOK()
		case "clusterTime":
			e.time.T, e.time.I, _ = v.TimestampOK()
		case "wallTime":
			e.wallTime, _ = v.DateTimeOK()
		case "txnNumber":
			e.txnNumber, _ = v.AsInt64OK()
		case "lsid":
			e.session = document
		case "ns":
			e.namespace = document
		case "to":
			e.renamedTo = document
		case "documentKey":
			e.key = document
		case "fullDocumentBeforeChange":
			e.before = document
		case "fullDocument":
			e.after = document
		case "updateDescription":
			e.updateDescription = document
		}
	}
	return e
}

func idOf(namespace bsoncore.Document) (id sourcedb.TableID) {
	id.Namespace, _ = namespace.Lookup("db").StringValueOK()
	id.Name, _ = namespace.Lookup("coll").StringValueOK()
	return id
}

// appendSource appends the source block of an event, or with a mark of a snapshot's row.
func (t *task) appendSource(dst []byte, id sourcedb.TableID, mark string, e *event) []byte {
	dst = t.head.Append(dst, e.millis()*1000, mark, id.Namespace, nil)
	dst = connectapi.AppendInt(connectapi.AppendString(dst, id.Name), int64(e.time.I))
	if e.session == nil {
		dst = connectapi.AppendNull(connectapi.AppendNull(dst))
	} else {
		dst = connectapi.AppendBytes(connectapi.AppendNotNull(dst), eventStyle.appendDocument(nil, e.session, nil))
		dst = connectapi.AppendInt(connectapi.AppendNotNull(dst), e.txnNumber)
	}

	if e.wallTime == 0 {
		return connectapi.AppendNull(dst)
	}
	return connectapi.AppendInt(connectapi.AppendNotNull(dst), e.wallTime)
}

// changeWriter has the memory for a change.
type changeWriter struct {
	before, after rowWriter
	change        sourcedb.Change
}

var operations = map[string]sourcedb.Operation{"insert": sourcedb.Create, "update": sourcedb.Update, "replace": sourcedb.Update, "delete": sourcedb.Delete}

// handle passes an event on, and moves the position after it.
func (s *stream) handle(raw bson.Raw) (err error) {
	e := readEvent(raw)
	if e.token == nil || e.time.IsZero() {
		return errors.New("the server has sent a change event without a resume token or a cluster time")
	}
	if e.time != s.position.time {
		s.position.advance(nil, e.time)
	}
	if s.replicas != nil {
		s.replicas.At(s.Place(), 0, time.UnixMilli(e.millis()))
	}

	id := idOf(e.namespace)
	switch operation, isOfDocument := operations[e.operation]; {
	case isOfDocument:
		err = s.addChange(id, operation, &e)
	case e.operation == "rename":
		err = s.rename(id, idOf(e.renamedTo))
	case e.operation == "drop" && s.replicas != nil:
		s.replicas.Drop(id, 0)
	case e.operation == "drop":
		s.showOrphanedDocuments(codeDropped, id, "dropped")
	}
	if err != nil {
		return fmt.Errorf("collection %s: %w", id, err)
	}

	s.position.token = bson.Raw(e.token)
	s.position.events++
	return nil
}

func (s *stream) addChange(id sourcedb.TableID, operation sourcedb.Operation, e *event) error {
	c, err := s.collectionOf(id)
	switch {
	case c == nil:
		return err
	case s.replicas == nil:
	case !s.replicas.Wants(id, 0): // a load follows
		if _, isKnown := s.replicas.Known(id, 0); !isKnown {
			s.define(c)
		}
		return nil
	case e.mayHaveMoved(operation):
		if e.after, err = s.findByID(id, e); e.after != nil {
			operation = sourcedb.Update
		}
	}

	// The document of such an update was deleted since, or its collection was dropped or renamed.
	if isGone := s.replicas != nil && operation == sourcedb.Update && e.after == nil; isGone || err != nil {
		return err
	}

	w := &s.writer
	w.change = sourcedb.Change{Table: c.table, Operation: operation, Source: s.appendSource(w.change.Source[:0], id, "false", e)}
	if operation == sourcedb.Delete || e.before != nil {
		w.change.Before, w.change.IsBeforePartial = w.before.write(c, e.key, e.before), e.before == nil
		err = w.before.check(c)
	}
	if operation != sourcedb.Delete {
		w.change.After = w.after.write(c, e.key, e.after)
	}
	if e.updateDescription != nil {
		w.after.addDescription(e.updateDescription, c.excluded)
	}
	if err == nil && operation != sourcedb.Delete {
		err = w.after.check(c)
	}
	if err != nil {
		return err
	}

	s.driver.Writer().AddChange(&w.change)
	s.driver.Writer().EndTransaction()
	return nil
}

// mayHaveMoved reports whether a document of a sharded collection may still exist under another shard key, although the event
// says that it is gone. The server looks an updated document up by its old shard key, and finds none if that has changed. A
// move to another shard is a delete and an insert in one transaction, which the stream may have in either order.
func (e *event) mayHaveMoved(operation sourcedb.Operation) bool {
	fields, _ := e.key.Elements()
	hasShardKey := len(fields) > 1
	return hasShardKey && (operation == sourcedb.Update && e.after == nil || operation == sourcedb.Delete && e.session != nil)
}

// findByID returns the document of an event as it is now, or nil.
func (s *stream) findByID(id sourcedb.TableID, e *event) (found bsoncore.Document, err error) {
	byID := server.Query{Filter: bson.M{"_id": bson.M{"$eq": bson.Raw(e.key).Lookup("_id")}}, Options: options.Find().SetLimit(1)}
	err = s.find(s.ctx, id, e.time, byID, func(document bson.Raw) error {
		found = slices.Clone(bsoncore.Document(document))
		return nil
	})
	return found, err
}

// rename has a collection loaded under its new name. The lookups of its last updates have failed under the old one.
func (s *stream) rename(from, to sourcedb.TableID) error {
	if err := s.checkRename(from, to); err != nil {
		return err
	}
	if s.replicas == nil {
		s.showOrphanedDocuments(codeRenamed, from, "renamed")
		if s.captures(to) {
			s.showWrongDocuments(codeRenamed, to, connectapi.Remedy{Action: connectapi.ActionRebuildFromSnapshot},
				"a collection has got this name, and its documents are not sent. To send them, run")
		}
		return nil
	}

	c, err := s.collectionOf(to)
	if c == nil {
		s.replicas.Drop(from, 0)
		return err
	}

	s.replicas.Rename(from, to)
	s.define(c)
	s.replicas.MarkUnknown(to, 0)
	return nil
}

func (t *task) define(c *collection) {
	columns := []sourcedb.ColumnVersion{{ID: "1", Name: columnNames[0]}, {ID: "2", Name: columnNames[1]}}
	v := sourcedb.Version{ID: c.table.ID, Table: c.table, Columns: columns, Key: columnNames[:1], Note: c.excluded.digest()}

	known, _ := t.replicas.Known(v.ID, 0)
	v.IsRewritten = known.Note != v.Note
	t.replicas.Define(v)
}

func (t *task) defineAll(captured []sourcedb.TableID) error {
	for _, id := range captured {
		c, err := t.collectionOf(id)
		if c == nil {
			return err
		}
		t.define(c)
	}
	return nil
}
