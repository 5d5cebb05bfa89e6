package sqldb

import (
	"encoding/binary"
	"errors"
	"fmt"
	"reflect"

	"modernc.org/libc"
	sqlite3 "modernc.org/sqlite/lib"
)

// BulkStatement is a prepared statement of SQLite that takes many rows at once.
//
// SQLite has one writer, so the time within its transactions decides how fast a load is. The driver spends as much of
// that time as SQLite itself: it allocates twice for each text, and searches all arguments for each parameter, which
// rules out long statements. So this type binds values with the driver's own package for the C interface. It may only be
// used within [sql.Conn.Raw].
type BulkStatement struct {
	tls        *libc.TLS
	db, stmt   uintptr
	memory     uintptr // has the bound texts, since SQLite must not point into Go's heap
	used       int
	parameters int32 // that are bound
	code       int32 // not 0 after a value was refused
}

// BulkBytes bounds the texts and blobs of one execution of a [BulkStatement].
const BulkBytes = 256 << 10

// ErrNeedsDriver means that a [BulkStatement] has failed within a transaction that goes on. The driver can find the row
// and the cause.
var ErrNeedsDriver = errors.New("the rows have to be written one by one")

// PrepareBulk prepares a statement on a driver's connection to SQLite.
func PrepareBulk(driverConn any, query string) (*BulkStatement, error) {
	conn, isOurs := driverConn.(*sqliteConn)
	if !isOurs || len(query) >= BulkBytes/2 {
		return nil, ErrNeedsDriver
	}
	handle := reflect.Indirect(reflect.ValueOf(conn.sqliteDriverConn)).FieldByName("db") // the driver has no method for it
	if handle.Kind() != reflect.Uintptr {
		return nil, ErrNeedsDriver
	}

	const pointerBytes = 8
	s := &BulkStatement{tls: libc.NewTLS(), db: uintptr(handle.Uint())}
	s.memory = s.tls.Alloc(BulkBytes)
	result := s.keep(make([]byte, pointerBytes))
	code := sqlite3.Xsqlite3_prepare_v2(s.tls, s.db, s.keep([]byte(query)), int32(len(query)), result, 0)
	s.stmt, s.used = uintptr(binary.NativeEndian.Uint64(libc.GoBytes(result, pointerBytes))), 0
	if code != sqlite3.SQLITE_OK {
		s.Close()
		return nil, ErrNeedsDriver
	}
	return s, nil
}

func (s *BulkStatement) keep(value []byte) uintptr {
	from := s.used
	s.used += copy(libc.GoBytes(s.memory, BulkBytes)[from:from+len(value)], value)
	return s.memory + uintptr(from)
}

func (s *BulkStatement) next() int32 {
	s.parameters++
	return s.parameters
}

// BindText binds the next parameter.
func (s *BulkStatement) BindText(text []byte) {
	s.code |= sqlite3.Xsqlite3_bind_text(s.tls, s.stmt, s.next(), s.keep(text), int32(len(text)), 0)
}

// Bind binds the next parameter to nil, an int64, a float64, a string or a []byte.
func (s *BulkStatement) Bind(value any) {
	switch v := value.(type) {
	case int64:
		s.code |= sqlite3.Xsqlite3_bind_int64(s.tls, s.stmt, s.next(), v)
	case float64:
		s.code |= sqlite3.Xsqlite3_bind_double(s.tls, s.stmt, s.next(), v)
	case string:
		s.BindText([]byte(v))
	case []byte:
		s.code |= sqlite3.Xsqlite3_bind_blob(s.tls, s.stmt, s.next(), s.keep(v), int32(len(v)), 0)
	case nil:
		s.code |= sqlite3.Xsqlite3_bind_null(s.tls, s.stmt, s.next())
	default:
		s.code |= sqlite3.SQLITE_MISMATCH
	}
}

// Exec runs the statement. All its parameters have to be bound again afterwards.
func (s *BulkStatement) Exec() error {
	if s.used, s.parameters = 0, 0; s.code != 0 {
		return ErrNeedsDriver
	}

	defer sqlite3.Xsqlite3_reset(s.tls, s.stmt)
	switch {
	case sqlite3.Xsqlite3_step(s.tls, s.stmt) == sqlite3.SQLITE_DONE:
		return nil
	case sqlite3.Xsqlite3_get_autocommit(s.tls, s.db) == 0:
		return ErrNeedsDriver
	}
	return fmt.Errorf("SQLite has rolled the transaction back: %s", libc.GoString(sqlite3.Xsqlite3_errmsg(s.tls, s.db)))
}

// Close frees the statement.
func (s *BulkStatement) Close() {
	sqlite3.Xsqlite3_finalize(s.tls, s.stmt)
	s.tls.Free(BulkBytes)
	s.tls.Close()
}
