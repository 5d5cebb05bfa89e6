package mongodb

import (
	"context"
	"encoding/base64"
	"fmt"
	"slices"
	"strings"
	"testing"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/acceptance"
	"github.com/penstockio/penstock/connectors/internal/cdctest"
	"github.com/penstockio/penstock/connectors/internal/debeziumtest"
	"github.com/penstockio/penstock/connectors/mongodb/source"
	"github.com/penstockio/penstock/internal/test/testenv/mongotest"
	"github.com/penstockio/penstock/internal/test/tier"
)

func sourceConfig(server *mongotest.Server) map[string]string {
	return map[string]string{
		"connector.class":           "io.debezium.connector.mongodb.MongoDbConnector",
		"mongodb.connection.string": server.URI(),
		"topic.prefix":              "p",
		"database.include.list":     "shop",
	}
}

func newSource(t *testing.T, config map[string]string) *cdctest.Connector {
	definition, err := source.Source.Definition()
	must(t, err)
	return cdctest.NewConnector(t, definition, config)
}

// awaitKey returns the records of a connector once one has a key.
func awaitKey(t *testing.T, c *cdctest.Connector, id string) (records []debeziumtest.Record) {
	t.Helper()
	must(t, c.Await(func() bool {
		return slices.ContainsFunc(c.Records(), func(r cdctest.Record) bool { return cdctest.Field(r.Key, "id") == id })
	}))
	return debeziumtest.Describe(t, c.Records())
}

func insertID(t *testing.T, server *mongotest.Server, id string) {
	run(t, server.Client.Database("shop"), `{"insert": "c", "documents": [{"_id": `+id+`}]}`)
}

func TestAcceptanceOfTheSource(t *testing.T) {
	tier.In(t, tier.Oracle)
	server := mongotest.Start(t, mongotest.Options{})
	acceptance.Run(t, acceptance.Source{
		Binary:    plugin(t),
		Connector: "mongodb",
		Config:    sourceConfig(server),
		Wrong:     with(sourceConfig(server), "capture.mode", "oplog"),
		WrongKey:  "capture.mode",
		Produce: func(t *testing.T, from, n int) {
			for i := from; i < from+n; i++ {
				insertID(t, server, fmt.Sprint(i))
			}
		},
		Want: func(i int) string { return fmt.Sprintf(`{"_id": %d}`, i) },
		Text: func(row *connectapi.RawRow) (string, error) {
			after, err := row.Value.Field("after")
			return string(after.Encoded()), err
		},
	})
}

func TestTheSourceWaitsWhileTheServerShedsLoad(t *testing.T) {
	tier.In(t, tier.Oracle)
	server := mongotest.Start(t, mongotest.Options{Args: []string{"--setParameter", "enableTestCommands=1"}})
	insertID(t, server, "1")
	c := newSource(t, sourceConfig(server))
	c.Start()
	awaitKey(t, c, "1")
	insertID(t, server, "2")
	awaitKey(t, c, "2")

	server.ShedLoad(t, bson.M{"times": 8}, "getMore", "aggregate") // more often than the driver retries
	insertID(t, server, "3")
	awaitKey(t, c, "3") // a request that was running may have brought it
	insertID(t, server, "4")

	awaitKey(t, c, "4")
}

const allTypes = `"int": -1, "long": {"$numberLong": "9007199254740993"}, "doubles": [0.1, 1.0, 1e21, 1e-7, {"$numberDouble": "NaN"},
	{"$numberDouble": "-Infinity"}], "decimal": {"$numberDecimal": "1.50"}, "text": "\"\\/\b\t\n\u0000\u007f Größe 漢 e\u0301 ʰ \u2028 😀",
	"null": null, "yes": true, "empty": {}, "none": [], "nested": {"a": [{"b": 1, "c": [2, [3]]}]}, "oid": {"$oid": "5f0000000000000000000001"},
	"dates": [{"$date": "2024-02-29T10:00:00.12Z"}, {"$date": "2024-02-29T10:00:00Z"}, {"$date": {"$numberLong": "-1"}}],
	"bytes": {"$binary": {"base64": "AP8=", "subType": "8a"}}, "uuid": {"$uuid": "00000000-0000-4000-8000-000000000001"},
	"regex": {"$regularExpression": {"pattern": "^a\\d", "options": "im"}}, "stamp": {"$timestamp": {"t": 4000000000, "i": 2}},
	"code": {"$code": "f()"}, "symbol": {"$symbol": "s"}, "min": {"$minKey": 1}, "max": {"$maxKey": 1}, "undefined": {"$undefined": true}`

