// Command penstock-connector-http is the plugin with the HTTP sink and the HTTP polling source.
package main

import (
	"github.com/penstockio/penstock/connect-api/serve"
	"github.com/penstockio/penstock/connectors/http"
)

func main() { serve.Main(http.Sink, http.Source) }
