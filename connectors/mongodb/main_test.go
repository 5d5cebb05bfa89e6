package mongodb

import (
	"encoding/json"
	"fmt"
	"maps"
	"strings"
	"testing"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/mongodb/sink"
	"github.com/penstockio/penstock/connectors/mongodb/source"
	"github.com/penstockio/penstock/internal/test/keypage"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/testenv/mongotest"
	"github.com/penstockio/penstock/internal/test/tier"
)

//tier:norace These tests need a server that only the long tiers install.

func TestMain(m *testing.M) { testenv.Main(m) }

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func plugin(t *testing.T) string {
	bin, err := testenv.Build("mongodb")
	must(t, err)
	return bin + "/plugins/penstock-connector-mongodb"
}

// with returns a configuration with more settings, which are given in pairs.
func with(config map[string]string, pairs ...string) map[string]string {
	config = maps.Clone(config)
	for i := 0; i < len(pairs); i += 2 {
		config[pairs[i]] = pairs[i+1]
	}
	return config
}

// parse reads Extended JSON.
func parse(t *testing.T, text string) (document bson.D) {
	t.Helper()
	must(t, bson.UnmarshalExtJSON([]byte(text), false, &document))
	return document
}

// run runs commands, which are given as Extended JSON.
func run(t *testing.T, db *mongo.Database, commands ...string) {
	t.Helper()
	for _, command := range commands {
		if err := db.RunCommand(t.Context(), parse(t, command)).Err(); err != nil {
			t.Fatalf("%.200s: %v", command, err)
		}
	}
}

func documentsOf(t *testing.T, c *mongo.Collection) (documents []bson.Raw) {
	cursor, err := c.Aggregate(t.Context(), []bson.M{{"$sort": bson.M{"_id": 1}}})
	must(t, err)
	must(t, cursor.All(t.Context(), &documents))
	return documents
}

// contentOf returns the documents of a collection as relaxed Extended JSON, with a space between them.
func contentOf(t *testing.T, c *mongo.Collection) string {
	var texts []string
	for _, document := range documentsOf(t, c) {
		text, err := bson.MarshalExtJSON(document, false, false)
		must(t, err)
		texts = append(texts, string(text))
	}
	return strings.Join(texts, " ")
}

func TestPagesListTheKeys(t *testing.T) {
	const marker = "go test ./connectors/mongodb -run Pages -update"
	keypage.CompareConnector(t, source.Source, marker)
	keypage.CompareConnector(t, sink.Sink, marker)
}

func expectFinding(t *testing.T, connector connectapi.Connector, config map[string]string, want string) {
	t.Helper()
	definition, err := connector.Definition()
	must(t, err)
	findings, err := definition.Validate(t.Context(), config)
	must(t, err)

	got, _ := json.Marshal(findings)
	if isFine := len(findings) == 0; isFine != (want == "") || !strings.Contains(string(got), want) || strings.Contains(string(got), "hidden") {
		t.Errorf("validation says %s, want %q and no password", got, want)
	}
}

func TestWrongSettingsAreRefusedWithoutAServer(t *testing.T) {
	nobody := fmt.Sprint("mongodb://127.0.0.1:", testenv.FreePort())
	toSink := map[string]string{"connection.uri": nobody, "database": "d"}
	expectFinding(t, sink.Sink, with(toSink, "connection.uri", "mongodb://me:hid@den:hidden@"), "must be like")
	expectFinding(t, sink.Sink, with(toSink, "delete.on.null.values", "true"), "a tombstone has only a key")
	expectFinding(t, sink.Sink, with(toSink, "topic.override.a.b.writemodel.strategy", "my.Own"), "my.Own is not supported")
	expectFinding(t, sink.Sink, with(toSink, "replica.enabled", "true", "collection", "c"), "does not apply to a pipeline")

	toSource := map[string]string{"mongodb.connection.string": nobody, "topic.prefix": "p"}
	expectFinding(t, source.Source, with(toSource, "column.exclude.list", "a.b.c"), "not supported for MongoDB")
	expectFinding(t, source.Source, with(toSource, "field.exclude.list", "a.b"), "database.collection.field")
	expectFinding(t, source.Source, with(toSource, "field.exclude.list", "a.b.c", "capture.scope", "database", "capture.target", "d"),
		"the database is d")
	expectFinding(t, source.Source, with(toSource, "capture.scope", "collection", "capture.target", "d"), "capture.target")
}

func TestValidationChecksTheLoginAndThePrivileges(t *testing.T) {
	tier.In(t, tier.Oracle)
	server := mongotest.Start(t, mongotest.Options{NeedsLogin: true})
	run(t, server.Client.Database("admin"), `{"createUser": "me", "pwd": "p@ss: /+%", "roles": [{"role": "read", "db": "shop"}]}`)
	toSource := map[string]string{
		"mongodb.connection.string": server.URI(), "topic.prefix": "p", "mongodb.user": "me", "mongodb.password": "p@ss: /+%",
	}
	toSink := map[string]string{"connection.uri": "mongodb://root:root@" + server.Addr(), "database": "shop"}

	expectFinding(t, source.Source, with(toSource, "capture.scope", "database", "capture.target", "shop"), "")
	expectFinding(t, source.Source, toSource, "lacks a privilege")
	expectFinding(t, source.Source, with(toSource, "mongodb.password", "hidden"), "refuses the login")
	expectFinding(t, sink.Sink, toSink, "")
	expectFinding(t, sink.Sink, with(toSink, "connection.user", "root", "connection.password", "hidden"), "refuses the login")
	expectFinding(t, sink.Sink, with(toSink, "connection.uri", server.URI()), "lacks a privilege")

	server.Kill()
	expectFinding(t, sink.Sink, toSink, `"IsUnreachable":true`)
}
