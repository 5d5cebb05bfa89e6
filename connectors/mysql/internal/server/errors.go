package server

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/go-mysql-org/go-mysql/mysql"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/awsiam"
	"github.com/penstockio/penstock/connectors/internal/dbtls"
	"github.com/penstockio/penstock/connectors/internal/dial"
	"github.com/penstockio/penstock/connectors/mysql/internal/binlog"
	"github.com/penstockio/penstock/internal/settingname"
)

// These are error codes for which go-mysql has no names.
const (
	codeFileNotFound      = 29   // MariaDB
	codeConnectionKilled  = 1927 // MariaDB
	codeOfflineMode       = 3032 // MySQL
	codeAccountLocked     = 3118 // MySQL
	codeTLSRequired       = 3159
	codeServerUnavailable = 3168 // MySQL
	codeSessionKilled     = 3169 // MySQL
	codeIdleTooLong       = 4031 // MySQL
	codeMariaDBLocked     = 4151 // the account
)

// Code returns the server's number for an error, or 0 if the error is not from the server.
func Code(err error) uint16 {
	if e, ok := errors.AsType[*mysql.MyError](err); ok {
		return e.Code
	}
	return 0
}

// IsDenied reports whether the user lacks a privilege.
func IsDenied(err error) bool {
	switch Code(err) {
	case mysql.ER_ACCESS_DENIED_ERROR, mysql.ER_DBACCESS_DENIED_ERROR, mysql.ER_SPECIFIC_ACCESS_DENIED_ERROR,
		mysql.ER_TABLEACCESS_DENIED_ERROR, mysql.ER_COLUMNACCESS_DENIED_ERROR:
		return true
	}
	return false
}

func isLoginRefused(err error) bool {
	return Code(err) == mysql.ER_ACCESS_DENIED_ERROR || Code(err) == mysql.ER_ACCESS_DENIED_NO_PASSWORD_ERROR
}

func hasPasswordExpired(err error) bool {
	return Code(err) == mysql.ER_MUST_CHANGE_PASSWORD || Code(err) == mysql.ER_MUST_CHANGE_PASSWORD_LOGIN
}

// unknownPlugin matches the errors of go-mysql for a way of logging in that it does not have.
var unknownPlugin = regexp.MustCompile(`auth plugin '.*' is not supported|unknown auth plugin name`)

// damagedFile matches the reasons for not sending the log that are about the state of a file.
var damagedFile = regexp.MustCompile(`(?i)truncated in the middle|could not open log file|bogus data|crc check|` +
	`bad magic number|exceeded max_allowed_packet`)

// IsDamage reports whether the log could not be read because an event or a file is damaged, or a file is gone.
func IsDamage(err error) bool {
	if err == nil {
		return false
	}

	isAboutFile := Code(err) == mysql.ER_MASTER_FATAL_ERROR_READING_BINLOG && damagedFile.MatchString(err.Error())
	return isAboutFile || Code(err) == codeFileNotFound || errors.Is(err, binlog.ErrChecksum)
}

// IsMissing reports whether a table or its database does not exist.
func IsMissing(err error) bool {
	return Code(err) == mysql.ER_NO_SUCH_TABLE || Code(err) == mysql.ER_BAD_DB_ERROR
}

// IsOutOfConnections reports whether the server or the account has as many connections as it may have at a time.
func IsOutOfConnections(err error) bool {
	switch Code(err) {
	case mysql.ER_CON_COUNT_ERROR, mysql.ER_TOO_MANY_USER_CONNECTIONS:
		return true
	case mysql.ER_USER_LIMIT_REACHED: // also for the limits per hour
		return strings.Contains(err.Error(), "max_user_connections")
	}
	return false
}

