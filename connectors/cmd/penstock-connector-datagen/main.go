// Command penstock-connector-datagen is the plugin with the connectors datagen and blackhole.
package main

import (
	"github.com/penstockio/penstock/connect-api/serve"
	"github.com/penstockio/penstock/connectors/datagen"
)

func main() { serve.Main(datagen.Source, datagen.Blackhole) }
