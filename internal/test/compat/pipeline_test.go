package compat

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

// database is the server that a pipeline reads from and writes to. It has the schemas shop, whose changes are captured,
// poll, which JDBC sources read, and replica, which JDBC sinks write.
type database interface {
	// name is that of the scenario, and of its source's class and plugin.
	name() string
	tables() []table
	sourceConfig(connector string) api.Config
	jdbcConfig(schema string) api.Config

	// start starts an empty server, and restore one with what save has written into the workspace. Both return its port.
	start(t *testing.T) (port int)
	restore(t *testing.T, w workspace) (port int)
	save(t *testing.T, w workspace)

	exec(t *testing.T, statements string)
	query(t *testing.T, statement string) (rows [][]string)
}

func TestMySQLPipelineContinues(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	testPipeline(t, &mariaDB{})
}

func TestPostgresPipelineContinues(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	testPipeline(t, &postgres{})
}

// testPipeline upgrades a server that has sources with each converter for keys, and a sink of each kind. Topics and
// targets must end up as they do if the release itself continues.
func testPipeline(t *testing.T, db database) {
	store := func(t *testing.T, w workspace) {
		p := newPipeline(t, w, db, db.start(t))
		p.load(t)
		check(t, p.server.Stop())
		p.search.save(t, w)
		db.save(t, w)
	}

	forEachArchive(t, db.name(), store, func(t *testing.T, w workspace, r release) {
		p := newPipeline(t, w, db, db.restore(t, w))
		p.search.restore(t, w)

		p.resume(t)

		r.expectSame(t, db.name()+"-keys.txt", p.observeKeys(t))
		r.expectSame(t, db.name()+"-targets.txt", p.observeTargets(t))
		r.awaitKept(t, db.name()+"-offsets.txt", p.observeOffsets)
		r.awaitKept(t, db.name()+"-warnings.txt", p.observeWarnings)
		r.awaitKept(t, db.name()+"-metrics.txt", p.observeJMXMetrics)
	})
}

// pipeline is a server with the systems that its connectors use.
type pipeline struct {
	db        database
	search    searchIndices
	workspace workspace
	server    *testenv.Penstock
	admin     *kadm.Client
}

// newPipeline returns a pipeline whose server is not started yet. Stored configurations get the ports of this run from
// the server's environment, so they are used as the release wrote them.
func newPipeline(t *testing.T, w workspace, db database, port int) *pipeline {
	search := newSearchIndices(t, db.name()+"_*")
	server := newServer(t, w, []string{db.name(), "jdbc", "elasticsearch", "iceberg", "lake"},
		"broker.num.partitions=5", "config.providers=env", "config.providers.env.class=EnvVarConfigProvider")
	server.Env = append(server.Env, fmt.Sprint("DATABASE_PORT=", port), "SEARCH_URL="+search.url)

	return &pipeline{db: db, search: search, workspace: w, server: server, admin: kadm.NewClient(newClient(t, server))}
}

// load is what happens before the upgrade: a snapshot, a schema change, and an update of all rows.
func (p *pipeline) load(t *testing.T) {
	tables := p.db.tables()
	p.db.exec(t, createTables(tables)+insertOrders(1))
	p.server.Start(t)
	p.create(t, p.changeSources())
	p.create(t, p.pollingSources())
	p.awaitRecords(t, countRows(tables), ordersPerBatch)

	p.create(t, p.sinks())
	p.awaitSinks(t)

	// The default changes rows without events, which gives lasting warnings.
	p.db.exec(t, "ALTER TABLE shop."+alteredTable+" ADD COLUMN bonus INT NOT NULL DEFAULT 7;")
	p.db.exec(t, forEachTable(tables, "UPDATE %s SET note = 'before';"))
	p.awaitRecords(t, 2*countRows(tables), ordersPerBatch)
	p.awaitSinks(t)
	p.await(t, "the JDBC sink warns", func(states map[string]api.Expanded) bool {
		return slices.ContainsFunc(warningsOf(states["replica"].Status), namesAlteredTable)
	})

	// Without their group's offsets, only what these sinks have stored in their targets keeps them from appending again.
	for _, name := range appendingSinks {
		check(t, p.server.Client().Do(t.Context(), http.MethodPut, name, "/stop"))
		_, err := p.server.Client().ResetOffsets(t.Context(), name, api.OffsetsOptions{Stop: true})
		check(t, err)
	}
}

