package oracle

import (
	"maps"
	"path/filepath"
	"testing"

	"github.com/penstockio/penstock/connectors/internal/debeziumtest"
)

type (
	record     = debeziumtest.Record
	difference = debeziumtest.Difference
)

// debeziumTask is a running task of Debezium with its schema history.
type debeziumTask struct {
	*debeziumtest.Task
	historyFile string // each line is what Debezium would write to its history topic
}

// startTask starts a task without an offset. It is stopped when the test ends.
func startTask(t *testing.T, debezium *debeziumtest.Process, config map[string]string) *debeziumTask {
	historyFile := filepath.Join(t.TempDir(), "history")
	config = maps.Clone(config)
	maps.Copy(config, map[string]string{
		"database.server.id":                    "5400",
		"schema.history.internal":               "io.debezium.storage.file.history.FileSchemaHistory",
		"schema.history.internal.file.filename": historyFile,
	})
	return &debeziumTask{Task: debezium.StartTask(t, config, ""), historyFile: historyFile}
}

func isStatement(r record) bool {
	return r.At("value/ddl") != nil || r.Text("value/op") == "t"
}

func endsScript(r record) bool {
	return r.Text("value/source/table") == endTable && r.Text("value/op") == "c"
}
