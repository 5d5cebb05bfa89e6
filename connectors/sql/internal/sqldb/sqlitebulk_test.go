package sqldb

import (
	"cmp"
	"database/sql"
	"encoding/binary"
	"errors"
	"fmt"
	"path/filepath"
	"testing"
)

func connectToNewFile(t *testing.T) *sql.Conn {
	db, err := openSQLite(&jdbcURL{database: filepath.Join(t.TempDir(), "a.db")})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = db.Close() })

	conn, err := db.Conn(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}

// This test also fails if an upgrade of the driver hides the handle of its connections.
func TestBulkRowsStoreEachKindOfValueAndLeaveRefusalsToTheDriver(t *testing.T) {
	conn := connectToNewFile(t)
	_, createErr := conn.ExecContext(t.Context(), "BEGIN; CREATE TABLE t (v UNIQUE)")

	var rows BulkRows
	for _, value := range [][]byte{
		AppendBulkInteger(nil, -1), AppendBulkFloat(nil, 0.5),
		{BulkText},
		{BulkText, 0xc3, 0xa9},
		{BulkBlob},
		{BulkBlob, 0},
		nil,
		{BulkText, '1'},
		{BulkText, '2'},
		{BulkText, '1'},
	} {
		rows = append(binary.BigEndian.AppendUint32(append(rows, 0, 1), uint32(cmp.Or(len(value), -1))), value...)
	}

	err := conn.Raw(func(driverConn any) error { return rows.Exec(driverConn, "INSERT INTO t VALUES (?), (?)") })

	if left := fmt.Sprint(rows.Next(), rows.Next(), len(rows)); left != "[2] [1] 0" {
		t.Errorf("the driver gets %s, want the rows of the refused statement", left)
	}
	var got string
	readErr := conn.QueryRowContext(t.Context(), "SELECT group_concat(quote(v) ORDER BY rowid) FROM t").Scan(&got)
	if want := "-1,0.5,'','é',X'',X'00',NULL,'1'"; got != want || !errors.Is(err, ErrRefusedInBulk) {
		t.Errorf("the table has %s, want %s and a refusal (%v)", got, want, errors.Join(createErr, err, readErr))
	}
}

func TestBulkRowsAreNotStoredAfterARollback(t *testing.T) {
	conn := connectToNewFile(t)
	_, createErr := conn.ExecContext(t.Context(), "CREATE TABLE t (v); BEGIN; ROLLBACK")
	rows := BulkRows{0, 1, 0, 0, 0, 1, BulkText}

	err := conn.Raw(func(driverConn any) error { return rows.Exec(driverConn, "INSERT INTO t VALUES (?)") })

	var count int
	readErr := conn.QueryRowContext(t.Context(), "SELECT count(*) FROM t").Scan(&count)
	if count != 0 || readErr != nil || !errors.Is(err, sql.ErrTxDone) {
		t.Errorf("the table has %d rows, want none and an error (%v)", count, errors.Join(createErr, err, readErr))
	}
}
