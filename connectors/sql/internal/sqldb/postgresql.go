package sqldb

import (
	"context"
	"database/sql/driver"
	"errors"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/penstockio/penstock/connectors/internal/dbtls"
)

// postgreSQLConnector opens connections, and puts the driver's error on one line, since a status shows only the first.
// The driver writes a heading, and then a line for each attempt.
type postgreSQLConnector struct {
	driver.Connector
	policy        dbtls.Policy
	isTLSOptional bool
}

// Connect opens a connection.
func (c postgreSQLConnector) Connect(ctx context.Context) (driver.Conn, error) {
	conn, err := c.Connector.Connect(ctx)
	failure, ok := errors.AsType[*pgconn.ConnectError](err)
	if !ok {
		return conn, err
	}

	var reasons []string
	for line := range strings.SplitSeq(failure.Unwrap().Error(), "\n") {
		isHarmless := c.isTLSOptional && strings.HasSuffix(line, "server refused TLS connection")
		if !isHarmless && !slices.Contains(reasons, line) {
			reasons = append(reasons, line)
		}
	}
	return nil, c.policy.Advise(&rewordedError{strings.Join(reasons, "; "), failure})
}

// rewordedError is an error with another text.
type rewordedError struct {
	text  string
	cause error
}

func (e *rewordedError) Error() string { return e.text }

func (e *rewordedError) Unwrap() error { return e.cause }
