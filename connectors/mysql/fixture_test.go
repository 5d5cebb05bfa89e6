package mysql_test

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connectors/internal/cdctest"
	"github.com/penstockio/penstock/connectors/mysql"
	"github.com/penstockio/penstock/connectors/mysql/internal/mysqltest"
	"github.com/penstockio/penstock/internal/test/testenv"
)

//tier:full These tests go through many cases on real servers.

func TestMain(m *testing.M) {
	testenv.Main(m)
}

// fixture is a database of its own on a shared server, and a connector for it that is not started yet.
type fixture struct {
	*mysqltest.Connector
	t        *testing.T
	database string
	session  *mysqltest.Session
}

var fixtureCount atomic.Int64

// onBothServers runs a test on MySQL and on MariaDB.
func onBothServers(t *testing.T, test func(t *testing.T, f *fixture)) {
	for _, flavor := range mysqltest.Flavors {
		t.Run(string(flavor), func(t *testing.T) {
			t.Parallel()
			test(t, newFixture(t, mysqltest.SharedServer(t, flavor)))
		})
	}
}

func newFixture(t *testing.T, server *mysqltest.Server) *fixture {
	f := &fixture{t: t, database: fmt.Sprintf("db%d", fixtureCount.Add(1)), session: server.Session(t)}
	f.session.Exec("CREATE DATABASE "+f.database, "USE "+f.database)
	f.Connector = f.newConnector(server)
	return f
}

func (f *fixture) newConnector(server *mysqltest.Server) *mysqltest.Connector {
	definition, err := mysql.Source.Definition()
	if err != nil {
		f.t.Fatal(err)
	}

	c := mysqltest.NewConnector(f.t, definition, server, map[string]string{
		"database.include.list": f.database,
		"schema.history.internal.store.only.captured.databases.ddl": "true",

		"reload.after.schema.change": "false", // those rows would come at any moment
	})
	c.Timeout = time.Minute
	return c
}

// run starts the connector with more keys, and waits until it has caught up. $db stands for the database.
func (f *fixture) run(keysAndValues ...string) {
	f.t.Helper()
	for pair := range slices.Chunk(keysAndValues, 2) {
		f.Config[f.expand(pair[0])] = f.expand(pair[1])
	}

	f.Start()
	f.MustCatchUp()
}

func (f *fixture) expand(text string) string {
	return strings.ReplaceAll(text, "$db", f.database)
}

// signal sends a signal as the worker's REST interface does.
func (f *fixture) signal(kind, data string) {
	f.Signal(kind, f.expand(data))
}

// awaitLog waits until so many lines of the log contain a text, and the connector has caught up.
func (f *fixture) awaitLog(count int, text string) {
	f.t.Helper()
	if err := f.Await(func() bool { return strings.Count(strings.Join(f.LogLines(), "\n"), text) >= count }); err != nil {
		f.t.Fatalf("waiting for %q in the log: %v", text, err)
	}
	f.MustCatchUp()
}

// events returns the change events as their operations and rows.
func (f *fixture) events() []string {
	var events []string
	for _, record := range f.Records() {
		if record.Op() != "" {
			events = append(events, record.Op()+" "+cdctest.FormatRow(record.After()))
		}
	}
	return events
}

func (f *fixture) wantEvents(want ...string) {
	f.t.Helper()
	if got := f.events(); !slices.Equal(got, want) {
		f.t.Fatalf("got %d events, want %d\n%.1000s\n%.1000s", len(got), len(want), fmt.Sprint(got), fmt.Sprint(want))
	}
}

// wantEqualReplica checks that the events so far lead to the rows of a new snapshot.
func (f *fixture) wantEqualReplica(replica *cdctest.Replica) {
	f.t.Helper()
	f.MustCatchUp()
	if err := replica.Apply(f.Records()...); err != nil {
		f.t.Fatal(err)
	}

	fresh, want := f.newConnector(f.Server), &cdctest.Replica{}
	if mode, isSet := f.Config[cdc.UnfitValuesKey]; isSet {
		fresh.Config[cdc.UnfitValuesKey] = mode
	}
	fresh.Start()
	fresh.MustCatchUp()
	fresh.Stop()
	if err := want.Apply(fresh.Records()...); err != nil {
		f.t.Fatal(err)
	}

	if err := replica.Compare(want); err != nil {
		f.t.Fatal(err)
	}
}

// crashAfter stops the connector as if its last committed position were the first one after so many records.
func (f *fixture) crashAfter(records int) {
	f.t.Helper()
	positions := f.Positions()
	i := slices.IndexFunc(positions, func(p cdctest.Position) bool { return p.RecordsBefore >= records })
	if i < 0 || positions[i].RecordsBefore == len(f.Records()) {
		f.t.Fatalf("there is no position between record %d and the last one", records)
	}
	f.Crash(i + 1)
}
