package postgres_test

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/cdctest"
	"github.com/penstockio/penstock/connectors/postgres"
	"github.com/penstockio/penstock/connectors/postgres/internal/config"
	"github.com/penstockio/penstock/connectors/postgres/internal/pgtest"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// countResultRows puts a proxy between a connector and its server, which counts the rows in the results of all queries.
func countResultRows(t *testing.T, c *pgtest.Connector) *atomic.Int64 {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	t.Cleanup(func() { listener.Close() })
	c.Config["database.port"], c.Config["database.sslmode"] = strconv.Itoa(listener.Addr().(*net.TCPAddr).Port), "disable"

	var rows atomic.Int64
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go relayAndCount(client, c.Database.Server.Addr(), &rows)
		}
	}()
	return &rows
}

func relayAndCount(client net.Conn, address string, rows *atomic.Int64) {
	const dataRow = 'D'
	defer client.Close()
	upstream, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	go func() {
		defer upstream.Close()
		io.Copy(upstream, client)
	}()

	in, out := bufio.NewReader(upstream), bufio.NewWriter(client)
	for {
		header, err := in.Peek(5)
		if err != nil {
			return
		}
		if header[0] == dataRow {
			rows.Add(1)
		}
		io.CopyN(out, in, 1+int64(binary.BigEndian.Uint32(header[1:])))
		if in.Buffered() == 0 {
			out.Flush()
		}
	}
}

// inTables returns a block that runs statements for every step-th table, in a transaction for each. %1$s is its name.
func inTables(tables, step int, statements string) string {
	const loop = "DO $$ BEGIN FOR i IN 1..%d BY %d LOOP EXECUTE format('%s', 't' || i); COMMIT; END LOOP; END $$"
	return fmt.Sprintf(loop, tables, step, statements)
}

const createSmallTable = "CREATE TABLE %1$s (id int PRIMARY KEY, v int)"

func TestAMigrationCostsTheSameAmongMoreTables(t *testing.T) {
	const maxRowsPerMigration, maxBytesPerMigration = 80, 1500
	for _, tables := range []int{300, 1200} { // a query has at most 1,000
		t.Run(strconv.Itoa(tables), func(t *testing.T) {
			c := connectorFor(t, inRanges, inTables(tables, 1, createSmallTable))
			c.Config["slot.check.interval.ms"] = "3600000" // so the counts do not depend on time
			counter := countResultRows(t, c)
			c.Start()
			r := replicas{cdctest.NewTables(c.Connector), c, t}
			r.Sync()

			costOf := func(statements string) (rows, bytes int) {
				const topic = "test" + streamformat.StateTopicSuffix
				rowsBefore, recordsBefore := counter.Load(), len(c.Topic(topic))
				r.applyWhileDown(statements)
				for _, record := range c.Topic(topic)[recordsBefore:] {
					bytes += len(record.Value.Encoded())
				}
				return int(counter.Load() - rowsBefore), bytes + len(c.Offset())
			}
			idleRows, _ := costOf("SELECT 1")
			rows, bytes := costOf(inTables(tables, 10, "ALTER TABLE %1$s ADD w int DEFAULT 7; INSERT INTO %1$s VALUES (1, 1)"))

			r.wantEqual("t1", fmt.Sprint("t", tables-9))
			r.WantLoads("t1", 1)
			rows, bytes = (rows-idleRows)/(tables/10), bytes/(tables/10)
			t.Logf("a start reads %d rows for a table; a migration reads %d more, and stores %d bytes", idleRows/tables, rows, bytes)
			if rows > maxRowsPerMigration || bytes > maxBytesPerMigration {
				t.Errorf("a migration may read %d rows, and store %d bytes", maxRowsPerMigration, maxBytesPerMigration)
			}
		})
	}
}

// catalogView is what a look reads of all tables.
type catalogView struct {
	survey  *server.Survey
	storage map[uint32]*server.Storage
}

func viewCatalog(t *testing.T, conn *server.Conn) (v catalogView) {
	must(t, conn.InSnapshot(func(server.Visibility) (err error) {
		if v.survey, err = conn.Survey("p"); err != nil {
			return err
		}
		var oids []uint32
		for _, table := range v.survey.Tables {
			oids = append(oids, table.OID)
		}
		v.storage, err = conn.StorageOf(oids...)
		return err
	}))
	return v
}

