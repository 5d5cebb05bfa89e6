package postgres_test

import (
	"fmt"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/cdctest"
	"github.com/penstockio/penstock/connectors/postgres/internal/pgtest"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

const (
	hiddenValue   = "hunter2"
	maskKey       = "column.mask.with.3.chars"
	customerTable = "CREATE TABLE customer (id int PRIMARY KEY, name text, card text); ALTER TABLE customer REPLICA IDENTITY FULL"
	firstCustomer = "INSERT INTO customer VALUES (1, 'Ann', '" + hiddenValue + "')"
)

// awaitEvent waits for an event that ends with a text.
func awaitEvent(t *testing.T, c *pgtest.Connector, suffix string) {
	t.Helper()
	matches := func(event string) bool { return strings.HasSuffix(event, suffix) }
	if err := c.Await(func() bool { return slices.ContainsFunc(c.Events(), matches) }); err != nil {
		t.Fatalf("waiting for the event %q: %v; there are %q", suffix, err, c.Events())
	}
}

// wantNoHiddenValue checks the keys and values of all records, and the log.
func wantNoHiddenValue(t *testing.T, c *pgtest.Connector) {
	t.Helper()
	texts := c.LogLines()
	for _, record := range c.Records() {
		texts = append(texts, record.Topic+" "+cdctest.FormatRow(record.Key)+" "+cdctest.FormatRow(record.Value))
	}

	if i := slices.IndexFunc(texts, func(text string) bool { return strings.Contains(text, hiddenValue) }); i >= 0 {
		t.Fatalf("the hidden value is in %s", texts[i])
	}
}

func TestRenamedTableKeepsEachKindOfRule(t *testing.T) {
	for key, test := range map[string]struct{ patterns, card string }{
		"column.exclude.list":                    {"public.customer.card", ""},
		"column.include.list":                    {"public.customer.(id|name),public.archive..*", ""},
		maskKey:                                  {"public.customer.card", " card='***'"},
		"column.mask.hash.v2.MD5.with.salt.salt": {"public.customer.card", " card='494d4870110a8ef93674221816007b21'"},
		"column.truncate.to.2.chars":             {"public.customer.card", " card='hu'"},
	} {
		t.Run(key, func(t *testing.T) {
			c := runningConnector(t, settings{key: test.patterns, "snapshot.mode": "no_data"}, customerTable, firstCustomer)
			c.Stop()

			c.Database.Exec("ALTER TABLE customer RENAME TO archive", "UPDATE archive SET name = 'Al'")
			c.Start()
			awaitEvent(t, c, "u archive id=1 name='Al'"+test.card)
			awaitActivity(t, c, "stay hidden public.archive.card")
			c.Restart()
			c.Signal("execute-snapshot", `{"data-collections": ["public.archive"]}`)
			awaitEvent(t, c, "r archive id=1 name='Al'"+test.card)

			wantNoHiddenValue(t, c)
		})
	}
}

func TestMaskFollowsMigration(t *testing.T) {
	for name, test := range map[string]struct{ statements, table, column string }{
		"another schema": {"CREATE SCHEMA other; ALTER TABLE customer SET SCHEMA other", "other.customer", "card"},
		"chain of renames": {
			"ALTER TABLE customer RENAME TO a; ALTER TABLE a RENAME card TO pan; UPDATE a SET id = id; ALTER TABLE a RENAME TO b", "b", "pan",
		},
		"copy": {"CREATE TABLE next (LIKE customer INCLUDING ALL); INSERT INTO next TABLE customer", "next", "card"},
		"swap": {
			"CREATE TABLE next (LIKE customer INCLUDING ALL); INSERT INTO next TABLE customer; " +
				"ALTER TABLE customer RENAME TO former; ALTER TABLE next RENAME TO customer", "former", "card",
		},
		"pgroll": {
			"ALTER TABLE customer ADD _pgroll_new_card text; UPDATE customer SET _pgroll_new_card = card; " +
				"ALTER TABLE customer DROP card; ALTER TABLE customer RENAME _pgroll_new_card TO card", "customer", "card",
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := runningConnector(t, settings{maskKey: "public.customer.card"}, customerTable, firstCustomer)

			c.Database.Exec(test.statements)
			c.MustCatchUp()
			c.Restart()
			c.Database.Exec("UPDATE " + test.table + " SET name = 'Al'")

			awaitEvent(t, c, " "+test.table+" id=1 name='Al' "+test.column+"='***'")
			wantNoHiddenValue(t, c)
		})
	}
}

