package pipelines

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

// One database feeds search and a lake by a pipeline that is a connector, and by hand-written connectors. A second pipeline has
// only a history and topics, so that no mirror can be asked for its cascades.
func TestCascadesTruncationsAndDDLReachEveryConsumerUnderKills(t *testing.T) {
	tier.In(t, tier.Chaos)
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { runModelOfAllConsumers(t, seed) })
	}
}

func runModelOfAllConsumers(t *testing.T, seed uint64) {
	db := newDatabase(t, mariaDB)
	m := &model{Rand: rand.New(rand.NewPCG(seed, 0)), db: db}
	defer func() {
		if t.Failed() {
			t.Logf("the statements were:\n%s", strings.Join(m.story, "\n"))
		}
	}()
	m.createFamily()

	s := startEventServer(db, iceberg, elasticsearch, "lake")
	search, lake, history := newTarget(t, elasticsearch), newTarget(t, iceberg), newTarget(t, parquet)
	s.Create(t, "shop", map[string]string{
		"connector.class":    "pipeline",
		"source.url":         db.url,
		"targets.search.url": search.url,
		"targets.lake.url":   lake.url,
	})
	past := &server{Penstock: s.Penstock, t: t, file: api.Pipeline{Name: "past", Source: s.file.Source, Targets: map[string]api.PipelineTarget{
		"history": {URL: history.url},
		"bus":     {URL: "kafka://", Topic: "{table}", Encoding: "plain_json"},
	}}}
	past.apply()
	handWritten := s.createHandWritten(db, search)
	s.awaitBarrier()
	past.awaitBarrier()
	awaitEqual(db, handWritten...)

	for burst := range 40 {
		for range 1 + m.IntN(10) {
			m.changeFamily()
		}
		switch n, plugins := m.IntN(16), pluginsOf(s.PID()); {
		case burst == 20:
			s.Kill()
			s.Start(t)
		case n < 2 && len(plugins) > 0:
			_ = syscall.Kill(pick(m, plugins...), syscall.SIGKILL)
		case n < 4:
			m.try("TRUNCATE %s", pick(m, "items", "notes"))
		case n < 6:
			m.try("ALTER TABLE %s ADD %s INT DEFAULT %d", pick(m, "shops", "items", "staff"), m.name("c"), m.IntN(9))
		}
		time.Sleep(time.Duration(m.IntN(500)) * time.Millisecond)
	}

	s.awaitBarrier()
	past.awaitBarrier()

	inKafka := func(table string) []changeEvent { return eventsIn(t, s.Broker, table) }
	expectEqual(db, search, lake, history, consumerOf("kafka", inKafka))
	awaitEqual(db, handWritten...)
}

// createHandWritten creates a source and two sinks with the settings of the manual's examples, and returns their targets.
func (s *server) createHandWritten(db *database, search *target) []*target {
	lake := newTarget(s.t, iceberg)
	folder := strings.TrimPrefix(lake.url, "iceberg://")
	_, address, _ := strings.Cut(strings.TrimSuffix(db.url, "/"+db.name), "@")
	host, port, _ := strings.Cut(address, ":")

	s.Create(s.t, "hand", map[string]string{
		"connector.class":       "mysql",
		"database.hostname":     host,
		"database.port":         port,
		"database.user":         "root",
		"database.include.list": db.name,
		"topic.prefix":          "hand",
	})
	s.Create(s.t, "hand-search", map[string]string{
		"connector.class":         "elasticsearch",
		"topics.regex":            `hand\.` + db.name + `\..*`,
		"connection.url":          search.server.URL,
		"behavior.on.null.values": "DELETE",
		"transforms":              "row",
		"transforms.row.type":     "ExtractNewRecordState",
	})
	s.Create(s.t, "hand-lake", map[string]string{
		"connector.class":                    "iceberg",
		"topics.regex":                       `hand\.` + db.name + `\..*`,
		"iceberg.catalog.type":               "folder",
		"iceberg.catalog.warehouse":          folder,
		"iceberg.control.commit.interval-ms": "1000",
	})

	inSearch := func(table sourceTable) ([]string, []row) {
		table.name = "hand." + db.name + "." + table.name
		if status, _, _ := search.server.Do("GET", "/"+table.name+"/_count", ""); status != http.StatusOK {
			return nil, nil
		}
		return search.read(table)
	}
	inLake := func(table sourceTable) ([]string, []row) {
		table.namespace = "hand_" + db.name
		if _, err := os.Stat(filepath.Join(folder, table.namespace, table.name, "metadata", "version-hint.text")); err != nil {
			return nil, nil
		}
		return lake.read(table)
	}
	return []*target{{kind: "the hand-written search sink", read: inSearch}, {kind: "the hand-written lake sink", read: inLake}}
}

// awaitEqual is like expectEqual for targets that have no barriers.
func awaitEqual(db *database, targets ...*target) {
	db.t.Helper()
	defer func() {
		if db.t.Failed() {
			expectEqual(db, targets...) // it shows the differences
		}
	}()

	for _, table := range db.tables() {
		textsOf := func(rows []row) (texts []string) {
			for _, r := range rows {
				texts = append(texts, textOf(table.columns, r))
			}
			return slices.Sorted(slices.Values(texts))
		}
		for _, target := range targets {
			testenv.Eventually(db.t, 2*time.Minute, target.kind+" has table "+table.name, func() bool {
				_, rows := target.read(table)
				return slices.Equal(textsOf(rows), textsOf(db.wantedRows(table)))
			})
		}
	}
}
