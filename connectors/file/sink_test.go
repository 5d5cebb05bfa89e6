package file_test

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/plugintest"
	"github.com/penstockio/penstock/internal/plugin/host"
	"github.com/penstockio/penstock/internal/test/testenv"
)

// TestSinkEndsATornLine opens a file whose last line was cut off by a crash, and writes a struct, null and JSON.
func TestSinkEndsATornLine(t *testing.T) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	path := filepath.Join(t.TempDir(), "out")
	appendTo(t, path, "whole\nto")
	process := plugintest.Start(t, host.Options{Path: plugintest.Build(t, "connectors/cmd/penstock-connector-file")})
	stream, err := process.OpenSink(ctx, host.SinkOptions{Connector: "file-sink", Config: map[string]string{"file": path}})
	if err != nil {
		t.Fatal(err)
	}
	defer stream.Close()
	schema := connectapi.NewStruct("").
		Field("a", connectapi.Int32Schema).
		Field("b", connectapi.OptionalStringSchema).
		MustBuild()
	row, err := connectapi.Encode(schema, map[string]any{"a": 1, "b": "x"})
	if err != nil {
		t.Fatal(err)
	}

	batch := stream.NewBatch()
	for i, value := range []connectapi.Value{row, {}, connectapi.NewValue(nil, []byte(`{"j":1}`))} {
		route := &connectapi.Route{Topic: "t", Value: value.Schema()}
		if err := batch.Append(route, 0, int64(i), nil, value.Encoded()); err != nil {
			t.Fatal(err)
		}
	}
	if err := stream.Send(ctx, batch, nil); err != nil {
		t.Fatal(err)
	}
	testenv.Eventually(t, time.Minute, "the lines are in the file before any commit", func() bool {
		text, _ := os.ReadFile(path)
		return bytes.HasSuffix(text, []byte("}\n"))
	})
	flush(ctx, t, stream)

	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if want := "whole\nto\nStruct{a=1,b=x}\nnull\n{\"j\":1}\n"; string(text) != want {
		t.Fatalf("the file holds %q, want %q", text, want)
	}
}

// flush waits until the plugin has written everything.
func flush(ctx context.Context, t *testing.T, stream *host.Sink) {
	t.Helper()
	if err := stream.Flush(true); err != nil {
		t.Fatal(err)
	}
	for {
		event, err := stream.Recv(ctx)
		if err != nil {
			t.Fatal(err)
		}
		if _, isFlushed := event.(*host.Flushed); isFlushed {
			return
		}
	}
}
