package oracle

import (
	"encoding/json"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/connectors/mysql/internal/mysqltest"
	"github.com/penstockio/penstock/internal/testenv"
)

// debezium is a JVM that runs testdata/RunDebezium.java.
type debezium struct {
	commands *json.Encoder
	output   *os.File
	messages *json.Decoder
}

// message is a line of its output: an error, the end of a task, a schema or a record.
type message struct {
	Error     string
	IsStopped bool
	Schema    object // the schemas of a task are numbered from 1

	Record                 object
	KeySchema, ValueSchema int
	Offset                 json.RawMessage
}

func startDebezium(t *testing.T, flavor mysqltest.Flavor) *debezium {
	testenv.NeedServers(t)
	jars, err := testenv.DebeziumJars(string(flavor))
	must(t, err)

	cmd := exec.Command("java", "-Xmx1g", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC",
		"-Duser.timezone=UTC", "-Dfile.encoding=UTF-8", "-cp", jars+"/*", "testdata/RunDebezium.java")
	input, err := cmd.StdinPipe()
	must(t, err)
	output, stdout, err := os.Pipe()
	must(t, err)

	var log strings.Builder
	cmd.Stdout, cmd.Stderr = stdout, &log
	must(t, cmd.Start())
	must(t, stdout.Close())

	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		_ = output.Close()
		if cmd.ProcessState.Exited() {
			t.Log(log.String())
		}
	})
	return &debezium{commands: json.NewEncoder(input), output: output, messages: json.NewDecoder(output)}
}

func (d *debezium) receive(t *testing.T) (m message) {
	must(t, d.output.SetReadDeadline(time.Now().Add(3*time.Minute)))
	must(t, d.messages.Decode(&m))
	return m
}

// debeziumTask is a running task of Debezium.
type debeziumTask struct {
	t           *testing.T
	process     *debezium
	historyFile string
	schemas     []any
	records     []record
}

// startTask starts a task without an offset. It is stopped when the test ends.
func (d *debezium) startTask(t *testing.T, config map[string]string) *debeziumTask {
	historyFile := filepath.Join(t.TempDir(), "history")
	config = maps.Clone(config)
	maps.Copy(config, map[string]string{
		"database.server.id":                    "5400",
		"poll.interval.ms":                      "5",
		"errors.max.retries":                    "0",
		"schema.history.internal":               "io.debezium.storage.file.history.FileSchemaHistory",
		"schema.history.internal.file.filename": historyFile,
	})
	must(t, d.commands.Encode(config))

	t.Cleanup(func() {
		must(t, d.commands.Encode("stop"))
		for isStopped := false; !isStopped; {
			isStopped = d.receive(t).IsStopped
		}
	})
	return &debeziumTask{t: t, process: d, historyFile: historyFile, schemas: []any{nil}}
}

// readUntil adds to the task's records until isLast returns true for one.
func (d *debeziumTask) readUntil(isLast func(record) bool) {
	for {
		m := d.process.receive(d.t)
		if m.Error != "" {
			d.t.Fatalf("Debezium has failed: %s", m.Error)
		}
		if m.Schema != nil {
			d.schemas = append(d.schemas, m.Schema)
			continue
		}

		m.Record["keySchema"], m.Record["valueSchema"] = d.schemas[m.KeySchema], d.schemas[m.ValueSchema]
		r := record{content: m.Record, offset: string(m.Offset)}
		d.records = append(d.records, r)
		if isLast(r) {
			return
		}
	}
}

// history returns the schema history so far. Each line is what Debezium would write to its history topic.
func (d *debeziumTask) history() string {
	return readFile(d.t, d.historyFile)
}
