package compat

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

// sourcesServer has pipelines from topics, from files and from two servers, and the one of erasure_test.go.
type sourcesServer struct {
	*copyServer
	second *mariaDB
}

func TestTopicsFilesServersTagsAndErasuresContinue(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()

	store := func(t *testing.T, w workspace) {
		db, second := &mariaDB{}, &mariaDB{}
		db.start(t)
		second.start(t)

		s := startSourcesServer(t, w, db, second)
		s.storeTopics(t)
		s.storeFiles(t)
		s.storeTagAndHistory(t)
		unlockSource := s.storeHalfOfAMergedLoad(t)
		unlockTarget := s.storeUnfinishedForget(t)
		check(t, s.Stop())
		unlockSource()
		unlockTarget()

		db.save(t, w)
		check(t, os.Mkdir(w.path("second"), 0o700))
		second.save(t, workspace(w.path("second")))
	}

	forEachArchive(t, "sources", store, func(t *testing.T, w workspace, r release) {
		db, second := &mariaDB{}, &mariaDB{}
		db.restore(t, w)
		second.restore(t, workspace(w.path("second")))
		db.exec(t, `
			UPDATE poll.parts SET n = -n WHERE id = 2;
			SET sql_log_bin = 0;
			UPDATE poll.parts SET n = 0 WHERE id = 1; -- only a load would bring this`)
		second.exec(t, "DELETE FROM poll.parts WHERE id IN (1, 1499); UPDATE poll.parts SET n = -n WHERE id IN (2, 1500)")
		writeInbox(t, w, firstFiles)

		s, current := startSourcesServer(t, w, db, second), facts{}
		s.continueForget(t, current)
		s.continueTag(t, current)
		s.continueTopics(t, current)
		s.continueFiles(t, current)
		s.catchUp(t, "merged")
		s.addSQLite(t, current, "merged", "parts", "SELECT _shard, count(*), sum(n) FROM parts GROUP BY _shard")
		r.expectSame(t, "sources.txt", current)
	})
}

func startSourcesServer(t *testing.T, w workspace, db, second *mariaDB) *sourcesServer {
	server := newServer(t, w, []string{"mysql", "jdbc", "iceberg", "events", "files"},
		"config.providers=env", "config.providers.env.class=EnvVarConfigProvider")
	server.Env = append(server.Env, fmt.Sprint("DATABASE_PORT=", db.server.Port), fmt.Sprint("SECOND_PORT=", second.server.Port))
	server.Start(t)
	return &sourcesServer{&copyServer{replicaServer: &replicaServer{Penstock: server, db: db, workspace: w}}, second}
}

// produce sends messages with one key, which is null if it is empty.
func (s *sourcesServer) produce(t *testing.T, topic, key string, values ...string) {
	client := newClient(t, s.Penstock)
	for _, value := range values {
		record := &kgo.Record{Topic: topic, Key: append([]byte(nil), key...), Value: []byte(value)}
		check(t, client.ProduceSync(t.Context(), record).FirstErr())
	}
}

// orderEvent returns an event of Debezium's PostgreSQL connector. Its row has the LSN in the column n.
func orderEvent(op string, id, lsn int) string {
	return fmt.Sprintf(`{"op":%q,"before":null,"after":{"id":%d,"n":%d},"source":{"connector":"postgresql","db":"shop",`+
		`"schema":"public","table":"orders","ts_ms":1000,"txId":7,"sequence":"[\"5\",\"%[3]d\"]"}}`, op, id, lsn)
}

func (s *sourcesServer) storeTopics(t *testing.T) {
	admin := kadm.NewClient(newClient(t, s.Penstock))
	for _, topic := range []string{"app.orders", "app.clicks"} {
		_, err := admin.CreateTopic(t.Context(), 3, 1, nil, topic)
		check(t, err)
	}
	s.produce(t, "app.orders", `{"id":1}`, orderEvent("c", 1, 10), orderEvent("u", 1, 11))
	s.produce(t, "app.clicks", "a", `{"n":1,"share":0.5,"email":"a@example.org"}`, `{"n":"many","share":1,"email":null}`)

	s.apply(t, api.Pipeline{
		Name:    "topics",
		Source:  api.PipelineSource{URL: "kafka://?topics=app.*"},
		Tables:  []api.TableRule{{Match: "clicks", Mask: map[string]string{"email": "hash"}}, {Match: "public.orders"}},
		Targets: map[string]api.PipelineTarget{"history": {URL: s.inSQLite("topics"), Mode: "history"}},
	})
	s.catchUp(t, "topics")
}

// continueTopics repeats the events from before the upgrade. A history would show them twice, and would show a resync.
func (s *sourcesServer) continueTopics(t *testing.T, current facts) {
	s.produce(t, "app.orders", `{"id":1}`, orderEvent("c", 1, 10), orderEvent("u", 1, 11), orderEvent("u", 1, 12))
	s.produce(t, "app.clicks", "a", `{"n":3,"share":2.5,"email":"a@example.org","page":"home"}`)
	testenv.Eventually(t, patience, "the new field waits, and is approved", func() bool {
		request := api.PipelineRequest{Tables: []string{"app.clicks"}, Columns: []string{"page"}}
		_, err := s.Client().ApproveColumns(t.Context(), "topics", request)
		return err == nil
	})
	s.catchUp(t, "topics")

	s.addSQLite(t, current, "topics", "orders", "SELECT * FROM orders")
	s.addSQLite(t, current, "topics", "clicks", "SELECT _row_number, _op, _offset, n, n_string, share, email, page FROM clicks")
	s.addSQLite(t, current, "topics", "columns of clicks", "SELECT name, type FROM pragma_table_info('clicks')")
}

