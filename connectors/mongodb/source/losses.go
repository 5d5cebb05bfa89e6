package source

import (
	"context"
	"fmt"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
)

// These are the codes of the conditions about documents that sinks keep, although they are gone.
const (
	codeDropped = "table-dropped"
	codeRenamed = "table-renamed"
)

var (
	invalidText = cdc.LossOfValue("", "send U+FFFD in place of those bytes")
	timeSeries  = cdc.Loss{Instead: "go on without it, name it in collection.exclude.list, or leave it out of collection.include.list"}
)

// checkTimeSeries returns an error if a captured collection is one of which the task would send nothing.
func (d deployment) checkTimeSeries(ctx context.Context) error {
	if d.IsReplica {
		return nil
	}

	series, err := d.listCaptured(ctx, timeSeriesType)
	if len(series) == 0 {
		return err
	}
	return d.settings.driver.CheckLoss(timeSeries, "%s is a time series collection, for which MongoDB has no change stream", series[0])
}

// showOrphanedDocuments reports that a collection was dropped or renamed. The change stream has no events for its documents.
func (t *task) showOrphanedDocuments(code string, id sourcedb.TableID, what string) {
	if t.captures(id) {
		t.showWrongDocuments(code, id, connectapi.Remedy{}, fmt.Sprintf("a collection was %s, and sinks keep its documents. Remove "+
			"them there, or if it exists again, run", what))
	}
}

// showWrongDocuments reports a loss. text is followed by the command that replaces the documents of the collection.
func (t *task) showWrongDocuments(code string, id sourcedb.TableID, remedy connectapi.Remedy, text string) {
	t.driver.Status().Set(connectapi.Condition{
		Code:     code,
		Subject:  connectapi.Subject{Table: id.String()},
		Severity: connectapi.SeverityDataLoss,
		Message:  fmt.Sprintf("%s: %s %s --replace", id, text, cdc.SnapshotCommand(t.settings.driver.ConnectorName(), id.String())),
		Remedy:   remedy,
	})
}

// JobDone implements [cdc.JobObserver].
func (t *task) JobDone(job sourcedb.Job) {
	if !job.Replaces {
		return
	}
	for _, code := range []string{codeDropped, codeRenamed, cdc.CodeSnapshotIncomplete} {
		t.driver.Status().Resolve(connectapi.Resolution{Code: code, Subject: connectapi.Subject{Table: job.Table.String()}})
	}
}
