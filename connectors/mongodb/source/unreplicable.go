package source

import (
	"fmt"
	"slices"

	"github.com/penstockio/penstock/connect-api/sourcedb"
)

// timeSeriesNote is the note of a version that stands for a time series collection.
const timeSeriesNote = "time series"

func (t *task) isTimeSeries(id sourcedb.TableID) bool {
	known, _ := t.replicas.Known(id, 0)
	return known.Note == timeSeriesNote
}

// showUnreplicable names what the rules match, but has no change stream. A time series collection has documents that the targets
// lack, so it is listed as a paused table. A view has none of its own.
func (t *task) showUnreplicable() error {
	series, err := t.listCaptured(t.ctx, timeSeriesType)
	if err != nil {
		return err
	}
	views, err := t.listCaptured(t.ctx, viewType)
	if err != nil {
		return err
	}

	t.replicas.DropUnless(func(id sourcedb.TableID, _ uint32) bool { return !t.isTimeSeries(id) || slices.Contains(series, id) })
	for _, id := range series {
		problem := fmt.Sprintf("%s is a time series collection, for which MongoDB has no change stream. Leave it out with the "+
			"pipeline's tables, or with --exclude-tables", id)
		t.replicas.Define(sourcedb.Version{ID: id, Problem: problem, Note: timeSeriesNote})
	}

	var omissions []sourcedb.Omission
	for _, id := range views {
		omissions = append(omissions, sourcedb.Omission{Table: id, Reason: "MongoDB has no change stream for a view"})
	}
	t.replicas.ShowOmissions(omissions)
	return nil
}
