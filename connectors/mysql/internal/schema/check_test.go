package schema

import (
	"fmt"
	"strings"
	"testing"

	"github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"
)

const mappedTable = "CREATE TABLE t (a INT PRIMARY KEY, b VARCHAR(5) DEFAULT 'x', c TIME(3), e ENUM('x', 'y'))"

// tableMap is that of mappedTable.
var tableMap = &replication.TableMapEvent{
	Schema:      []byte("d"),
	Table:       []byte("t"),
	ColumnCount: 4,
	ColumnType: []byte{
		mysql.MYSQL_TYPE_LONG, mysql.MYSQL_TYPE_VARCHAR, mysql.MYSQL_TYPE_TIME2, mysql.MYSQL_TYPE_STRING,
	},
	ColumnMeta:            []uint16{0, 20, 3, 0xf701},
	NullBitmap:            []byte{0b1110},
	SignednessBitmap:      []byte{0},
	DefaultCharset:        []uint64{255},
	EnumSetDefaultCharset: []uint64{255},
	ColumnName:            [][]byte{{'a'}, {'b'}, {'c'}, {'e'}},
	EnumStrValue:          [][][]byte{{{'x'}, {'y'}}},
	PrimaryKey:            []uint64{0},
}

func alwaysUTF8(uint64) string {
	return "utf8mb4"
}

func TestCheckNoticesDifferences(t *testing.T) {
	for clause, want := range map[string]string{
		"FORCE":                     "<nil>",
		"ADD f INT":                 "has 4 columns",
		"DROP e":                    "has 4 columns",
		"RENAME COLUMN a TO z":      "its name is a",
		"MODIFY a BIGINT":           "stored as int",
		"MODIFY a INT UNSIGNED":     "is signed",
		"MODIFY b VARCHAR(6)":       "its size is 20",
		"MODIFY b VARBINARY(20)":    "its character set is utf8mb4",
		"MODIFY c TIME":             "its scale is 3",
		"MODIFY c TIME(3) NOT NULL": "may be null",
		"MODIFY e ENUM('y', 'x')":   "its labels",
		"MODIFY e SET('x', 'y')":    "stored as enum",
	} {
		table := catalogAfter(t, testMySQL, mappedTable, "ALTER TABLE t "+clause).Table(testID)

		if err := table.Check(tableMap, alwaysUTF8); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %s", clause, err, want)
		}
	}
}

func TestFromTableMapKeepsKnownColumnsThatFit(t *testing.T) {
	want := catalogAfter(t, testMySQL, mappedTable).Table(testID)
	known := catalogAfter(t, testMySQL, mappedTable, "ALTER TABLE t DROP e, MODIFY a BIGINT").Table(testID)

	got, ok := FromTableMap(tableMap, alwaysUTF8, known)

	if !ok || !got.Equal(want) {
		t.Errorf("got %s, want %s", got, want)
	}
}
