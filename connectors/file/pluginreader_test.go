package file_test

import (
	"context"
	"os"
	"slices"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/plugintest"
	"github.com/penstockio/penstock/internal/plugin/host"
)

func TestMain(m *testing.M) { plugintest.Main(m, nil) }

// pluginReader reads the lines of a file through the plugin, as a worker does.
type pluginReader struct {
	process *host.Process
	stream  *host.Source
	path    string

	committed []connectapi.Position // the last source offset
	positions []int64               // of all source offsets
}

// openPlugin starts the plugin with a committed source offset, or nil. config are keys and values.
func openPlugin(t *testing.T, path string, committed []connectapi.Position, config ...string) *pluginReader {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	values := map[string]string{"file": path, "topic": "lines"}
	for i := 0; i < len(config); i += 2 {
		values[config[i]] = config[i+1]
	}

	process := plugintest.Start(t, host.Options{Path: plugintest.Build(t, "connectors/cmd/penstock-connector-file")})
	stream, err := process.OpenSource(ctx, host.SourceOptions{
		Connector: "file-source",
		Config:    values,
		Committed: committed,
		Credit:    32 << 20,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(stream.Close)
	return &pluginReader{process: process, stream: stream, path: path, committed: committed}
}

// readLines returns the next n lines.
func (r *pluginReader) readLines(t *testing.T, n int) []string {
	t.Helper()
	var lines []string
	for len(lines) < n {
		lines = append(lines, r.readBatch(t)...)
	}
	if len(lines) != n {
		t.Fatalf("%d lines came, %d were wanted: %.300q", len(lines), n, lines)
	}
	return lines
}

// readBatch returns the lines of the next batch.
func (r *pluginReader) readBatch(t *testing.T) []string {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	batch, err := r.stream.Recv(ctx)
	if err != nil {
		t.Fatal(err)
	}
	return r.take(t, batch)
}

// take returns the lines of a batch, notes its source offsets and acknowledges it.
func (r *pluginReader) take(t *testing.T, batch *host.SourceBatch) []string {
	t.Helper()
	var lines []string
	rows := batch.Rows()
	var row connectapi.RawRow
	for rows.Next(&row) {
		hasKey := !row.Key.IsNull() || row.Key.Schema() != nil
		if row.Route.Topic != "lines" || hasKey || row.Value.Schema().Type() != connectapi.TypeString {
			t.Fatalf("wrong row: %+v", row)
		}
		lines = append(lines, string(row.Value.Encoded()))
	}
	if err := rows.Err(); err != nil {
		t.Fatal(err)
	}

	for _, mark := range batch.Marks {
		r.committed = []connectapi.Position{{Partition: mark.Partition, Offset: mark.Offset}}
		r.positions = append(r.positions, r.position(t))
	}
	id := batch.ID
	batch.Release()
	_ = r.stream.Ack(id) // if the task has failed after this batch, Recv returns the error
	return lines
}

// position returns the number of bytes in the last source offset.
func (r *pluginReader) position(t *testing.T) int64 {
	t.Helper()
	if want := connectapi.NewPartition("filename", r.path); r.committed[0].Partition != want {
		t.Fatalf("the source partition is %s, want %s", r.committed[0].Partition, want)
	}
	position, err := r.committed[0].Offset.Int64("position")
	if err != nil {
		t.Fatal(err)
	}
	return position
}

// checkSilence fails the test if a line comes within a time.
func (r *pluginReader) checkSilence(t *testing.T, d time.Duration) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), d)
	defer cancel()
	if batch, err := r.stream.Recv(ctx); err == nil {
		t.Fatalf("a line came: %.100q", r.take(t, batch))
	}
}

func checkLines(t *testing.T, got []string, want ...string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Fatalf("got %.300q, want %.300q", got, want)
	}
}

func appendTo(t *testing.T, path, text string) {
	t.Helper()
	f, err := os.OpenFile(path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := f.WriteString(text); err != nil {
		t.Fatal(err)
	}
}
