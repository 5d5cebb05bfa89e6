// Command penstock-connector-java is the plugin that runs the connectors of Kafka Connect.
package main

import (
	"context"
	"fmt"
	"os"
	"runtime/debug"

	"github.com/penstockio/penstock/connect-api/serve"
	"github.com/penstockio/penstock/connectors/java"
)

func main() {
	debug.SetGCPercent(400) // the heap is tiny, and all rows pass through it

	connectors, err := java.Connectors(context.Background(), os.Args[1:])
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	serve.Main(connectors...)
}
