package pipelines

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/testenv/mongotest"
	"github.com/penstockio/penstock/internal/test/tier"
)

const mongoDB = "mongodb"

func documentsIn(t *testing.T, c *mongo.Collection) (documents []bson.Raw) {
	cursor, err := c.Find(t.Context(), bson.M{})
	must(t, err)
	must(t, cursor.All(t.Context(), &documents))
	return documents
}

func mongoTarget(t *testing.T, server *mongotest.Server) *target {
	collectionOf := func(table sourceTable) *mongo.Collection {
		return server.Client.Database("copy").Collection(table.name)
	}
	g := &target{kind: mongoDB, url: server.URI() + "/copy", plugin: mongoDB}

	g.read = func(table sourceTable) (_ []string, rows []row) {
		for _, raw := range documentsIn(t, collectionOf(table)) {
			var document bson.M
			must(t, bson.Unmarshal(raw, &document))

			r := row{}
			for name, value := range document {
				switch value := value.(type) {
				case bson.Binary:
					r[name] = string(value.Data)
				case bson.DateTime:
					nanos, _ := document["_nanos_"+name].(int32)
					r[name] = value.Time().Add(time.Duration(nanos)).UTC().Format(time.RFC3339Nano)
				default:
					r[name] = fmt.Sprint(value)
				}
			}
			rows = append(rows, r)
		}
		return fieldsIn(rows), rows
	}

	g.damage = func(m *model, table sourceTable) string {
		documents, c := documentsIn(t, collectionOf(table)), pick(m, table.columns...)
		if len(documents) == 0 {
			return "nothing"
		}
		filter := bson.M{"_id": pick(m, documents...).Lookup("_id")}
		if c.isKey || m.IntN(2) == 0 {
			_, err := collectionOf(table).DeleteOne(t.Context(), filter)
			return fmt.Sprint(table.name, " loses ", filter, err)
		}
		_, err := collectionOf(table).UpdateOne(t.Context(), filter, bson.M{"$unset": bson.M{c.name: true}})
		return fmt.Sprint(filter, " of ", table.name, " loses ", c.name, err)
	}
	return g
}

func TestMongoDBTargetUnderRandomChangesAndFiftyKills(t *testing.T) {
	tier.In(t, tier.Chaos)
	runModelUntilKilled(t, testenv.Seed(t), mariaDB, mongoDB)
}

func TestMongoDBHoldsValuesOfAllTypes(t *testing.T) {
	tier.In(t, tier.Oracle)
	expectAllTypesVerified(t, mongoDB)
}

func TestTheExampleForMongoDBRuns(t *testing.T) {
	tier.In(t, tier.Oracle)
	server := mongotest.Start(t, mongotest.Options{})
	runExample(t, "examples/mongodb/replica.yaml", mongoTarget(t, server), "127.0.0.1:27017", server.Addr())
}

func TestQuietTablesAreResyncedWhenMongoDBComesBackEmpty(t *testing.T) {
	tier.In(t, tier.Chaos)
	db, server := newDatabase(t, postgres), mongotest.Start(t, mongotest.Options{})
	expectResyncAfterLoss(db, mongoTarget(t, server), func() {
		server.Kill()
		server.StartEmpty(t)
	})
}

func TestIndexesOfUsersOutlastAResyncOfACollection(t *testing.T) {
	tier.In(t, tier.Oracle)
	db, server := newDatabase(t, postgres), mongotest.Start(t, mongotest.Options{NeedsLogin: true})
	user := bson.D{{Key: "createUser", Value: "me"}, {Key: "pwd", Value: "p@ss"}, {Key: "roles", Value: bson.A{bson.M{"role": "readWrite", "db": "copy"}}}}
	must(t, server.Client.Database("admin").RunCommand(t.Context(), user).Err())
	g, indexes := mongoTarget(t, server), server.Client.Database("copy").Collection("t").Indexes()
	g.url = "mongodb://me:p%40ss@" + server.Addr() + "/copy?directConnection=true"
	db.exec("CREATE TABLE t (id INT PRIMARY KEY, n INT)", "INSERT INTO t VALUES (1, 1)")
	p := newPipelineOf(t, db.url, postgres, g)
	p.once()
	_, err := indexes.CreateOne(t.Context(), mongo.IndexModel{Keys: bson.M{"n": 1}})
	must(t, err)

	db.exec("ALTER TABLE t ADD state TEXT DEFAULT 'new'")
	p.once()

	expectEqual(db, g)
	if found, err := indexes.ListSpecifications(t.Context()); len(found) != 2 {
		t.Errorf("the collection has the indexes %v: %v", found, err)
	}
}