var firstFiles = map[string]string{
	"all/sales/january.csv": "id,amount,day\n1,1.50,2024-01-31\n2,20.25,2024-01-01\n",
	"all/notes.jsonl":       `{"note":"Noël","tags":[1,2]}` + "\n",
	"some/wanted.csv":       "id,name\n1,a\n",
	"some/other.csv":        "id,name\n7,kept\n",
}

// writeInbox writes files that have not changed for an hour. An archive keeps neither times nor inodes, so the source
// loads its tables once more after an upgrade.
func writeInbox(t *testing.T, w workspace, files map[string]string) {
	modified := time.Now().Add(-time.Hour)
	for name, content := range files {
		path, draft := w.path("inbox/"+name), w.path("draft")
		check(t, os.MkdirAll(filepath.Dir(path), 0o700))
		check(t, os.WriteFile(draft, []byte(content), 0o600))
		check(t, os.Chtimes(draft, modified, modified))
		check(t, os.Rename(draft, path))
	}
}

// storeFiles also makes a pipeline that chooses one of two files. The release 2d25ad07 copies both.
func (s *sourcesServer) storeFiles(t *testing.T) {
	writeInbox(t, s.workspace, firstFiles)
	s.apply(t, api.Pipeline{
		Name:    "files",
		Source:  api.PipelineSource{URL: "file://" + s.workspace.path("inbox/all")},
		Targets: map[string]api.PipelineTarget{"history": {URL: s.inSQLite("files"), Mode: "history"}},
	})
	s.apply(t, api.Pipeline{
		Name:    "chosen",
		Source:  api.PipelineSource{URL: "file://" + s.workspace.path("inbox/some")},
		Tables:  []api.TableRule{{Match: "wanted"}},
		Targets: map[string]api.PipelineTarget{"mirror": {URL: s.inSQLite("chosen")}},
	})
	s.catchUp(t, "files")
	s.catchUp(t, "chosen")
}

// continueFiles expects that a table which was copied by mistake keeps its rows, whatever its state is.
func (s *sourcesServer) continueFiles(t *testing.T, current facts) {
	s.catchUp(t, "files")
	writeInbox(t, s.workspace, map[string]string{
		"all/sales/february.csv": "id,amount,day\n3,3.75,2024-02-29\n",
		"some/wanted.csv":        "id,name\n1,a\n2,b\n",
	})
	s.awaitRow(t, "files", "SELECT id FROM sales WHERE id = 3")
	s.awaitRow(t, "chosen", "SELECT id FROM wanted WHERE id = 2")

	s.addSQLite(t, current, "files", "sales", "SELECT _op, id, amount, day, count(*) FROM sales GROUP BY _op, id")
	s.addSQLite(t, current, "files", "notes", "SELECT _op, note, tags, count(*) FROM notes GROUP BY _op")
	for _, table := range []string{"wanted", "other"} {
		if s.hasTable(t, "chosen", table) { // the facts show which of them a release has had
			s.addSQLite(t, current, "chosen", table, "SELECT id, name FROM "+table)
		}
	}
}

func (s *sourcesServer) hasTable(t *testing.T, file, table string) (exists bool) {
	db := s.openSQLite(t, file)
	defer db.Close()
	check(t, db.QueryRow("SELECT count(*) > 0 FROM sqlite_master WHERE name = ?", table).Scan(&exists))
	return exists
}

// awaitRow waits until a query of one column finds a row in a SQLite target.
func (s *sourcesServer) awaitRow(t *testing.T, file, query string) {
	db := s.openSQLite(t, file)
	defer db.Close()
	testenv.Eventually(t, patience, file+" has a row for "+query, func() bool { return db.QueryRow(query).Scan(new(any)) == nil })
}

// storeHalfOfAMergedLoad loads the part of one server, and holds up the load of the other until unlock is called.
func (s *sourcesServer) storeHalfOfAMergedLoad(t *testing.T) (unlock func()) {
	const create = "USE poll; CREATE TABLE parts (id INT PRIMARY KEY, n INT); INSERT INTO parts SELECT seq, seq FROM seq_1_to_%d"
	s.db.exec(t, fmt.Sprintf(create, 3))
	s.second.exec(t, fmt.Sprintf(create, largeTableRows))

	slowly := map[string]string{"snapshot.chunk.size": "1", "snapshot.max.threads": "1", "snapshot.lock.timeout.ms": "600000"}
	s.apply(t, api.Pipeline{
		Name: "merged",
		Sources: map[string]api.PipelineSource{
			"eu": {URL: s.urlOf("poll")},
			"us": {URL: strings.Replace(s.urlOf("poll"), "DATABASE_PORT", "SECOND_PORT", 1), Config: slowly},
		},
		Tables:  []api.TableRule{{Match: "parts"}},
		Targets: map[string]api.PipelineTarget{"mirror": {URL: s.inSQLite("merged")}},
	})

	locker := s.second.connect(t)
	testenv.Eventually(t, patience, "the load of the second server begins", func() bool {
		status, _ := s.Client().PipelineStatus(t.Context(), "merged")
		return slices.ContainsFunc(status.Tables, func(part api.PipelineTable) bool {
			return part.Server == "us" && part.Source != nil && part.Source.Rows > 0
		})
	})
	_, err := locker.Execute("LOCK TABLES poll.parts WRITE")
	check(t, err)

	s.await(t, "merged", "the target has one part, and some of the other", func(part api.PipelineTable) bool {
		state := part.Targets["mirror"]
		if part.Server == "eu" {
			return state.State == api.TableStreaming
		}
		return state.State == api.TableLoading && state.Rows > 0
	})
	return func() { locker.Close() }
}