func TestTableThatIsRenamedAndDroppedWhileDownKeepsItsMasks(t *testing.T) {
	c := runningConnector(t, settings{maskKey: "public.customer.card"}, customerTable)
	c.Stop()

	c.Database.Exec("ALTER TABLE customer RENAME TO gone", strings.Replace(firstCustomer, "customer", "gone", 1), "DROP TABLE gone")
	c.Start()

	c.WantEvents("c gone id=1 name='Ann' card='***'")
	must(t, c.Await(func() bool { return !strings.Contains(string(c.Offset()), "hidden") }))
}

func TestPartitionHasTheMasksOfItsTable(t *testing.T) {
	c := runningConnector(t, settings{maskKey: "public.customer.card"},
		"CREATE TABLE customer (id int PRIMARY KEY, name text, card text) PARTITION BY RANGE (id)",
		"CREATE TABLE low PARTITION OF customer DEFAULT", firstCustomer)

	c.Database.Exec("ALTER TABLE customer DETACH PARTITION low", "UPDATE low SET name = 'Al'")

	awaitEvent(t, c, "u low id=1 name='Al' card='***'")
	wantNoHiddenValue(t, c)
}

func TestTableKeepsItsMasksAmongManyHiddenColumns(t *testing.T) {
	var columns []string
	for i := range 250 {
		columns = append(columns, fmt.Sprintf("card%d int", i))
	}
	c := runningConnector(t, settings{"column.exclude.list": "public.(big|customer).card.*", insertOnlyKey: "public.big"},
		"CREATE TABLE big ("+strings.Join(columns, ", ")+")", customerTable, firstCustomer)

	c.Database.Exec("ALTER TABLE customer RENAME TO archive", "UPDATE archive SET name = 'Al'")

	c.WantEvents("r customer id=1 name='Ann'", "u archive id=1 name='Al'")
}

func TestEachOfManyHiddenColumnsStaysHiddenAfterARename(t *testing.T) {
	var columns []string
	for i := range 1200 {
		columns = append(columns, fmt.Sprintf("card%d text", i))
	}
	c := runningConnector(t, settings{"column.exclude.list": "public.big.card.*", resendsKey: "false"},
		"CREATE TABLE big (id int PRIMARY KEY, "+strings.Join(columns, ", ")+")")
	c.Stop()

	c.Database.Exec("ALTER TABLE big RENAME card1199 TO pan", "INSERT INTO big (id, pan) VALUES (1, '"+hiddenValue+"')")
	c.Start()

	c.WantEvents("c big id=1")
}

func TestMoreHiddenColumnsThanAnOffsetHoldsStopTheTask(t *testing.T) {
	var columns, statements []string
	for i := range 1200 {
		columns = append(columns, fmt.Sprintf("card%d_%s text", i, strings.Repeat("x", 50)))
	}
	for i := range 3 {
		statements = append(statements, fmt.Sprintf("CREATE TABLE big%d (%s)", i, strings.Join(columns, ", ")))
	}
	c := connectorFor(t, settings{"column.exclude.list": "public.big.*", insertOnlyKey: "public.big."}, statements...)

	c.Start()

	wantError(t, c.Await(func() bool { return false }), "offset has no room")
}

