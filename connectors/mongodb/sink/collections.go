package sink

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"time"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"
	"go.mongodb.org/mongo-driver/v2/mongo/readpref"
	"go.mongodb.org/mongo-driver/v2/x/bsonx/bsoncore"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/mongodb/internal/server"
)

// storedState is a document of the collection of states. docs/internals/formats/replica-state.md describes it.
type storedState struct {
	Name       string `bson:"_id"`
	Revision   int64  `bson:"revision"`
	State      string `bson:"state"`
	Collection string `bson:"collection"` // the UUID of the one that rows are written to; empty before the first

	// Staging is the UUID of the staging collection during a resync in ranges. Collection is then that of the table's own.
	Staging string `bson:"staging,omitempty"`

	Lease  lease     `bson:"lease,omitempty"`
	ReadAt time.Time `bson:"read_at,omitempty"` // by the server's clock. It is not stored
}

// collection returns a collection whose reads see all writes, whatever read preference the URI has.
func (t *target) collection(name string) *mongo.Collection {
	return t.db().Collection(name, options.Collection().SetReadPreference(readpref.Primary()))
}

func (t *target) states() *mongo.Collection { return t.collection(server.OwnPrefix + "replicas") }

func (t *target) staging(name replica.Name) *mongo.Collection {
	return t.collection(server.OwnPrefix + "staged_" + name.Table)
}

func (t *target) collectionOf(described *replica.Table) *mongo.Collection {
	if described.IsStaged {
		return t.staging(described.Name)
	}
	return t.collection(described.Name.Table)
}

// identify reports whether a collection or a view exists, and returns the UUID of a collection.
func (t *target) identify(ctx context.Context, c *mongo.Collection) (exists bool, id string, err error) {
	found, err := t.db().ListCollectionSpecifications(ctx, bson.M{"name": c.Name()})
	if len(found) > 0 && found[0].UUID != nil {
		id = hex.EncodeToString(found[0].UUID.Data)
	}
	return len(found) > 0, id, t.classify(err)
}

// checkIdentity returns ErrNeedsLoad if a table has another collection than its state says, since a write creates one
// that is missing. If the state has none yet, it gets this one.
func (t *target) checkIdentity(ctx context.Context, described *replica.Table, stored *storedState) error {
	known := &stored.Collection
	if described.IsStaged && stored.Staging != "" {
		known = &stored.Staging
	}

	_, id, err := t.identify(ctx, t.collectionOf(described))
	if err != nil {
		return err
	}
	if *known != "" && id != *known {
		return fmt.Errorf("%w: somebody has dropped or replaced its collection", replica.ErrNeedsLoad)
	}
	*known = id
	return nil
}

func (t *target) readState(ctx context.Context, name replica.Name) (stored storedState, err error) {
	fields := options.FindOne().SetProjection(t.leases.stateFields())
	if err = t.states().FindOne(ctx, bson.M{"_id": name.Table}, fields).Decode(&stored); errors.Is(err, mongo.ErrNoDocuments) {
		return stored, nil
	}
	return stored, t.classify(err)
}

func (t *target) Inspect(ctx context.Context, name replica.Name) (exists bool, state replica.State, err error) {
	stored, err := t.readState(ctx, name)
	if err == nil {
		exists, _, err = t.identify(ctx, t.collection(name.Table))
	}
	return exists, replica.State{Revision: stored.Revision, Data: []byte(stored.State)}, err
}

// checkRevision returns the state of a name, if that is the one before a step.
func (t *target) checkRevision(ctx context.Context, name replica.Name, s *replica.Step) (storedState, error) {
	stored, err := t.readState(ctx, name)
	if err == nil && stored.Revision != s.State.Revision-1 {
		err = fmt.Errorf("%w, or the server has lost data", replica.ErrConflict)
	}
	return stored, err
}

// storeState replaces the state before a step. If there is another one, the upsert fails for its _id. next has the UUIDs,
// and the lease that the step has had.
func (t *target) storeState(ctx context.Context, s *replica.Step, next storedState) error {
	next.Name, next.Revision, next.State = s.Table.Name.Table, s.State.Revision, string(s.State.Data)
	filter := bson.M{"_id": next.Name, "revision": next.Revision - 1}
	next.ReadAt = time.Time{}
	if !next.Lease.IsZero() {
		filter["lease.holder"] = next.Lease.Holder
	}
	result, err := t.states().ReplaceOne(ctx, filter, next, options.Replace().SetUpsert(next.Revision == 1))
	if server.HasCode(err, server.DuplicateKey) || err == nil && result.MatchedCount+result.UpsertedCount == 0 {
		return replica.ErrConflict
	}
	return t.classify(err)
}

// step runs a change of the table's collection, and then stores the state (I2). The change must have the comment and the
// variables (I3).
func (t *target) step(
	ctx context.Context, s *replica.Step, change func(c *mongo.Collection, comment string, variables any) error,
) (err error) {
	defer t.end(s, &err)
	stored, p, err := t.begin(ctx, s)
	if err != nil {
		return err
	}
	variables, err := p.renew(ctx)
	if err != nil {
		return err
	}

	if err := change(t.collectionOf(s.Table), p.comment, variables); err != nil {
		return errorOfRows(err)
	}
	return t.storeState(ctx, s, stored)
}

