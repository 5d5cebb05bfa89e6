package cdc

import (
	"fmt"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
)

// progressMetrics are the metrics of snapshots.
var progressMetrics = []connectapi.Metric{
	{Name: "snapshot_rows", Help: "Rows that the current or last snapshot has read."},
	{Name: "snapshot_total_rows", Help: "Rows that it has to read, by the server's estimate."},
	{Name: "snapshot_progress", Help: "How much of it is done, from 0 to 1."},
	{Name: "snapshot_rows_per_second", Help: "Its average throughput."},
	{Name: "snapshot_seconds_left", Unit: "seconds", Help: "Time until it ends at that throughput."},
	{Name: "snapshot_tables_left", Help: "Tables that it has yet to read or to finish."},
	{Name: "snapshot_table_progress", Help: "How much of one table is done, from 0 to 1."},
}

// almostDone is the most that is shown before the end, since estimates can be too low.
const almostDone = 0.99

// progress measures a snapshot since it was started or resumed.
type progress struct {
	started time.Time
	rows    int64
	total   int64 // an estimate

	tables    map[sourcedb.TableID]int64 // the estimated rows of the first ones
	estimates []int64                    // the rows of each job
}

// maxDescribedTables is for how many tables the progress is reported. That is done with each batch.
const maxDescribedTables = 100

// expect adds a job whose table has about so many rows.
func (p *progress) expect(job sourcedb.Job, rows int64) {
	p.estimates = append(p.estimates, rows)
	p.total += max(rows-job.Rows, 0)
	if p.tables == nil {
		p.tables = map[sourcedb.TableID]int64{}
	}
	if len(p.tables) < maxDescribedTables {
		p.tables[job.Table] = rows
	}
}

// describe returns the progress as a sentence, and adds it to metrics. left are the jobs that are not finished.
func (p progress) describe(left Jobs, metrics map[string]float64) string {
	total, done := p.rows, 1.0
	if len(left) > 0 {
		total = max(p.total, p.rows)
		done = min(float64(p.rows)/float64(max(total, 1)), almostDone)
	}

	rate, secondsLeft := float64(p.rows)/time.Since(p.started).Seconds(), 0.0
	if rate > 0 {
		secondsLeft = float64(total-p.rows) / rate
	}

	metrics["snapshot_rows"] = float64(p.rows)
	metrics["snapshot_total_rows"] = float64(total)
	metrics["snapshot_progress"] = done
	metrics["snapshot_rows_per_second"] = rate
	metrics["snapshot_seconds_left"] = secondsLeft
	metrics["snapshot_tables_left"] = float64(len(left))
	p.describeTables(left, metrics)

	if len(left) == 0 {
		return fmt.Sprintf("finished with %d rows", p.rows)
	}
	tables := left[0].Table.String()
	if len(left) > 1 {
		tables += fmt.Sprintf(" and %d more", len(left)-1)
	}
	return fmt.Sprintf("table %s; %d of about %d rows, %.0f rows/s, %s left",
		tables, p.rows, total, rate, time.Duration(secondsLeft)*time.Second)
}

func (p progress) describeTables(left Jobs, metrics map[string]float64) {
	key := func(table sourcedb.TableID) string {
		return connectapi.TargetMetric("snapshot_table_progress", table.String())
	}
	for table := range p.tables {
		metrics[key(table)] = 1
	}
	for _, job := range left[:min(len(left), maxDescribedTables)] {
		if rows, isDescribed := p.tables[job.Table]; isDescribed {
			metrics[key(job.Table)] = min(float64(job.Rows)/float64(max(rows, 1)), almostDone)
		}
	}
}
