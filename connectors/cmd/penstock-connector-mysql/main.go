// Command penstock-connector-mysql is the plugin with the MySQL and MariaDB source.
package main

import (
	"github.com/penstockio/penstock/connect-api/serve"
	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/mysql"
)

func main() {
	relational.TuneMemory()
	serve.Main(mysql.Source)
}