// userOptions are the options that a user may have given a collection. Its staging collection gets them too.
type userOptions struct {
	Validator bson.Raw           `bson:"validator"`
	Level     string             `bson:"validationLevel"`
	Action    string             `bson:"validationAction"`
	Collation *options.Collation `bson:"collation"` // the decoder also finds its fields, whose names it has in lower case
}

func (t *target) readUserOptions(ctx context.Context, name replica.Name) (o userOptions, err error) {
	found, err := t.db().ListCollectionSpecifications(ctx, bson.M{"name": name.Table})
	if len(found) > 0 && found[0].Options != nil {
		err = bson.Unmarshal(found[0].Options, &o)
	}
	return o, err
}

// Survey implements [replica.Adopter]. The fields of one document stand for the columns.
func (t *target) Survey(ctx context.Context, name replica.Name) (found replica.Survey, err error) {
	o, err := t.readUserOptions(ctx, name)
	if err != nil {
		return found, t.classify(err)
	}
	found.HasConstraints = o.Validator != nil || o.Collation != nil

	var document bson.D
	if err = t.collection(name.Table).FindOne(ctx, bson.M{}).Decode(&document); errors.Is(err, mongo.ErrNoDocuments) {
		return found, nil
	}
	for _, field := range document {
		found.Columns, found.HasRows = append(found.Columns, field.Key), true
	}
	return found, t.classify(err)
}

func (t *target) create(ctx context.Context, described *replica.Table, o userOptions) error {
	collection := t.collectionOf(described)
	settings := options.CreateCollection()
	if o.Validator != nil {
		settings.SetValidator(o.Validator).SetValidationLevel(cmp.Or(o.Level, "strict")).SetValidationAction(cmp.Or(o.Action, "error"))
	}
	if o.Collation != nil {
		settings.SetCollation(o.Collation)
	}

	err := t.db().CreateCollection(ctx, collection.Name(), settings)
	if hash := described.ColumnWith(replica.RoleHash); err == nil && hash != nil {
		index := mongo.IndexModel{Keys: bson.D{{Key: hash.Name, Value: 1}}, Options: options.Index().SetName(hashIndex)}
		_, err = collection.Indexes().CreateOne(ctx, index)
	}
	return err
}

const hashIndex = server.OwnPrefix + "row_hash"

func (t *target) Create(ctx context.Context, s *replica.Step) error {
	if err := t.storeState(ctx, s, storedState{}); err != nil {
		return err
	}
	if err := t.create(ctx, s.Table, userOptions{}); err != nil || !s.AwaitsRanges {
		return t.classify(err)
	}

	// Writers of ranges store no state, so they can't note the collection.
	_, id, err := t.identify(ctx, t.collectionOf(s.Table))
	if err != nil {
		return err
	}
	filter := bson.M{"_id": s.Table.Name.Table, "revision": s.State.Revision}
	_, err = t.states().UpdateOne(ctx, filter, bson.M{"$set": bson.M{"collection": id}})
	return t.classify(err)
}

func (t *target) Stage(ctx context.Context, s *replica.Step) (err error) {
	defer t.end(s, &err)
	if _, _, err := t.begin(ctx, s); err != nil {
		return err
	}

	o, err := t.readUserOptions(ctx, s.Table.Name)
	if err != nil {
		return t.classify(err)
	}
	if o.Collation != nil && !hasIntegerKey(s.Table) {
		return &replica.BlockedError{Err: errors.New("its collection has a collation, under which different keys may be the " +
			"same _id. Create the collection without a collation, and set the collation in your indexes and queries")}
	}

	if err := t.collectionOf(s.Table).Drop(ctx); err != nil {
		return t.classify(err)
	}
	if err := t.create(ctx, s.Table, o); err != nil {
		return t.classify(err)
	}
	if !s.AwaitsRanges {
		return t.storeState(ctx, s, storedState{})
	}

	_, id, err := t.identify(ctx, t.collectionOf(s.Table))
	if err != nil {
		return err
	}
	return t.storeState(ctx, s, storedState{Staging: id})
}

func hasIntegerKey(described *replica.Table) bool {
	isOther := func(i int) bool { return !described.Columns[i].Type.Kind.IsInteger() }
	return len(described.Key) > 0 && !slices.ContainsFunc(described.Key, isOther)
}

func (t *target) Swap(ctx context.Context, s *replica.Step) (err error) {
	defer t.end(s, &err)
	stored, p, err := t.begin(ctx, s)
	if err != nil {
		return err
	}

	live, staging := t.collectionOf(s.Table), t.staging(s.Table.Name)
	if exists, _, err := t.identify(ctx, staging); err != nil || !exists {
		return cmp.Or(err, fmt.Errorf("%w: its staging collection is gone", replica.ErrNeedsLoad))
	}
	if err := t.copyIndexes(ctx, live, staging); err != nil {
		return errorOfRows(err)
	}
	if _, err := p.renew(ctx); err != nil { // the indexes may have taken long
		return err
	}
	if err := t.rename(ctx, staging, live, true); err != nil {
		return errorOfRows(err)
	}
	return t.storeState(ctx, s, storedState{Collection: cmp.Or(stored.Staging, stored.Collection)})
}

