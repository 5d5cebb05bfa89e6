package runtime

import (
	"database/sql"
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	_ "modernc.org/sqlite"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/spec/eventspec"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/runtime/plugins"
)

func TestOnlyANewHandWrittenSinkGetsTheStamp(t *testing.T) {
	type config = map[string]string
	class := &plugins.ConnectorClass{}
	class.Sink, class.Capabilities = true, &connectapi.Capabilities{Removals: &connectapi.Removals{}}

	for name, c := range map[string]struct {
		given, stored config
		want          bool
	}{
		"new":                     {config{}, nil, true},
		"changed after it is new": {config{}, config{StampKey: "true"}, true},
		"changed after upgrading": {config{}, config{"name": "old"}, false},
		"sent by the user":        {config{StampKey: "true"}, config{"name": "old"}, false},
		"target of a pipeline":    {config{streamspec.EnabledKey: "true"}, nil, false},
		"follower of a pipeline":  {config{eventspec.FollowerKey: "true"}, nil, false},
	} {
		Stamp(c.given, c.stored, class)

		if _, isStamped := c.given[StampKey]; isStamped != c.want {
			t.Errorf("%s: got %v", name, c.given)
		}
	}
}

func TestTaskAppliesATruncationOrStopsBeforeIt(t *testing.T) {
	tier.In(t, tier.Full)
	const source = `"source":{"connector":"mysql","name":"p","db":"shop","table":%q,"ts_ms":1}`
	event := func(table, op string, id int) *kgo.Record {
		r := &kgo.Record{Topic: "p.shop." + table}
		after := "null"
		if op == "c" {
			after = fmt.Sprintf(`{"id":%d}`, id)
			r.Key = []byte(after)
		}
		r.Value = fmt.Appendf(nil, `{"before":null,"after":%s,`+source+`,"op":%q}`, after, table, op)
		return r
	}

	r := newTestRuntime(t)
	r.Runtime = New(r.cfg, registryWith(t, "connectors/cmd/penstock-connector-jdbc"), r.clients, r.offsets,
		slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	producer, err := kgo.NewClient(kgo.SeedBrokers(r.cluster.ListenAddrs()...), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		t.Fatal(err)
	}
	defer producer.Close()
	for table, partitions := range map[string]int32{"one": 1, "two": 2, "idle": 1} {
		if _, err := kadm.NewClient(producer).CreateTopic(t.Context(), partitions, 1, nil, "p.shop."+table); err != nil {
			t.Fatal(err)
		}
	}
	for _, table := range []string{"one", "two"} {
		if err := producer.ProduceSync(t.Context(), event(table, "c", 1), event(table, "t", 0), event(table, "c", 2)).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}

	const isNew, unwraps = StampKey + "=true ", "transforms=u transforms.u.type=ExtractNewRecordState "
	for i, c := range []struct{ settings, rows, trace string }{
		{isNew + "topics=p.shop.one", "2", ""},
		{isNew + unwraps + "topics=p.shop.one", "2", ""},
		{"truncate.enabled=false topics=p.shop.one", "1 2", ""},
		{"topics=p.shop.one errors.tolerance=all", "1", "created before sinks applied truncations"},
		{isNew + "topics=p.shop.two", "1", "has 2 partitions"},
		{isNew + "topics=p.shop.one,p.shop.idle", "1", "may feed the same table"},
		{isNew + "topics.regex=p.shop.(one|idle)", "1", "may feed the same table"},
	} {
		name, file := fmt.Sprint("sink", i), filepath.Join(t.TempDir(), "copy.db")
		cfg := map[string]string{"name": name, "connection.url": "jdbc:sqlite:" + file}
		for pair := range strings.FieldsSeq(c.settings + " connector.class=jdbc-sink table.name.format=t insert.mode=upsert " +
			"pk.mode=record_key delete.enabled=true auto.create=true key.converter=JsonConverter value.converter=JsonConverter " +
			"key.converter.schemas.enable=false value.converter.schemas.enable=false") {
			key, value, _ := strings.Cut(pair, "=")
			cfg[key] = value
		}
		db, err := sql.Open("sqlite", file+"?_pragma=busy_timeout(10000)")
		if err != nil {
			t.Fatal(err)
		}

		r.forgetReports()
		runner := r.NewRunner(name, r.callbacks())
		r.start(runner, cfg)

		r.waitUntil(fmt.Sprintf("%+v", c), func() bool {
			var rows string
			err := db.QueryRow("SELECT group_concat(id, ' ') FROM t").Scan(&rows)
			return err == nil && rows == c.rows && strings.Contains(r.status(0).Trace, c.trace)
		})
		runner.Close()
		_ = db.Close()
	}
}