// ids are of all types, in the order of the index.
var ids = []string{
	`1`, `2.5`, `{"$numberLong": "3"}`, `{"$numberDecimal": "4.0"}`, `"a😀"`, `{"a": 1, "b": {"$numberLong": "2"}}`,
	`{"$uuid": "00000000-0000-4000-8000-000000000001"}`, `{"$oid": "5f0000000000000000000001"}`, `true`, `{"$date": "2024-02-29T10:00:00Z"}`,
}

func TestEventsAreThoseOfDebezium(t *testing.T) {
	tier.In(t, tier.Oracle)
	server, debezium := mongotest.Start(t, mongotest.Options{}), debeziumtest.Start(t, "mongodb")
	db := server.Client.Database("shop")
	always := func(debeziumtest.Difference) bool { return true }
	rules := []debeziumtest.Rule{
		debeziumtest.Allow("clocks", `value/ts_ms`, always),
		debeziumtest.Allow("marks", `value/source/snapshot`, debeziumtest.Pairs("true/first", "<nil>/false")),
		debeziumtest.Allow("the position of a snapshot", `value/source/(ts_.s|ord)`, func(d debeziumtest.Difference) bool {
			return d.OurSibling("snapshot") != "false"
		}),
	}

	for name, pairs := range map[string][]string{
		"default":        nil,
		"only changes":   {"capture.mode", "change_streams", "capture.scope", "database", "capture.target", "shop"},
		"images":         {"capture.mode", "change_streams_update_full_with_pre_image", "capture.mode.full.update.type", "post_image"},
		"without fields": {"field.exclude.list", "*.c.nested.a.b,shop.*.int", "collection.include.list", `shop\.c`},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, db, `{"dropDatabase": 1}`, `{"create": "c", "changeStreamPreAndPostImages": {"enabled": true}}`)
			for _, id := range ids {
				run(t, db, `{"insert": "c", "documents": [{"_id": `+id+`, `+allTypes+`}]}`)
			}
			config := with(sourceConfig(server), append(pairs, "extended.headers.enabled", "false")...)
			ours, theirs := newSource(t, config), debezium.StartTask(t, config, "")
			ours.Start()
			theirs.ReadUntil(debeziumtest.Record.EndsSnapshot)
			awaitKey(t, ours, `{"$date": "2024-02-29T10:00:00Z"}`)

			run(t, db,
				`{"insert": "c", "documents": [{"_id": 10, `+allTypes+`}, {"_id": 11, "list": ["`+strings.Repeat("long", 99)+`", 2, 3]}]}`,
				`{"update": "c", "updates": [{"q": {"_id": 1}, "u": {"$set": {"new": {`+allTypes+`}, "nested.a.0.b": 5}, "$unset": {"yes": 1, "int": 1}}}]}`,
				`{"update": "c", "updates": [{"q": {"_id": 11}, "u": [{"$set": {"list": {"$slice": ["$list", 1]}}}]}]}`,
				`{"update": "c", "updates": [{"q": {"_id": 2.5}, "u": {"replaced": true}}]}`,
				`{"delete": "c", "deletes": [{"q": {"_id": true}, "limit": 1}]}`)
			must(t, server.Client.UseSession(t.Context(), func(ctx context.Context) error { return insertInTransaction(ctx, db, 12, 13) }))
			insertID(t, server, "14")

			theirs.ReadUntil(func(r debeziumtest.Record) bool { return r.Text("key/id") == "14" })
			debeziumtest.Compare(t, rules, config, theirs.Records, awaitKey(t, ours, "14"))
		})
	}
}

func insertInTransaction(ctx context.Context, db *mongo.Database, ids ...int) error {
	_, err := mongo.SessionFromContext(ctx).WithTransaction(ctx, func(ctx context.Context) (any, error) {
		var documents []bson.M
		for _, id := range ids {
			documents = append(documents, bson.M{"_id": id})
		}
		return db.Collection("c").InsertMany(ctx, documents)
	})
	return err
}

