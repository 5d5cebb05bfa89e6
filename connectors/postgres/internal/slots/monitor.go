package slots

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/postgres/internal/conditions"
	"github.com/penstockio/penstock/connectors/postgres/internal/config"
	"github.com/penstockio/penstock/connectors/postgres/internal/pgoutput"
	"github.com/penstockio/penstock/connectors/postgres/internal/publications"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
	"github.com/penstockio/penstock/internal/wait"
)

const (
	// DefaultWarnBytes is how much log a slot may keep without a warning if the server has no limit.
	DefaultWarnBytes = 10 << 30

	// warningTime is how long before the loss of a slot there is a warning.
	warningTime = time.Hour

	// stuckChecks is after how many checks the growth of a slot is judged if it has not moved.
	stuckChecks = 6

	// trendChecks is over how many checks it is judged otherwise.
	trendChecks = 60
)

// Monitor watches the slot. It does not depend on the task's progress, since the log grows most while that is paused.
type Monitor struct {
	settings *config.Settings
	status   *relational.Status
	acks     *Acks

	// These belong to run.
	conn      *server.Conn // nil after a failure
	hasFailed bool         // the last check

	mu         sync.Mutex
	checks     []slotCheck // the last ones, oldest first
	surveyedAt time.Time   // when the task last looked at the tables
}

type slotCheck struct {
	at time.Time
	*server.Slot
}

// NewMonitor returns a monitor that does not run yet.
func NewMonitor(s *config.Settings, status *relational.Status, a *Acks) *Monitor {
	return &Monitor{settings: s, status: status, acks: a}
}

// Run checks the slot until ctx ends.
func (m *Monitor) Run(ctx context.Context) {
	m.NoteSurvey()

	for pause := min(time.Second, m.settings.CheckInterval); wait.Sleep(ctx, pause); pause = m.settings.CheckInterval {
		err := m.check(ctx)

		// A server that shuts down waits until its last record is confirmed, which a paused task would never do.
		if server.Code(err) == server.CodeShuttingDown && m.hasFailed {
			m.acks.abortStream()
		}

		m.hasFailed = err != nil
		if m.hasFailed && ctx.Err() == nil {
			m.status.Warn(cdc.Warning{Subject: m.settings.Slot, Message: "the slot could not be checked"}, "error", err)
			m.disconnect()
		}
	}
	m.disconnect()
}

func (m *Monitor) disconnect() {
	if m.conn != nil {
		m.conn.Close()
		m.conn = nil
	}
}

func (m *Monitor) check(ctx context.Context) (err error) {
	if m.conn == nil {
		if m.conn, err = m.settings.Target.Connect(ctx); err != nil {
			return err
		}
	}

	slot, err := m.conn.Slot(m.settings.Slot)
	if err != nil {
		return err
	}
	if slot != nil && slot.Confirmed != 0 {
		m.report(slot, m.remember(slot))
	} else {
		m.forgetSlot()
	}

	if err := m.protectWriters(); err != nil && ctx.Err() == nil {
		m.status.Warn(cdc.Warning{Subject: m.settings.Publication, Message: "the publication could not be checked"}, "error", err)
	}

	former, err := DescribeFormerSlots(m.settings, m.conn)
	if err != nil {
		return err
	}
	m.status.SetWarning(conditions.FormerSlot, relational.NoRemedy, former)
	return nil
}

// forgetSlot withdraws what was said of a slot that is gone.
func (m *Monitor) forgetSlot() {
	m.mu.Lock()
	hadSlot := len(m.checks) > 0
	m.checks = nil
	m.mu.Unlock()

	if hadSlot {
		m.report(&server.Slot{}, -1)
	}
}

// remember stores a check, and returns the time until the slot is lost if it goes on like this. That is negative if the
// slot keeps up.
func (m *Monitor) remember(slot *server.Slot) time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()

	m.checks = append(m.checks[max(len(m.checks)+1-trendChecks, 0):], slotCheck{time.Now(), slot})
	return timeLeft(m.checks)
}

func timeLeft(checks []slotCheck) time.Duration {
	last := checks[len(checks)-1]
	switch {
	case last.IsLost || last.HasLimit && last.SafeBytes <= 0:
		return 0
	case !last.HasLimit:
		return -1
	}

	first := len(checks) - 1
	for first > 0 && checks[first-1].Restart == last.Restart {
		first--
	}
	if len(checks)-first < stuckChecks {
		if len(checks) < trendChecks {
			return -1
		}
		first = 0
	}

	const never = 365 * 24 * time.Hour
	growth := last.RetainedBytes() - checks[first].RetainedBytes()
	if growth <= 0 {
		return -1
	}
	return time.Duration(min(float64(last.at.Sub(checks[first].at))*float64(last.SafeBytes)/float64(growth), float64(never)))
}

