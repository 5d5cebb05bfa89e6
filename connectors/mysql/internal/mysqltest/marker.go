package mysqltest

import (
	"errors"
	"fmt"
	"maps"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/cdctest"
)

// The table into which [Connector.CatchUp] inserts its rows. Every server has it.
const (
	MarkerDatabase = "mysqltest"
	MarkerTable    = MarkerDatabase + ".marker"
)

// lastMarkerID numbers the markers of all servers and connectors.
var lastMarkerID atomic.Int64

// markerProgress contains the highest ids of the markers that a task has sent.
type markerProgress struct {
	snapshotted int64
	streamed    int64
	committed   int64 // streamed, and followed by a position
}

// markers implements [cdctest.Markers].
type markers struct {
	mu       sync.Mutex
	progress markerProgress
}

func (m *markers) Observe(record cdctest.Record) bool {
	if !strings.Contains(record.Topic, MarkerDatabase) || !strings.HasSuffix(record.Topic, "marker") {
		return false
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	id, _ := cdctest.Field(record.Key, "id").(int64)
	switch record.Op() {
	case "r":
		m.progress.snapshotted = max(m.progress.snapshotted, id)
	case "c":
		m.progress.streamed = max(m.progress.streamed, id)
	}
	return true
}

func (m *markers) Commit(offset connectapi.Offset) {
	m.mu.Lock()
	defer m.mu.Unlock()

	// A task also streams before it resumes a snapshot.
	if _, err := offset.Text("snapshot"); err != nil { // not in a snapshot
		m.progress.committed = m.progress.streamed
	}
}

func (m *markers) Reset() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.progress = markerProgress{}
}

func (m *markers) current() markerProgress {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.progress
}

func (s *Server) createMarkerTable(t testing.TB) {
	t.Helper()
	s.Exec(t, "SET sql_log_bin = 0",
		"CREATE DATABASE IF NOT EXISTS "+MarkerDatabase,
		"CREATE TABLE IF NOT EXISTS "+MarkerTable+" (id BIGINT PRIMARY KEY)")
}

// Configure returns a copy of a configuration whose include lists contain the marker table.
func (*markers) Configure(config map[string]string) map[string]string {
	config = maps.Clone(config)
	for key, pattern := range map[string]string{
		"database.include.list": MarkerDatabase,
		"table.include.list":    MarkerTable,
		"column.include.list":   MarkerTable + ".id",
	} {
		if config[key] != "" {
			config[key] += "," + pattern
		}
	}
	return config
}

// CatchUp waits until the task streams, and has sent all that was committed before the call, followed by a position. If
// the task ends instead, CatchUp returns its error. The configuration must not skip creates.
func (c *Connector) CatchUp() error {
	c.t.Helper()
	session := c.Server.Session(c.t)
	defer session.Close()
	session.Exec("SET binlog_format = ROW, binlog_row_image = FULL")

	// A marker that is older than the task's first position is never streamed, so more than one may be needed.
	// Only the last one counts, so that none is left unread.
	deadline := time.Now().Add(c.Timeout)
	for interval := 25 * time.Millisecond; time.Now().Before(deadline); interval = min(2*interval, time.Second) {
		id := lastMarkerID.Add(1)
		session.Exec(fmt.Sprintf("INSERT INTO %s VALUES (%d)", MarkerTable, id))

		var progress markerProgress
		err := c.AwaitFor(interval, func() bool {
			progress = c.markers.current()
			return progress.committed >= id || progress.snapshotted >= id
		})
		if progress.committed >= id {
			return nil
		}
		if err != nil && !errors.Is(err, cdctest.ErrTimeout) {
			return err
		}
	}
	return cdctest.ErrTimeout
}

// MustCatchUp is like CatchUp. If there is an error, the test fails.
func (c *Connector) MustCatchUp() {
	c.t.Helper()
	must(c.t, c.CatchUp())
}
