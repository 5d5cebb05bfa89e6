package postgres_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/cdctest"
	"github.com/penstockio/penstock/connectors/postgres"
	"github.com/penstockio/penstock/connectors/postgres/internal/pgtest"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

const keyedTable = "CREATE TABLE t (id int PRIMARY KEY)"

var testPartition = connectapi.NewPartition("server", "test")

//tier:long It runs a hand-written connector with real servers.
func TestSlotThatDoesNotFitTheOffset(t *testing.T) {
	const (
		drop    = "SELECT pg_drop_replication_slot('SLOT')"
		advance = "SELECT pg_replication_slot_advance('SLOT', pg_current_wal_lsn())"
	)
	for name, test := range map[string]struct {
		statements []string
		config     settings
		wantError  string
		wantEvents []string
		wantStatus string
	}{
		"missing":         {statements: []string{drop}, wantError: "slot does not exist offsets reset"},
		"advanced":        {statements: []string{advance}, wantError: "ahead of the offset trust_slot"},
		"trusted offset":  {statements: []string{advance}, config: settings{"offset.mismatch.strategy": "trust_offset"}, wantError: "ahead"},
		"with two phases": {statements: []string{drop, "SELECT pg_create_logical_replication_slot('SLOT', 'pgoutput', false, true)"}, wantError: "two_phase"},
		"trusted slot": {
			statements: []string{advance},
			config:     settings{"offset.mismatch.strategy": "trust_slot"},
			wantEvents: []string{"c t id=2"},
			wantStatus: "changes may be missing",
		},
		"missing, snapshot when needed": {
			statements: []string{drop},
			config:     settings{"snapshot.mode": "when_needed"},
			wantEvents: []string{"r t id=1", "c t id=2"},
			wantStatus: "were lost new snapshot deleted",
		},
		"advanced, snapshot when needed": {
			statements: []string{advance},
			config:     settings{"snapshot.mode": "when_needed"},
			wantEvents: []string{"r t id=1", "c t id=2"},
			wantStatus: "were lost new snapshot",
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := runningConnector(t, test.config, keyedTable)
			c.Stop()
			c.AwaitFreeSlot()
			c.Database.Exec("INSERT INTO t VALUES (1)")
			for _, statement := range test.statements {
				c.Database.Exec(strings.ReplaceAll(statement, "SLOT", c.Slot()))
			}

			c.Start()

			if test.wantError != "" {
				wantError(t, c.CatchUp(), test.wantError)
				return
			}
			c.MustCatchUp()
			c.Database.Exec("INSERT INTO t VALUES (2)")
			c.WantEvents(test.wantEvents...)
			awaitActivity(t, c, test.wantStatus)
		})
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestSnapshotsWhenNeededAreLimited(t *testing.T) {
	c := runningConnector(t, settings{"snapshot.mode": "when_needed"}, keyedTable)

	var err error
	losses := 0
	for ; err == nil && losses < 10; losses++ {
		c.Database.Session().Exec(fmt.Sprintf(`DO $$ BEGIN LOOP BEGIN
			PERFORM pg_terminate_backend(active_pid) FROM pg_replication_slots WHERE slot_name = '%s';
			PERFORM pg_drop_replication_slot('%[1]s'); RETURN;
			EXCEPTION WHEN object_in_use THEN PERFORM pg_sleep(0.002); END; END LOOP; END $$`, c.Slot()))
		err = c.CatchUp()
	}

	wantError(t, err, "4 times within an hour")
}

//tier:long It runs a hand-written connector with real servers.
func TestSlotOfAnotherConnectorIsRefusedAtOnce(t *testing.T) {
	first := runningConnector(t, settings{"name": "first"}, keyedTable)
	second := pgtest.NewConnector(t, postgres.Source, first.Database, settings{"name": "second", "slot.name": first.Slot()})
	first.Database.Await("SELECT active FROM pg_replication_slots WHERE slot_name = '" + first.Slot() + "'")

	second.Start()

	wantError(t, second.CatchUp(), "connector first reads slot another slot.name")
}

//tier:long It runs a hand-written connector with real servers.
func TestOffsetBeyondTheLogIsRefused(t *testing.T) {
	c := runningConnector(t, nil, keyedTable)
	c.Stop()
	far := connectapi.NewOffset("lsn", int64(1)<<50)

	wantError(t, c.AlterOffset(testPartition, far), "WAL ends")
	c.Commit(testPartition, far)
	c.Start()

	wantError(t, c.Await(func() bool { return false }), "ends before the offset restored")
}

//tier:long It runs a hand-written connector with real servers.
func TestUserCanMoveTheOffsetForwardOnly(t *testing.T) {
	c := runningConnector(t, nil, keyedTable)
	c.Stop()
	c.Database.Exec("INSERT INTO t VALUES (1)")

	wantError(t, c.AlterOffset(testPartition, connectapi.NewOffset("lsn", int64(100))), "can't go back")
	wantError(t, c.AlterOffset(testPartition, connectapi.NewOffset("lsn", "0/16E9058")), "whole number pg_lsn")
	wantError(t, c.AlterOffset(testPartition, connectapi.NewOffset("pos", int64(4))), `"pos" not known`)
	must(t, c.AlterOffset(testPartition, connectapi.NewOffset("lsn", c.Database.FlushLog())))
	c.Database.Exec("INSERT INTO t VALUES (2)")
	c.Start()

	c.WantEvents("c t id=2")
}

// A copy of the disk has the same system identifier, the same timeline and the slot. Only its log differs.
//
//tier:long It runs a hand-written connector with real servers.
func TestServerRestoredFromACopyIsRecognized(t *testing.T) {
	t.Run("it lacks a change", func(t *testing.T) {
		restoreAfter(t, "INSERT INTO t VALUES (1)", "does not have the last transaction restored")
	})
	t.Run("the captured tables were quiet", func(t *testing.T) {
		restoreAfter(t, "SELECT pg_logical_emit_message(false, 'other', repeat('x', 100000))", "never sent restored")
	})
}

// The restored server gives the id of that transaction to another one.
//
//tier:long It runs a hand-written connector with real servers.
func TestServerRestoredWhileATransactionIsHalfSentIsRecognized(t *testing.T) {
	for name, rows := range map[string]int{"its log is shorter": 100, "its log is longer": 30_000} {
		t.Run(name, func(t *testing.T) {
			c := connectorOnOwnServer(t, testenv.PostgresOptions{Settings: []string{"autovacuum=off"}}, settings{"lsn.flush.mode": "manual"}, keyedTable)
			original := c.Database.Server
			c.Start()
			c.MustCatchUp()
			c.Stop()
			original.Stop()
			restored := original.Copy(t)
			must(t, original.Start())
			c.Database.Exec("INSERT INTO t SELECT generate_series(1, 20000)")
			c.Start()
			c.MustCatchUp()
			c.Crash(1 + slices.IndexFunc(c.Positions(), func(p cdctest.Position) bool { return strings.Contains(string(p.Offset), "partial") }))

			must(t, restored.Start())
			moveTo(c, restored)
			c.Database.Exec(fmt.Sprintf("INSERT INTO t SELECT -generate_series(1, %d)", rows))
			c.Start()

			wantError(t, c.Await(func() bool { return false }), "restored from a backup")
		})
	}
}

func restoreAfter(t *testing.T, statement, wantWords string) {
	c := connectorOnOwnServer(t, testenv.PostgresOptions{}, nil, keyedTable)
	original := c.Database.Server
	c.Start()
	c.MustCatchUp()
	c.Stop()
	original.Stop()
	restored := original.Copy(t)
	must(t, original.Start())
	c.Database.Exec(statement)
	c.Start()
	c.MustCatchUp()
	c.Stop()

	must(t, restored.Start())
	moveTo(c, restored)
	c.Database.Exec("INSERT INTO t VALUES (-1), (-2)", "INSERT INTO t SELECT generate_series(2, 5000)")
	c.Start()

	wantError(t, c.CatchUp(), wantWords)
}

//tier:long It runs a hand-written connector with real servers.
func TestStartWithoutTheOffsetOfAnEarlierRunHasAWarning(t *testing.T) {
	c := runningConnector(t, nil, keyedTable)
	if strings.Contains(c.Activity(), "no offset") {
		t.Fatalf("the status of the first start is %q", c.Activity())
	}

	c.Crash(0)
	c.Start()

	awaitActivity(t, c, "no offset reset or lost deleted")
}

//tier:long It runs a hand-written connector with real servers.
func TestLogThatWasRemovedByHandIsExplained(t *testing.T) {
	c := connectorOnOwnServer(t, testenv.PostgresOptions{}, nil, keyedTable)
	c.Start()
	c.MustCatchUp()
	c.Stop()

	segment := c.Database.Value("SELECT pg_walfile_name(restart_lsn) FROM pg_replication_slots")
	c.Database.Exec("INSERT INTO t VALUES (1)", "SELECT pg_switch_wal()", "CHECKPOINT")
	must(t, os.Remove(filepath.Join(c.Database.Server.Dir, "data", "pg_wal", segment)))
	c.Start()

	wantError(t, c.Await(func() bool { return false }), "no longer has To go on")
}

//tier:long It runs a hand-written connector with real servers.
func TestOffsetOfALostLogDoesNotMoveTheSlot(t *testing.T) {
	c := runningConnector(t, settings{"snapshot.mode": "when_needed"}, keyedTable)
	c.Stop()
	fields, err := c.Offset().Fields()
	must(t, err)
	at := regexp.MustCompile(`"at":"[^"]*"`).ReplaceAllString(fields["penstock"].(string), `"at":"100/0"`)
	c.Commit(testPartition, connectapi.NewOffset("lsn_commit", int64(1)<<40, "penstock", at)) // as after a restore
	c.WithholdAcks(true)

	c.Start()
	awaitActivity(t, c, "lost streaming")
	c.Stop()

	if got := c.Database.Value("SELECT confirmed_flush_lsn < '100/0' FROM pg_replication_slots WHERE slot_name = '" + c.Slot() + "'"); got != "t" {
		t.Error("the slot was confirmed beyond the end of the log")
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestSlotThatACrashHasMovedBackRepeatsNothing(t *testing.T) {
	c := connectorOnOwnServer(t, testenv.PostgresOptions{}, nil, keyedTable)
	c.Start()
	c.MustCatchUp()
	c.Database.Exec("INSERT INTO t VALUES (1)", "INSERT INTO t VALUES (2)")
	c.MustCatchUp()

	c.Database.Server.Kill()
	must(t, c.Database.Server.Start())
	c.Database.Exec("INSERT INTO t VALUES (3)")

	c.WantEvents("c t id=1", "c t id=2", "c t id=3")
}

func TestFailoverWithAListOfHosts(t *testing.T) {
	tier.In(t, tier.Oracle)
	c := connectorOnOwnServer(t, testenv.PostgresOptions{Version: 17, Settings: []string{"synchronized_standby_slots=standby"}},
		settings{"slot.failover": "true"}, keyedTable)
	primary := c.Database.Server
	standby := primary.StartStandby(t, "hot_standby_feedback=on", "sync_replication_slots=on", "synchronized_standby_slots=")
	c.Config["database.hostname"] = standby.Addr() + "," + primary.Addr()
	c.Timeout = 3 * time.Minute // the standby may look only each half minute
	c.Start()
	c.MustCatchUp()

	onStandby := pgtest.Connect(t, standby, "postgres")
	testenv.Eventually(t, c.Timeout, "the standby has the slot", func() bool {
		c.Database.Exec("SELECT pg_log_standby_snapshot()")
		c.MustCatchUp()
		return onStandby.Value("SELECT count(*) FROM pg_replication_slots WHERE synced AND NOT temporary") == "1"
	})
	onStandby.Exec("ALTER SYSTEM SET sync_replication_slots = off", "SELECT pg_reload_conf()")
	c.Database.Exec("INSERT INTO t VALUES (1)", "INSERT INTO t VALUES (2)") // the copy of the slot stays behind these
	c.MustCatchUp()
	awaitActivity(t, c, "failover slot")

	primary.Kill()
	must(t, standby.Promote())
	c.Database.Server = standby
	c.Database.Exec("INSERT INTO t VALUES (3)")

	c.WantEvents("c t id=1", "c t id=2", "c t id=3")
}

func TestStandbyThatIsPromotedWhileItIsRead(t *testing.T) {
	tier.In(t, tier.Oracle)
	c := connectorOnOwnServer(t, testenv.PostgresOptions{Version: 17}, nil, keyedTable, "CREATE PUBLICATION dbz_publication FOR TABLE t")
	standby := c.Database.Server.StartStandby(t, "hot_standby_feedback=on")
	c.Config["database.port"] = strconv.Itoa(standby.Port)
	c.Start()
	testenv.Eventually(t, c.Timeout, "the slot exists", func() bool {
		c.Database.Exec("SELECT pg_log_standby_snapshot()")
		return c.Offset() != ""
	})

	must(t, standby.Promote())
	c.Database.Server = standby
	c.Database.Exec("INSERT INTO t VALUES (1)")
	c.MustCatchUp()
	c.Restart()
	c.Database.Exec("INSERT INTO t VALUES (2)")

	c.WantEvents("c t id=1", "c t id=2")
}

func TestUpgradeNeedsTrustInTheSlotOnce(t *testing.T) {
	tier.In(t, tier.Oracle)
	c := connectorOnOwnServer(t, testenv.PostgresOptions{Version: 17}, settings{insertOnlyKey: "public.log"}, keyedTable, "CREATE TABLE log AS SELECT 1 AS n")
	c.Start()
	c.MustCatchUp()
	c.Database.Exec("INSERT INTO t VALUES (1)", "UPDATE pg_attribute SET attoptions = NULL WHERE attoptions IS NOT NULL")
	c.MustCatchUp()

	upgraded := c.Database.Server.Upgrade(t, 18)
	c.Stop()
	moveTo(c, upgraded)
	c.Database.Exec("INSERT INTO t VALUES (2); INSERT INTO log VALUES (2)")
	c.Start()
	wantError(t, c.Await(func() bool { return false }), "another cluster pg_upgrade trust_slot")
	c.Config["offset.mismatch.strategy"] = "trust_slot"
	c.Restart()
	awaitEvents(t, c, 4)
	c.MustCatchUp()
	delete(c.Config, "offset.mismatch.strategy")
	c.Restart()
	c.Database.Exec("INSERT INTO t VALUES (3)")

	c.WantEvents("r log n=1", "c t id=1", "c t id=2", "c log n=2", "c t id=3")
}

//tier:long It runs a hand-written connector with real servers.
func TestDeletionDropsOnlyWhatTheConnectorHasMade(t *testing.T) {
	const ownSlot = "SELECT pg_create_logical_replication_slot('SLOT', 'pgoutput')"

	for name, test := range map[string]struct {
		before    []string
		config    settings
		wantLeft  []string
		wantError string
	}{
		"all is its own":         {},
		"told to keep":           {config: settings{"slot.drop.on.delete": "false"}, wantLeft: []string{"SLOT", "dbz_publication", "dbz_publication_insert"}},
		"the user's publication": {before: []string{"CREATE PUBLICATION dbz_publication FOR TABLE t"}, wantLeft: []string{"dbz_publication"}},
		"the user's slot": {
			before:    []string{"CREATE PUBLICATION dbz_publication FOR TABLE t", ownSlot},
			wantLeft:  []string{"SLOT", "dbz_publication"},
			wantError: "not dropped has not made it pg_drop_replication_slot",
		},
		"another reader": {
			before:    []string{strings.Replace(ownSlot, "SLOT", "SLOT_other", 1)},
			wantLeft:  []string{"SLOT_other", "dbz_publication", "dbz_publication_insert"},
			wantError: "may be read through _other DROP PUBLICATION",
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := connectorFor(t, test.config, keyedTable, "CREATE TABLE log (n int)")
			c.Config[insertOnlyKey], c.Config[onGapKey] = "public.log", "warn"
			for _, statement := range test.before {
				c.Database.Exec(strings.ReplaceAll(statement, "SLOT", c.Slot()))
			}
			c.Start()
			c.MustCatchUp()
			c.Stop()
			definition, err := postgres.Source.Definition()
			must(t, err)

			err = definition.Delete(t.Context(), c.Config, []connectapi.Position{{Partition: testPartition, Offset: c.Offset()}})

			if test.wantError == "" {
				must(t, err)
			} else {
				wantError(t, err, test.wantError)
			}
			left := strings.Fields(strings.ReplaceAll(c.Database.Value(`SELECT string_agg(name, ' ') FROM (
				SELECT slot_name::text FROM pg_replication_slots WHERE database = current_database()
				UNION ALL (SELECT pubname FROM pg_publication ORDER BY 1)) t(name)`), c.Slot(), "SLOT"))
			if !slices.Equal(left, test.wantLeft) {
				t.Errorf("%q are left, want %q", left, test.wantLeft)
			}
		})
	}
}
