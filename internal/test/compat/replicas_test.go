package compat

import (
	"database/sql"
	"fmt"
	"slices"
	"strings"
	"testing"

	_ "modernc.org/sqlite"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

// largeTableRows is so many that a load in chunks of one row can be interrupted.
const largeTableRows = 1500

const createShop = `
	USE shop;
	CREATE TABLE customers (id INT PRIMARY KEY, name VARCHAR(40), email VARCHAR(40), born DATE, credit DECIMAL(8,2));
	CREATE TABLE orders (id INT PRIMARY KEY, customer INT, note JSON, FOREIGN KEY (customer) REFERENCES customers (id));
	CREATE TABLE visits (page VARCHAR(20), seconds INT);
	INSERT INTO customers VALUES (1, 'Noël', 'a@example.org', '1815-12-10', 1.5), (2, '日本', 'b@example.org', NULL, -2),
		(3, 'Gone', NULL, '9999-12-31', 0), (4, 'Quiet', 'd@example.org', '2020-02-29', NULL);
	INSERT INTO orders VALUES (1, 1, '{"gift": true}'), (2, 2, NULL), (3, 4, '[1, 2]');
	INSERT INTO visits VALUES ('home', 1), ('home', 1), ('cart', NULL);`

// TestPipelinesContinue upgrades a server with two pipelines. One has a target in each mode, a masked column, a table
// without a key, and joined documents. The other is in the middle of a load. The targets must end up as they do if the
// release itself continues. A resync would show in the histories, which would get more rows.
func TestPipelinesContinue(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()

	store := func(t *testing.T, w workspace) {
		db := &mariaDB{}
		s := newReplicaServer(t, w, db, db.start(t))
		s.Start(t)
		s.streamShop(t)
		s.interruptLoad(t)
		db.save(t, w)
	}

	forEachArchive(t, "pipelines", store, func(t *testing.T, w workspace, r release) {
		db := &mariaDB{}
		s := newReplicaServer(t, w, db, db.restore(t, w))
		db.exec(t, `
			UPDATE shop.customers SET name = 'stopped' WHERE id = 1;
			ALTER TABLE shop.customers RENAME COLUMN credit TO balance;
			DELETE FROM shop.visits WHERE page = 'home' LIMIT 1;
			DELETE FROM poll.large WHERE id IN (1, 1499);
			UPDATE poll.large SET n = -n WHERE id IN (2, 1500);`)

		s.Start(t)
		s.catchUp(t, "shop")
		db.exec(t, "INSERT INTO shop.customers VALUES (5, 'after', 'a@example.org', NULL, 5); DELETE FROM shop.orders WHERE id = 2;")
		s.catchUp(t, "shop")
		s.catchUp(t, "large")

		// A null in born may stand for a zero date, so the upgrade resyncs the customers, except in the histories.
		r.expectSameAfterResync(t, "pipelines-targets.txt", s.observe(t), `^(soft customers .*_is_deleted:0)\|_generation:\d+`, "$1")
	})
}

// replicaServer is a server whose pipelines read a MariaDB.
type replicaServer struct {
	*testenv.Penstock
	db        *mariaDB
	workspace workspace
}

func newReplicaServer(t *testing.T, w workspace, db *mariaDB, port int) *replicaServer {
	server := newServer(t, w, []string{"mysql", "jdbc", "iceberg", "lake"},
		"config.providers=env", "config.providers.env.class=EnvVarConfigProvider")
	server.Env = append(server.Env, fmt.Sprint("DATABASE_PORT=", port))
	return &replicaServer{Penstock: server, db: db, workspace: w}
}

func (s *replicaServer) urlOf(database string) string {
	return "mysql://penstock:" + password + "@127.0.0.1:${env:DATABASE_PORT}/" + database
}

func (s *replicaServer) apply(t *testing.T, file api.Pipeline) {
	_, err := s.Client().ApplyPipeline(t.Context(), file)
	check(t, err)
}

// streamShop loads the first pipeline, and has it stream some changes.
func (s *replicaServer) streamShop(t *testing.T) {
	s.db.exec(t, createShop)
	tables := []string{"customers", "orders", "visits"}
	s.apply(t, api.Pipeline{
		Name:   "shop",
		Source: api.PipelineSource{URL: s.urlOf("shop")},
		Tables: []api.TableRule{{Match: "customers", Mask: map[string]string{"email": "hash"}}, {Match: "*"}},
		Documents: map[string]api.Document{
			"joined": {Root: "orders", Embed: map[string]api.Embedding{"buyer": {Table: "customers"}}},
		},
		Targets: map[string]api.PipelineTarget{
			"mirror":  {URL: "sqlite://" + s.workspace.path("mirror.db")},
			"soft":    {URL: "sqlite://" + s.workspace.path("soft.db"), Mode: "soft_delete", Tables: tables},
			"history": {URL: "sqlite://" + s.workspace.path("history.db"), Mode: "history", Tables: tables},
			"mariadb": {URL: s.urlOf("replica"), Tables: tables},
			"iceberg": {URL: "iceberg://" + s.workspace.path("iceberg"), Tables: tables},
			"parquet": {URL: "parquet://" + s.workspace.path("parquet"), Tables: tables},
		},
	})
	s.catchUp(t, "shop")

	s.db.exec(t, `
		UPDATE shop.customers SET name = 'before' WHERE id = 2;
		DELETE FROM shop.customers WHERE id = 3;
		INSERT INTO shop.visits VALUES ('home', 1);`)
	s.catchUp(t, "shop")
}

// interruptLoad stops the server when the targets of the second pipeline have a part of its table.
func (s *replicaServer) interruptLoad(t *testing.T) {
	s.db.exec(t, fmt.Sprintf(`USE poll; CREATE TABLE large (id INT PRIMARY KEY, n INT);
		INSERT INTO large SELECT seq, seq FROM seq_1_to_%d;`, largeTableRows))
	s.apply(t, api.Pipeline{
		Name: "large",
		Source: api.PipelineSource{
			URL: s.urlOf("poll"),
			Config: map[string]string{
				"replica.loads":            "blocks", // copies_test.go has a load in ranges
				"snapshot.chunk.size":      "1",
				"snapshot.max.threads":     "1",
				"snapshot.lock.timeout.ms": "600000",
			},
		},
		Tables: []api.TableRule{{Match: "large"}},
		Targets: map[string]api.PipelineTarget{
			"mirror":  {URL: "sqlite://" + s.workspace.path("large.db")},
			"iceberg": {URL: "iceberg://" + s.workspace.path("iceberg")},
		},
	})

	s.await(t, "large", "the load begins", func(table api.PipelineTable) bool { return table.Source != nil && table.Source.Rows > 0 })
	locker := s.db.connect(t)
	defer locker.Close()
	_, err := locker.Execute("LOCK TABLES poll.large WRITE")
	check(t, err)

	s.await(t, "large", "the targets have a part of the table", func(table api.PipelineTable) bool {
		isPartial := func(s api.TableState) bool { return s.State == api.TableLoading && s.Rows > 0 }
		return isPartial(table.Targets["mirror"]) && isPartial(table.Targets["iceberg"])
	})
	check(t, s.Stop())
}

// await waits until all tables of a pipeline meet a condition.
func (s *replicaServer) await(t *testing.T, name, what string, isMet func(api.PipelineTable) bool) {
	t.Helper()
	var status api.PipelineStatus
	defer func() {
		if t.Failed() {
			t.Logf("the last status is %+v", status)
		}
	}()

	testenv.Eventually(t, patience, what, func() bool {
		status, _ = s.Client().PipelineStatus(t.Context(), name)
		isUnmet := func(table api.PipelineTable) bool { return !isMet(table) }
		return status.Source.HasListed && len(status.Tables) > 0 && !slices.ContainsFunc(status.Tables, isUnmet)
	})
}

// catchUp waits until all targets of a pipeline have what its source has committed.
func (s *replicaServer) catchUp(t *testing.T, name string) {
	t.Helper()
	var sent api.BarrierInfo
	testenv.Eventually(t, patience, name+" sends a barrier", func() bool {
		var err error
		sent, err = s.Client().SendBarrier(t.Context(), name)
		return err == nil
	})

	s.await(t, name, name+" has caught up", func(table api.PipelineTable) bool {
		for _, state := range table.Targets {
			if state.State != api.TableStreaming || state.Barrier < sent.Barrier {
				return false
			}
		}
		return true
	})
}

// observe returns the rows of all targets, without the columns that hold the time of a run.
func (s *replicaServer) observe(t *testing.T) facts {
	current := facts{}
	addLake := func(subject, query string) {
		result, err := testenv.DuckDB(query)
		check(t, err)
		addRows(current, subject, result.Rows)
	}

	for _, table := range []string{"customers", "orders", "visits"} {
		for _, file := range []string{"mirror", "soft", "history"} {
			s.addSQLite(t, current, file, table, "SELECT * FROM "+table)
		}
		addRows(current, "mariadb "+table, s.db.query(t, "SELECT * FROM replica."+table))
		addRows(current, "mariadb columns of "+table, s.db.query(t, "SHOW COLUMNS FROM replica."+table))
		// Which of two equal rows a delete removes depends on the order of the files.
		addLake("iceberg "+table, "SELECT COLUMNS(lambda c: c != '_row_number') FROM iceberg_scan('"+s.workspace.path("iceberg/shop/"+table)+"')")
		addLake("parquet "+table,
			"SELECT _row_number, _op FROM read_parquet('"+s.workspace.path("parquet/shop/"+table)+"/*.parquet', union_by_name = true)")
	}
	s.addSQLite(t, current, "mirror", "joined", "SELECT * FROM joined")

	const summary = "SELECT count(*), count(DISTINCT id), sum(n) FROM "
	s.addSQLite(t, current, "large", "large", summary+"large")
	addLake("iceberg large", summary+"iceberg_scan('"+s.workspace.path("iceberg/poll/large")+"')")
	return current
}

// openSQLite opens the database of a target, which the caller closes.
func (s *replicaServer) openSQLite(t *testing.T, file string) *sql.DB {
	db, err := sql.Open("sqlite", s.workspace.path(file+".db")+"?_pragma=busy_timeout(10000)")
	check(t, err)
	return db
}

func (s *replicaServer) addSQLite(t *testing.T, current facts, file, table, query string) {
	db := s.openSQLite(t, file)
	defer db.Close()
	rows, err := db.Query(query)
	check(t, err)
	defer rows.Close()
	columns, err := rows.Columns()
	check(t, err)

	var all [][]string
	for rows.Next() {
		cells := make([]any, len(columns))
		for i := range cells {
			cells[i] = new(sql.NullString)
		}
		check(t, rows.Scan(cells...))

		var row []string
		for i, name := range columns {
			if cell := cells[i].(*sql.NullString); cell.Valid && name != "_ts" {
				row = append(row, name+":"+strings.ReplaceAll(cell.String, factSeparator, "="))
			}
		}
		all = append(all, row)
	}
	check(t, rows.Err())
	addRows(current, file+" "+table, all)
}
