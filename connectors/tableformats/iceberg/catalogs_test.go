package iceberg

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/catalog"
	"github.com/apache/iceberg-go/catalog/hadoop"
	"github.com/apache/iceberg-go/table"
	"github.com/jackc/pgx/v5"
	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/tableformats/internal/settings"
	"github.com/penstockio/penstock/connectors/tableformats/internal/upkeep"
	"github.com/penstockio/penstock/internal/test/s3policy"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// changeAndRead writes changes, and reads the table with pyiceberg's own client for the catalog.
func (l *lake) changeAndRead(properties config) {
	l.Helper()
	must(l, settings.Validate(l.Context(), decode(l, l.config)))
	task := l.start()
	task.commit(numbered(0, fruit.insert(1, "kiwi"), fruit.insert(2, "plum"))...)
	task.commit(newSource(1, "id", integer, "name", text, "n", integer).update(1, "fig", 5).at(0, 2, 0))
	l.compact()

	result, err := testenv.PyIcebergInCatalog(tableName, properties)
	must(l, err)
	if got := strings.Join(result.Lines(), " "); got != "1|fig|5 2|plum|NULL" {
		l.Fatalf("pyiceberg reads %s", got)
	}
}

func TestLifeOfATableInEachCatalog(t *testing.T) {
	t.Run("folder", func(t *testing.T) { newLake(t, nil).liveThroughATable() })
	t.Run("SQLite", func(t *testing.T) { newLake(t, config{"iceberg.catalog.type": "sql"}).liveThroughATable() })
	t.Run("S3", func(t *testing.T) {
		l, _ := newFakeS3Lake(t)
		l.liveThroughATable()
	})
}

// liveThroughATable has two tasks create a table with each kind of partition, alter it side by side and change its rows. Then
// the table gets its upkeep, and is dropped and filled again.
func (l *lake) liveThroughATable() {
	neighbor := l.start()
	neighbor.commit(jsonRecord(`{"n":1}`).in(topic + "2")) // the name of its folder begins with that of the table
	l.config["iceberg.tables.default-partition-by"] = "name, bucket(id, 2), truncate(id, 10), year(y), month(m), day(d), hour(h)"
	l.config["iceberg.tables.auto-create-props.history.expire.max-snapshot-age-ms"] = "0"
	l.config["iceberg.tables.drop-columns-enabled"] = "false"

	at := named(connectapi.TypeInt64, "io.debezium.time.MicroTimestamp")
	with := func(more ...any) source {
		return newSource(1, append([]any{"id", integer, "name", text, "y", at, "m", at, "d", at, "h", at}, more...)...)
	}
	narrow := with("box", structOf("", "n", integer))
	nested := with("box", structOf("", "n", long, "tag", text))
	added := with("box", structOf("", "n", integer), "note", text)
	box, times := map[string]any{"n": 1}, strings.Repeat("|1970-01-01 00:00:00", 4)

	first, second := l.start(), l.start()
	first.write(narrow.insert(1, "kiwi", 0, 0, 0, 0, box).at(0, 0, 10), narrow.insert(2, "plum", 0, 0, 0, 0, box).at(0, 1, 11))
	second.commit(nested.insert(3, "fig", 0, 0, 0, 0, map[string]any{"n": 1 << 40, "tag": "t"}).at(1, 0, 30))
	first.commit()
	first.commit(added.update(1, "lime", 0, 0, 0, 0, box, "x").at(0, 2, 12), added.tombstone(2).at(0, 3, 13),
		added.update(3, "overtaken", 0, 0, 0, 0, box, nil).at(0, 4, 14))

	want := []string{"1|lime" + times + "|{n=1 tag=NULL}|x", "3|fig" + times + "|{n=1099511627776 tag=t}|NULL"}
	l.wantRows(want...)
	table := l.table(tableName)
	offsets := table.Properties()["penstock.offsets.lake"]
	if count := len(table.Metadata().Snapshots()); count != 3 || !strings.Contains(offsets, `{"0":{"next":5},"1":{"next":1}}`) {
		l.Fatalf("the table has %d snapshots and the offsets %s; want 3 snapshots, and the offsets 5 and 1", count, offsets)
	}

	l.expireAllButTheLastSnapshot()
	l.wantRows(want...)

	must(l, l.drop(tableName, nil))
	l.start().commit(narrow.insert(1, "again", 0, 0, 0, 0, box))
	l.wantRows("1|again" + times + "|{n=1}")
	l.wantRowsIn(tableName+"2", "1")
}