// mongoSource is the database shop, with a pipeline into SQLite.
type mongoSource struct {
	*pipeline
	server *mongotest.Server
}

func newMongoSource(t *testing.T, o mongotest.Options) mongoSource {
	server := mongotest.Start(t, o)
	return mongoSource{newPipelineOf(t, server.URI()+"/shop", mongoDB, newTarget(t, sqlite)), server}
}

func (s mongoSource) collection(name string) *mongo.Collection {
	return s.server.Client.Database("shop").Collection(name)
}

func (s mongoSource) names() []string {
	names, err := s.server.Client.Database("shop").ListCollectionNames(s.t.Context(), bson.M{})
	must(s.t, err)
	slices.Sort(names)
	return names
}

func (s mongoSource) insert(name string, id int) {
	_, err := s.collection(name).InsertOne(s.t.Context(), bson.M{"_id": id})
	must(s.t, err)
}

// expectEqual compares the documents, as the driver writes them, with the rows of the target.
func (s mongoSource) expectEqual() {
	s.t.Helper()
	for _, name := range s.names() {
		var want []row
		for _, document := range documentsIn(s.t, s.collection(name)) {
			text, err := bson.MarshalExtJSON(document, false, false)
			must(s.t, err)
			want = append(want, row{"document": string(text)})
		}
		s.targets[0].expect(s.t, sourceTable{name: name, columns: []column{{name: "document"}}}, want)
	}
}

// step makes a random change. One that the server refuses is as good as any other.
func (s mongoSource) step(m *model) {
	ctx, names := s.t.Context(), append(s.names(), m.name("c"))
	name := pick(m, names[:max(len(names)-1, 1)]...)
	c, some := s.collection(name), bson.M{"n": bson.M{pick(m, "$lt", "$gt", "$eq"): m.IntN(10)}}
	insert := func(ctx context.Context) error {
		id := pick[any](m, m.IntN(30), fmt.Sprint(m.IntN(30)), m.name("k"), bson.NewObjectID(), bson.M{"a": m.IntN(9)})
		_, err := c.InsertOne(ctx, bson.D{{Key: "_id", Value: id}, {Key: "n", Value: m.IntN(10)}, {Key: "tags", Value: bson.A{"Größe", nil}}})
		return err
	}

	var err error
	n := m.IntN(100)
	switch {
	case n < 30:
		err = errors.Join(insert(ctx), insert(ctx), insert(ctx))
	case n < 40:
		err = s.server.Client.UseSession(ctx, func(ctx context.Context) error {
			_, err := mongo.SessionFromContext(ctx).WithTransaction(ctx, func(ctx context.Context) (any, error) {
				if err := cmp.Or(insert(ctx), insert(ctx)); mongo.IsDuplicateKeyError(err) {
					return nil, errors.New("a duplicate key") // its own error would have the transaction tried again
				}
				return c.UpdateMany(ctx, some, bson.M{"$inc": bson.M{"n": 1}})
			})
			return err
		})
	case n < 65:
		_, err = c.UpdateMany(ctx, some, pick(m, bson.M{"$set": bson.M{"n": m.IntN(10)}}, bson.M{"$push": bson.M{"tags": n}}))
	case n < 72:
		_, err = c.ReplaceOne(ctx, some, bson.M{"n": m.IntN(10)})
	case n < 82:
		_, err = c.DeleteMany(ctx, some)
	case n < 90:
		err = s.server.Client.Database("admin").RunCommand(ctx, bson.D{
			{Key: "renameCollection", Value: "shop." + name}, {Key: "to", Value: "shop." + pick(m, names...)}, {Key: "dropTarget", Value: true},
		}).Err()
	case n < 96:
		err = c.Database().CreateCollection(ctx, names[len(names)-1])
	case n < 99:
		err = errors.Join(c.Drop(ctx), insert(ctx))
	default:
		err = c.Database().Drop(ctx)
	}
	m.story = append(m.story, fmt.Sprintf("step %d in %s: %v", n, name, err))
}

func TestMongoDBSourceUnderRandomChangesAndFiftyKills(t *testing.T) {
	tier.In(t, tier.Chaos)
	s, m := newMongoSource(t, mongotest.Options{}), newModel(t, testenv.Seed(t), nil)
	s.insert("first", 1)
	s.insert("second", 1)
	s.once()

	m.killFiftyTimes(s.pipeline, func() { s.step(m) })

	s.expectEqual()
	s.expectVerified()
}

