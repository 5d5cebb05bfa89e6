package verify

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/internal/pipeline/control"
	"github.com/penstockio/penstock/internal/pipeline/requests/reads"
	"github.com/penstockio/penstock/rest/api"
)

// A search index may leave out the rows that it refuses. They count as missing, but neither a repair nor a resync would help.
// And no scan shows whether the source still has them, so their keys are looked up where it may have deleted rows without a change.

// SendWanted has the source send the rows that a sink wants. keys is the text in the sink's status.
func SendWanted(ctx context.Context, p Pipeline, topic, keys string) error {
	var wanted []tablescan.Tuple
	if err := json.Unmarshal([]byte(keys), &wanted); err != nil {
		return fmt.Errorf("reading the keys that the sink wants: %w", err)
	}

	t := &Table{pipeline: p, key: control.Key{Topic: topic}}
	defer t.Close()
	if err := t.openSource(ctx); err != nil {
		return err
	}
	return inSource(t.Source.Repair(ctx, tablescan.Match{Values: wanted}))
}

// leftOutRows returns how many rows the sink has left out, as of the last barrier.
func (t *Table) leftOutRows() int64 {
	flow, _ := t.pipeline.Observe()
	return targetOf(flow, t.key.Target).Tables[t.key.Topic].LeftOutRows
}

// areLeftOut reports whether the rows that the sink has left out account for some differences.
func (t *Table) areLeftOut(differences []difference) bool {
	var missing int64
	for _, d := range differences {
		switch {
		case d.isUndecided:
		case d.target.rows > 0:
			return false
		default:
			missing++
		}
	}
	return missing <= t.leftOutRows()
}

// findVanished returns the keys that the sink had left out when the table was opened, and that the source no longer has.
func (t *Table) findVanished(ctx context.Context) (vanished []tablescan.Tuple, _ error) {
	for keys := range slices.Chunk(t.leftOutKeys, t.batchSize()) {
		rows, err := t.readSourceKeys(ctx, keys)
		if err != nil {
			return nil, inSource(err)
		}
		vanished = append(vanished, slices.DeleteFunc(slices.Clone(keys), func(key tablescan.Tuple) bool { return rows[key].rows > 0 })...)
	}
	return vanished, nil
}

// repairVanished has deletes sent for the keys of findVanished.
func (t *Table) repairVanished(ctx context.Context) error {
	vanished, err := t.findVanished(ctx)
	if err != nil {
		return err
	}
	return inSource(t.Source.Repair(ctx, tablescan.Match{Values: vanished}))
}

// noteLeftOut says in the report that the table is right, but for some rows that the target refuses.
func (f *findings) noteLeftOut(rows int64) {
	f.report.LeftOutRows = rows
	f.report.Cause = "it leaves out rows that the target refuses. Correct them in the source, or edit the mapping"
}

// addLargeDocuments counts the documents that the source leaves out as missing. No scan shows them, since both sides lack them.
func (v verification) addLargeDocuments(report *api.TableVerification) {
	flow, _ := v.pipeline.Observe()
	source := flow.Source.Tables[v.key.Topic]
	isOtherwiseRight := report.Verdict == api.VerdictEqual || report.Verdict == api.VerdictRepaired || report.LeftOutRows > 0
	if source.LeftOutRows == 0 || !isOtherwiseRight {
		return
	}

	report.Verdict, report.Cause = api.VerdictDiffers, source.Cause
	report.SourceRows += source.LeftOutRows
	report.Missing += source.LeftOutRows
	report.LeftOutRows += source.LeftOutRows
}

// addVanished adds the left-out rows that a cascade has deleted to c. The rows below them are found by their keys.
func (r *cascadeRepair) addVanished(ctx context.Context, t *Table, l reads.Link, c *changedRows) error {
	vanished, err := t.findVanished(ctx)
	if err != nil || len(vanished) == 0 {
		return err
	}

	c.keys = append(c.keys, vanished...)
	for i, next := range l.Next {
		var places []int
		for _, name := range r.links[next].ParentColumns {
			places = append(places, slices.IndexFunc(t.Definition.Key, func(column int) bool { return t.Definition.Columns[column].Name == name }))
		}
		if slices.Contains(places, -1) {
			return errTooManyRows
		}
		for _, value := range partsOf(vanished, places) {
			c.values[i][value] = true
		}
	}
	return nil
}
