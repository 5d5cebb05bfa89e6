package schema

import (
	"context"
	"encoding/binary"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"
	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/penstockio/penstock/connectors/mysql/internal/mysqltest"
	"github.com/penstockio/penstock/internal/test/tier"
)

// DecodeTableMap is that of the package values, which imports this one. TestMain sets it.
var DecodeTableMap func(body []byte, isMariaDB bool) (*replication.TableMapEvent, error)

func TestCatalogFollowsRealServers(t *testing.T) {
	tier.In(t, tier.Quick, tier.Oracle)
	for _, flavor := range mysqltest.Flavors {
		t.Run(string(flavor), func(t *testing.T) {
			t.Parallel()
			f := newFollower(t, flavor)

			scripts := readLines(t, "testdata/scripts.txt")
			for _, script := range scripts {
				f.run(strings.Split(script, "; "))
			}

			seeds := 4
			if tier.IsLong() {
				seeds = 400
			}
			for seed := range seeds {
				metadata := []string{"FULL", "FULL", "MINIMAL", "NO_LOG"}[seed%4]
				f.run(append([]string{"set global binlog_row_metadata = " + metadata}, randomScript(seed, flavor)...))
			}

			t.Logf("checked %d table maps", f.tableMaps)
			if f.tableMaps < len(scripts)/2 {
				t.Error("the server has accepted too few statements")
			}
		})
	}
}

// follower runs statements in the database d, applies the binary log to a catalog, and compares that with the server.
type follower struct {
	t        *testing.T
	server   *mysqltest.Server
	observer *mysqltest.Session
	events   *replication.BinlogStreamer
	charsets map[uint64]string

	dialect   Dialect
	catalog   *Catalog
	replayed  *Catalog // follows the catalog through history records
	tableMaps int
}

func newFollower(t *testing.T, flavor mysqltest.Flavor) *follower {
	t.Helper()

	f := &follower{t: t, server: mysqltest.SharedServer(t, flavor), charsets: map[uint64]string{}}
	f.observer = f.server.Session(t)
	f.observer.Exec("set sql_mode = '', foreign_key_checks = 0", "set global binlog_row_metadata = FULL")

	var major, minor, patch int
	version := f.observer.Query("select @@version")[0][0]
	if _, err := fmt.Sscanf(version, "%d.%d.%d", &major, &minor, &patch); err != nil {
		t.Fatal(err)
	}
	f.dialect = Dialect{IsMariaDB: flavor == mysqltest.MariaDB, Version: major*10000 + minor*100 + patch}
	f.catalog, f.replayed = NewCatalog(f.dialect), NewCatalog(f.dialect)

	collations := "collations"
	if f.dialect.IsMariaDB {
		collations = "collation_character_set_applicability"
		f.observer.Exec("set global system_versioning_alter_history = keep")
	}
	for _, row := range f.observer.Query("select id, character_set_name from information_schema." + collations) {
		id, _ := strconv.ParseUint(row[0], 10, 64)
		f.charsets[id] = row[1]
	}

	f.server.ResetLog(t)
	syncer := replication.NewBinlogSyncer(replication.BinlogSyncerConfig{
		ServerID:            99,
		Flavor:              string(flavor),
		Host:                "127.0.0.1",
		Port:                uint16(f.server.Port),
		User:                "root",
		Logger:              slog.New(slog.DiscardHandler),
		RowsEventDecodeFunc: func(*replication.RowsEvent, []byte) error { return nil },
	})
	t.Cleanup(syncer.Close)

	var err error
	if f.events, err = syncer.StartSync(mysql.Position{Pos: 4}); err != nil {
		t.Fatal(err)
	}
	f.observer.Exec("create table if not exists mysqltest.steps (n int)")

	return f
}

// run runs a script in an empty database, up to the first difference.
func (f *follower) run(script []string) {
	session := f.server.Session(f.t)
	defer session.Close()
	session.Exec("drop database if exists d", "create database d charset utf8mb4", "use d")

	var accepted []string
	for _, sql := range script {
		if session.Try(sql) != nil {
			continue
		}
		accepted = append(accepted, sql)

		settings := Session{LegacyTimestamps: session.Query("select @@explicit_defaults_for_timestamp")[0][0] == "0"}
		if err := f.compare(settings); err != nil {
			f.t.Errorf("after\n%s\n%v", strings.Join(accepted, ";\n"), err)
			return
		}
	}
}

func (f *follower) compare(settings Session) error {
	definitions := map[TableID]string{}
	for _, row := range f.observer.Query("select table_name from information_schema.tables where table_schema = 'd'") {
		name := "d.`" + strings.ReplaceAll(row[0], "`", "``") + "`"
		definitions[TableID{"d", row[0]}] = f.observer.Query("show create table " + name)[0][1]

		// These make the server log a table map. A few tables accept no row of defaults.
		_ = f.observer.Try("insert ignore into " + name + " values ()")
		_ = f.observer.Try("delete from " + name)
		_ = f.observer.Try("delete history from " + name)
	}

	tableMaps, err := f.catchUp(settings)
	if err != nil {
		return err
	}
	if got := len(f.catalog.tablesIn("d")); got != len(definitions) {
		return fmt.Errorf("the catalog has %d tables, and the server has %d", got, len(definitions))
	}

	for id, definition := range definitions {
		if err := f.compareTable(id, definition, tableMaps[id]); err != nil {
			return fmt.Errorf("%w\n%s", err, definition)
		}
	}

	return nil
}