func (m *Monitor) report(slot *server.Slot, left time.Duration) {
	metrics := map[string]float64{
		"slot_retained_bytes":    float64(slot.RetainedBytes()),
		"slot_unconfirmed_bytes": float64(max(slot.LogEnd, slot.Confirmed) - slot.Confirmed),
		"slot_safe_bytes":        -1,
		"slot_seconds_left":      -1,
		"slot_catalog_xmin_age":  float64(slot.CatalogXminAge),
		"slot_spilled_bytes":     float64(slot.SpilledBytes),
	}
	if slot.HasLimit {
		metrics["slot_safe_bytes"] = float64(max(slot.SafeBytes, 0))
	}
	if left >= 0 {
		metrics["slot_seconds_left"] = left.Seconds()
	}
	m.status.SetMetrics(metrics)
	m.status.ReportStandstill(uint64(metrics["slot_unconfirmed_bytes"]))

	name, retained := m.settings.Slot, FormatBytes(slot.RetainedBytes())
	var danger, retention string
	switch {
	case slot.IsLost:
		danger = DescribeLoss(name, slot)
	case left == 0:
		danger = fmt.Sprintf("slot %s keeps %s of log, more than max_slot_wal_keep_size allows, and will be lost at the next "+
			"checkpoint. %s, or raise that setting at once", name, retained, m.adviceFor(slot))
	case left > 0 && left <= warningTime:
		danger = fmt.Sprintf("slot %s keeps %s of log, and will be lost in about %s if it goes on like this. %s, or raise "+
			"max_slot_wal_keep_size", name, retained, left.Round(time.Second), m.adviceFor(slot))
	case slot.RetainedBytes() > WarnBytes(m.settings, slot):
		retention = fmt.Sprintf("slot %s keeps %s of log on the server's disk. %s", name, retained, m.adviceFor(slot))
	}
	m.status.SetWarning(conditions.SlotInDanger, relational.NoRemedy, danger)
	m.status.SetWarning(conditions.SlotRetainsWAL, relational.NoRemedy, retention)
}

// WarnBytes returns how much WAL a slot may keep without a warning.
func WarnBytes(s *config.Settings, slot *server.Slot) int64 {
	switch {
	case s.WarnBytes > 0:
		return s.WarnBytes
	case slot.HasLimit:
		return (slot.RetainedBytes() + slot.SafeBytes) / 2
	}
	return DefaultWarnBytes
}

// adviceFor returns what a user can do so that the server removes the log that a slot keeps.
func (m *Monitor) adviceFor(slot *server.Slot) string {
	if isMostlyConfirmed := slot.Confirmed-slot.Restart > slot.LogEnd-slot.Confirmed; isMostlyConfirmed {
		if oldest, _, _ := m.conn.OldestTransactions(); oldest != "" {
			return "End the oldest open transaction (" + oldest + ")"
		}
	}
	if !m.settings.FlushesLSN {
		return "Advance the slot, since lsn.flush.mode is manual"
	}
	return "Let the connector catch up: resume it if it is paused, and see what it waits for"
}

// FormatBytes returns a size in MiB or GiB.
func FormatBytes(n int64) string {
	if n >= 1<<30 {
		return fmt.Sprintf("%.1f GiB", float64(n)/(1<<30))
	}
	return fmt.Sprintf("%d MiB", n>>20)
}

// NoteSurvey tells the monitor that the task looks after the tables itself.
func (m *Monitor) NoteSurvey() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.surveyedAt = time.Now()
}

// ProtectWriters looks after the publication while the task is paused or takes a snapshot.
func (m *Monitor) protectWriters() error {
	m.mu.Lock()
	isLookedAfter := time.Since(m.surveyedAt) < 2*m.settings.CheckInterval
	m.mu.Unlock()
	if isLookedAfter {
		return nil
	}

	c, err := publications.Survey(m.settings, m.conn, nil)
	if err != nil {
		return err
	}
	return c.ProtectWriters(m.conn, m.status)
}

// lastCheck returns the last check that is at least so old. Its slot is nil if there is none.
func (m *Monitor) lastCheck(age time.Duration) slotCheck {
	m.mu.Lock()
	defer m.mu.Unlock()

	for i := len(m.checks) - 1; i >= 0; i-- {
		if age == 0 || time.Since(m.checks[i].at) >= age {
			return m.checks[i]
		}
	}
	return slotCheck{}
}

// BytesAfter returns how much log there was after a position a moment ago.
func (m *Monitor) BytesAfter(position pgoutput.LSN) uint64 {
	if check := m.lastCheck(time.Second); check.Slot != nil && check.LogEnd > position {
		return uint64(check.LogEnd - position)
	}
	return 0
}

// Xmin returns the field xmin of events.
func (m *Monitor) Xmin() int64 {
	if m.settings.XminInterval == 0 {
		return 0
	}
	if check := m.lastCheck(0); check.Slot != nil {
		return check.CatalogXmin
	}
	return 0
}

// DescribeSlot returns a part of the task's activity.
func (m *Monitor) DescribeSlot() string {
	check := m.lastCheck(0)
	switch {
	case check.Slot == nil:
		return ""
	case check.IsFailover:
		return "; the failover slot keeps " + FormatBytes(check.RetainedBytes())
	}
	return "; the slot keeps " + FormatBytes(check.RetainedBytes())
}
