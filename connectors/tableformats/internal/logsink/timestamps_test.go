package logsink_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/tableformats/internal/logsink"
)

var datetime = connectapi.NewSchema(connectapi.TypeInt64).Name("io.debezium.time.MicroTimestamp").MustBuild()

// BigQuery refuses a table with the type timestamp_ntz, or with the feature that the type needs.
func TestDeltaTablesCanDoWithoutTimestampNTZ(t *testing.T) {
	l := newLake(t, plainDelta, config{"delta.timestamp.type": "timestamp"})

	l.start().commit(upsert(1, "at", datetime, int64(5)))
	delete(l.config, "delta.timestamp.type") // the column keeps its type
	l.start().commit(upsert(2, "at", datetime, int64(6)))

	l.wantRows(l.read(topic), "at:5 id:1", "at:6 id:2")
	commits, err := filepath.Glob(filepath.Join(l.folder, topic, "_delta_log", "*.json"))
	must(t, err)
	for _, commit := range commits {
		text, err := os.ReadFile(commit)
		must(t, err)
		if strings.Contains(string(text), "timestamp_ntz") || strings.Contains(string(text), "timestampNtz") {
			t.Errorf("a commit has %s", text)
		}
	}
}

func TestAReplicaKeepsTheTimestampTypeWithWhichItWasCreated(t *testing.T) {
	l := newLake(t, plainDelta)
	l.format.ZonesTimestamps = true
	first := &logsink.Replicas{Warehouse: l.warehouse()}
	column := replica.Column{ID: "1", Name: "at", Type: table.TypeOf(datetime), IsKey: true}
	column.Native, _ = first.ColumnType(column)
	of := &replica.Table{Name: replica.Name{Namespace: "shop", Table: "t"}, Columns: []replica.Column{column}, Key: []int{0}}
	step := func(revision int64) *replica.Step {
		return &replica.Step{Table: of, State: replica.State{Revision: revision, Data: []byte("{}")}}
	}
	must(t, first.Create(t.Context(), step(1)))
	must(t, first.Close(t.Context()))

	l.format.ZonesTimestamps = false
	second := &logsink.Replicas{Warehouse: l.warehouse()}
	batch := &replica.Batch{Op: replica.Upsert, Columns: of.Columns, Rows: [][]byte{connectapi.AppendInt(nil, 5)}}
	must(t, second.Write(t.Context(), step(2), []*replica.Batch{batch}))
	must(t, second.Close(t.Context()))

	l.wantRows(l.read("shop/t"), "at:5") // it can only read timestamps with a zone
}
