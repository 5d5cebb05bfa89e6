package values

import (
	"encoding/json"
	"testing"
	"unicode/utf8"

	"github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
)

// tablesOfAllFamilies returns tables with one column each.
func tablesOfAllFamilies(t testing.TB) []*Table {
	definition, err := schema.Dialect{Charset: "utf8mb4"}.ParseTable(schema.TableID{}, `CREATE TABLE t (a MEDIUMINT,
		b YEAR, c FLOAT, d DECIMAL(20,2), e BIT(9), f DATE, g DATETIME(2), h TIMESTAMP NULL, i TIME(2), j JSON,
		k TEXT CHARSET utf16, l BINARY(3), m ENUM('a'), n SET('a'), o POINT, p VECTOR(2)) CHARSET utf8mb4`)
	must(t, err)
	definition.Columns = append(definition.Columns, schema.Column{Name: "q", Type: "inet6"})

	var tables []*Table
	for _, c := range definition.Columns {
		table, err := NewTable(&schema.Table{Columns: []schema.Column{c}}, []int{0}, &Options{})
		must(t, err)
		tables = append(tables, table)
	}
	return tables
}

func FuzzImagesGiveValidRowsOrErrors(f *testing.F) {
	tables := tablesOfAllFamilies(f)
	for logType := range schema.TypeNames {
		f.Add(logType, uint16(2), []byte("\x01\x01\x00\x02\x00\x04\x01\x00\x00\x00\x00"))
	}
	f.Add(byte(typeBlobCompressed), uint16(1), []byte("\x01\x01\x00\x05\x89\x01\x4b\x04\x00"))
	f.Add(mysql.MYSQL_TYPE_NEWDECIMAL, uint16(0x0402), []byte("\x01\x01\x00\x81\x02"))
	f.Add(mysql.MYSQL_TYPE_STRING, uint16(0xf701), []byte("\x01\x01\x00\x01"))

	f.Fuzz(func(t *testing.T, logType byte, meta uint16, data []byte) {
		m := &replication.TableMapEvent{ColumnCount: 1, ColumnType: []byte{logType}, ColumnMeta: []uint16{meta}}
		for _, table := range tables {
			for kind := range Delete + 1 {
				_ = replay(table, []rowsEvent{{m, Rows{kind, data}}}, func(before, after *sourcedb.Row) error {
					if text := showRow(t, table, before) + showRow(t, table, after); !utf8.ValidString(text) {
						t.Errorf("%q is not UTF-8", text)
					}
					return nil
				})
			}
		}
	})
}

func FuzzResultRowsDoNotPanic(f *testing.F) {
	tables := tablesOfAllFamilies(f)
	f.Add(mysql.MYSQL_TYPE_DATE, []byte("\x00\x00\x04\xe8\x07\x01\x02"))
	f.Add(mysql.MYSQL_TYPE_STRING, []byte("\x00\x00\x041.50"))

	f.Fuzz(func(_ *testing.T, sqlType byte, packet []byte) {
		for _, table := range tables {
			field := &mysql.Field{Name: []byte(table.columns[0].Name), Type: sqlType, Decimal: 2}
			if r := table.newResultReader([]*mysql.Field{field}); r.splitRow(packet) == nil {
				_ = r.encodeCells(packet)
			}
		}
	})
}

func FuzzJSONGivesValidTextOrErrors(f *testing.F) {
	f.Add([]byte("\x00\x01\x00\x0c\x00\x0b\x00\x01\x00\x05\x01\x00a"), []byte("\x01\x03$.b\x02\x04\x01\x02\x03$.a"))
	f.Add([]byte("\x02\x01\x00\x09\x00\x0c\x07\x00\x01\xff"), []byte("\x01\x07$[last]\x02\x04\x01"))
	f.Add([]byte("\x02\x02\x00\x0a\x00\x02\x00\x00\x02\x00\x00"), []byte{}) // an array that contains itself
	f.Add([]byte("\x0f\xf6\x04\x04\x02\x81\x02"), []byte{})

	f.Fuzz(func(t *testing.T, document, diffs []byte) {
		encoded, err := (&column{options: &Options{}}).appendJSON(nil, document, diffs)
		if err != nil {
			return
		}

		reader := connectapi.NewReader(encoded)
		text := reader.Bytes()
		if !json.Valid(text) || !utf8.Valid(text) {
			t.Errorf("%q is not valid", text)
		}
	})
}

func FuzzTableMapsDoNotPanic(f *testing.F) {
	const header = "\x01\x00\x00\x00\x00\x00\x00\x00\x01d\x00\x01t\x00"
	f.Add([]byte(header + "\x03\x8c\xfe\x14\x04\x02\xf7\x01\x08\x00\x02\x01\x08\x06\x03\x01\x01a"))
	f.Add([]byte(header + "\x01\xfe\x02\xf7\x01\x00\x06\x09\xfe\x00\x00\x00\x00\xff\x00\x00\x00"))

	f.Fuzz(func(_ *testing.T, body []byte) {
		if m, err := DecodeTableMap(body, true); err == nil {
			m.CollationMap()
		}
	})
}
