// Command plugin is the connector plugin penstock-connector-replicator: it copies topics between Kafka clusters.
package main

import (
	"github.com/penstockio/penstock/connect-api/serve"
	"github.com/penstockio/penstock/connectors/replicator"
)

func main() {
	serve.Main(replicator.Replicator, replicator.Source, replicator.Checkpoint, replicator.Heartbeat)
}