// IsTransient reports whether the same work may succeed over a new connection.
func IsTransient(err error) bool {
	switch Code(err) {
	// The statement or the session was ended.
	case mysql.ER_QUERY_INTERRUPTED, mysql.ER_ABORTING_CONNECTION, mysql.ER_FORCING_CLOSE,
		codeConnectionKilled, codeSessionKilled, codeIdleTooLong:
		return true

	// The server or the account has run out of something.
	case mysql.ER_CON_COUNT_ERROR, mysql.ER_TOO_MANY_USER_CONNECTIONS, mysql.ER_USER_LIMIT_REACHED,
		mysql.ER_CANT_CREATE_THREAD, mysql.ER_OUTOFMEMORY, mysql.ER_OUT_OF_RESOURCES, mysql.ER_DISK_FULL,
		mysql.ER_TOO_MANY_CONCURRENT_TRXS:
		return true
	case mysql.ER_MAX_PREPARED_STMT_COUNT_REACHED:
		return !strings.Contains(err.Error(), ": 0)") // with a limit of 0, waiting does not help

	// The network or a name server has failed.
	case mysql.ER_NET_READ_ERROR, mysql.ER_NET_READ_INTERRUPTED, mysql.ER_NET_ERROR_ON_WRITE,
		mysql.ER_NET_WRITE_INTERRUPTED, mysql.ER_NET_PACKETS_OUT_OF_ORDER, mysql.ER_BAD_HOST_ERROR:
		return true

	// Another session was in the way.
	case mysql.ER_LOCK_WAIT_TIMEOUT, mysql.ER_LOCK_DEADLOCK, mysql.ER_LOCK_ABORTED, mysql.ER_NEED_REPREPARE:
		return true
	}
	return isOutOfService(err) || errors.Is(err, mysql.ErrBadConn) || errors.Is(err, errUnreachable)
}

// isOutOfService reports whether the server is going down or is not ready. A node of Galera that is not in sync knows no
// commands.
func isOutOfService(err error) bool {
	switch Code(err) {
	case mysql.ER_SERVER_SHUTDOWN, mysql.ER_UNKNOWN_COM_ERROR, codeOfflineMode, codeServerUnavailable:
		return true
	}
	return false
}

var errUnreachable = errors.New("the server cannot be reached")

// explain turns an error of connecting into one for the key that the user should look at.
func (c *Config) explain(err error) error {
	attempt := fmt.Sprintf("connecting to MySQL at %s as user %s (%s%s)",
		c.Address(), c.User, settingname.Assignment("database.ssl.mode"), c.SSLMode)

	if failure, isOnTheWay := errors.AsType[*dial.Error](err); isOnTheWay {
		if failure.IsTransient {
			err = fmt.Errorf("%w: %w", errUnreachable, err)
		}
		return failure.Blame(fmt.Errorf("%s: %w", attempt, err))
	}
	if errors.Is(err, dbtls.ErrUnverified) {
		return connectapi.ConfigErrorf(caKey, "%s: %w", attempt, err)
	}
	if key, advice := c.tlsAdvice(err); key != "" {
		return connectapi.ConfigErrorf(key,
			"%s: %s. %s", attempt, err.Error(), advice) // not wrapped, since it may look transient
	}

	switch {
	case unknownPlugin.MatchString(err.Error()):
		return connectapi.ConfigErrorf("database.user",
			"%s: %s. Set %s to an account with caching_sha2_password, "+
				"mysql_native_password or ed25519", attempt, err.Error(), settingname.Of("database.user"))
	case hasPasswordExpired(err):
		return connectapi.ConfigError("database.password", fmt.Errorf(
			"%s: the password has expired: %w. Set a new one with ALTER USER, and put it into %s",
			attempt, err, settingname.Of("database.password")))
	case Code(err) == codeAccountLocked || Code(err) == codeMariaDBLocked:
		return connectapi.ConfigError("database.user", fmt.Errorf(
			"%s: %w. Unlock %s with ALTER USER ... ACCOUNT UNLOCK", attempt, err, settingname.Of("database.user")))
	case Code(err) == 0:
		return connectapi.ConfigError("database.hostname", connectapi.NotConnectedError(fmt.Errorf(
			"%s: %w: %w. Check %s, %s and that the server is running",
			attempt, errUnreachable, err, settingname.Of("database.hostname"), settingname.Of("database.port"))))
	case isOutOfService(err):
		return connectapi.ConfigError("database.hostname", connectapi.NotConnectedError(fmt.Errorf("%s: %w", attempt, err)))
	case isLoginRefused(err) && c.UsesIAM():
		return connectapi.ConfigErrorf(awsiam.Key, "%s: the server refused the IAM token: %w. %s", attempt, err, awsiam.RefusalAdvice)
	case isLoginRefused(err):
		return connectapi.ConfigError("database.password", fmt.Errorf(
			"%s: the server refused user or password: %w. Check %s and %s; "+
				"the account may require TLS or a certificate (%s, database.ssl.keystore); "+
				"an anonymous user ''@'localhost' may stand in front of '%s'@'%%'",
			attempt, err, settingname.Of("database.user"), settingname.Of("database.password"),
			settingname.Of("database.ssl.mode"), c.User))
	}
	return connectapi.ConfigError("database.user", fmt.Errorf("%s: %w", attempt, err))
}