func TestSettingThatCannotHideItsColumnStopsTheTask(t *testing.T) {
	for column, want := range map[string]string{"card": "has the type", "born": "has the type", "login": "is in the key"} {
		t.Run(column, func(t *testing.T) {
			c := connectorFor(t, settings{maskKey: "public.staff." + column},
				"CREATE TABLE staff (login text PRIMARY KEY, card bigint, born date)",
				"INSERT INTO staff VALUES ('"+hiddenValue+"', 4111111111111111, '1980-01-02')")

			c.Start()

			wantError(t, c.Await(func() bool { return len(c.Events()) > 0 }), maskKey+" public.staff."+column+" "+want)
		})
	}
}

func TestRenamedColumnStopsTheTaskOnceTheOffsetIsReplaced(t *testing.T) {
	for name, replace := range map[string]func(*pgtest.Connector) (connectapi.Offset, error){
		"reset":  func(*pgtest.Connector) (connectapi.Offset, error) { return "", nil },
		"latest": func(c *pgtest.Connector) (connectapi.Offset, error) { return c.OffsetAt(time.Time{}) },
	} {
		t.Run(name, func(t *testing.T) {
			c := runningConnector(t, settings{maskKey: "public.customer.card"}, customerTable, firstCustomer)
			c.Database.Exec("ALTER TABLE customer RENAME card TO pan")
			c.Stop()
			c.AwaitFreeSlot()
			offset, err := replace(c)
			if err != nil {
				t.Fatal(err)
			}
			c.Commit(c.Positions()[0].Partition, offset)
			c.Database.Exec("UPDATE customer SET name = 'Al'")

			c.Start()

			wantError(t, c.Await(func() bool { return len(c.Events()) > 1 }), "public.customer.card matches no captured column")
			c.Config[maskKey] = "public.customer.pan"
			c.Restart()
			awaitEvent(t, c, "customer id=1 name='Al' pan='***'")
			wantNoHiddenValue(t, c)
		})
	}
}

func TestAddedPatternStopsTheTaskUnlessItMatchesAColumn(t *testing.T) {
	c := runningConnector(t, settings{maskKey: "public.customer.card", resendsKey: "false"}, customerTable, firstCustomer)
	c.Database.Exec("ALTER TABLE customer DROP card", "UPDATE customer SET name = 'Al'")
	c.MustCatchUp()
	c.Stop()
	c.Database.Exec("ALTER TABLE customer ADD pin text", "INSERT INTO customer VALUES (2, 'Bo', '"+hiddenValue+"')")

	c.Config["column.exclude.list"] = "public.customer.pni"
	c.Start()

	wantError(t, c.Await(func() bool { return len(c.Events()) > 2 }), "public.customer.pni matches no captured column")
	c.Config["column.exclude.list"] = "public.customer.pin"
	c.Restart()
	awaitEvent(t, c, "customer id=2 name='Bo'")
	wantNoHiddenValue(t, c)
}

// swapLikePgOSC runs the statements with which pg-osc replaces a table by an altered copy.
func swapLikePgOSC(c *pgtest.Connector, table, alter string) {
	shadow, audit, old := "pgosc_st_"+table+"_0a1b2c", "pgosc_at_"+table+"_0a1b2c", "pgosc_op_table_"+table
	c.Database.Exec("CREATE TABLE "+audit+" (at_id serial PRIMARY KEY, LIKE "+table+")",
		"CREATE TABLE "+shadow+" (LIKE "+table+" INCLUDING ALL)",
		"ALTER TABLE "+shadow+" "+alter,
		"INSERT INTO "+shadow+" TABLE "+table,
		"INSERT INTO "+audit+" SELECT 1, * FROM "+table)
	c.MustCatchUp()
	c.Database.Exec("ALTER TABLE " + table + " RENAME TO " + old + "; ALTER TABLE " + shadow + " RENAME TO " + table +
		"; DROP TABLE " + audit + ", " + old)
}

