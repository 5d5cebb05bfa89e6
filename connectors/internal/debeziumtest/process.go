package debeziumtest

import (
	"cmp"
	"encoding/json"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
)

// Process is a JVM that runs testdata/RunDebezium.java.
type Process struct {
	commands *json.Encoder
	output   *os.File
	messages *json.Decoder
}

// message is a line of its output: an error, the end of a task, a schema or a record.
type message struct {
	Error     string
	IsStopped bool
	Schema    Object // the schemas of a task are numbered from 1

	Record                 Object
	KeySchema, ValueSchema int
	Offset                 json.RawMessage
}

// Start starts a JVM with the connector for a flavor, see [testenv.DebeziumJars]. It is killed when the test ends.
func Start(t *testing.T, flavor string) *Process {
	testenv.NeedServers(t)
	jars, err := testenv.DebeziumJars(flavor)
	must(t, err)

	program := filepath.Join(testenv.Root(), "connectors/internal/debeziumtest/testdata/RunDebezium.java")
	cmd := exec.Command("java", "-Xmx1g", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC",
		"-Duser.timezone=UTC", "-Dfile.encoding=UTF-8", "-cp", jars+"/*", program)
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
	return &Process{commands: json.NewEncoder(input), output: output, messages: json.NewDecoder(output)}
}

func (p *Process) receive(t *testing.T) (m message) {
	must(t, p.output.SetReadDeadline(time.Now().Add(3*time.Minute)))
	must(t, p.messages.Decode(&m))
	return m
}

// Task is a running task of Debezium. It is told of no acknowledgements.
type Task struct {
	Records []Record // that have been read so far

	t         *testing.T
	process   *Process
	schemas   []any
	isStopped bool
}

// StartTask starts a task at an offset, which is JSON or empty. It is stopped when the test ends, at the latest.
func (p *Process) StartTask(t *testing.T, config map[string]string, offset string) *Task {
	config = maps.Clone(config)
	config["poll.interval.ms"], config["errors.max.retries"] = "5", "0"
	must(t, p.commands.Encode(Object{"config": config, "offset": json.RawMessage(cmp.Or(offset, "null"))}))

	task := &Task{t: t, process: p, schemas: []any{nil}}
	t.Cleanup(task.Stop)
	return task
}

// Stop stops the task, and drops the records that have not been read.
func (d *Task) Stop() {
	if d.isStopped {
		return
	}

	must(d.t, d.process.commands.Encode("stop"))
	for !d.isStopped {
		d.isStopped = d.process.receive(d.t).IsStopped
	}
}

// ReadUntil adds to the task's records until isLast returns true for one.
func (d *Task) ReadUntil(isLast func(Record) bool) {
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
		r := Record{Content: m.Record, Offset: string(m.Offset)}
		d.Records = append(d.Records, r)
		if isLast(r) {
			return
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
