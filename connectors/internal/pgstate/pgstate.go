package pgstate

import (
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
)

// Of returns the SQLSTATE of an error. PgBouncer refuses every login with the code of a protocol violation, which looks
// like a broken connection. For those Of returns the code that PostgreSQL has for the same cause.
func Of(e *pgconn.PgError) string {
	const protocolViolation, invalidPassword, invalidAuthorization, unknownDatabase = "08P01", "28P01", "28000", "3D000"

	switch message := e.Message; {
	case e.Code != protocolViolation:
	case message == "certificate authentication failed", strings.HasPrefix(message, "no such user"),
		strings.HasSuffix(message, "login rejected"):
		return invalidAuthorization
	case strings.HasSuffix(message, " authentication failed"):
		return invalidPassword
	case strings.HasPrefix(message, "no such database"):
		return unknownDatabase
	}
	return e.Code
}