// catchUp applies the rest of the binary log, and returns the last table map of each table.
func (f *follower) catchUp(settings Session) (tableMaps map[TableID]*replication.TableMapEvent, failure error) {
	f.observer.Exec("insert into mysqltest.steps values (1)")

	ctx, cancel := context.WithTimeout(f.t.Context(), time.Minute)
	defer cancel()

	tableMaps = map[TableID]*replication.TableMapEvent{}
	for tableMaps[TableID{"mysqltest", "steps"}] == nil {
		event, err := f.events.GetEvent(ctx)
		if err != nil {
			f.t.Fatal(err)
		}

		switch e := event.Event.(type) {
		case *replication.TableMapEvent:
			body := event.RawData[replication.EventHeaderSize : len(event.RawData)-replication.BinlogChecksumLength]
			m, err := DecodeTableMap(body, f.dialect.IsMariaDB)
			if err != nil {
				f.t.Fatal(err)
			}
			tableMaps[TableID{string(m.Schema), string(m.Table)}] = m

		case *replication.QueryEvent:
			const sqlModeOffset = 6 // it is the second status variable
			settings.Database = string(e.Schema)
			settings.SQLMode = binary.LittleEndian.Uint64(e.StatusVars[sqlModeOffset:])

			changes, err := f.catalog.Apply(f.dialect.Parse(string(e.Query), settings))
			if err != nil {
				failure = fmt.Errorf("applying %s: %w", e.Query, err)
			}
			replay(f.t, f.replayed, string((&Record{Changes: changes}).Marshal()))
		}
	}

	return tableMaps, failure
}

func (f *follower) compareTable(id TableID, definition string, m *replication.TableMapEvent) error {
	want, err := f.dialect.ParseTable(id, definition)
	if err != nil {
		return err
	}

	got := f.catalog.Table(id)
	if diff := cmp.Diff((*allFields)(want), (*allFields)(got), looseComparison); diff != "" {
		return fmt.Errorf("the catalog differs (-server +catalog):\n%s", diff)
	}
	if diff := cmp.Diff((*allFields)(got), (*allFields)(f.replayed.Table(id)), cmpopts.EquateEmpty()); diff != "" {
		return fmt.Errorf("the history differs:\n%s", diff)
	}

	if m == nil {
		return nil
	}
	f.tableMaps++

	charsetOf := func(collation uint64) string { return f.charsets[collation] }
	tables := map[string]*Table{"the server": want, "the catalog": got}
	if !got.hasRowEnd() {
		tables["Debezium's format"] = f.dialect.importTable(id, changeJSON{Table: describeTable(got)})
	}

	hasOldTemporals := strings.Contains(definition, "mariadb-5.3")
	if len(m.ColumnName) > 0 && !hasOldTemporals {
		tables["the table map"], _ = FromTableMap(m, charsetOf, nil)
	}

	for origin, table := range tables {
		if table == nil || len(table.visibleColumns()) != len(want.visibleColumns()) {
			return fmt.Errorf("the table from %s is %s", origin, table)
		}
		if err := table.Check(m, charsetOf); err != nil {
			return fmt.Errorf("checking the table from %s: %w", origin, err)
		}
	}

	return nil
}

// allFields is a table without the method Equal, which cmp would use.
type allFields Table

// looseComparison ignores what only the server knows, and how it spells defaults and expressions.
var looseComparison = cmp.Options{
	cmpopts.IgnoreFields(allFields{}, "Engine", "Constraints"),
	cmpopts.IgnoreFields(Column{}, "Inputs"),

	cmp.Transformer("kind", func(d Default) DefaultKind {
		if d.Kind == NumberDefault || d.Kind == BinaryDefault {
			return StringDefault
		}
		return d.Kind
	}),

	cmp.Transformer("outline", func(indexes []Index) string {
		// Only the order of possible keys matters. Hashes are tested by checking table maps.
		var unique, others []string
		for _, index := range indexes {
			if index.IsUnique && !slices.ContainsFunc(index.Parts, IndexPart.isExpression) {
				unique = append(unique, index.Name+columnList(index))
			} else {
				others = append(others, index.Name)
			}
		}
		slices.Sort(others)

		return fmt.Sprint(unique, others)
	}),
}

// readLines returns the lines of a file that are neither empty nor comments.
func readLines(t testing.TB, path string) []string {
	t.Helper()

	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}

	return slices.DeleteFunc(strings.Split(string(data), "\n"), func(line string) bool {
		return line == "" || line[0] == '#'
	})
}

func replay(t *testing.T, c *Catalog, records ...string) {
	t.Helper()

	for _, data := range records {
		r, err := c.dialect.ParseRecord([]byte(data))
		if err != nil {
			t.Fatal(err)
		}
		if err := c.Replay(r); err != nil {
			t.Fatal(err)
		}
	}
}
