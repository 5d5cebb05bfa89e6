package sqldb

import (
	"context"
	"crypto/tls"
	"database/sql"
	"database/sql/driver"
	"errors"
	"io"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/pgconn"
	mssql "github.com/microsoft/go-mssqldb"
	"modernc.org/sqlite"

	"github.com/penstockio/penstock/connectors/internal/dbtls"
	"github.com/penstockio/penstock/connectors/internal/dial"
	"github.com/penstockio/penstock/connectors/internal/pgstate"
)

// Class is what an error of a database means.
type Class uint8

// The classes of errors.
const (
	Unknown      Class = iota
	Away               // the database can't be reached, or can't do the work now: it is full, read-only or starting
	Conflict           // with another transaction: a deadlock, or a wait for a lock that took too long
	BadValue           // a value does not fit its column, or breaks a rule of its own row
	Constraint         // a row breaks a unique key or a foreign key, which depends on the other rows
	Missing            // a table or a column does not exist
	Exists             // a table or a column exists already
	LoginRefused       // the user or the password is wrong
	Refused            // a privilege is missing, the database does not exist, or the statement is wrong
)

// Classify returns the class of an error of any driver.
func Classify(err error) Class {
	if e, ok := errors.AsType[*dial.Error](err); ok {
		if e.IsTransient {
			return Away
		}
		return LoginRefused
	}
	if e, ok := errors.AsType[*pgconn.PgError](err); ok {
		return classifyState(pgstate.Of(e))
	}
	if e, ok := errors.AsType[*mysql.MySQLError](err); ok {
		if class := mySQLErrors.classOf(int(e.Number)); class != Unknown {
			return class
		}
		return classifyState(string(e.SQLState[:]))
	}
	if e, ok := errors.AsType[*sqlite.Error](err); ok {
		return classifySQLite(e)
	}
	if e, ok := errors.AsType[mssql.Error](err); ok {
		return sqlServerErrors.classOf(int(e.Number))
	}
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok || errors.Is(err, dbtls.ErrUnverified) {
		return Refused
	}

	switch {
	case err == nil:
		return Unknown
	case errors.Is(err, mysql.ErrPktTooLarge):
		return BadValue
	case isBrokenConnection(err):
		return Away
	}
	if match := oracleCode.FindStringSubmatch(err.Error()); match != nil {
		code, _ := strconv.Atoi(match[1])
		return oracleErrors.classOf(code)
	}
	return Unknown
}

func isBrokenConnection(err error) bool {
	_, isOfNetwork := errors.AsType[net.Error](err)
	_, isOfConnecting := errors.AsType[*pgconn.ConnectError](err)
	causes := []error{
		io.EOF, io.ErrUnexpectedEOF, context.DeadlineExceeded,
		driver.ErrBadConn, sql.ErrConnDone, mysql.ErrInvalidConn, pgconn.ErrConnClosed,
	}
	isCause := func(cause error) bool { return errors.Is(err, cause) }
	return isOfNetwork || isOfConnecting || slices.ContainsFunc(causes, isCause)
}

// classifyState returns the class of an SQLSTATE.
func classifyState(state string) Class {
	switch state {
	case "25006", "25P03": // read-only, as a standby is; ended for being idle
		return Away
	case "55P03", "57014": // the timeouts for locks and statements
		return Conflict
	case "23505", "23503", "23P01", "23001", "21000": // the last: a statement has two rows with one key
		return Constraint
	case "54000", "P0001": // too large for an index; raised by a trigger
		return BadValue
	case "42P01", "42703", "3F000", "42S02", "42S22":
		return Missing
	case "42P07", "42701", "42710", "42S01", "42S21":
		return Exists
	}

	switch state[:min(2, len(state))] {
	case "08", "53", "57", "58":
		return Away
	case "40":
		return Conflict
	case "22", "23", "44", "45":
		return BadValue
	case "28":
		return LoginRefused
	case "42", "3D", "0A":
		return Refused
	}
	return Unknown
}

func classifySQLite(e *sqlite.Error) Class {
	if class := sqliteErrors.classOf(e.Code()); class != Unknown {
		return class
	}
	if class := sqliteErrors.classOf(e.Code() & 0xff); class != Unknown { // without its extension
		return class
	}

	switch text := e.Error(); {
	case strings.Contains(text, "no such table"), strings.Contains(text, "no such column"),
		strings.Contains(text, "has no column"):
		return Missing
	case strings.Contains(text, "already exists"), strings.Contains(text, "duplicate column"):
		return Exists
	}
	return Refused
}

// errorCodes has the codes of a product's errors, by class.
type errorCodes map[Class][]int

func (c errorCodes) classOf(code int) Class {
	for class, codes := range c {
		if slices.Contains(codes, code) {
			return class
		}
	}
	return Unknown
}

var (
	// These are the errors whose SQLSTATE says too little.
	mySQLErrors = errorCodes{
		Away:       {1021, 1040, 1053, 1114, 1203, 1226, 1290, 1317, 1792, 1836, 1927, 4031},
		Conflict:   {1020, 1205, 1213, 1412},
		BadValue:   {1118, 1153, 1265, 1300, 1364, 1366, 3819, 3854, 3988},
		Constraint: {1062, 1216, 1217, 1451, 1452, 1586},
	}
	sqliteErrors = errorCodes{
		Away:       {10, 13},
		Conflict:   {5, 6},
		BadValue:   {18, 19, 20},
		Constraint: {787, 1555, 2067, 2579},
	}
	sqlServerErrors = errorCodes{
		Away:         {1105, 3906, 6005, 9002, 10928, 10929, 40197, 40501, 40613, 49918},
		Conflict:     {1205, 1222, 3960},
		BadValue:     {220, 241, 242, 245, 515, 2628, 8114, 8115, 8152, 8169},
		Constraint:   {547, 2601, 2627},
		Missing:      {207, 208},
		Exists:       {2705, 2714},
		LoginRefused: {18456},
		Refused:      {102, 156, 229, 230, 262, 544, 4060},
	}
	oracleErrors = errorCodes{
		Away:         {1033, 1034, 1089, 1653, 3113, 3114, 12514, 12516, 12528, 12541, 16000},
		Conflict:     {54, 60, 8177},
		BadValue:     {1400, 1407, 1438, 1722, 1841, 1858, 1861, 2290, 12899},
		Constraint:   {1, 2291, 2292},
		Missing:      {904, 942},
		Exists:       {955, 1430},
		LoginRefused: {1017, 28000},
		Refused:      {900, 933, 1031},
	}

	oracleCode = regexp.MustCompile(`\bORA-(\d{5})\b`)
)
