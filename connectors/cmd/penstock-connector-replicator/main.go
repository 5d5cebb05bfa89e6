// Command penstock-connector-replicator is the plugin that copies topics and group offsets between Kafka clusters.
package main

import (
	"github.com/penstockio/penstock/connect-api/serve"
	"github.com/penstockio/penstock/connectors/replicator"
)

func main() {
	serve.Main(replicator.Replicator, replicator.Source, replicator.Checkpoint, replicator.Heartbeat)
}
