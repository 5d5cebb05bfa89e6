// Command penstock-connector-mysql is the MySQL and MariaDB source connector as a plugin.
package main

import (
	"os"
	"runtime/debug"

	"github.com/penstockio/penstock/connect-api/serve"
	"github.com/penstockio/penstock/connectors/mysql"
)

func main() {
	// The heap consists of buffers that are used again, so collections are rare and cheap. It need not double between them.
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(25)
	}
	serve.Main(mysql.Source)
}
