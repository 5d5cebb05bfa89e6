package compat

import (
	"fmt"
	"testing"

	"github.com/tidwall/gjson"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

const createPolledTables = `
	CREATE TABLE poll.stock (id INT PRIMARY KEY, n INT);
	CREATE TABLE poll.visits (id INT PRIMARY KEY, n INT);
	CREATE TABLE poll.notes (n INT);
	CREATE TABLE poll.announced (id INT PRIMARY KEY, n INT);
	CREATE TABLE shop.accounts (id INT PRIMARY KEY, n INT);
	INSERT INTO poll.stock VALUES (1, 10), (2, 20), (3, 30);
	INSERT INTO poll.visits SELECT * FROM poll.stock;
	INSERT INTO poll.notes SELECT n FROM poll.stock;
	INSERT INTO poll.announced SELECT * FROM poll.stock;
	INSERT INTO shop.accounts SELECT * FROM poll.stock;`

// The keys of this table are scattered over its pages.
const createScatteredTable = `
	CREATE TABLE shop.scattered (id uuid PRIMARY KEY, n int);
	INSERT INTO shop.scattered SELECT md5(n::text)::uuid, n FROM generate_series(1, 3000) n;
	ANALYZE shop.scattered`

// pollingServer has one pipeline for each of these: polled tables, change events, a way back, and a load in columns
// that is half done.
type pollingServer struct {
	*copyServer
	postgres *postgres
}

func TestPollsEventsWaysBackAndLoadsInColumnsContinue(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()

	store := func(t *testing.T, w workspace) {
		db, pg := &mariaDB{}, &postgres{}
		db.start(t)
		pg.start(t)
		db.exec(t, createPolledTables)
		pg.exec(t, createScatteredTable)

		s := startPollingServer(t, w, db, pg)
		s.storePollsAndEvents(t)
		s.storeWayBack(t)
		s.storeHalfOfALoadInColumns(t)
		db.save(t, w)
		pg.save(t, w)
	}

	forEachArchive(t, "polling", store, func(t *testing.T, w workspace, r release) {
		db, pg := &mariaDB{}, &postgres{}
		db.restore(t, w)
		pg.restore(t, w)
		db.exec(t, `
			UPDATE poll.stock SET n = 11 WHERE id = 1;
			DELETE FROM poll.stock WHERE id = 2;
			INSERT INTO poll.visits VALUES (4, 40);
			UPDATE poll.announced SET n = 11 WHERE id = 1;
			TRUNCATE poll.announced;
			UPDATE shop.accounts SET n = -1 WHERE id = 3; -- only a load would undo this`)
		pg.exec(t, "UPDATE shop.accounts SET n = 21 WHERE id = 2; DELETE FROM shop.scattered WHERE n % 100 = 0")

		s, current := startPollingServer(t, w, db, pg), facts{}
		s.continueLoadInColumns(t, current)
		s.continuePolls(t, current)
		s.continueEvents(t, current)
		s.catchUp(t, "moved-back")
		addRows(current, "way back", db.query(t, "SELECT * FROM shop.accounts"))
		r.expectSame(t, "polling.txt", current)
	})
}

const postgresURL = "postgres://postgres:secret@127.0.0.1:${env:POSTGRES_PORT}/postgres"

func startPollingServer(t *testing.T, w workspace, db *mariaDB, pg *postgres) *pollingServer {
	server := newServer(t, w, []string{"mysql", "postgres", "jdbc", "iceberg", "events"},
		"config.providers=env", "config.providers.env.class=EnvVarConfigProvider")
	server.Env = append(server.Env, fmt.Sprint("DATABASE_PORT=", db.server.Port), fmt.Sprint("POSTGRES_PORT=", pg.server.Port))
	server.Start(t)
	return &pollingServer{&copyServer{replicaServer: &replicaServer{Penstock: server, db: db, workspace: w}}, pg}
}

func (s *pollingServer) storePollsAndEvents(t *testing.T) {
	s.apply(t, api.Pipeline{
		Name:    "polled",
		Source:  api.PipelineSource{URL: s.urlOf("poll"), Changes: "poll"},
		Tables:  []api.TableRule{{Match: "stock"}, {Match: "notes"}, {Match: "visits", Cursor: "id"}},
		Targets: map[string]api.PipelineTarget{"history": {URL: s.inSQLite("polled"), Mode: "history"}},
	})
	s.apply(t, api.Pipeline{
		Name:    "events",
		Source:  api.PipelineSource{URL: s.urlOf("poll")},
		Tables:  []api.TableRule{{Match: "announced"}},
		Targets: map[string]api.PipelineTarget{"bus": {URL: "kafka://", Topic: "bus.{table}"}},
	})
	s.catchUp(t, "polled")
	s.catchUp(t, "events")

	s.db.exec(t, "INSERT INTO poll.announced VALUES (4, 40)")
	s.catchUp(t, "events")
}

// continuePolls reads histories, which would show a resync for lost hashes as further rows.
func (s *pollingServer) continuePolls(t *testing.T, current facts) {
	s.catchUp(t, "polled")
	for _, table := range []string{"stock", "visits", "notes"} {
		s.addSQLite(t, current, "polled", table, "SELECT n, _op, count(*) FROM "+table+" GROUP BY n, _op")
	}
}

// continueEvents notes the events of each key. The deletes of the truncation need the keys that the release has sent.
func (s *pollingServer) continueEvents(t *testing.T, current facts) {
	s.catchUp(t, "events")
	client := newClient(t, s.Penstock, kgo.KeepControlRecords(), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	ends, err := kadm.NewClient(client).ListEndOffsets(t.Context(), "bus.announced")
	check(t, err)

	for _, record := range readToEnd(t, client, ends) {
		event := gjson.GetBytes(record.Value, "[payload.op,payload.after.n]")
		current.append(fmt.Sprintf("events of %s in partition %d", record.Key, record.Partition), event.Raw)
	}
}

func (s *pollingServer) storeWayBack(t *testing.T) {
	s.apply(t, api.Pipeline{
		Name:    "moved",
		Source:  api.PipelineSource{URL: s.urlOf("shop")},
		Tables:  []api.TableRule{{Match: "accounts"}},
		Targets: map[string]api.PipelineTarget{"new": {URL: postgresURL, Schema: "full"}},
	})
	s.catchUp(t, "moved")

	request := api.CutoverRequest{AllowsMissing: true, Reverses: true, SourceURL: s.urlOf("shop"), TargetURL: postgresURL}
	_, err := s.Client().StartCutover(t.Context(), "moved", request)
	check(t, err)
	testenv.Eventually(t, patience, "the cutover is done", func() bool {
		report, err := s.Client().Cutover(t.Context(), "moved")
		if report.State == api.CutoverFailed {
			t.Fatalf("the cutover has failed: %+v", report)
		}
		return err == nil && report.State == api.CutoverDone
	})

	s.postgres.exec(t, "UPDATE shop.accounts SET n = 11 WHERE id = 1")
	s.catchUp(t, "moved-back")
}

// pipelineInColumns has only a target that takes column vectors.
func (s *pollingServer) pipelineInColumns(rowsPerSecond int) api.Pipeline {
	return api.Pipeline{
		Name:    "columns",
		Source:  api.PipelineSource{URL: postgresURL},
		Loads:   api.LoadLimits{Readers: 1, RowsPerSecond: rowsPerSecond},
		Tables:  []api.TableRule{{Match: "shop.scattered"}},
		Targets: map[string]api.PipelineTarget{"iceberg": {URL: "iceberg://" + s.workspace.path("iceberg")}},
	}
}

func (s *pollingServer) storeHalfOfALoadInColumns(t *testing.T) {
	s.apply(t, s.pipelineInColumns(20))
	s.await(t, "columns", "the lake has some ranges", func(table api.PipelineTable) bool {
		return table.Targets["iceberg"].State == api.TableLoading && table.Targets["iceberg"].Ranges > 0
	})
	check(t, s.Stop())
}

func (s *pollingServer) continueLoadInColumns(t *testing.T, current facts) {
	s.await(t, "columns", "the load has kept its ranges", func(table api.PipelineTable) bool {
		return table.Targets["iceberg"].Ranges > 0
	})
	s.apply(t, s.pipelineInColumns(0))
	s.catchUp(t, "columns")

	inLake := "iceberg_scan('" + s.workspace.path("iceberg/shop/scattered") + "')"
	s.addLake(t, current, "load in columns", "SELECT count(*), count(DISTINCT id), sum(n) FROM "+inLake)
}
