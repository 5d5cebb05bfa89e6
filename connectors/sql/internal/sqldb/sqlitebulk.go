package sqldb

import (
	"database/sql"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"reflect"

	"modernc.org/libc"
	sqlite3 "modernc.org/sqlite/lib"
)

// BulkRows are rows for SQLite. They are framed like the tuples of PostgreSQL's binary COPY: the number of values in
// two bytes, and then each value after its length in four bytes, which is -1 for null. A value begins with a byte for
// its storage class.
//
// SQLite has one writer, so the time within its transactions decides how fast a load is. The driver allocates for each
// value, so these rows are bound with its package for the C interface instead. That needs the driver's private handle of the
// connection. It saves a third of the CPU time of a whole copy from Parquet: 5.0 s instead of 7.6 s for 400,000 rows of nine
// columns. TestBulkRowsStoreEachKindOfValueAndLeaveRefusalsToTheDriver fails if a new driver lacks the handle.
type BulkRows []byte

// These are the storage classes.
const (
	bulkNull byte = iota
	bulkInteger
	bulkFloat
	BulkText
	BulkBlob
)

// AppendBulkInteger appends a value of [BulkRows].
func AppendBulkInteger(dst []byte, n int64) []byte {
	return binary.NativeEndian.AppendUint64(append(dst, bulkInteger), uint64(n))
}

// AppendBulkFloat appends a value of [BulkRows].
func AppendBulkFloat(dst []byte, f float64) []byte {
	return binary.NativeEndian.AppendUint64(append(dst, bulkFloat), math.Float64bits(f))
}

func (r *BulkRows) takeCount() int {
	count := binary.BigEndian.Uint16(*r)
	*r = (*r)[2:]
	return int(count)
}

func (r *BulkRows) takeValue() (class byte, data []byte) {
	length, rest := int32(binary.BigEndian.Uint32(*r)), (*r)[4:]
	if *r = rest[max(length, 0):]; length < 0 {
		return bulkNull, nil
	}
	return rest[0], rest[1:length]
}

// Next removes the first row, and returns its values for the driver.
func (r *BulkRows) Next() []any {
	values := make([]any, r.takeCount())
	for i := range values {
		switch class, data := r.takeValue(); class {
		case bulkInteger:
			values[i] = int64(binary.NativeEndian.Uint64(data))
		case bulkFloat:
			values[i] = math.Float64frombits(binary.NativeEndian.Uint64(data))
		case BulkText:
			values[i] = string(data)
		case BulkBlob:
			values[i] = data
		}
	}
	return values
}

// ErrRefusedInBulk means that [BulkRows.Exec] has failed within a transaction that goes on. The driver can find the cause.
var ErrRefusedInBulk = errors.New("SQLite has refused a statement with several rows")

// Exec runs a statement that takes several rows again and again, and removes those rows. It stops at rows that are too
// few or too large for one execution. It needs a transaction. SQLite has no mutex for the connection, so Exec may only
// be called within [sql.Conn.Raw].
func (r *BulkRows) Exec(driverConn any, query string) error {
	s, err := prepareBulk(driverConn, query)
	if err != nil {
		return err
	}
	defer s.close()

	// database/sql rolls a transaction back when its context ends. Each execution would then be committed by itself.
	if !s.isInTransaction() {
		return sql.ErrTxDone
	}

	for rest := *r; s.bind(&rest); *r = rest {
		if err := s.exec(); err != nil {
			return err
		}
	}
	return nil
}

// bulkBytes bounds the texts and blobs of one execution.
const bulkBytes = 256 << 10

type bulkStatement struct {
	tls      *libc.TLS
	db, stmt uintptr
	memory   uintptr // has the bound texts, since SQLite must not point into Go's heap
	used     int
}

func prepareBulk(driverConn any, query string) (*bulkStatement, error) {
	conn, isOurs := driverConn.(*sqliteConn)
	if !isOurs || len(query) >= bulkBytes/2 {
		return nil, ErrRefusedInBulk
	}
	handle := reflect.Indirect(reflect.ValueOf(conn.sqliteDriverConn)).FieldByName("db") // the driver has no method for it
	if handle.Kind() != reflect.Uintptr {
		return nil, ErrRefusedInBulk
	}

	const pointerBytes = 8
	s := &bulkStatement{tls: libc.NewTLS(), db: uintptr(handle.Uint())}
	s.memory = s.tls.Alloc(bulkBytes)
	result := s.keep(make([]byte, pointerBytes))
	code := sqlite3.Xsqlite3_prepare_v2(s.tls, s.db, s.keep([]byte(query)), int32(len(query)), result, 0)
	s.stmt = uintptr(binary.NativeEndian.Uint64(libc.GoBytes(result, pointerBytes)))
	if code != sqlite3.SQLITE_OK {
		s.close()
		return nil, ErrRefusedInBulk
	}
	return s, nil
}

func (s *bulkStatement) keep(value []byte) uintptr {
	from := s.used
	s.used += copy(libc.GoBytes(s.memory, bulkBytes)[from:from+len(value)], value)
	return s.memory + uintptr(from)
}

// bind removes rows and binds their values. It reports whether all parameters have got a value.
func (s *bulkStatement) bind(rows *BulkRows) bool {
	s.used = 0
	bound, all := int32(0), sqlite3.Xsqlite3_bind_parameter_count(s.tls, s.stmt)

	for bound < all && len(*rows) > 0 {
		for range rows.takeCount() {
			class, data := rows.takeValue()
			if bound++; s.used+len(data) > bulkBytes || s.bindValue(bound, class, data) != sqlite3.SQLITE_OK {
				return false
			}
		}
	}
	return bound == all
}

func (s *bulkStatement) bindValue(parameter int32, class byte, data []byte) (code int32) {
	switch class {
	case bulkInteger:
		return sqlite3.Xsqlite3_bind_int64(s.tls, s.stmt, parameter, int64(binary.NativeEndian.Uint64(data)))
	case bulkFloat:
		return sqlite3.Xsqlite3_bind_double(s.tls, s.stmt, parameter, math.Float64frombits(binary.NativeEndian.Uint64(data)))
	case BulkText:
		return sqlite3.Xsqlite3_bind_text(s.tls, s.stmt, parameter, s.keep(data), int32(len(data)), 0)
	case BulkBlob:
		return sqlite3.Xsqlite3_bind_blob(s.tls, s.stmt, parameter, s.keep(data), int32(len(data)), 0)
	}
	return sqlite3.Xsqlite3_bind_null(s.tls, s.stmt, parameter)
}

func (s *bulkStatement) exec() error {
	defer sqlite3.Xsqlite3_reset(s.tls, s.stmt)
	switch {
	case sqlite3.Xsqlite3_step(s.tls, s.stmt) == sqlite3.SQLITE_DONE:
		return nil
	case s.isInTransaction():
		return ErrRefusedInBulk
	}
	return fmt.Errorf("SQLite has rolled the transaction back: %s", libc.GoString(sqlite3.Xsqlite3_errmsg(s.tls, s.db)))
}

func (s *bulkStatement) isInTransaction() bool {
	return sqlite3.Xsqlite3_get_autocommit(s.tls, s.db) == 0
}

func (s *bulkStatement) close() {
	sqlite3.Xsqlite3_finalize(s.tls, s.stmt)
	s.tls.Free(bulkBytes)
	s.tls.Close()
}
