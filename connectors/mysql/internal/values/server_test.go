package values

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/go-mysql-org/go-mysql/client"
	"github.com/go-mysql-org/go-mysql/replication"
	"github.com/google/go-cmp/cmp"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/mysql/internal/mysqltest"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
	"github.com/penstockio/penstock/internal/test/testenv"
)

//tier:slowrace These tests mostly compute in one goroutine.
//tier:full These tests go through many cases on real servers.

func TestMain(m *testing.M) {
	testenv.Main(m)
}

// fixture is the table d.t on a real server.
type fixture struct {
	*mysqltest.Session

	t          testing.TB
	isMariaDB  bool
	conn       *client.Conn // for snapshots
	definition *schema.Table

	hasEarlyJSON bool
}

func forEachFlavor(t *testing.T, test func(t *testing.T, flavor mysqltest.Flavor)) {
	for _, flavor := range mysqltest.Flavors {
		t.Run(string(flavor), func(t *testing.T) { test(t, flavor) })
	}
}

// newFixture creates the table. body is what follows its name in CREATE TABLE.
func newFixture(t testing.TB, flavor mysqltest.Flavor, body string) *fixture {
	server := mysqltest.SharedServer(t, flavor)
	f := &fixture{Session: server.Session(t), t: t, isMariaDB: flavor == mysqltest.MariaDB}
	f.Exec("SET sql_mode = 'ALLOW_INVALID_DATES'", "CREATE DATABASE IF NOT EXISTS d CHARSET utf8mb4", "USE d",
		"DROP TABLE IF EXISTS t", "CREATE TABLE t "+body)
	f.definition = f.parse(f.Query("SHOW CREATE TABLE t")[0][1])
	f.hasEarlyJSON = !f.isMariaDB && f.Query("SELECT CAST(1e0 AS JSON)")[0][0] == "1"

	var err error
	f.conn, err = client.Connect(server.Addr(), "root", "", "d")
	must(t, err)
	t.Cleanup(func() { f.conn.Close() })

	_, err = f.conn.Execute("SET NAMES utf8mb4, time_zone = '+00:00', sql_mode = ''")
	must(t, err)
	return f
}

func (f *fixture) parse(createTable string) *schema.Table {
	dialect := schema.Dialect{IsMariaDB: f.isMariaDB, Charset: "utf8mb4"}
	definition, err := dialect.ParseTable(schema.TableID{Database: "d", Name: "t"}, createTable)
	must(f.t, err)
	return definition
}

// table returns a Table for the selected columns, or else for all.
func (f *fixture) table(o Options, selected ...int) *Table {
	o.IsMariaDB, o.HasEarlyJSON = f.isMariaDB, f.hasEarlyJSON
	if selected == nil {
		for i := range f.definition.Columns {
			selected = append(selected, i)
		}
	}

	table, err := NewTable(f.definition, selected, &o)
	must(f.t, err)
	return table
}

type rowsEvent struct {
	tableMap *replication.TableMapEvent
	rows     Rows
}

var rowsKinds = map[replication.EventType]RowsKind{
	replication.WRITE_ROWS_EVENTv1:        Insert,
	replication.WRITE_ROWS_EVENTv2:        Insert,
	replication.UPDATE_ROWS_EVENTv1:       Update,
	replication.UPDATE_ROWS_EVENTv2:       Update,
	replication.DELETE_ROWS_EVENTv1:       Delete,
	replication.DELETE_ROWS_EVENTv2:       Delete,
	replication.PARTIAL_UPDATE_ROWS_EVENT: PartialUpdate,
}

// record runs statements and returns their rows events, which it reads from the server's file.
func (f *fixture) record(statements ...string) []rowsEvent {
	files := f.Query("SHOW BINARY LOGS")
	name, size := files[len(files)-1][0], groupNumber(files[len(files)-1][1])
	f.Exec(statements...)
	log, err := os.ReadFile(filepath.Join(filepath.Dir(f.Query("SELECT @@log_bin_basename")[0][0]), name))
	must(f.t, err)

	var events []rowsEvent
	var tableMap *replication.TableMapEvent
	var header replication.EventHeader
	for log = log[size:]; len(log) > 0; log = log[header.EventSize:] {
		must(f.t, header.Decode(log))
		body := log[replication.EventHeaderSize : header.EventSize-replication.BinlogChecksumLength]

		if header.EventType == replication.TABLE_MAP_EVENT {
			tableMap, err = DecodeTableMap(body, f.isMariaDB)
			must(f.t, err)
		} else if kind, ok := rowsKinds[header.EventType]; ok {
			data := body[8:]
			if !f.isMariaDB {
				data = data[littleEndian(data[:2]):]
			}
			events = append(events, rowsEvent{tableMap, Rows{kind, data}})
		}
	}
	return events
}

func replay(table *Table, events []rowsEvent, each func(before, after *sourcedb.Row) error) error {
	for _, event := range events {
		reader, err := table.NewImageReader(event.tableMap)
		if err == nil {
			err = reader.Read(event.rows, each)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// changes returns the changes of events as "before > after".
func (f *fixture) changes(table *Table, events []rowsEvent) (changes []string) {
	must(f.t, replay(table, events, func(before, after *sourcedb.Row) error {
		changes = append(changes, showRow(f.t, table, before)+" > "+showRow(f.t, table, after))
		return nil
	}))
	return changes
}

func (f *fixture) snapshot(table *Table, query string) (rows []string) {
	must(f.t, table.Select(f.conn, query, func(row *sourcedb.Row) error {
		rows = append(rows, showRow(f.t, table, row))
		return nil
	}))
	return rows
}

// showRow returns the values of a row as text. The test fails if they don't match their schemas.
func showRow(t testing.TB, table *Table, row *sourcedb.Row) string {
	if row == nil {
		return "nil"
	}

	var shown []string
	for i, s := range table.Schemas() {
		reader := connectapi.NewReader(row.Value(i))
		shown = append(shown, showValue(t, reader.Value(s)))
		if reader.Err() != nil || reader.Len() > 0 {
			t.Fatalf("%x is not a value of %v", row.Value(i), s)
		}
	}
	return strings.Join(shown, " ")
}

func showValue(t testing.TB, v connectapi.Value) string {
	if v.IsNull() {
		return "null"
	}

	switch v.Schema().Type() {
	case connectapi.TypeBytes:
		return fmt.Sprintf("%x", v.Encoded())

	case connectapi.TypeStruct:
		var fields []string
		for i, field := range v.Schema().Fields() {
			value, err := v.FieldAt(i)
			must(t, err)
			if !value.IsNull() {
				fields = append(fields, field.Name+"="+showValue(t, value))
			}
		}
		return "Struct{" + strings.Join(fields, ",") + "}"

	default:
		decoded, err := v.Decode()
		must(t, err)
		return fmt.Sprint(decoded)
	}
}

func expect(t testing.TB, got []string, want ...string) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("-want +got:\n%.2000s", diff)
	}
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
