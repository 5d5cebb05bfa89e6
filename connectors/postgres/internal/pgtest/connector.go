package pgtest

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/cdctest"
	"github.com/penstockio/penstock/internal/test/testenv"
)

var slotCount atomic.Int64

// Connector runs the task of a source connector against a database.
//
// The server can't send again what the task has confirmed. So before a test goes back with Crash, it has to call
// WithholdAcks or set lsn.flush.mode=manual.
type Connector struct {
	*cdctest.Connector
	Database *Database

	t      testing.TB
	source connectapi.Connector
}

// NewConnector returns a stopped connector. config overrides a configuration that connects as the superuser, has the
// topic.prefix "test" and a slot.name of its own, and uses short intervals. If the test fails, the connector's log is
// printed.
func NewConnector(t testing.TB, source connectapi.Connector, db *Database, config map[string]string) *Connector {
	t.Helper()
	definition, err := source.Definition()
	must(t, err)

	complete := map[string]string{
		"database.hostname":        "127.0.0.1",
		"database.port":            strconv.Itoa(db.Server.PortForConnectors(t)),
		"database.user":            testenv.PostgresUser,
		"database.password":        testenv.PostgresPassword,
		"database.dbname":          db.Name,
		"topic.prefix":             "test",
		"slot.name":                newSlotName(),
		"slot.confirm.interval.ms": "20",
		"slot.check.interval.ms":   "100",
	}
	maps.Copy(complete, config)

	c := &Connector{Connector: cdctest.NewConnector(t, definition, complete), Database: db, t: t, source: source}
	c.Timeout = timeout
	return c
}

func newSlotName() string {
	return fmt.Sprintf("slot%d", slotCount.Add(1))
}

// Slot returns the name of the connector's slot.
func (c *Connector) Slot() string {
	return c.Config["slot.name"]
}

// AwaitFreeSlot waits until the server has noticed that the task has stopped. Only then can the slot be changed.
func (c *Connector) AwaitFreeSlot() {
	c.t.Helper()
	c.Database.Await("SELECT count(*) = 0 FROM pg_replication_slots WHERE active AND slot_name = '" + c.Slot() + "'")
}

// CatchUp waits until the task has sent all that was committed before the call, followed by a position, and takes no
// snapshot. If the task ends instead, CatchUp returns its error. A signal that is not in the log may still be unread.
func (c *Connector) CatchUp() error {
	c.t.Helper()
	end := c.Database.FlushLog()
	err := c.Await(func() bool { return hasReached(c.Offset(), end) })
	if err == cdctest.ErrTimeout {
		return fmt.Errorf("%w: the log ends at %d, the offset is %s, the activity is %q", err, end, c.Offset(), c.Activity())
	}
	return err
}

// MustCatchUp is like CatchUp. If there is an error, the test fails.
func (c *Connector) MustCatchUp() {
	c.t.Helper()
	must(c.t, c.CatchUp())
}

// hasReached reports whether an offset is at an LSN or after it, and has no snapshot in progress.
func hasReached(offset connectapi.Offset, lsn int64) bool {
	fields, _ := offset.Fields()
	for _, key := range []string{"snapshot", "penstock_snapshot", "penstock_incremental"} {
		if _, ok := fields[key]; ok {
			return false
		}
	}

	committed, err := offset.Int64("lsn_commit")
	return err == nil && committed >= lsn
}

// Events returns all events so far, such as "c t id=1 name='Ann'". shown is described at [cdctest.Notation].
func (c *Connector) Events(shown ...string) []string {
	return cdctest.Notation{Namespace: "public", Shown: shown}.Format(c.Records())
}

// WantEvents catches up, and fails the test unless all events so far are the given ones. See [cdctest.CompareEvents].
func (c *Connector) WantEvents(want ...string) {
	c.t.Helper()
	c.MustCatchUp()
	must(c.t, cdctest.CompareEvents(c.Events(), want))
}

// WantTables catches up, and fails the test unless the events so far fit a strict replica and lead to the rows of the
// tables. See [Database.Compare].
func (c *Connector) WantTables(tables ...string) {
	c.t.Helper()
	c.MustCatchUp()

	replica := &cdctest.Replica{HasPartialImages: true}
	must(c.t, replica.Apply(c.Records()...))
	for _, table := range tables {
		must(c.t, c.Database.Compare(replica, table))
	}
}

// NewSnapshot returns the rows that another connector with the same configuration reads in its first snapshot.
func (c *Connector) NewSnapshot() ([]cdctest.Record, error) {
	c.t.Helper()
	fresh := NewConnector(c.t, c.source, c.Database, c.Config)
	fresh.Config["slot.name"], fresh.Config["snapshot.mode"] = newSlotName(), "initial"
	fresh.Start()
	defer fresh.Stop()

	if err := fresh.CatchUp(); err != nil {
		return nil, fmt.Errorf("taking a new snapshot: %w", err)
	}
	return slices.DeleteFunc(fresh.Records(), func(record cdctest.Record) bool { return record.Op() != "r" }), nil
}
