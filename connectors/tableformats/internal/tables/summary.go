package tables

import (
	"maps"
	"strconv"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"
)

// summary returns the summary of the snapshot, with the counts that query engines use for their plans.
func (w *snapshotWriter) summary() *table.Summary {
	var added, removed counts
	for _, f := range w.change.Added {
		added.add(f)
	}
	for _, f := range w.change.Removed {
		removed.add(f)
	}
	for _, entries := range w.overwritten {
		for _, entry := range entries {
			removed.add(entry.DataFile())
		}
	}

	properties := w.InheritedProperties()
	maps.Copy(properties, w.change.Properties)
	for i, names := range countNames {
		if added[i] > 0 {
			properties[names.added] = strconv.FormatInt(added[i], 10)
		}
		if removed[i] > 0 {
			properties[names.removed] = strconv.FormatInt(removed[i], 10)
		}
		if before := w.Total(names.total); w.change.Publishes {
			properties[names.total] = strconv.FormatInt(added[i], 10)
		} else if before >= 0 {
			properties[names.total] = strconv.FormatInt(before+added[i]-removed[i], 10)
		}
	}

	operation := table.OpOverwrite
	switch {
	case w.change.Publishes:
	case w.change.Rewrites != nil && !w.change.ErasesRows:
		operation = table.OpReplace
	case added[deleteFiles] == 0 && len(w.change.Removed) == 0:
		operation = table.OpAppend
	case added[dataFiles] == 0:
		operation = table.OpDelete
	}
	return &table.Summary{Operation: operation, Properties: properties}
}

// Total returns a total from the summary of Head, such as total-data-files. It returns -1 if that is not known.
func (t *Table) Total(name string) int64 { return totalIn(t.Head(), name) }

func totalIn(s *table.Snapshot, name string) int64 {
	if s == nil {
		return 0
	}

	total, err := strconv.ParseInt(valueOf(s.Summary).Properties[name], 10, 64)
	if err != nil {
		return -1
	}
	return total
}

// Totals describe the files of a snapshot.
type Totals struct {
	DataFiles, DeleteFiles int64
	Rows, DeletedRows      int64 // a delete counts until compaction removes it, even if its data file has gone before
}

// totalsOf returns nil if the writer of a snapshot has not stated its totals.
func totalsOf(s *table.Snapshot) *Totals {
	of := func(count int) int64 { return totalIn(s, countNames[count].total) }
	if min(of(dataFiles), of(deleteFiles), of(records), of(positionDeletes), of(equalityDeletes)) < 0 {
		return nil
	}
	return &Totals{of(dataFiles), of(deleteFiles), of(records), min(of(positionDeletes)+of(equalityDeletes), of(records))}
}

// What a summary counts.
const (
	dataFiles = iota
	deleteFiles
	records
	positionDeletes
	equalityDeletes
	filesSize
)

var countNames = [...]struct{ added, removed, total string }{
	dataFiles:       {"added-data-files", "deleted-data-files", "total-data-files"},
	deleteFiles:     {"added-delete-files", "removed-delete-files", "total-delete-files"},
	records:         {"added-records", "deleted-records", "total-records"},
	positionDeletes: {"added-position-deletes", "removed-position-deletes", "total-position-deletes"},
	equalityDeletes: {"added-equality-deletes", "removed-equality-deletes", "total-equality-deletes"},
	filesSize:       {"added-files-size", "removed-files-size", "total-files-size"},
}

type counts [len(countNames)]int64

func (c *counts) add(f iceberg.DataFile) {
	c[filesSize] += SizeOf(f)
	switch f.ContentType() {
	case iceberg.EntryContentData:
		c[dataFiles]++
		c[records] += f.Count()
	case iceberg.EntryContentPosDeletes:
		c[deleteFiles]++
		c[positionDeletes] += f.Count()
	case iceberg.EntryContentEqDeletes:
		c[deleteFiles]++
		c[equalityDeletes] += f.Count()
	}
}