func TestVerifyRepairsTheReplicaOfACollection(t *testing.T) {
	tier.In(t, tier.Oracle)
	s := newMongoSource(t, mongotest.Options{})
	for _, id := range []any{1, "1", "ann", bson.NewObjectID(), bson.M{"a": 1}, 2} {
		_, err := s.collection("c").InsertOne(t.Context(), bson.M{"_id": id})
		must(t, err)
	}
	s.once()
	s.targets[0].exec(`UPDATE c SET document = '{}' WHERE _id <> '2'; DELETE FROM c WHERE _id = '2'; INSERT INTO c VALUES ('extra', '{}')`)

	found := s.verify("--repair").Tables[0]

	if found.Changed != 5 || found.Missing != 1 || found.Extra != 1 {
		t.Errorf("verify says %+v", found)
	}
	s.expectVerified()
	s.expectEqual()
}

func TestAnExcludedFieldStaysHiddenWhenItsCollectionIsRenamed(t *testing.T) {
	tier.In(t, tier.Oracle)
	s := newMongoSource(t, mongotest.Options{})
	exclude := func(list string) {
		const file = "{name: shop, source: {url: SOURCE, config: {field.exclude.list: '%s'}}, targets: {copy: {url: 'TARGET0'}}}"
		s.useFile(&database{url: "'" + s.server.URI() + "/shop'"}, fmt.Sprintf(file, list))
	}
	_, err := s.collection("users").InsertOne(t.Context(), bson.M{"_id": 1, "token": "SECRET"})
	must(t, err)
	exclude("users.token.value")
	s.expectExit(1, "the form is database.collection.field", append([]string{"plan"}, s.args...)...)
	exclude("shop.users.token")
	s.once()

	rename := bson.D{{Key: "renameCollection", Value: "shop.users"}, {Key: "to", Value: "shop.customers"}}
	must(t, s.server.Client.Database("admin").RunCommand(t.Context(), rename).Err())

	s.expectFailure("field.exclude.list", "renamed")
	exclude("shop.users.token,shop.customers.token")
	s.once()
	s.targets[0].expect(t, sourceTable{name: "customers", columns: []column{{name: "document"}}}, []row{{"document": `{"_id":1}`}})
}

func TestCollectionsAreResyncedWhenTheOplogIsLost(t *testing.T) {
	tier.In(t, tier.Chaos)
	s := newMongoSource(t, mongotest.Options{Args: []string{"--oplogSize", "1", "--syncdelay", "1"}})
	s.insert("c", 1)
	s.once()
	_, err := s.collection("c").DeleteMany(t.Context(), bson.M{})
	must(t, err)
	s.insert("c", 2)

	s.server.ExpireOplog(t)
	s.once()
	s.expectEqual()

	// Another replica set is only taken once a user has accepted it.
	s.server.Kill()
	s.server.StartEmpty(t)
	s.insert("c", 3)
	if code, printed := s.tryOnce(); code == 0 || !strings.Contains(printed, "restored or replaced") {
		t.Fatalf("with another replica set, sync exits with %d", code)
	}
	if code, _ := s.run("pipeline", "resume", "shop", "--accept-replaced-source"); code != 0 {
		t.Fatalf("resume exits with %d", code)
	}
	s.once()
	s.expectEqual()
}

func TestAnEditOfTheExcludedFieldsResyncsTheirCollections(t *testing.T) {
	tier.In(t, tier.Oracle)
	s := newMongoSource(t, mongotest.Options{})
	_, err := s.collection("users").InsertOne(t.Context(), bson.M{"_id": 1, "token": "SECRET"})
	must(t, err)
	s.insert("others", 1)
	syncWithout := func(fields string) {
		s.useFile(&database{url: s.server.URI() + "/shop"},
			`{name: shop, source: {url: 'SOURCE', config: {field.exclude.list: '`+fields+`'}}, targets: {copy: {url: 'TARGET0'}}}`)
		s.once()
	}
	syncWithout("")
	copied := openTarget(t, s.targets[0])
	_, err = copied.Exec("UPDATE others SET document = '1'") // a resync would undo this
	must(t, err)

	syncWithout("shop.users.token")
	expectRows(t, copied, "SELECT count(*) FROM users WHERE document NOT LIKE '%SECRET%'", "1")

	syncWithout("")
	expectRows(t, copied, "SELECT count(*) FROM users WHERE document LIKE '%SECRET%'", "1")
	expectRows(t, copied, "SELECT document FROM others", "1")
}
