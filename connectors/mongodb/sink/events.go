package sink

import (
	"errors"
	"fmt"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
)

// modelForRowEvent returns the write for a change of a table, or nil. A document has the key as its _id, and the other columns.
func (w *writer) modelForRowEvent(record *connectapi.Record) (mongo.WriteModel, error) {
	c, err := w.events.Read(record)
	switch {
	case err != nil:
		return nil, err
	case c.Op == table.Truncate:
		w.task.Status.Set(connectapi.Condition{
			Code:     table.CodeDeletesLost,
			Subject:  connectapi.Subject{Topic: record.Topic},
			Severity: connectapi.SeverityDataLoss,
			Message:  "a table was truncated, and its documents stay. Delete them and resync it, or use a pipeline",
		})
		return nil, nil
	case c.Op == table.None, c.Form == table.Tombstone && c.Key.IsNull():
		return nil, nil
	case c.Key.IsNull() && (c.Op == table.Update || c.Op == table.Delete):
		return nil, errors.New("a change of a table without a key can't be applied. Set message.key.columns in the source, or use a pipeline")
	case c.Key.IsNull():
		row, err := w.documentOf("row", c.Row)
		return mongo.NewInsertOneModel().SetDocument(row), err
	}

	key, err := w.documentOf("key", c.Key)
	if err != nil {
		return nil, err
	}
	id := valueOf(key)
	if c.Op == table.Delete {
		return mongo.NewDeleteOneModel().SetFilter(byID(id)), nil
	}
	row, err := w.documentOf("row", c.Row)
	if err != nil {
		return nil, err
	}

	isPartial := false
	document := rebuild(id, row, func(name string) bool {
		v, _ := c.Row.Field(name) // a row that is no struct has no such values
		isUnavailable := !v.IsNull() && w.events.IsUnavailable(c, name, v)
		isPartial = isPartial || isUnavailable
		return !isUnavailable && isNotID(name) && key.Lookup(name).IsZero()
	})
	if isPartial {
		return update(id, bson.M{"$set": document}).SetUpsert(true), nil
	}
	return replacement(byID(id), document), nil
}

// documentEvent is an event of Debezium's connector for MongoDB.
type documentEvent struct {
	Op          string `bson:"op"`
	After       string `bson:"after"`
	Description struct {
		Removed   []string `bson:"removedFields"`
		Updated   string   `bson:"updatedFields"`
		Truncated []struct {
			Field string `bson:"field"`
			Size  int64  `bson:"size"`
		} `bson:"truncatedArrays"`
	} `bson:"updateDescription"`
}

// modelsForDocumentEvent returns the writes for a change of a collection.
func (w *writer) modelsForDocumentEvent(record *connectapi.Record) ([]mongo.WriteModel, error) {
	if record.Value.IsNull() {
		return nil, nil
	}
	key, keyErr := w.documentOf("key", record.Key)
	value, valueErr := w.documentOf("value", record.Value)
	if err := errors.Join(keyErr, valueErr); err != nil {
		return nil, err
	}

	var event documentEvent
	idText, _ := key.Lookup("id").StringValueOK()
	key, keyErr = parseDocument([]byte(`{"_id":` + idText + `}`))
	if err := errors.Join(keyErr, bson.Unmarshal(value, &event)); err != nil {
		return nil, fmt.Errorf("the record is not an event of Debezium's connector for MongoDB: %w", err)
	}

	switch id := key.Lookup("_id"); {
	case event.Op == "d":
		return []mongo.WriteModel{mongo.NewDeleteOneModel().SetFilter(byID(id))}, nil
	case event.After != "":
		document, err := parseDocument([]byte(event.After))
		if err != nil {
			return nil, err
		}
		if own := document.Lookup("_id"); !own.IsZero() { // the key does not tell a small long from an int
			id = own
		}
		return []mongo.WriteModel{replacement(byID(id), rebuild(id, document, isNotID))}, nil
	case event.Op == "u":
		return event.updatesOf(id)
	}
	return nil, fmt.Errorf("the event with the operation %.20q has no document", event.Op)
}

// updatesOf returns the writes for an update that has no whole document.
func (e *documentEvent) updatesOf(id bson.RawValue) (models []mongo.WriteModel, _ error) {
	for _, array := range e.Description.Truncated {
		models = append(models, update(id, bson.M{"$push": bson.M{array.Field: bson.M{"$each": bson.A{}, "$slice": array.Size}}}))
	}
	for _, name := range e.Description.Removed {
		models = append(models, update(id, bson.M{"$unset": bson.M{name: true}}))
	}
	if e.Description.Updated == "" {
		return models, nil
	}

	fields, err := parseDocument([]byte(e.Description.Updated))
	return append(models, update(id, bson.M{"$set": fields})), err
}
