package sqldb

import (
	"errors"
	"path/filepath"
	"testing"
)

// This test also fails if an upgrade of the driver hides the handle of its connections.
func TestABulkStatementStoresEachKindOfValueAndLeavesRefusalsToTheDriver(t *testing.T) {
	db, err := openSQLite(&jdbcURL{database: filepath.Join(t.TempDir(), "a.db")})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = db.Close() }()
	conn, err := db.Conn(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	_, createErr := conn.ExecContext(t.Context(), "BEGIN; CREATE TABLE t (v UNIQUE)")

	err = conn.Raw(func(driverConn any) error {
		s, err := PrepareBulk(driverConn, "INSERT INTO t VALUES (?), (?)")
		if err != nil {
			return err
		}
		defer s.Close()

		for _, pair := range [][2]any{{int64(-1), 0.5}, {"", "é"}, {[]byte{}, []byte{0}}, {nil, "1"}, {"new", "1"}} {
			s.Bind(pair[0])
			s.Bind(pair[1])
			err = s.Exec()
		}
		return err
	})

	var got string
	readErr := conn.QueryRowContext(t.Context(), "SELECT group_concat(quote(v) ORDER BY rowid) FROM t").Scan(&got)
	if want := "-1,0.5,'','é',X'',X'00',NULL,'1'"; got != want || !errors.Is(err, ErrNeedsDriver) {
		t.Errorf("the table has %s, want %s and a refusal (%v)", got, want, errors.Join(createErr, err, readErr))
	}
}