func TestASessionReadsOnlyTheChangedPartsOfALargeCatalog(t *testing.T) {
	const tables = 250
	c := connectorFor(t, nil, "CREATE TYPE pair AS (a int)", "CREATE TYPE mood AS ENUM ('ok')", "CREATE SCHEMA s",
		"CREATE PUBLICATION p", inTables(tables, 1, createSmallTable), "CREATE TABLE root (id int, v int) PARTITION BY LIST (id)")
	counter := countResultRows(t, c)
	connect := func() *server.Conn {
		s, err := config.New(c.Config)
		must(t, err)
		conn, err := s.Connect(t.Context())
		must(t, err)
		return conn
	}
	conn := connect()
	defer conn.Close()
	viewCatalog(t, conn)
	viewCatalog(t, conn)

	harmless := []string{"SELECT 1", "INSERT INTO t200 VALUES (1, 1)", "CREATE TEMPORARY TABLE second (id int)"}
	for _, statement := range slices.Concat([]string{
		"ALTER TABLE t100 RENAME v TO w",
		"ALTER TABLE t100 ADD p pair",
		"ALTER TYPE pair ADD ATTRIBUTE b int",
		"ALTER TABLE t101 ADD m mood DEFAULT 'ok'",
		"ALTER TYPE mood RENAME VALUE 'ok' TO 'fine'",
		"CREATE UNIQUE INDEX u ON t2 (id)",
		"ALTER TABLE t2 REPLICA IDENTITY USING INDEX u",
		"ALTER INDEX u RENAME TO other",
		"DROP INDEX other",
		"TRUNCATE t3",
		"ALTER TABLE root ATTACH PARTITION t4 FOR VALUES IN (1)",
		"ALTER TABLE t5 SET SCHEMA s",
		"ALTER SCHEMA s RENAME TO z",
		"ALTER PUBLICATION p ADD TABLE t6",
		"ALTER PUBLICATION p DROP TABLE t6",
		"ALTER PUBLICATION p SET (publish = 'insert')",
		"DROP TABLE t7",
		"CREATE TABLE added (); CREATE TEMPORARY TABLE first ()",
	}, harmless) {
		editionBefore, err := conn.CatalogEdition()
		must(t, err)
		c.Database.Exec(statement)
		before := counter.Load()
		got := viewCatalog(t, conn)
		rows := counter.Load() - before

		fresh := connect()
		want := viewCatalog(t, fresh)
		fresh.Close()
		if !reflect.DeepEqual(got, want) {
			t.Errorf("after %s, a new session sees another catalog", statement)
		}

		edition, err := conn.CatalogEdition()
		must(t, err)
		isHarmless := slices.Contains(harmless, statement)
		if (edition == editionBefore) != isHarmless {
			t.Errorf("after %s, the edition has gone from %d to %d", statement, editionBefore, edition)
		}

		// A whole read has four rows for each table, and the list of tables has one.
		if rows >= 3*tables || isHarmless && rows >= tables {
			t.Errorf("after %s, %d rows are read", statement, rows)
		}
	}
}

func TestDDLAmongManyTablesNeedsNoBarrierOrRow(t *testing.T) {
	c := connectorFor(t, inRanges, inTables(250, 1, createSmallTable))
	c.Start()
	cdctest.NewTables(c.Connector).Sync()

	// After the first statement, only an edition or the fallback of 20 seconds can lead to a survey.
	const patience = 15 * time.Second
	for _, table := range []string{"t7", "t8", "t9"} {
		c.Database.Exec("DROP TABLE " + table)
		must(t, c.AwaitFor(patience, func() bool { return c.Statuses()[table].State == connectapi.TableDropped }))
	}
}

func TestDeletionDropsAPublicationWithMoreTablesThanTheServerHasLocks(t *testing.T) {
	options := testenv.PostgresOptions{Settings: []string{
		"max_locks_per_transaction=20", "max_connections=10", "max_wal_senders=2", "max_prepared_transactions=0",
		"max_pred_locks_per_transaction=10", "shared_buffers=4MB", // locks also use the spare memory of these
	}}
	c := connectorOnOwnServer(t, options, settings{"replica.enabled": "true"},
		"CREATE PUBLICATION dbz_publication; COMMENT ON PUBLICATION dbz_publication IS 'Made by Penstock'",
		inTables(2100, 1, "CREATE TABLE %1$s (id int); ALTER PUBLICATION dbz_publication ADD TABLE %1$s"))
	c.Database.Exec("DO $$ BEGIN DROP PUBLICATION dbz_publication; RAISE 'the server has enough locks'; " +
		"EXCEPTION WHEN out_of_memory THEN END $$")
	definition, err := postgres.Source.Definition()
	must(t, err)

	findings, err := c.Validate()
	must(t, err)
	must(t, definition.Delete(t.Context(), c.Config, nil))

	if text := fmt.Sprint(findings); strings.Contains(text, "were not checked") {
		t.Errorf("a pipeline gets the findings %s", text)
	}
	if left := c.Database.Value("SELECT count(*) FROM pg_publication"); left != "0" {
		t.Errorf("%s publications are left", left)
	}
}

func TestTooManyTablesAreRefusedBeforeTheyArePublished(t *testing.T) {
	tier.In(t, tier.Oracle)
	const refusal = "selects 20001 tables, and the limit is 20000"
	c := connectorOnOwnServer(t, testenv.PostgresOptions{}, inRanges, "CREATE TABLE kept (id int PRIMARY KEY)")
	c.Start()
	r := replicas{cdctest.NewTables(c.Connector), c, t}
	r.Sync()
	c.Stop()
	c.Database.Exec(inTables(connectapi.MaxTables, 1, "CREATE TABLE %1$s (id int); ALTER TABLE %1$s REPLICA IDENTITY FULL"),
		"INSERT INTO kept VALUES (1)")

	if findings, err := c.Validate(); !strings.Contains(fmt.Sprint(findings, err), refusal) {
		t.Errorf("the validation returns %v and %v", findings, err)
	}
	for _, refused := range []*pgtest.Connector{c, pgtest.NewConnector(t, postgres.Source, c.Database, inRanges)} {
		refused.Start()
		if err := refused.Await(func() bool { return false }); !strings.Contains(fmt.Sprint(err), refusal) {
			t.Errorf("the task ends with %v", err)
		}
		refused.Stop()
	}
	if made := c.Database.Value("SELECT count(*) FROM pg_publication_rel, pg_replication_slots"); made != "1" {
		t.Errorf("there are %s pairs of a published table and a slot", made)
	}

	c.Config["replica.rules"] = `[{"match": "kept"}]`
	r.applyWhileDown("INSERT INTO kept VALUES (2)")
	r.wantEqual("kept")
	r.WantLoads("kept", 1)
}
