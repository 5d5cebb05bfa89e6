package sqldb

import (
	"context"
	"database/sql/driver"
	"errors"

	"github.com/go-sql-driver/mysql"
)

// timeLimits are the variables with which MariaDB ends any long statement, and MySQL a long SELECT. Each server knows only its
// own, and a URL with mysql:// may lead to either.
var timeLimits = []string{"max_statement_time", "max_execution_time"}

// snapshotIsolation is on from MariaDB 11.6. It rolls a transaction back that writes a row which another has changed since its first
// read. The transactions of replicas and copies read first, and rely on locks as in MySQL, so on a busy table each attempt could fail.
const snapshotIsolation = "innodb_snapshot_isolation"

// unlimitedConnector lifts the server's time limits in each new session. They are meant for the statements of applications, and
// would end the build of an index or the scan of a table in every attempt. It also turns snapshotIsolation off.
type unlimitedConnector struct {
	driver.Connector
	variables map[string]string // that the session has already; a limit among them is the user's choice
}

func (c unlimitedConnector) Connect(ctx context.Context) (driver.Conn, error) {
	conn, err := c.Connector.Connect(ctx)
	session, canExecute := conn.(driver.ExecerContext)
	if err != nil || !canExecute {
		return conn, err
	}

	for _, name := range append([]string{snapshotIsolation}, timeLimits...) {
		if _, isChosen := c.variables[name]; isChosen {
			continue
		}
		_, err := session.ExecContext(ctx, "SET SESSION "+name+" = 0", nil)
		if _, isRefused := errors.AsType[*mysql.MySQLError](err); err != nil && !isRefused {
			return nil, errors.Join(err, conn.Close())
		}
	}
	return conn, nil
}
