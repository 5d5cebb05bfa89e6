package mysqltest

import (
	"errors"
	"fmt"
	"maps"
	"strings"
	"sync/atomic"
	"testing"
	"time"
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

func (p *markerProgress) observe(marker Record) {
	id, _ := Field(marker.Key, "id").(int64)
	switch marker.Op() {
	case "r":
		p.snapshotted = max(p.snapshotted, id)
	case "c":
		p.streamed = max(p.streamed, id)
	}
}

func isMarker(r Record) bool {
	return strings.Contains(r.Topic, MarkerDatabase) && strings.HasSuffix(r.Topic, "marker")
}

func (s *Server) createMarkerTable(t testing.TB) {
	t.Helper()
	s.Exec(t, "SET sql_log_bin = 0",
		"CREATE DATABASE IF NOT EXISTS "+MarkerDatabase,
		"CREATE TABLE IF NOT EXISTS "+MarkerTable+" (id BIGINT PRIMARY KEY)")
}

// withMarkerTable returns a copy of a configuration whose include lists contain the marker table.
func withMarkerTable(config map[string]string) map[string]string {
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
		err := c.await(interval, func() bool {
			progress = c.markerProgress()
			return progress.committed >= id || progress.snapshotted >= id
		})
		if progress.committed >= id {
			return nil
		}
		if err != nil && !errors.Is(err, ErrTimeout) {
			return err
		}
	}
	return ErrTimeout
}

func (c *Connector) markerProgress() markerProgress {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.markers
}

// MustCatchUp is like CatchUp. If there is an error, the test fails.
func (c *Connector) MustCatchUp() {
	c.t.Helper()
	must(c.t, c.CatchUp())
}
