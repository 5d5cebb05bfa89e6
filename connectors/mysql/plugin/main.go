// Command penstock-connector-mysql is the MySQL and MariaDB source connector as a plugin.
package main

import (
	"github.com/penstockio/penstock/connect-api/serve"
	"github.com/penstockio/penstock/connectors/internal/gctune"
	"github.com/penstockio/penstock/connectors/mysql"
)

func main() {
	gctune.ForBuffers()
	serve.Main(mysql.Source)
}
