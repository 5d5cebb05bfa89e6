package pipelines

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo/options"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/testenv/mongotest"
	"github.com/penstockio/penstock/rest/api"
)

// sourceKind is a kind of source with which each key is tried.
type sourceKind struct {
	name          string
	plugin        string
	open          func(*keySource)
	polls, isCopy bool
}

var sourceKinds = []sourceKind{
	{name: "postgres", plugin: postgres, open: databases(postgres)},
	{name: "mariadb", plugin: mySQL, open: databases(mariaDB)},
	{name: "polled", plugin: postgres, open: databases(postgres), polls: true},
	{name: "sqlite", open: databases(sqlite), polls: true},
	{name: "servers", plugin: mySQL, open: databases(mariaDB, mariaDB)},
	{name: "mongodb", plugin: mongoDB, open: (*keySource).openMongoDB},
	{name: "files", plugin: "files", open: (*keySource).openFolder},
	{name: "topics", open: (*keySource).openTopics},
	{name: "connector", plugin: postgres, open: (*keySource).openConnector},
	{name: "copy", plugin: postgres, open: databases(postgres), isCopy: true},
	{name: "copy-of-files", plugin: "files", open: (*keySource).openFolder, isCopy: true},
}

// keySource has the tables people, others and loose, with the columns id and document, as a MongoDB collection has. Only
// loose lacks a key. All trials of a kind share it, and its server.
type keySource struct {
	sourceKind
	*server
	command *pipeline // for copies

	sources []api.PipelineSource
	put     func(table string, id int, text string) // inserts or updates a row
	alter   func()                                  // gives others another column; nil if tables have no schema
	lastID  int
}

var keyVariables = append(awsVariables("secret"), "SHORT_SECRET=short")

func openKeySource(t *testing.T, kind sourceKind) *keySource {
	s, plugins := &keySource{sourceKind: kind, lastID: 2}, []string{"jdbc", "events", "http", "file", iceberg, elasticsearch}
	if kind.plugin != "" {
		plugins = append(plugins, kind.plugin)
	}
	s.server = &server{Penstock: testenv.NewPenstock(t, plugins), t: t}
	s.command = newPipelineOf(t, "", "jdbc")
	s.command.variables = append([]string{"PENSTOCK_PLUGIN_PATH=" + s.PluginPath}, keyVariables...)
	s.Env = append([]string{"PENSTOCK_CONFIG_PROVIDERS=env", "PENSTOCK_CONFIG_PROVIDERS_ENV_CLASS=EnvVarConfigProvider"}, keyVariables...)
	if !kind.isCopy {
		s.Start(t)
	}

	kind.open(s)
	for _, table := range []string{"people", "others", "loose"} {
		s.put(table, 1, "secret one")
		s.put(table, 2, "secret two")
	}
	return s
}

func databases(kinds ...string) func(*keySource) {
	return func(s *keySource) {
		for _, kind := range kinds {
			s.sources = append(s.sources, api.PipelineSource{URL: s.openDatabase(kind).url})
		}
	}
}

func (s *keySource) openDatabase(kind string) (db *database) {
	if kind == sqlite {
		db, _ = newSQLiteSource(s.t)
	} else {
		db = newDatabase(s.t, kind)
	}
	db.exec(`CREATE TABLE people (id INT PRIMARY KEY, document VARCHAR(50) DEFAULT 'none');
		CREATE TABLE others (id INT PRIMARY KEY, document VARCHAR(50));
		CREATE TABLE loose (id INT, document VARCHAR(50) NOT NULL);
		CREATE TABLE bare (id INT); INSERT INTO bare VALUES (1);
		CREATE TABLE links (person INT, other INT, PRIMARY KEY (person, other)); INSERT INTO links VALUES (1, 1), (1, 2);
		CREATE INDEX links_other ON links (other)`)
	if kind == postgres {
		db.exec("ALTER TABLE loose REPLICA IDENTITY FULL; ALTER TABLE people REPLICA IDENTITY FULL")
	}

	s.alter = func() { db.exec("ALTER TABLE others ADD more INT", "UPDATE others SET more = 1") }
	s.put = func(table string, id int, text string) {
		if hasRow(db.DB, fmt.Sprintf("SELECT 1 FROM %s WHERE id = %d", table, id)) {
			db.exec(fmt.Sprintf("UPDATE %s SET document = '%s' WHERE id = %d", table, text, id))
		} else {
			db.exec(fmt.Sprintf("INSERT INTO %s (id, document) VALUES (%d, '%s')", table, id, text))
		}
	}
	return db
}

func (s *keySource) openConnector() {
	db := s.openDatabase(postgres)
	s.sources = []api.PipelineSource{{AllowsClearTopics: true, Connector: map[string]string{
		"connector.class": "postgres", "topic.prefix": "db", "slot.name": "NAME", "publication.name": "NAME",
		"database.hostname": "127.0.0.1", "database.port": strconv.Itoa(portOf(s.t, db.url)), "database.dbname": db.name,
		"database.user": "postgres", "database.password": "secret", "table.include.list": "public.(people|others|loose)",
		"publication.autocreate.mode": "filtered",
	}}}
}

func (s *keySource) openMongoDB() {
	server := mongotest.Start(s.t, mongotest.Options{})
	s.sources = []api.PipelineSource{{URL: server.URI() + "/shop"}}
	s.put = func(table string, id int, text string) {
		collection := server.Client.Database("shop").Collection(table)
		_, err := collection.ReplaceOne(s.t.Context(), bson.M{"_id": id}, bson.M{"v": text}, options.Replace().SetUpsert(true))
		must(s.t, err)
	}
}

func (s *keySource) openFolder() {
	folder := filepath.Join(s.t.TempDir(), "shop")
	write := func(table string, id int, text string) {
		must(s.t, os.MkdirAll(filepath.Join(folder, table), 0o700))
		must(s.t, os.WriteFile(filepath.Join(folder, table, fmt.Sprint(id, ".csv")), []byte(text), 0o600))
	}
	s.sources = []api.PipelineSource{{URL: "file://" + folder}}
	s.put = func(table string, id int, text string) {
		write(table, id, fmt.Sprintf("id,document\n%d,%s\n", id, text))
	}
	s.alter = func() { write("others", 0, "id,document,more\n0,secret,1\n") }
}

func (s *keySource) openTopics() {
	send := func(table string, id int, fields string) {
		const event = `{"op":"c","before":null,"after":{"id":%d,%s},"source":{"connector":"mysql","db":"shop","table":%q}}`
		r := &kgo.Record{Topic: "db.shop." + table, Value: fmt.Appendf(nil, event, id, fields, table)}
		if table != "loose" {
			r.Key = fmt.Appendf(nil, `{"id":%d}`, id)
		}
		s.produce(r)
	}
	s.sources = []api.PipelineSource{{URL: "kafka://?topics=db.*"}}
	s.put = func(table string, id int, text string) { send(table, id, fmt.Sprintf(`"document":%q`, text)) }
	s.alter = func() { send("others", 0, `"document":"secret","more":1`) }
}

func (s *server) produce(r *kgo.Record) {
	must(s.t, s.kafkaClient(kgo.AllowAutoTopicCreation()).ProduceSync(s.t.Context(), r).FirstErr())
}
