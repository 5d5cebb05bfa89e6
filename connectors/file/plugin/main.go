// Command plugin is connectors/cmd/penstock-connector-file at a path that releases have documented.
package main

import (
	"github.com/penstockio/penstock/connect-api/serve"
	"github.com/penstockio/penstock/connectors/file"
)

func main() { serve.Main(file.Source, file.Sink) }