func TestDebeziumAndWeTakeOverEachOthersOffsets(t *testing.T) {
	tier.In(t, tier.Oracle)
	server, debezium := mongotest.Start(t, mongotest.Options{}), debeziumtest.Start(t, "mongodb")
	config := sourceConfig(server)
	hasKey := func(id string) func(debeziumtest.Record) bool {
		return func(r debeziumtest.Record) bool { return r.Text("key/id") == id }
	}
	insertID(t, server, "1")
	theirs := debezium.StartTask(t, config, "")
	theirs.ReadUntil(hasKey("1"))
	insertID(t, server, "2")
	theirs.ReadUntil(hasKey("2"))
	theirs.Stop()

	insertID(t, server, "3")
	offset, err := connectapi.CanonicalOffset([]byte(theirs.Records[len(theirs.Records)-1].Offset))
	must(t, err)
	ours := newSource(t, config)
	ours.Commit(connectapi.NewPartition("server_id", "p"), offset)
	ours.Start()
	if records := awaitKey(t, ours, "3"); len(records) != 1 {
		t.Errorf("after Debezium's offset we send %v", records)
	}
	ours.Stop()

	insertID(t, server, "4")
	theirs = debezium.StartTask(t, config, string(ours.Offset()))
	if theirs.ReadUntil(hasKey("4")); len(theirs.Records) != 1 {
		t.Errorf("after our offset Debezium sends %v", theirs.Records)
	}
}

func TestParallelSnapshotReadsIDsOfAllTypesOnceAndResumes(t *testing.T) {
	tier.In(t, tier.Oracle)
	const count = 60
	server := mongotest.Start(t, mongotest.Options{})
	for i := range count { // they make several chunks
		id := []any{i, fmt.Sprint(i), bson.NewObjectID(), bson.M{"a": i}}[i%4]
		_, err := server.Client.Database("shop").Collection("c").InsertOne(t.Context(), bson.M{"_id": id, "data": strings.Repeat("x", 1<<20)})
		must(t, err)
	}
	c := newSource(t, with(sourceConfig(server), "snapshot.max.threads", "3"))
	c.Start()
	must(t, c.Await(func() bool { return len(c.Records()) == count }))
	c.Stop()

	positions := c.Positions()
	middle := slices.IndexFunc(positions, func(p cdctest.Position) bool { return p.RecordsBefore >= count/3 })
	if middle < 0 || positions[middle].RecordsBefore == count {
		t.Fatalf("the snapshot has no offset in its middle: %v", positions)
	}
	c.Crash(middle + 1)
	c.Start()
	must(t, c.Await(func() bool { return len(c.Records()) >= count }))
	insertID(t, server, "-1")

	keys := map[string]bool{}
	records := awaitKey(t, c, "-1")
	for _, r := range records {
		keys[r.Text("key/id")] = true
	}
	if len(keys) != count+1 || len(records) != count+1 {
		t.Errorf("there are %d records with %d keys, want %d", len(records), len(keys), count+1)
	}
}

func TestRangesHaveIDsOfAllTypesOnceWhileTheyChange(t *testing.T) {
	tier.In(t, tier.Oracle)
	const paddedDocuments = 30 // so that the collection has several ranges
	server := mongotest.Start(t, mongotest.Options{})
	db, padding := server.Client.Database("shop"), strings.Repeat("x", 1<<20)
	for _, id := range ids {
		run(t, db, `{"insert": "c", "documents": [{"_id": `+id+`, "v": "`+padding+`"}]}`)
	}
	for i := range paddedDocuments {
		run(t, db, fmt.Sprintf(`{"insert": "c", "documents": [{"_id": "k%d", "v": "%s"}]}`, i, padding))
	}
	c := newSource(t, with(sourceConfig(server), "replica.enabled", "true", "replica.loads", "ranges"))
	begun, end := c.StallRanges()
	c.Start()
	<-begun

	run(t, db, `{"delete": "c", "deletes": [{"q": {"_id": 1}, "limit": 1}, {"q": {"_id": true}, "limit": 1}]}`,
		`{"update": "c", "updates": [{"q": {"_id": "k0"}, "u": {"v": "new"}}]}`)
	insertID(t, server, "-1")
	end()

	r := cdctest.NewTables(c)
	r.Sync()
	r.WantLoads("c", 1)
	rows := r.Table("c").Rows()
	isUpdated := func(row string) bool { return strings.HasPrefix(row, "k0,") && strings.Contains(row, `"new"`) }
	if want := len(ids) + paddedDocuments - 1; len(rows) != want || !slices.ContainsFunc(rows, isUpdated) || c.RangeCount() < 4 {
		t.Errorf("the replica has %d rows from %d ranges, want %d rows: %.30q", len(rows), c.RangeCount(), want, rows)
	}
}