// expireAllButTheLastSnapshot does the upkeep of a table whose snapshots have the maximum age 0.
func (l *lake) expireAllButTheLastSnapshot() {
	testenv.Eventually(l, time.Minute, "all snapshots but the last expire", func() bool {
		_, err := upkeep.Run(l.Context(), l.table(tableName), upkeep.Options{MaxBytes: 1 << 30, OrphanAge: time.Nanosecond})
		must(l, err)
		return len(l.table(tableName).Metadata().Snapshots()) == 1
	})
}

func TestSQLiteIsTheDefaultCatalog(t *testing.T) {
	warehouse := t.TempDir()
	l := newLake(t, config{"iceberg.catalog.warehouse": warehouse})
	delete(l.config, "iceberg.catalog.type")
	l = l.reopened()

	l.changeAndRead(config{"type": "sql", "uri": "sqlite:///" + filepath.Join(warehouse, "catalog.db")})
}

func TestDuckDBReadsTheFolderOfATable(t *testing.T) {
	l := newLake(t, nil)
	l.start().commit(fruit.insert(1, "kiwi"))

	result, err := testenv.DuckDB(fmt.Sprintf("SELECT name FROM iceberg_scan('%s/shop/fruit')", l.config["iceberg.catalog.warehouse"]))

	if err != nil || fmt.Sprint(result.Lines()) != "[kiwi]" {
		t.Fatalf("DuckDB reads %v, %v", result.Lines(), err)
	}
}

func TestCatalogInPostgreSQL(t *testing.T) {
	tier.In(t, tier.Oracle)
	uri := fmt.Sprintf("jdbc:postgresql://127.0.0.1:%d/postgres", testenv.StartPostgres(t))
	l := newLake(t, config{
		"iceberg.catalog.type":          "jdbc",
		"iceberg.catalog.uri":           uri,
		"iceberg.catalog.jdbc.user":     "postgres",
		"iceberg.catalog.jdbc.password": "secret",
	})

	first, second := l.start(), l.start()
	first.write(numbers(0, 2)...)
	second.commit(numbers(0, 1)...)
	first.commit()
	l.wantRows("0", "1")

	l.config["iceberg.catalog.jdbc.password"] = "wrong"
	wantFinding(t, l.config, "iceberg.catalog.jdbc.password", "password authentication failed")
}

func TestANewCatalogInPostgreSQLIsClosedToSupabasesAnonymousRole(t *testing.T) {
	tier.In(t, tier.Oracle)
	address := fmt.Sprintf("127.0.0.1:%d/postgres", testenv.StartPostgres(t))
	db, err := pgx.Connect(t.Context(), "postgresql://postgres:secret@"+address)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close(t.Context())
	openTablesAfter := func(statements string) (n int) {
		if _, err := db.Exec(t.Context(), statements); err != nil {
			t.Fatal(err)
		}
		l := newLake(t, config{
			"iceberg.catalog.type":          "jdbc",
			"iceberg.catalog.uri":           "postgresql://" + address,
			"iceberg.catalog.jdbc.user":     "postgres",
			"iceberg.catalog.jdbc.password": "secret",
		})
		l.start().commit(numbers(0, 1)...)

		const query = "SELECT count(DISTINCT oid) FROM pg_class, aclexplode(relacl) WHERE grantee = 'anon'::regrole"
		if err := db.QueryRow(t.Context(), query).Scan(&n); err != nil {
			t.Fatal(err)
		}
		return n
	}

	if n := openTablesAfter("CREATE ROLE anon; ALTER DEFAULT PRIVILEGES GRANT ALL ON TABLES TO anon"); n != 0 {
		t.Errorf("anon has privileges on %d tables of a new catalog", n)
	}
	if n := openTablesAfter("GRANT SELECT ON iceberg_tables TO anon"); n != 1 {
		t.Errorf("anon has privileges on %d tables after the user has granted one", n)
	}
}

// faultyServer is an HTTP server that can fail requests.
type faultyServer struct {
	*httptest.Server
	fault atomic.Pointer[func(http.ResponseWriter, *http.Request, http.Handler) (isHandled bool)]
}

