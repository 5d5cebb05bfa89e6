package sink

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"uuid"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/x/bsonx/bsoncore"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
)

// The simple names of the Java connector's classes.
const (
	newObjectID  = "BsonOidStrategy"
	newUUID      = "UuidStrategy"
	recordOrigin = "KafkaMetaDataStrategy"
	fullKey      = "FullKeyStrategy"
	partialKey   = "PartialKeyStrategy"
	partialValue = "PartialValueStrategy"
	idInKey      = "ProvidedInKeyStrategy"
	idInValue    = "ProvidedInValueStrategy"

	insertOne       = "InsertOneDefaultStrategy"
	updateOne       = "UpdateOneDefaultStrategy"
	updateWithTimes = "UpdateOneTimestampsStrategy"
	replaceByFields = "ReplaceOneBusinessKeyStrategy"
	deleteByID      = "DeleteOneDefaultStrategy"
	deleteByFields  = "DeleteOneBusinessKeyStrategy"
)

var (
	keyStrategies    = []string{fullKey, partialKey, idInKey}
	otherStrategies  = []string{newObjectID, newUUID, recordOrigin, partialValue, idInValue}
	writeModels      = []string{"DefaultWriteModelStrategy", "ReplaceOneDefaultStrategy", insertOne, updateOne, updateWithTimes, replaceByFields}
	rowHandlers      = []string{"RdbmsHandler", "MysqlHandler", "PostgresHandler"}
	documentHandlers = []string{"MongoDbHandler", "ChangeStreamHandler"}
)

// modelsFor returns the writes for a record.
func (w *writer) modelsFor(cfg *Config, record *connectapi.Record) ([]mongo.WriteModel, error) {
	var model mongo.WriteModel
	var err error
	switch {
	case cfg.Handler == "":
		model, err = w.modelForValue(cfg, record)
	case slices.Contains(rowHandlers, cfg.Handler):
		model, err = w.modelForRowEvent(record)
	default:
		return w.modelsForDocumentEvent(record)
	}

	if model == nil || err != nil {
		return nil, err
	}
	return []mongo.WriteModel{model}, nil
}

// documentOf returns a key or a value as a document. Text is Extended JSON, and bytes are BSON.
func (w *writer) documentOf(what string, v connectapi.Value) (document bson.Raw, err error) {
	kind := bsoncore.TypeEmbeddedDocument
	switch schema := v.Schema(); {
	case v.IsNull():
		return nil, fmt.Errorf("the record has no %s", what)
	case schema == nil:
		document, kind, err = encoder{}.appendJSONText(nil, v.Encoded())
	case schema.Type() == connectapi.TypeString:
		document, err = parseDocument(v.Encoded())
	case schema.Type() == connectapi.TypeBytes:
		document, err = v.Encoded(), bson.Unmarshal(v.Encoded(), new(bson.D))
	default:
		if w.types[schema] == nil {
			w.types[schema] = table.TypeOf(schema)
		}
		document, kind, err = encoder{}.appendValue(make([]byte, 0, 2*len(v.Encoded())+128), w.types[schema], v)
	}

	switch {
	case err != nil:
		return nil, fmt.Errorf("the %s can't become a document: %w", what, err)
	case kind != bsoncore.TypeEmbeddedDocument:
		return nil, fmt.Errorf("the %s is a %s, and not a document. Wrap it with the transform HoistField", what, kind)
	case len(document) > maxDocumentBytes:
		return nil, fmt.Errorf("the %s has more than the 16 MiB that a document may have", what)
	}
	return document, nil
}

func parseDocument(text []byte) (document bson.Raw, err error) {
	if bson.UnmarshalExtJSON(withoutLegacyForms(text), false, &document) != nil { // its errors have values
		return nil, errors.New("the text is not an object in Extended JSON")
	}
	return document, nil
}

// rebuild returns a document with an _id, unless that is zero, and the fields of another that keeps accepts.
func rebuild(id bson.RawValue, from bson.Raw, keeps func(name string) bool) bson.Raw {
	start, document := bsoncore.AppendDocumentStart(make([]byte, 0, len(from)+len(id.Value)+16))
	if !id.IsZero() {
		document = bsoncore.AppendValueElement(document, "_id", bsoncore.Value{Type: bsoncore.Type(id.Type), Data: id.Value})
	}
	for rest := from[min(4, len(from)):]; len(rest) > 1; {
		var element bsoncore.Element
		if element, rest, _ = bsoncore.ReadElement(rest); element == nil {
			break
		}
		if keeps(element.Key()) {
			document = append(document, element...)
		}
	}
	return endDocument(document, start)
}

func isNotID(name string) bool { return name != "_id" }

func valueOf(document bson.Raw) bson.RawValue {
	return bson.RawValue{Type: bson.TypeEmbeddedDocument, Value: document}
}

// equalTo returns the filter for some fields. With $eq, no value of a record is taken for an operator or a pattern.
func equalTo(fields bson.Raw) (filter bson.Raw) {
	start, filter := bsoncore.AppendDocumentStart(nil)
	elements, _ := bsoncore.Document(fields).Elements() // it was checked when it was made
	for _, element := range elements {
		var inner int32
		inner, filter = bsoncore.AppendDocumentElementStart(filter, element.Key())
		filter = endDocument(bsoncore.AppendValueElement(filter, "$eq", element.Value()), inner)
	}
	return endDocument(filter, start)
}