// copyIndexes copies the users' indexes from one collection to another, so that they outlast a resync.
func (t *target) copyIndexes(ctx context.Context, from, to *mongo.Collection) error {
	cursor, err := from.Indexes().List(ctx)
	if err != nil {
		return err
	}
	var indexes []bson.Raw
	if err := cursor.All(ctx, &indexes); err != nil {
		return err
	}

	for _, index := range indexes {
		name, _ := index.Lookup("name").StringValueOK()
		if name == "_id_" || name == hashIndex {
			continue
		}
		err := t.db().RunCommand(ctx, bson.D{{Key: "createIndexes", Value: to.Name()}, {Key: "indexes", Value: bson.A{index}}}).Err()
		if server.HasCode(err, server.DuplicateKey) {
			return &replica.BlockedError{Err: fmt.Errorf("the new rows violate the unique index %s of %s. Drop it", name, from.Name())}
		} else if err != nil {
			return fmt.Errorf("creating the index %s: %w", name, err)
		}
	}
	return nil
}

func (t *target) rename(ctx context.Context, from, to *mongo.Collection, replaces bool) error {
	return t.db().Client().Database("admin").RunCommand(ctx, bson.D{
		{Key: "renameCollection", Value: t.db().Name() + "." + from.Name()},
		{Key: "to", Value: t.db().Name() + "." + to.Name()},
		{Key: "dropTarget", Value: replaces},
	}).Err()
}

func (t *target) Rename(ctx context.Context, s *replica.Step) error {
	if _, err := t.checkRevision(ctx, s.From.Name, s); err != nil {
		return err
	}
	from, to := t.collection(s.From.Name.Table), t.collection(s.Table.Name.Table)
	_, id, err := t.identify(ctx, from)
	if err != nil {
		return err
	}

	next := storedState{Name: to.Name(), Revision: s.State.Revision, State: string(s.State.Data), Collection: id}
	if _, err = t.states().ReplaceOne(ctx, bson.M{"_id": next.Name}, next, options.Replace().SetUpsert(true)); err == nil {
		err = t.staging(s.From.Name).Drop(ctx)
	}
	if err == nil {
		err = t.rename(ctx, from, to, false)
	}
	if err == nil {
		_, err = t.states().DeleteOne(ctx, bson.M{"_id": from.Name(), "revision": s.State.Revision - 1})
	}
	return t.classify(err)
}

func (t *target) Alter(ctx context.Context, s *replica.Step) error {
	newNames, err := s.NewFieldNames()
	if err != nil {
		return err
	}

	renamed, dropped := bson.M{}, bson.M{}
	for name, newName := range newNames {
		if newName == "" {
			dropped[name], dropped[nanosPrefix+name] = true, true
		} else {
			renamed[name], renamed[nanosPrefix+name] = newName, nanosPrefix+newName
		}
	}

	start, filled := bsoncore.AppendDocumentStart(nil)
	for c, v := range s.Fills() {
		if filled, err = appendColumn(filled, c, v); err != nil {
			return fmt.Errorf("%w: %w", replica.ErrNeedsLoad, err)
		}
	}
	update := bson.M{"$rename": renamed, "$unset": dropped, "$set": bson.Raw(endDocument(filled, start))}

	return t.step(ctx, s, func(collection *mongo.Collection, comment string, variables any) (err error) {
		if len(newNames) > 0 || s.Fill != nil {
			_, err = collection.UpdateMany(ctx, bson.M{}, update, options.UpdateMany().SetComment(comment).SetLet(variables))
		}
		return err
	})
}

// Truncate deletes the documents, so that the indexes stay.
func (t *target) Truncate(ctx context.Context, s *replica.Step) error {
	return t.step(ctx, s, func(collection *mongo.Collection, comment string, variables any) error {
		_, err := collection.DeleteMany(ctx, bson.M{}, options.DeleteMany().SetComment(comment).SetLet(variables))
		return err
	})
}

func (t *target) Sweep(ctx context.Context, s *replica.Step, generation int64) (err error) {
	deleted := s.Table.ColumnWith(replica.RoleDeleted).Name
	start, fields := bsoncore.AppendDocumentStart(nil)
	for c, v := range s.Fills() {
		if fields, err = appendColumn(fields, c, v); err != nil {
			return err
		}
	}
	update := bson.M{"$set": bson.Raw(endDocument(bsoncore.AppendBooleanElement(fields, deleted, true), start))}

	return t.step(ctx, s, func(collection *mongo.Collection, comment string, variables any) error {
		filter := bson.M{s.Table.ColumnWith(replica.RoleGeneration).Name: bson.M{"$ne": generation}, deleted: bson.M{"$ne": true}}
		_, err := collection.UpdateMany(ctx, filter, update, options.UpdateMany().SetComment(comment).SetLet(variables))
		return err
	})
}