func newFaultyServer(t *testing.T, handler http.Handler) *faultyServer {
	s := &faultyServer{}
	s.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if fault := s.fault.Load(); fault == nil || !(*fault)(w, r, handler) {
			handler.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(s.Close)
	return s
}

// onRequests has handle answer the requests with a method, until the result is called.
func (s *faultyServer) onRequests(method string, handle func(http.ResponseWriter, *http.Request, http.Handler)) (end func()) {
	s.fault.Store(new(func(w http.ResponseWriter, r *http.Request, next http.Handler) bool {
		if r.Method == method {
			handle(w, r, next)
		}
		return r.Method == method
	}))
	return func() { s.fault.Store(nil) }
}

func answerWith(status int) func(http.ResponseWriter, *http.Request, http.Handler) {
	return func(w http.ResponseWriter, _ *http.Request, _ http.Handler) { w.WriteHeader(status) }
}

// newFakeS3Lake returns a lake in gofakes3.
func newFakeS3Lake(t *testing.T) (*lake, *faultyServer) {
	backend := s3mem.New()
	must(t, backend.CreateBucket("lake"))
	store := gofakes3.New(backend).Server()
	server := newFaultyServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Header.Del("X-Amz-Checksum-Crc32c") // the store would send it with each part of the object
		store.ServeHTTP(w, r)
	}))

	t.Setenv("AWS_MAX_ATTEMPTS", "1")
	return newS3Lake(t, server.URL, "id", "secret"), server
}

func TestWarehouseInS3(t *testing.T) {
	l, server := newFakeS3Lake(t)
	properties := l.storage()
	properties["uri"] = strings.Replace(properties["uri"], "sqlite:", "sqlite:///", 1)
	l.changeAndRead(properties)

	task := l.start()
	task.write(newSource(1, "id", integer, "name", text, "n", integer).delete(1, nil, 0).at(0, 3, 0))
	end := server.onRequests(http.MethodPut, answerWith(http.StatusServiceUnavailable))
	if _, err := task.Commit(t.Context(), true); connectapi.KindOf(err) != connectapi.Transient {
		t.Fatalf("got %v, want an error that is retried", err)
	}
	end()
	task.commit()
	if rows := l.contents().Rows(); rows != 1 {
		t.Fatalf("the table has %d rows, want 1", rows)
	}

	server.onRequests(http.MethodPut, answerWith(http.StatusForbidden))
	wantFinding(t, l.config, "iceberg.catalog.warehouse", "s3:PutObject")
}

func TestFilesGetTheEncryptionThatTheBucketDemands(t *testing.T) {
	for _, catalog := range []config{{}, {"iceberg.catalog.type": "folder", "iceberg.catalog.uri": ""}} {
		l, server := newFakeS3Lake(t)
		maps.Copy(l.config, catalog)
		server.onRequests(http.MethodPut, func(w http.ResponseWriter, r *http.Request, store http.Handler) {
			s3policy.DemandEncryption(store, "aws:kms", "alias/lake").ServeHTTP(w, r)
		})
		wantFinding(t, l.config, "iceberg.catalog.warehouse", "set iceberg.catalog.s3.sse.type")
		l.config["iceberg.catalog.s3.sse.type"] = "custom"
		wantFinding(t, l.config, "iceberg.catalog.s3.sse.type", "must be AES256")

		maps.Copy(l.config, config{"iceberg.catalog.s3.sse.type": "kms", "iceberg.catalog.s3.sse.key": "alias/lake"})
		l = l.reopened()
		l.start().commit(fruit.insert(1, "kiwi"))

		if rows := l.contents().Rows(); rows != 1 {
			t.Errorf("the table has %d rows, want 1", rows)
		}
	}
}

func TestAFolderCatalogInADirectoryBucketIsRefused(t *testing.T) {
	l, _ := newFakeS3Lake(t)

	maps.Copy(l.config, config{
		"iceberg.catalog.type": "folder", "iceberg.catalog.uri": "", "iceberg.catalog.warehouse": "s3://lake--use1-az4--x-s3/w",
	})

	wantFinding(t, l.config, "iceberg.catalog.warehouse", "is a directory bucket")
}