func TestPgOSCSendsNoHiddenValues(t *testing.T) {
	c := runningConnector(t, settings{maskKey: "public.customer.card", "publication.autocreate.mode": "all_tables"},
		customerTable, firstCustomer)
	c.Database.Exec("ALTER TABLE customer RENAME TO client", "UPDATE client SET id = id")
	c.MustCatchUp()

	swapLikePgOSC(c, "client", "ADD note text")
	c.Database.Exec("UPDATE client SET note = 'later'")

	awaitEvent(t, c, "u client id=1 name='Ann' card='***' note='later'")
	wantNoHiddenValue(t, c)
	if events := fmt.Sprint(c.Events()); strings.Contains(events, "pgosc") {
		t.Errorf("got the events %s", events)
	}
}

func TestSwapThatLosesAHiddenColumnStopsTheTask(t *testing.T) {
	c := runningConnector(t, settings{maskKey: "public.customer.card"}, customerTable, firstCustomer)

	swapLikePgOSC(c, "customer", "RENAME card TO pan")

	hasSentAgain := func() bool { return len(c.Events()) > 1 }
	wantError(t, c.Await(hasSentAgain), "public.customer lacks card pan "+maskKey)
	c.Restart()
	wantError(t, c.Await(hasSentAgain), "public.customer lacks card pan "+maskKey)
	c.Config[maskKey] += ",public.customer.pan"
	c.Restart()
	awaitEvent(t, c, "r customer id=1 name='Ann' pan='***'")
	wantNoHiddenValue(t, c)
}

func TestCopyThatLacksAHiddenColumnStopsTheTask(t *testing.T) {
	c := runningConnector(t, settings{maskKey: "public.customer.card", insertOnlyKey: "public.customer_v2"}, customerTable, firstCustomer)

	c.Database.Exec("CREATE TABLE customer_v2 AS SELECT id, name, card AS pan FROM customer")

	wantError(t, c.Await(func() bool { return len(c.Events()) > 1 }), "public.customer_v2 lacks card pan")
	c.Config[maskKey] += ",public.customer_v2.pan"
	c.Restart()
	awaitEvent(t, c, "r customer_v2 id=1 name='Ann' pan='***'")
	wantNoHiddenValue(t, c)
}

func TestTableThatResemblesAWorkTableIsNamedInTheStatus(t *testing.T) {
	c := runningConnector(t, nil, "CREATE TABLE tmp_20260101 (id int PRIMARY KEY); INSERT INTO tmp_20260101 VALUES (1)")

	awaitActivity(t, c, "not captured public.tmp_20260101 table.independent.list")
	c.WantEvents()

	c.Config["table.independent.list"] = "public.tmp_.*"
	c.Restart()
	awaitEvent(t, c, "r tmp_20260101 id=1")
}

func TestPgRepackSendsNoHiddenValues(t *testing.T) {
	tier.In(t, tier.Full)
	if testenv.MatrixServer() != "" {
		testenv.SkipForVersion(t, "pg_repack is installed only for the system's PostgreSQL")
	}
	testenv.Need(t, "pg-repack")
	c := runningConnector(t, settings{maskKey: "public.customer.card", "publication.autocreate.mode": "all_tables"},
		"CREATE EXTENSION pg_repack", customerTable, firstCustomer)
	server := c.Database.Server
	c.Stop() // so that no survey finds the work tables, and their rows come from the stream

	repack := exec.CommandContext(t.Context(), server.Program("pg_repack"), "--host=127.0.0.1", "--port="+strconv.Itoa(server.Port),
		"--username="+testenv.PostgresUser, "--dbname="+c.Database.Name, "--table=customer")
	repack.Env = append(repack.Environ(), "PGPASSWORD="+testenv.PostgresPassword)
	if output, err := repack.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, output)
	}
	c.Database.Exec("UPDATE customer SET name = 'Al'")
	c.Start()

	c.WantEvents("r customer id=1 name='Ann' card='***'", "u customer id=1 name='Al' card='***'")
}
