package sink

import (
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
)

// reviewStorage reports the target's traffic, and has the tables reported if their intervals or files have changed. Those change
// without a step of the table.
func (d *dispatcher) reviewStorage(now time.Time) {
	if isCharged(d.traits.Traffic) {
		usage, meter := d.traits.Traffic.Usage(), d.task.Meter
		meter.Set(replica.StoreWritesMetric, float64(usage.Writes))
		meter.Set(replica.StoreReadsMetric, float64(usage.Reads))
		meter.Set(replica.StoreDeletesMetric, float64(usage.Deletes))
		meter.Set(replica.StoreWrittenMetric, float64(usage.BytesWritten))
		meter.Set(replica.StoreReadMetric, float64(usage.BytesRead))
		meter.Set(replica.WriteRateMetric, float64(d.pacer.writes.PerMinute(now, usage.Writes)))
	}

	for _, t := range d.topicsInOrder() {
		if t.replica == nil || t.isBusy() || t.hasMoved() {
			continue
		}
		if w := t.replica.writer; w.describeCommits() != w.shownCommits || w.describeFiles() != w.shownFiles {
			w.shownCommits, w.shownFiles = w.describeCommits(), w.describeFiles()
			d.status.noteChange()
		}
	}
}

// describeStorage adds the table's commits and files to its status.
func (w *tableWriter) describeStorage(status *connectapi.TableStatus) {
	status.Commits, status.Files = w.describeCommits(), w.describeFiles()
	w.shownCommits, w.shownFiles = status.Commits, status.Files
	if status.Commits.HoldsBack() && w.pace != nil && w.pace.IsWaiting() {
		status.Taken = w.table.state.Offset
	}
}

func (w *tableWriter) describeCommits() (c connectapi.TableCommits) {
	if w.pace != nil || w.target.Maintainer != nil {
		c.Interval = w.traits.Linger
	}
	if w.pace == nil {
		return c
	}

	if c.IsPaced = w.pacer.decides(w.pace); c.IsPaced && w.pace.Interval() > 0 {
		c.Interval = w.pace.Interval().Round(time.Second)
	}
	c.RewrittenBytes = w.pace.RewrittenBytes()
	return c
}

func (w *tableWriter) describeFiles() connectapi.TableFiles {
	if w.target.Maintainer == nil {
		return connectapi.TableFiles{}
	}

	m, _ := w.target.Maintainer.Maintenance(w.table.name) // zero if the target has not seen the table
	files := connectapi.TableFiles{DataFiles: m.DataFiles, DeleteFiles: m.DeleteFiles, Rows: m.Rows, DeletedRows: m.DeletedRows}
	if !m.MaintainedAt.IsZero() {
		files.MaintainedAtMillis = m.MaintainedAt.UnixMilli()
	}
	return files
}