// restCatalog serves a catalog in a folder by Iceberg's REST protocol. There is no such server in Go.
func restCatalog(t *testing.T) http.Handler {
	backend := must1(hadoop.NewCatalog(t.Context(), "rest", t.TempDir(), nil))
	mux := http.NewServeMux()

	type request struct {
		Namespace    []string
		Name         string
		Schema       *iceberg.Schema
		Properties   iceberg.Properties
		Requirements table.Requirements
		Updates      table.Updates
	}
	handle := func(pattern string, do func(r *http.Request, id table.Identifier, body request) (any, error)) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			var body request
			_ = json.NewDecoder(r.Body).Decode(&body)
			answer, err := do(r, table.Identifier{r.PathValue("namespace"), r.PathValue("table") + body.Name}, body)

			status := http.StatusOK
			switch {
			case r.Header.Get("Authorization") != "Bearer secret":
				status, err = http.StatusUnauthorized, errors.New("not authorized")
			case errors.Is(err, catalog.ErrNoSuchTable):
				status = http.StatusNotFound
			case err != nil:
				status = http.StatusConflict
			}
			if status != http.StatusOK {
				answer = map[string]any{"error": map[string]any{"message": fmt.Sprint(err), "type": "Exception", "code": status}}
			}
			w.WriteHeader(status)
			_ = json.NewEncoder(w).Encode(answer)
		})
	}
	describe := func(t *table.Table, err error) (any, error) {
		if err != nil {
			return nil, err
		}
		return map[string]any{"metadata-location": t.MetadataLocation(), "metadata": t.Metadata()}, nil
	}

	handle("GET /v1/config", func(*http.Request, table.Identifier, request) (any, error) {
		return map[string]config{"defaults": {}, "overrides": {}}, nil
	})
	handle("POST /v1/namespaces", func(r *http.Request, _ table.Identifier, body request) (any, error) {
		return config{}, backend.CreateNamespace(r.Context(), body.Namespace, nil)
	})
	handle("POST /v1/namespaces/{namespace}/tables", func(r *http.Request, id table.Identifier, body request) (any, error) {
		return describe(backend.CreateTable(r.Context(), id, body.Schema, catalog.WithProperties(body.Properties)))
	})
	handle("GET /v1/namespaces/{namespace}/tables/{table}", func(r *http.Request, id table.Identifier, _ request) (any, error) {
		return describe(backend.LoadTable(r.Context(), id))
	})
	handle("POST /v1/namespaces/{namespace}/tables/{table}", func(r *http.Request, id table.Identifier, body request) (any, error) {
		metadata, location, err := backend.CommitTable(r.Context(), id, body.Requirements, body.Updates)
		return map[string]any{"metadata-location": location, "metadata": metadata}, err
	})
	return mux
}

func newRESTLake(t *testing.T) (*lake, *faultyServer) {
	server := newFaultyServer(t, restCatalog(t))
	return newLake(t, config{"iceberg.catalog.type": "rest", "iceberg.catalog.uri": server.URL, "iceberg.catalog.token": "secret"}), server
}

func TestRESTCatalog(t *testing.T) {
	l, server := newRESTLake(t)

	l.changeAndRead(config{"type": "rest", "uri": server.URL, "token": "secret"})

	l.config["iceberg.catalog.token"] = "wrong"
	wantFinding(t, l.config, "iceberg.catalog.token", "not authorized")
}

func TestCommitWhoseAnswerIsLostCountsOnce(t *testing.T) {
	// A proxy that repeats the request gets 409 for it.
	for _, status := range []int{http.StatusGatewayTimeout, http.StatusConflict} {
		l, server := newRESTLake(t)
		task := l.start()
		task.write(numbers(0, 2)...)
		end := server.onRequests(http.MethodPost, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			next.ServeHTTP(httptest.NewRecorder(), r)
			w.WriteHeader(status)
		})

		task.commit()
		end()
		task.commit(numbers(2, 3)...)

		l.wantRows("0", "1", "2")
	}
}

func TestCommitThatArrivesLateKeepsItsFiles(t *testing.T) {
	l, server := newRESTLake(t)
	task := l.start()
	task.write(numbers(0, 2)...)
	delayed := make(chan func(), 1)
	end := server.onRequests(http.MethodPost, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		var body json.RawMessage
		_ = json.NewDecoder(r.Body).Decode(&body)
		delayed <- func() {
			next.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(r.Method, r.URL.Path, strings.NewReader(string(body))))
		}
		w.WriteHeader(http.StatusGatewayTimeout)
	})

	if _, err := task.Commit(t.Context(), true); connectapi.KindOf(err) != connectapi.Transient {
		t.Fatalf("got %v, want an error that is retried", err)
	}
	end()
	(<-delayed)()
	l.wantRows("0", "1")

	task.commit()
	l.wantRows("0", "1")
}
