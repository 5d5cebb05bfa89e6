package server

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/penstockio/penstock/connectors/internal/awsiam"
	"github.com/penstockio/penstock/connectors/internal/dial"
	"github.com/penstockio/penstock/connectors/internal/pgstate"
	"github.com/penstockio/penstock/connectors/postgres/internal/pgoutput"
	"github.com/penstockio/penstock/internal/settingname"
)

// These are codes of the server's errors.
const (
	CodeWrongState         = "55000" // such as of a slot that was invalidated
	CodeInUse              = "55006"
	CodeLockTimeout        = "55P03"
	CodeShuttingDown       = "57P03" // or starting up
	CodeFileMissing        = "58P01" // such as a segment of the log
	CodeNoPrivilege        = "42501"
	CodeUndefinedObject    = "42704"
	CodeOutOfMemory        = "53200" // also of the table of locks
	CodeTooManyConnections = "53300"
	CodeLimitExceeded      = "53400" // such as max_replication_slots or temp_file_limit

	codeDiskFull          = "53100"
	codeProtocolViolation = "08P01" // also of all errors of PgBouncer
)

var (
	// ErrTableChanged means that a table was altered, replaced or rewritten after a transaction has taken its snapshot.
	ErrTableChanged = errors.New("a table was altered, truncated or dropped while it was read")

	errWrongServer = errors.New("the server is not the one that is needed")
)

// Code returns the code of an error of the server, or "" for any other error.
func Code(err error) string {
	if failure, ok := errors.AsType[*pgconn.PgError](err); ok {
		return pgstate.Of(failure)
	}
	return ""
}

// transientCodes are the codes, and the classes of codes, of errors that may go away by themselves.
var transientCodes = []string{
	"08",    // connections
	"25P03", // idle_in_transaction_session_timeout
	"40001", // a conflict with the recovery of a standby
	"40P01", // a deadlock
	"53000", codeDiskFull, CodeOutOfMemory, CodeTooManyConnections,
	CodeInUse, CodeLockTimeout,
	"57014",                                     // a statement was canceled
	"57P01", "57P02", CodeShuttingDown, "57P05", // the session was ended
	"72000", // old_snapshot_threshold
}

// IsTransient reports whether a new connection may mend an error.
func IsTransient(err error) bool {
	if attempts, ok := errors.AsType[*connectError](err); ok {
		return attempts.isTransient
	}
	if failure, ok := errors.AsType[*dial.Error](err); ok {
		return failure.IsTransient
	}
	if code := Code(err); code != "" {
		return slices.ContainsFunc(transientCodes, func(prefix string) bool { return strings.HasPrefix(code, prefix) })
	}
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return false
	}
	if failure, ok := errors.AsType[*net.OpError](err); ok {
		return failure.Op != "remote error" // which is an alert of TLS
	}
	if _, ok := errors.AsType[*net.DNSError](err); ok {
		return true
	}

	causes := []error{
		io.EOF, io.ErrUnexpectedEOF, context.DeadlineExceeded, net.ErrClosed, pgconn.ErrConnClosed, errWrongServer,
		pgoutput.ErrSilent,
	}
	return pgconn.Timeout(err) || slices.ContainsFunc(causes, func(cause error) bool { return errors.Is(err, cause) })
}

// isMissing reports whether an error says that a schema, a table or a column does not exist.
func isMissing(err error) bool {
	return slices.Contains([]string{"3F000", "42P01", "42703"}, Code(err))
}

// connectError is why no connection was made. The driver writes a line for each attempt, but a status shows only one.
type connectError struct {
	text        string
	cause       error
	isTransient bool
}

func (e *connectError) Error() string { return e.text }

func (e *connectError) Unwrap() error { return e.cause }

func (t *Target) newConnectError(h host, err error) *connectError {
	cause := err
	if failure, ok := errors.AsType[*pgconn.ConnectError](err); ok {
		cause = failure.Unwrap()
	}
	if failure, ok := errors.AsType[*dial.Error](err); ok {
		cause = failure
	}

	var reasons []string
	for line := range strings.SplitSeq(cause.Error(), "\n") {
		isHarmless := t.SSLMode == "prefer" && strings.HasSuffix(line, "server refused TLS connection")
		if _, withoutAddress, ok := strings.Cut(line, "): "); ok {
			line = withoutAddress
		}
		if !isHarmless && !slices.Contains(reasons, line) {
			reasons = append(reasons, line)
		}
	}

	text := "connecting to database " + t.Database + " at " + h.String() + " as " + t.User + ": " + strings.Join(reasons, "; ")
	return &connectError{text + t.adviceFor(err), err, IsTransient(err)}
}

// replicationTokenAdvice is for a refused token on a replication connection, which RDS only takes if it is told to.
const replicationTokenAdvice = "A replication connection also needs rds.iam_auth_for_replication=1 in the parameter group of the " +
	"instance or the cluster. A password works instead only after REVOKE rds_iam FROM "

func (t *Target) adviceFor(err error) string {
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return ". Put the server's authority into " + settingname.Of("database.sslrootcert") +
			", and use a host name that its certificate has"
	}

	user := QuoteName(t.User)
	switch text := err.Error(); {
	case t.UsesIAM() && strings.HasPrefix(Code(err), "28"):
		return ". " + awsiam.RefusalAdvice
	case Code(err) == "28P01":
		return ". Check " + settingname.Of("database.user") + " and " + settingname.Of("database.password")
	case Code(err) == "28000" && strings.Contains(text, "pg_hba.conf"):
		return ". Add a line such as `host " + t.Database + " " + t.User + " ADDRESS scram-sha-256` to pg_hba.conf, and reload it"
	case Code(err) == "28000" && !strings.Contains(text, "certificate"):
		return ". Check " + settingname.Of("database.user") + ", or run ALTER ROLE " + user + " LOGIN"
	case Code(err) == "3D000":
		return ". Check " + settingname.Of("database.dbname")
	case Code(err) == CodeNoPrivilege && strings.Contains(strings.ToLower(text), "sender"):
		return ". Run ALTER ROLE " + user + " REPLICATION (on Amazon RDS: GRANT rds_replication TO " + user + ")"
	case Code(err) == CodeNoPrivilege:
		return ". Run GRANT CONNECT ON DATABASE " + QuoteName(t.Database) + " TO " + user
	case Code(err) == CodeTooManyConnections && strings.Contains(text, "max_wal_senders"):
		return ". Raise it with ALTER SYSTEM SET max_wal_senders, and restart the server"
	case t.SSLMode != "prefer" && strings.Contains(text, "server refused TLS connection"):
		return ". Set ssl=on on the server, or change " + settingname.Of("database.sslmode")
	}
	return ""
}
