// Command plugin is the connector plugin penstock-connector-jdbc: the connectors for SQL databases.
package main

import "github.com/penstockio/penstock/connect-api/serve"

func main() { serve.Main() }
