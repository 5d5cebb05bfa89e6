package mysql

import (
	"fmt"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connectors/mysql/internal/captures"
	"github.com/penstockio/penstock/connectors/mysql/internal/config"
	"github.com/penstockio/penstock/connectors/mysql/internal/mysqltest"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
	"github.com/penstockio/penstock/connectors/mysql/internal/server"
	"github.com/penstockio/penstock/internal/test/testenv"
)

// tableGroup has the tables t0 to t7, which are enough to share their requests.
type tableGroup struct {
	reader   *rangeSession
	captures []*captures.Capture
	session  *mysqltest.Session
}

var groupCount atomic.Int64

func newTableGroup(t *testing.T, server *mysqltest.Server) tableGroup {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}

	host, port, err := net.SplitHostPort(server.Addr())
	must(err)
	settings, err := config.New(map[string]string{
		"database.hostname": host,
		"database.port":     port,
		"database.user":     "root",
		"topic.prefix":      "shop",
	})
	must(err)
	reader, err := openRangeSession(t.Context(), settings, cdc.NewUnreportedStatus())
	must(err)
	t.Cleanup(reader.Close)

	g := tableGroup{reader: reader.(*rangeSession), session: server.Session(t)}
	database := fmt.Sprint("grouped", groupCount.Add(1))
	g.session.Exec("CREATE DATABASE "+database, "USE "+database, "SET lock_wait_timeout = 60")
	for i := range 8 {
		name := fmt.Sprint("t", i)
		g.session.Exec("CREATE TABLE "+name+" (id int PRIMARY KEY, n int)", "INSERT INTO "+name+" VALUES (1, 1)")

		definition, err := g.reader.conn.DefinitionOf(schema.TableID{Database: database, Name: name})
		must(err)
		capture, err := g.reader.captureOf(definition.Table)
		must(err)
		g.captures = append(g.captures, capture)
	}
	return g
}

func withTableGroups(t *testing.T, test func(*testing.T, tableGroup)) {
	for _, flavor := range mysqltest.Flavors {
		t.Run(string(flavor), func(t *testing.T) {
			t.Parallel()
			test(t, newTableGroup(t, mysqltest.SharedServer(t, flavor)))
		})
	}
}

func TestAGroupLeavesOutATableThatWasAlteredBeforeItsLock(t *testing.T) {
	withTableGroups(t, func(t *testing.T, g tableGroup) {
		isRead := func() bool {
			return g.reader.fetchGroup(g.captures, g.reader.withOwnConnections(t.Context()))[5] != nil
		}

		for change, undo := range map[string]string{
			"ALTER TABLE t5 ADD extra int": "ALTER TABLE t5 DROP extra",
			"ALTER TABLE t5 MODIFY n text": "ALTER TABLE t5 MODIFY n int",
			"RENAME TABLE t5 TO gone":      "RENAME TABLE gone TO t5",
		} {
			testenv.Eventually(t, time.Minute, "the group reads the unchanged table", isRead)

			g.session.Exec(change)
			if isRead() {
				t.Errorf("after %s, the table was read with its old definition", change)
			}
			g.session.Exec(undo)
		}
	})
}

func TestAStalledGroupGivesWayToAlterTable(t *testing.T) {
	withTableGroups(t, func(t *testing.T, g tableGroup) {
		var share []*groupedScan
		for _, capture := range g.captures {
			share = append(share, &groupedScan{capture: capture})
		}

		// The reader stalls at its first row, until a later table is altered.
		isAltered := false
		stall := func(int) bool {
			if !isAltered {
				g.session.Exec("ALTER TABLE t5 ADD extra int")
				isAltered = true
			}
			return true
		}

		var err error
		testenv.Eventually(t, time.Minute, "the group reaches its first row", func() bool {
			err = g.reader.withOwnConnections(t.Context())(func(conn *server.Conn) error { return fetchShare(conn, share, stall) })
			return isAltered
		})

		if err == nil || share[5].rows != nil {
			t.Errorf("the altered table has the rows %v, and the error is %v", share[5].rows, err)
		}
	})
}
