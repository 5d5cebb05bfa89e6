// Command plugin is the plugin with the target for change events, and the source that reads topics.
package main

import (
	"github.com/penstockio/penstock/connect-api/serve"
	"github.com/penstockio/penstock/connectors/events"
)

func main() { serve.Main(events.Sink, events.Source) }
