// Command penstock-connector-meilisearch is the plugin with the target for Meilisearch.
package main

import (
	"github.com/penstockio/penstock/connect-api/serve"
	"github.com/penstockio/penstock/connectors/meilisearch"
)

func main() { serve.Main(meilisearch.Sink) }