func byID(id bson.RawValue) bson.Raw { return equalTo(rebuild(id, nil, nil)) }

// byFields returns the filter of a business key, which the strategy has put into an _id.
func byFields(id bson.RawValue) (bson.Raw, error) {
	fields, _ := id.DocumentOK()
	elements, _ := fields.Elements()
	isOperator := func(e bson.RawElement) bool { return strings.HasPrefix(e.Key(), "$") }
	if len(elements) == 0 || slices.ContainsFunc(elements, isOperator) {
		return nil, errors.New("a business key needs fields, as PartialKeyStrategy and PartialValueStrategy give it, and none may begin with $")
	}
	return equalTo(fields), nil
}

func replacement(filter, document bson.Raw) mongo.WriteModel {
	return mongo.NewReplaceOneModel().SetFilter(filter).SetReplacement(document).SetUpsert(true)
}

// idOf returns the _id that the strategy gives to a record.
func (w *writer) idOf(cfg *Config, record *connectapi.Record, value bson.Raw) (id bson.RawValue, err error) {
	from, fields, list := value, cfg.ValueFields, cfg.ValueList
	if slices.Contains(keyStrategies, cfg.IDStrategy) {
		if from, err = w.documentOf("key", record.Key); err != nil {
			return id, err
		}
		fields, list = cfg.KeyFields, cfg.KeyList
	}

	switch cfg.IDStrategy {
	case newObjectID:
		return bson.RawValue{Type: bson.TypeObjectID, Value: bsoncore.AppendObjectID(nil, bson.NewObjectID())}, nil
	case newUUID:
		return bson.RawValue{Type: bson.TypeString, Value: bsoncore.AppendString(nil, uuid.New().String())}, nil
	case recordOrigin:
		origin := fmt.Sprintf("%s#%d#%d", record.Topic, record.Partition, record.Offset)
		return bson.RawValue{Type: bson.TypeString, Value: bsoncore.AppendString(nil, origin)}, nil
	case fullKey:
		return valueOf(from), nil
	case partialKey, partialValue:
		part := rebuild(id, from, func(name string) bool { return slices.Contains(fields, name) == (list == "AllowList") })
		if _, err := part.IndexErr(0); err != nil {
			return id, fmt.Errorf("the record has none of the fields that %s takes", cfg.IDStrategy)
		}
		return valueOf(part), nil
	}

	if id = from.Lookup("_id"); id.IsZero() || id.Type == bson.TypeNull {
		return id, fmt.Errorf("the record has no _id for %s", cfg.IDStrategy)
	}
	return id, nil
}

func (w *writer) modelForTombstone(cfg *Config, record *connectapi.Record) (mongo.WriteModel, error) {
	if !cfg.DeletesNulls {
		return nil, nil
	}
	id, err := w.idOf(cfg, record, nil)
	if err != nil {
		return nil, err
	}

	filter := byID(id)
	if cfg.DeleteModel == deleteByFields {
		filter, err = byFields(id)
	}
	return mongo.NewDeleteOneModel().SetFilter(filter), err
}

func (w *writer) modelForValue(cfg *Config, record *connectapi.Record) (mongo.WriteModel, error) {
	if record.Value.IsNull() {
		return w.modelForTombstone(cfg, record)
	}
	value, err := w.documentOf("value", record.Value)
	if err != nil {
		return nil, err
	}

	id, isNew := value.Lookup("_id"), false
	if id.IsZero() || cfg.OverwritesID {
		if id, err = w.idOf(cfg, record, value); err != nil {
			return nil, err
		}
		isNew = cfg.IDStrategy == newObjectID || cfg.IDStrategy == newUUID
	}

	switch model := cfg.WriteModel; {
	case model == replaceByFields:
		filter, err := byFields(id)
		fields := rebuild(bson.RawValue{}, value, isNotID)
		if first, missing := fields.IndexErr(0); missing == nil && strings.HasPrefix(first.Key(), "$") {
			err = errors.New("the first field of the value begins with $, so MongoDB would take it for an update")
		}
		return replacement(filter, fields), err
	case model == updateOne:
		return update(id, bson.M{"$set": rebuild(id, value, isNotID)}).SetUpsert(true), nil
	case model == updateWithTimes:
		isOwn := func(name string) bool { return isNotID(name) && name != "_modifiedTS" && name != "_insertedTS" }
		change := bson.M{
			"$set":         rebuild(id, value, isOwn),
			"$currentDate": bson.M{"_modifiedTS": true},
			"$setOnInsert": bson.M{"_insertedTS": time.Now()},
		}
		return update(id, change).SetUpsert(true), nil
	case model == insertOne, isNew:
		return mongo.NewInsertOneModel().SetDocument(rebuild(id, value, isNotID)), nil
	}
	return replacement(byID(id), rebuild(id, value, isNotID)), nil
}

func update(id bson.RawValue, change bson.M) *mongo.UpdateOneModel {
	return mongo.NewUpdateOneModel().SetFilter(byID(id)).SetUpdate(change)
}
