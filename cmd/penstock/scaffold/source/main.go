// Command my-connector is a plugin for Penstock. Its source writes the lines of a growing file into a topic.
//
// Test it with "go test". To install it, build it into a folder of the worker's plugin.path.
package main

import (
	"context"
	"fmt"
	"path/filepath"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/serve"
)

func main() {
	serve.Main(connectapi.Source[Config]{
		Info: connectapi.Info{
			Name:    "my-connector", // the value of connector.class
			Version: "0.1.0",
			Doc:     "Reads the lines of a file that only grows.",
		},
		Open:         open,
		Validate:     validate,
		ExactlyOnce:  func(Config) bool { return true }, // an offset always leads to the same next line
		AlterOffsets: alterOffsets,
		OffsetsAt:    offsetsAt,
	})
}

// Config is the connector's configuration. The tags define its keys.
type Config struct {
	File     string        `connect:"file,required,format=path" doc:"File to read. It must never be replaced."`
	Topic    string        `connect:"topic,required" doc:"Topic that the lines go to."`
	Interval time.Duration `connect:"poll.interval.ms,default=100,min=1" doc:"Pause at the end of the file."`
}

// validate checks what the tags can't express.
func validate(_ context.Context, cfg Config) error {
	if !filepath.IsAbs(cfg.File) {
		return connectapi.ConfigError("file", fmt.Errorf("%q must be an absolute path", cfg.File))
	}
	return nil
}
