package compat

import (
	"fmt"
	"slices"
	"testing"

	"github.com/penstockio/penstock/internal/test/modeltest"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

const createCopiedTables = `
	USE shop;
	CREATE TABLE accounts (id INT PRIMARY KEY AUTO_INCREMENT, name VARCHAR(20) NOT NULL UNIQUE,
		balance DECIMAL(8,2) NOT NULL DEFAULT 0, CONSTRAINT covered CHECK (balance >= 0));
	CREATE TABLE transfers (id INT PRIMARY KEY, account INT, amount DECIMAL(8,2), KEY by_amount (amount),
		CONSTRAINT of_account FOREIGN KEY (account) REFERENCES accounts (id));
	INSERT INTO accounts (name, balance) VALUES ('a', 10), ('b', 20);
	INSERT INTO transfers VALUES (1, 1, 10), (2, 2, 20);

	CREATE TABLE notes (id INT PRIMARY KEY AUTO_INCREMENT, note VARCHAR(20));
	INSERT INTO notes (note) VALUES ('copied');

	CREATE TABLE events (id INT PRIMARY KEY, day DATE, region VARCHAR(9));
	INSERT INTO events VALUES (1, '2024-01-31', 'north'), (2, '2024-02-01', 'south'), (3, '2024-02-29', 'north'),
		(4, NULL, 'south'), (5, '2024-01-01', NULL);

	CREATE TABLE products (id INT PRIMARY KEY, title VARCHAR(20));
	INSERT INTO products VALUES (1, 'kettle'), (2, 'knife'), (3, NULL);

	CREATE TABLE poll.large (id INT PRIMARY KEY, n INT);
	INSERT INTO poll.large SELECT seq, seq FROM poll.seq_1_to_3000;`

// copyServer is a server with one pipeline for each of these: a load in ranges that is half done, transactional targets
// with the full schema, a finished cutover, a partitioned lake table, and stored vectors.
type copyServer struct {
	*replicaServer
	model *modeltest.Server
}

// TestLoadsSchemasCutoversLayoutsAndVectorsContinue upgrades a [copyServer]. Before that, it changes some rows of the
// source without the binlog. A target would only get those changes by reading the rows again, which must not happen.
func TestLoadsSchemasCutoversLayoutsAndVectorsContinue(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()

	store := func(t *testing.T, w workspace) {
		db := &mariaDB{}
		s := newCopyServer(t, w, db, db.start(t))
		db.exec(t, createCopiedTables)
		s.Start(t)
		s.storeCutover(t)
		s.storeStreams(t)
		s.storeHalfOfALoad(t)
		db.save(t, w)
	}

	forEachArchive(t, "copies", store, func(t *testing.T, w workspace, r release) {
		db := &mariaDB{}
		s := newCopyServer(t, w, db, db.restore(t, w))
		db.exec(t, `
			USE shop;
			SET sql_log_bin = 0;
			UPDATE poll.large SET n = 0 WHERE id = 1;
			UPDATE accounts SET name = 'read again' WHERE id = 2;
			UPDATE events SET region = 'again' WHERE id = 5;
			SET sql_log_bin = 1;

			UPDATE poll.large SET n = -n WHERE id IN (2, 3000);
			DELETE FROM poll.large WHERE id IN (3, 2999);
			BEGIN; INSERT INTO accounts (name) VALUES ('c'); INSERT INTO transfers VALUES (4, 3, 0); COMMIT;
			INSERT INTO notes (note) VALUES ('too late');
			UPDATE events SET day = '2024-03-01' WHERE id = 1;
			DELETE FROM events WHERE id = 2;
			INSERT INTO products VALUES (5, 'kettle'), (6, 'pan'), (7, 'spoon');`)
		s.Start(t)

		current := facts{}
		s.continueLoad(t, current)
		s.continueFullSchema(t, current)
		s.continueLake(t, current)
		s.continueVectors(t, current)
		s.observeCutover(t, current)

		// A null in day may stand for a zero date, so the upgrade compares the events with their source.
		r.expectSameAfterResync(t, "copies.txt", current, `^(lake events 5\|2024-01-01\|)NULL`, "${1}again")
	})
}

func newCopyServer(t *testing.T, w workspace, db *mariaDB, port int) *copyServer {
	const dimensions = 4
	s := &copyServer{newReplicaServer(t, w, db, port), modeltest.Start(dimensions)}
	t.Cleanup(s.model.Close)
	s.Env = append(s.Env, "MODEL_URL="+s.model.URL)
	return s
}

func (s *copyServer) inSQLite(file string) string { return "sqlite://" + s.workspace.path(file+".db") }

func (s *copyServer) storeCutover(t *testing.T) {
	s.apply(t, api.Pipeline{
		Name:    "moved",
		Source:  api.PipelineSource{URL: s.urlOf("shop")},
		Tables:  []api.TableRule{{Match: "notes"}},
		Targets: map[string]api.PipelineTarget{"new": {URL: s.inSQLite("moved"), Schema: "full"}},
	})
	s.catchUp(t, "moved")

	_, err := s.Client().StartCutover(t.Context(), "moved", api.CutoverRequest{AllowsMissing: true})
	check(t, err)
	testenv.Eventually(t, patience, "the cutover is done", func() bool {
		report, err := s.Client().Cutover(t.Context(), "moved")
		return err == nil && report.State == api.CutoverDone
	})
}

func (s *copyServer) observeCutover(t *testing.T, current facts) {
	status, err := s.Client().PipelineStatus(t.Context(), "moved")
	check(t, err)
	report, err := s.Client().Cutover(t.Context(), "moved")
	check(t, err)
	_, err = s.Client().ResumePipeline(t.Context(), "moved", api.PipelineRequest{})

	current["cutover pipeline"] = status.State
	current["cutover report"] = fmt.Sprintf("%s for %v in %d steps", report.State, report.Targets, len(report.Steps))
	current["cutover can be resumed"] = fmt.Sprint(err == nil)
	s.addSQLite(t, current, "moved", "notes", "SELECT * FROM notes")
}

// storeStreams loads the pipelines with the full schema, the lake and the vectors, and has each stream some changes.
func (s *copyServer) storeStreams(t *testing.T) {
	source := api.PipelineSource{URL: s.urlOf("shop")}
	files := []api.Pipeline{{
		Name:   "whole",
		Source: source,
		Tables: []api.TableRule{{Match: "accounts"}, {Match: "transfers"}},
		Targets: map[string]api.PipelineTarget{
			"mariadb": {URL: s.urlOf("replica"), Schema: "full", Consistency: "transactional"},
			"sqlite":  {URL: s.inSQLite("whole"), Schema: "full", Consistency: "transactional"},
		},
	}, {
		Name:    "lake",
		Source:  source,
		Tables:  []api.TableRule{{Match: "events", PartitionBy: []string{"month(day)"}, SortBy: []string{"region"}}},
		Targets: map[string]api.PipelineTarget{"iceberg": {URL: "iceberg://" + s.workspace.path("iceberg")}},
	}, {
		Name:   "search",
		Source: source,
		Models: map[string]api.Model{"small": {URL: "${env:MODEL_URL}", Model: "first"}},
		Tables: []api.TableRule{
			{Match: "products", Vectors: map[string]api.VectorRule{"meaning": {Model: "small", Text: "row.title"}}},
		},
		Targets: map[string]api.PipelineTarget{"sqlite": {URL: s.inSQLite("search")}},
	}}
	for _, file := range files {
		s.apply(t, file)
		s.catchUp(t, file.Name)
	}

	s.db.exec(t, `
		USE shop;
		BEGIN; UPDATE accounts SET balance = 15 WHERE id = 1; INSERT INTO transfers VALUES (3, 1, 5); COMMIT;
		UPDATE events SET day = '2023-12-31' WHERE id = 3;
		INSERT INTO products VALUES (4, 'pan');`)
	for _, file := range files {
		s.catchUp(t, file.Name)
	}
}

func (s *copyServer) continueFullSchema(t *testing.T, current facts) {
	s.catchUp(t, "whole")
	s.db.exec(t, "ALTER TABLE shop.transfers ADD COLUMN memo VARCHAR(9) NOT NULL DEFAULT 'none'; DELETE FROM shop.transfers WHERE id = 1")
	s.catchUp(t, "whole")

	for _, table := range []string{"accounts", "transfers"} {
		addRows(current, "whole mariadb "+table, s.db.query(t, "SELECT * FROM replica."+table))
		addRows(current, "whole mariadb columns of "+table, s.db.query(t, "SHOW COLUMNS FROM replica."+table))
		s.addSQLite(t, current, "whole", table, "SELECT * FROM "+table)
		s.addSQLite(t, current, "whole", "indexed columns of "+table,
			"SELECT c.name, l.\"unique\" FROM pragma_index_list('"+table+"') l, pragma_index_info(l.name) c")
	}
	addRows(current, "whole mariadb constraint", s.db.query(t, `SELECT table_name, constraint_name, constraint_type
		FROM information_schema.table_constraints WHERE table_schema = 'replica' AND table_name IN ('accounts', 'transfers')`))
}

func (s *copyServer) continueLake(t *testing.T, current facts) {
	s.catchUp(t, "lake")

	folder := s.workspace.path("iceberg/shop/events")
	files := "read_parquet('" + folder + "/**/*.parquet', filename = true, union_by_name = true)"
	s.addLake(t, current, "lake events", "SELECT * FROM iceberg_scan('"+folder+"')")
	s.addLake(t, current, "lake months in one file",
		"SELECT max(n) FROM (SELECT count(DISTINCT coalesce(month(day), 0)) AS n FROM "+files+" GROUP BY filename)")
}

// continueVectors notes which texts the model gets. New rows repeat texts from before the upgrade, whose vectors are stored.
func (s *copyServer) continueVectors(t *testing.T, current facts) {
	s.catchUp(t, "search")

	for _, text := range []string{"kettle", "knife", "pan", "spoon"} {
		current["model embeds "+text] = fmt.Sprint(s.model.Embedded()[text], " times")
	}
	s.addSQLite(t, current, "search", "products", "SELECT * FROM products")
}

func (s *copyServer) loadingPipeline(rowsPerSecond int) api.Pipeline {
	return api.Pipeline{
		Name:   "large",
		Source: api.PipelineSource{URL: s.urlOf("poll")},
		Loads:  api.LoadLimits{Readers: 1, RowsPerSecond: rowsPerSecond},
		Targets: map[string]api.PipelineTarget{
			"mirror":  {URL: s.inSQLite("large")},
			"history": {URL: s.inSQLite("large-history"), Mode: "history"},
			"iceberg": {URL: "iceberg://" + s.workspace.path("iceberg")},
		},
		Tables: []api.TableRule{{Match: "large"}},
	}
}

// storeHalfOfALoad stops the server when each target has the first ranges of a table, and a change waits for the replay.
func (s *copyServer) storeHalfOfALoad(t *testing.T) {
	haveRanges := func(count int64) func(api.PipelineTable) bool {
		return func(table api.PipelineTable) bool {
			return !slices.ContainsFunc([]string{"mirror", "history", "iceberg"}, func(target string) bool {
				return table.Targets[target].State != api.TableLoading || table.Targets[target].Ranges < count
			})
		}
	}

	s.apply(t, s.loadingPipeline(20))
	s.await(t, "large", "the targets have some ranges", haveRanges(3))
	s.db.exec(t, "UPDATE poll.large SET n = -n WHERE id = 4")
	s.await(t, "large", "the targets have more ranges", haveRanges(40))
	check(t, s.Stop())
}

func (s *copyServer) continueLoad(t *testing.T, current facts) {
	s.apply(t, s.loadingPipeline(0))
	s.catchUp(t, "large")

	const summary, first = "SELECT count(*), count(DISTINCT id), sum(n) FROM ", " WHERE id <= 4"
	inLake := "iceberg_scan('" + s.workspace.path("iceberg/poll/large") + "')"
	s.addSQLite(t, current, "large", "summary", summary+"large")
	s.addSQLite(t, current, "large", "first rows", "SELECT * FROM large"+first)
	s.addSQLite(t, current, "large-history", "operations", "SELECT _op, count(*) FROM large GROUP BY _op")
	s.addSQLite(t, current, "large-history", "first rows", "SELECT id, n, _op FROM large"+first)
	s.addLake(t, current, "large iceberg summary", summary+inLake)
	s.addLake(t, current, "large iceberg first rows", "SELECT * FROM "+inLake+first)
}

func (*copyServer) addLake(t *testing.T, current facts, subject, query string) {
	result, err := testenv.DuckDB(query)
	check(t, err)
	addRows(current, subject, result.Rows)
}
