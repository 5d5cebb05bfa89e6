// Command penstock-connector-iceberg is the plugin with the sinks for Iceberg, Delta Lake and Hudi.
// With arguments it does the work of penstock lake.
package main

import (
	"context"
	"fmt"
	"os"

	"github.com/penstockio/penstock/connect-api/serve"
	"github.com/penstockio/penstock/connectors/tableformats/delta"
	"github.com/penstockio/penstock/connectors/tableformats/hudi"
	"github.com/penstockio/penstock/connectors/tableformats/iceberg"
)

func main() {
	if len(os.Args) == 1 {
		serve.Main(iceberg.Sink, delta.Sink, hudi.Sink)
		return
	}

	if err := iceberg.RunCommand(context.Background(), os.Args[1:], os.Stdin, os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