// resume is the upgrade. Rows and a table change while the server is stopped, so a source needs its stored offset and its
// stored definition of that table. Row 1 of each table stays as it is, and row 2 is deleted.
func (p *pipeline) resume(t *testing.T) {
	tables := p.db.tables()
	p.db.exec(t, forEachTable(tables, "UPDATE %s SET note = 'stopped' WHERE n > 1;")+insertOrders(2))
	p.db.exec(t, "ALTER TABLE shop."+alteredTable+" ADD COLUMN remark VARCHAR(20);")

	p.server.Start(t)
	p.keepCuttingTimestamps(t)
	for _, name := range appendingSinks {
		check(t, p.server.Client().Do(t.Context(), http.MethodPut, name, "/resume"))
	}
	p.db.exec(t, forEachTable(tables, "DELETE FROM %s WHERE n = 2;"))
	p.db.exec(t, forEachTable(tables, "UPDATE %s SET note = 'after' WHERE n > 1;"))

	// Each row has four events, except that row 1 has two, and row 2 also has a tombstone.
	p.awaitRecords(t, 4*countRows(tables)-len(tables), 2*ordersPerBatch)

	// Keys of a snapshot take another path through a source than those of changes.
	p.create(t, map[string]api.Config{"new": p.changeSource("new", nil)})
	p.awaitTopics(t, "new", countRows(tables)-len(tables))
	p.awaitSinks(t)
}

// keepCuttingTimestamps takes the changelog's upgrade step for JDBC sources, which otherwise stop at a timestamp with microseconds.
func (p *pipeline) keepCuttingTimestamps(t *testing.T) {
	for name := range p.pollingSources() {
		call(t, http.MethodPatch, p.server.REST+"/connectors/"+name+"/config", `{"timestamp.granularity": "connect_logical"}`)
	}
	for name := range p.pollingSources() {
		testenv.Eventually(t, patience, name+" runs with the new setting", func() bool {
			status, err := p.server.Client().Status(t.Context(), name)
			return err == nil && len(status.Tasks) == 1 && status.Tasks[0].State == api.Running && !status.Tasks[0].IsOutdated
		})
	}
}

func (p *pipeline) create(t *testing.T, connectors map[string]api.Config) {
	for _, name := range slices.Sorted(maps.Keys(connectors)) {
		if _, err := p.server.Client().PutConfig(t.Context(), name, connectors[name]); err != nil {
			t.Fatalf("creating %s: %v", name, err)
		}
	}
}

// await waits for a condition. The test fails at once if a connector or a task fails.
func (p *pipeline) await(t *testing.T, what string, isMet func(map[string]api.Expanded) bool) {
	t.Helper()
	testenv.Eventually(t, patience, what, func() bool {
		states, err := p.server.Client().ExpandedConnectors(t.Context())
		if err != nil {
			return false
		}

		for name, state := range states {
			if state.Status != nil && state.Status.Health().Health == api.Unhealthy {
				t.Fatalf("%s has failed: %+v", name, *state.Status)
			}
		}
		return isMet(states)
	})
}

// awaitRecords waits until each source has written at least so many changes or polled rows.
func (p *pipeline) awaitRecords(t *testing.T, changes, orders int) {
	t.Helper()
	for name := range p.changeSources() {
		p.awaitTopics(t, name, changes)
	}
	for name := range p.pollingSources() {
		p.awaitTopics(t, name, orders)
	}
}

func (p *pipeline) awaitTopics(t *testing.T, source string, count int) {
	t.Helper()
	p.await(t, fmt.Sprintf("%s has written %d records", source, count), func(map[string]api.Expanded) bool {
		written := 0
		p.endOffsets(t, p.topicPrefix(source)+".shop.").Each(func(end kadm.ListedOffset) { written += int(end.Offset) })
		return written >= count
	})
}

// endOffsets returns those of the topics that begin with a prefix.
func (p *pipeline) endOffsets(t *testing.T, prefix string) kadm.ListedOffsets {
	t.Helper()
	ends, err := p.admin.ListEndOffsets(t.Context())
	check(t, err)
	maps.DeleteFunc(ends, func(topic string, _ map[int32]kadm.ListedOffset) bool { return !strings.HasPrefix(topic, prefix) })
	return ends
}

// awaitSinks waits until each sink has committed all records of its topics.
func (p *pipeline) awaitSinks(t *testing.T) {
	t.Helper()
	for name := range p.sinks() {
		p.awaitSink(t, name, p.inputOf(name))
	}
}

// awaitSink waits until a sink has committed all records of the topics that begin with a prefix.
func (p *pipeline) awaitSink(t *testing.T, name, prefix string) {
	t.Helper()
	ends := p.endOffsets(t, prefix)
	p.await(t, name+" has committed all records", func(map[string]api.Expanded) bool {
		committed, err := p.admin.FetchOffsets(t.Context(), "connect-"+name)
		isDone := err == nil
		ends.Each(func(end kadm.ListedOffset) {
			isDone = isDone && committed[end.Topic][end.Partition].At >= end.Offset
		})
		return isDone
	})
}