func TestStreamOutlastsTheDropOfItsDatabase(t *testing.T) {
	tier.In(t, tier.Oracle)
	server := mongotest.Start(t, mongotest.Options{})
	insertID(t, server, "1")
	c := newSource(t, with(sourceConfig(server), "capture.scope", "database", "capture.target", "shop"))
	c.Start()
	awaitKey(t, c, "1")

	run(t, server.Client.Database("shop"), `{"dropDatabase": 1}`)
	insertID(t, server, "2")
	awaitKey(t, c, "2")
	insertID(t, server, "3")
	awaitKey(t, c, "3")
	c.Signal("execute-snapshot", `{"type": "blocking", "data-collections": ["shop.c"], `+
		`"additional-conditions": [{"data-collection": "shop.c", "filter": "{\"_id\": 2}"}]}`)

	must(t, c.Await(func() bool { return len(c.Records()) == 4 }))
	if last := awaitKey(t, c, "3")[3]; last.Text("key/id") != "2" || last.Text("value/op") != "r" {
		t.Errorf("the signal has led to %v", last.Content)
	}
}

func TestStreamResumesAtAnEventThatTheListsNoLongerInclude(t *testing.T) {
	tier.In(t, tier.Full)
	server := mongotest.Start(t, mongotest.Options{})
	shop := server.Client.Database("shop")
	insertID(t, server, "1")
	events, err := shop.Watch(t.Context(), mongo.Pipeline{})
	must(t, err)
	run(t, shop, `{"insert": "old", "documents": [{"_id": 1}]}`)
	if !events.Next(t.Context()) {
		t.Fatal(events.Err())
	}
	insertID(t, server, "2")

	c := newSource(t, with(sourceConfig(server), "collection.include.list", "shop.c"))
	c.Commit(`{"server_id":"p"}`, connectapi.Offset(`{"resume_token":"`+base64.StdEncoding.EncodeToString(events.ResumeToken())+`"}`))
	c.Start()

	if records := awaitKey(t, c, "2"); len(records) != 1 {
		t.Errorf("the records are %v, want only the insert after the offset", records)
	}
}

func TestALostOplogFailsTheTaskOrLeadsToASnapshot(t *testing.T) {
	tier.In(t, tier.Chaos)
	for want, lose := range map[string]func(*mongotest.Server, testing.TB){
		"has expired":  (*mongotest.Server).ExpireOplog,
		"was replaced": func(s *mongotest.Server, t testing.TB) { s.Kill(); s.StartEmpty(t) },
	} {
		t.Run(want, func(t *testing.T) {
			server := mongotest.Start(t, mongotest.Options{NeedsLogin: true, Args: []string{"--oplogSize", "1", "--syncdelay", "1"}})
			prepare := func() { // the user may not read the configuration of the replica set
				run(t, server.Client.Database("admin"), `{"createUser": "me", "pwd": "pw", "roles": ["readAnyDatabase"]}`)
			}
			prepare()
			insertID(t, server, "1")
			c := newSource(t, with(sourceConfig(server), "mongodb.user", "me", "mongodb.password", "pw"))
			c.Start()
			awaitKey(t, c, "1")
			c.Stop()

			if lose(server, t); want == "was replaced" {
				prepare()
			}
			insertID(t, server, "2")
			c.Start()
			if err := c.Await(func() bool { return false }); !strings.Contains(fmt.Sprint(err), want) {
				t.Fatalf("the task ends with %v, want %q", err, want)
			}

			c.Stop()
			c.Config["snapshot.mode"] = "when_needed"
			c.Start()
			awaitKey(t, c, "2")
			c.AwaitCondition("log-lost", connectapi.Subject{})
		})
	}
}
