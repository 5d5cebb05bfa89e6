package clickhouse

import (
	"slices"
	"strconv"
	"testing"

	"github.com/penstockio/penstock/connect-api/plugintest"
	"github.com/penstockio/penstock/connectors/internal/sinktest"
	"github.com/penstockio/penstock/internal/test/testenv"
)

const plugin = "connectors/cmd/penstock-connector-clickhouse"

var copiesChanges = []string{"debeziumCDCEnabled=true", "auto.create=true", "auto.evolve=true"}

type record = sinktest.Record

func TestMain(m *testing.M) {
	testenv.OnStop(plugintest.RemoveBuilds)
	testenv.Main(m)
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// configFor returns the configuration for a server, with more settings such as "auto.create=true".
func configFor(s *testenv.ClickHouse, more ...string) map[string]string {
	return sinktest.With(map[string]string{
		"hostname": "127.0.0.1",
		"port":     strconv.Itoa(s.Port),
		"ssl":      "false",
		"username": testenv.ClickHouseUser,
		"password": testenv.ClickHousePassword,
	}, more...)
}

func startTask(t testing.TB, topic string, config map[string]string) *sinktest.Task {
	t.Helper()
	return sinktest.Start(t, plugin, "clickhouse", topic, config)
}

func expectRows(t testing.TB, s *testenv.ClickHouse, query string, want ...string) {
	t.Helper()
	if got := sinktest.Lines(s.MustQuery(t, query)); !slices.Equal(got, want) {
		t.Errorf("%s\n got: %q\nwant: %q", query, got, want)
	}
}
