// Command my-connector is a plugin for Penstock. Its sink appends the values of records to a file, as lines.
//
// Test it with "go test". To install it, build it into a folder of the worker's plugin.path.
package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/serve"
)

func main() {
	serve.Main(connectapi.Sink[Config]{
		Info: connectapi.Info{
			Name:    "my-connector", // the value of connector.class
			Version: "0.1.0",
			Doc:     "Appends the values of records to a file.",
		},
		Open:     open,
		Validate: validate,
		Tasks:    connectapi.OneTask[Config], // leave this out if several tasks can write at the same time
	})
}

// Config is the connector's configuration. The tags define its keys. The worker adds others, such as topics.
type Config struct {
	File string `connect:"file,required,format=path" doc:"File to append to."`
}

// validate checks what the tags can't express.
func validate(_ context.Context, cfg Config) error {
	if !filepath.IsAbs(cfg.File) {
		return connectapi.ConfigError("file", fmt.Errorf("%q must be an absolute path", cfg.File))
	}
	return nil
}

// task implements connectapi.SinkTask.
type task struct {
	file *os.File
}

func open(_ context.Context, cfg Config, _ connectapi.SinkContext) (connectapi.SinkTask, error) {
	file, err := os.OpenFile(cfg.File, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		return nil, connectapi.ConfigError("file", err)
	}
	return &task{file: file}, nil
}

// Write returns when the records are durable. After a crash, some of them may come again.
func (t *task) Write(_ context.Context, records *connectapi.Records) error {
	var lines []byte
	for record := range records.All() {
		extended, err := record.Value.AppendText(lines)
		if err != nil {
			record.Fail(err) // errors.tolerance decides whether the task goes on
			continue
		}
		lines = append(extended, '\n')
	}

	if _, err := t.file.Write(lines); err != nil {
		return err
	}
	return t.file.Sync()
}

// Close is called after the last Write.
func (t *task) Close(context.Context) error { return t.file.Close() }
