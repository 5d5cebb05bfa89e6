package sink

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/internal/pipeline/sink/rowbuffer"
	"github.com/penstockio/penstock/internal/pipeline/sink/tablestate"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// A search index may refuse a single row for its values. A load would only meet that row again, so a mirror leaves it out: it
// deletes the row's older version, stores the key in its state, and goes on. The key is removed from the state when a whole row
// or a delete comes for it. An update that lacks some values can't be written, since the index has no row from which to keep
// them. The table then *wants* the row: its status names the key, and the worker has the source send the whole row again.
//
// The writers of a load pass their refused rows to the sink in their receipts. If the target refuses too many rows, the table fails.
// It then watches its changes, and only asks for a load when many of those rows have changed.

// mayLeaveOut reports whether the table leaves refused rows out. It does not if it may have the only copy of its rows, since no
// later load could bring them back.
func (t *storedTable) mayLeaveOut() bool {
	return t.cfg.LeavesOutRows && t.state.Mode == replica.Mirror && !t.state.IsOnlyCopy && t.catalog.shared == nil
}

// tooManyError is the error of a write after which a table would leave out too many rows.
type tooManyError struct{ rows tablestate.LeftOutRows }

func (e tooManyError) Error() string {
	last := e.rows[len(e.rows)-1]
	return fmt.Sprintf("the target refuses more rows than the %d that a table may leave out, such as %s", replica.MaxLeftOutRows,
		describeLeftOut(last))
}

// writeBatches writes the batches of the buffer with the table's state, and leaves out the rows that the target refuses.
func (w *tableWriter) writeBatches(ctx context.Context, batches []*replica.Batch) error {
	t, next := w.table, w.table.state
	rows := next.LeftOut.In(t.encoder.IsStaged)
	if len(*rows) > 0 {
		*rows = w.followLeftOut(*rows, batches)
		batches = slices.DeleteFunc(slices.Clone(batches), func(b *replica.Batch) bool { return len(b.Rows) == 0 })
	}
	if t.wantsRowsWithoutSourceKey(*rows) {
		return fmt.Errorf("%w: a row that it has left out has changed, and can't be read by its key", replica.ErrNeedsLoad)
	}

	err := t.write(ctx, next, batches)
	if refusal, isRefusal := errors.AsType[*replica.RefusalError](err); isRefusal {
		// This is the old table, which is only fed until its rebuild. The rejection ends the feed. If the changes were held
		// instead, the rebuild would wait behind them.
		if len(refusal.Rows) == 0 && next.IsFeeding() {
			return table.Reject(refusal.Err)
		}
		if len(refusal.Rows) == 0 {
			return holdChanges(err)
		}
		if next.IsFeeding() && t.feed != nil && t.feed.projection != nil {
			// The refused values are meant for the new table, such as hashes in the place of numbers. The rows themselves are
			// not wrong, so the old table keeps their older versions.
			return t.write(ctx, t.state, nil)
		}
		*rows = rows.With(leftOutRowsOf(t.encoder, refusal))
		if rows.AreTooMany() {
			return tooManyError{*rows}
		}
		err = t.deleteRefused(ctx, next, refusal)
	}
	if err == nil {
		t.state.LeftOut = next.LeftOut
	}
	return err
}

// deleteRefused deletes the older versions of refused rows, and stores a state that has their keys.
func (t *storedTable) deleteRefused(ctx context.Context, next tablestate.State, refusal *replica.RefusalError) error {
	deletes, err := t.encoder.DeletesFor(refusal.Rows)
	if err != nil {
		return err
	}

	// The task may be killed between the deletes and the state. The refused patch then comes again, and if a correction follows
	// it, the target would accept it and make a row that lacks values. So the keys of refused patches are stored first, with
	// the former position.
	if slices.ContainsFunc(refusal.Rows, func(r replica.RefusedRow) bool { return r.Batch.Op == replica.Patch }) {
		guarded := t.stored
		rows := guarded.LeftOut.In(t.encoder.IsStaged)
		*rows = rows.With(leftOutRowsOf(t.encoder, refusal))
		if err := t.write(ctx, guarded, nil); err != nil {
			return err
		}
	}
	return t.write(ctx, next, []*replica.Batch{deletes})
}

// followLeftOut returns the rows that stay left out after some batches. It removes the patches of such rows from the batches.
func (w *tableWriter) followLeftOut(rows tablestate.LeftOutRows, batches []*replica.Batch) tablestate.LeftOutRows {
	rows = slices.Clone(rows)
	byKey := make(map[tablescan.Tuple]*tablestate.LeftOutRow, len(rows))
	for i := range rows {
		byKey[rows[i].Key] = &rows[i]
	}

	for _, b := range batches {
		b.Rows = slices.DeleteFunc(b.Rows, func(row []byte) bool {
			key := w.table.encoder.KeyOf(b, row)
			if b.Op != replica.Patch {
				delete(byKey, key)
				return false
			}
			if byKey[key] != nil {
				byKey[key].IsWanted = true
			}
			return byKey[key] != nil
		})
	}
	return slices.DeleteFunc(rows, func(row tablestate.LeftOutRow) bool { return byKey[row.Key] == nil })
}

// wantsRowsWithoutSourceKey reports whether some rows are wanted, although the source would not know their keys.
func (t *storedTable) wantsRowsWithoutSourceKey(rows tablestate.LeftOutRows) bool {
	return slices.ContainsFunc(rows, func(row tablestate.LeftOutRow) bool { return row.IsWanted }) && !t.encoder.HasSourceKey()
}

func leftOutRowsOf(enc *rowbuffer.Encoder, refusal *replica.RefusalError) (rows tablestate.LeftOutRows) {
	const maxReasonBytes = 300
	for _, r := range refusal.Rows {
		rows = append(rows, tablestate.LeftOutRow{
			Key:    enc.KeyOf(r.Batch, r.Row),
			Hash:   rowbuffer.HashOf(r.Batch, r.Row),
			ID:     r.ID,
			Reason: strings.ToValidUTF8(r.Reason[:min(len(r.Reason), maxReasonBytes)], ""),
		})
	}
	return rows
}

// findLeftOut adds the numbers of left-out rows without a key to those that the target has found for some hashes.
func (w *tableWriter) findLeftOut(found map[string][]int64, wanted map[string]int) {
	for _, row := range *w.table.state.LeftOut.In(w.table.encoder.IsStaged) {
		if number, err := strconv.ParseInt(string(row.Key.Texts()[0]), 10, 64); err == nil && wanted[row.Hash] > 0 {
			found[row.Hash] = append(found[row.Hash], number)
		}
	}
}

// awaitCorrections makes a table that has failed for refusals wait until the refused rows change, and adds the remedy to its
// cause. refused is nil if the refusal was not about the values of rows.
func (t *storedTable) awaitCorrections(refused tablestate.LeftOutRows) {
	// Without the source's key, the table can't tell whether a change corrects a refused row. So only a resync helps.
	if t.encoder == nil || !t.encoder.HasSourceKey() {
		refused = nil
	}

	remedy := "Remove the cause, and run penstock pipeline resync"
	if len(refused) > 0 {
		remedy = "Correct the rows in the source or edit the mapping, and the table is loaded again"
	}
	t.state.AddRemedy(remedy)
	t.state.AwaitChanges(refused)
}

// watchForCorrections lets a table that has failed for refused rows ask for a load, if that may succeed after a record.
func (t *storedTable) watchForCorrections(r *streamformat.Record) {
	s, d := &t.state, r.Definition
	refusing, _ := s.Loaded()
	isRedefined := !d.IsProvisional && (refusing == nil || !t.designer.IsUpToDate(refusing, d))
	if isRedefined || r.Kind == streamformat.Truncate || r.Kind == streamformat.Invalid {
		s.StopAwaiting()
		return
	}

	encoder, err := tablescan.NewEncoder(d, nil)
	if r.Kind != streamformat.Changes || len(s.LeftOut.AwaitedKeys) == 0 || err != nil {
		return
	}

	isChanged := map[tablescan.Tuple]bool{}
	for c, err := range r.All() {
		read := encoder.Row
		switch {
		case err != nil:
			// The record is damaged, and may have had a correction. The table asks for a load, which also gets it past the
			// record.
			s.StopAwaiting()
			return
		case c.Op == streamformat.Delete:
			read = encoder.Key
		}
		if row, err := read(c.Row); err == nil {
			isChanged[tablescan.Tuple(row.AppendKey(nil, d.Key))] = true
		}
	}

	left := slices.DeleteFunc(slices.Clone(s.LeftOut.AwaitedKeys), func(key tablescan.Tuple) bool { return isChanged[key] })
	s.LeftOut.AwaitedChanges -= len(s.LeftOut.AwaitedKeys) - len(left)
	if s.LeftOut.AwaitedKeys = left; s.LeftOut.AwaitedChanges <= 0 {
		s.StopAwaiting()
	}
}

// describeLeftOutRows adds to a status what a state says about refused rows.
func describeLeftOutRows(s *tablestate.State, status *connectapi.TableStatus) {
	if s.IsDropped {
		return
	}
	if s.IsAwaitingChanges() {
		status.NeedsLoad, status.Remedy = false, connectapi.RemedyResync
	}
	status.LeftOutRows = int64(len(visibleLeftOut(s)))
	if !s.IsFollowing() {
		return
	}

	var wanted []tablescan.Tuple
	size := 0
	for _, row := range *s.LeftOut.In(s.IsStaging()) {
		if !row.IsWanted {
			continue
		}
		if size += len(row.Key); size <= maxWantedBytes || wanted == nil {
			wanted = append(wanted, row.Key)
		}
	}
	if wanted != nil {
		text, _ := json.Marshal(wanted) // tuples can always be encoded
		status.WantedKeys = string(text)
	}
}

// maxWantedBytes bounds the keys that a status names at a time.
const maxWantedBytes = 4 << 10

// visibleLeftOut returns the left-out rows of which users should know. Those of a staging table only count when it is complete.
func visibleLeftOut(s *tablestate.State) tablestate.LeftOutRows {
	if s.IsDropped {
		return nil
	}
	return *s.LeftOut.In(s.IsHeld())
}

// warnOfLeftOut makes the lasting warning about refused rows agree with the stored state.
func (t *storedTable) warnOfLeftOut(name replica.Name) {
	subject, rows := connectapi.Subject{Topic: t.stored.Topic}, visibleLeftOut(&t.stored)
	if len(rows) == 0 {
		t.task.Status.Resolve(connectapi.Resolution{Code: streamspec.CodeRowsRefused, Subject: subject})
		return
	}

	subject.Table = name.String()
	t.task.Status.Set(connectapi.Condition{
		Code:     streamspec.CodeRowsRefused,
		Subject:  subject,
		Severity: connectapi.SeverityDataLoss,
		Count:    int64(len(rows)),
		Message:  fmt.Sprintf("table %s %s", name, explainLeftOut(rows)),
	})
}

// explainLeftOut returns a sentence about a table with left-out rows, without its subject.
func explainLeftOut(rows tablestate.LeftOutRows) string {
	const maxNamed = 5
	var named []string
	for _, row := range rows[:min(len(rows), maxNamed)] {
		named = append(named, describeLeftOut(row))
	}
	if more := len(rows) - maxNamed; more > 0 {
		named = append(named, fmt.Sprintf("and %d more", more))
	}
	return "leaves out the rows that the target refuses, until you correct them in the source or edit the mapping: " +
		strings.Join(named, "; ")
}

func describeLeftOut(row tablestate.LeftOutRow) string {
	return fmt.Sprintf("%.80q (%s)", row.ID, row.Reason)
}

// leftOutInSwap returns the ids of the rows that the staging table has left out, and that the table must therefore not have either.
// It returns an error if that is known to be otherwise. before is the state before the swap.
func leftOutInSwap(before *tablestate.State) (ids []string, _ error) {
	staged := before.LeftOut.Staged
	if len(staged) == 0 {
		return nil, nil
	}

	// If both tables have the same fields, a row that the staging table refuses must have changed since the old table took it.
	// The old table has missed that change, so its version of the row is outdated and may go.
	hasSameFields := before.Live != nil && before.Live.HasColumnsOf(before.Staged.Definition()) &&
		len((&replica.Step{From: before.Live.Table(), Table: before.Staged.Table()}).Alterations()) == 0
	if hasSameFields && before.Load != nil && before.Load.WasOutdated {
		return nil, nil
	}

	// Each load gives the rows without a key new numbers, so the target can't look a left-out row up in the old table. Only the
	// counts can be compared.
	if len(before.Staged.SourceKey) == 0 && before.Live != nil {
		if len(staged) > len(before.LeftOut.Live) {
			return nil, errRebuildRefused(before, staged[0].ID)
		}
		return nil, nil
	}

	for _, row := range staged {
		ids = append(ids, row.ID)
	}
	return ids, nil
}

// errRebuildRefused returns the error of a swap that would lose the row with an id.
func errRebuildRefused(before *tablestate.State, id string) error {
	rows := before.LeftOut.Staged
	row := rows[max(slices.IndexFunc(rows, func(row tablestate.LeftOutRow) bool { return row.ID == id }), 0)]
	return table.Reject(fmt.Errorf("its rebuild refuses rows that readers see now, such as %s, so the old table stays", describeLeftOut(row)))
}

// swapUnlessRowsAreLost is the Swap of the target for a table with a state.
func (ld *loader) swapUnlessRowsAreLost(before *tablestate.State) stepFunc {
	return func(ctx context.Context, s *replica.Step) (err error) {
		if s.LeftOut, err = leftOutInSwap(before); err != nil {
			return err
		}

		err = ld.target.Swap(ctx, s)
		if refusal, isRefusal := errors.AsType[*replica.RefusalError](err); isRefusal && len(refusal.Rows) > 0 {
			return errRebuildRefused(before, refusal.Rows[0].ID)
		}
		return err
	}
}

// refusals is the data in the receipt of a writer that has met refused rows.
type refusals struct {
	Format  int                    `json:"format"`
	Rows    tablestate.LeftOutRows `json:"rows,omitempty"`
	Failure string                 `json:"failure,omitempty"` // a refusal that is not about the values of a row
}

const refusalsFormat = 1

// failsLoad reports whether the load can't succeed, so that the writer need not write further rows.
func (r *refusals) failsLoad() bool { return r.Failure != "" || r.Rows.AreTooMany() }

// addBatch writes rows of a range, and notes those that the target refuses.
func (s *rangeSession) addBatch(ctx context.Context, number int64, batch *replica.Batch) error {
	if s.refusals.failsLoad() {
		return nil
	}

	err := s.ranges.Add(ctx, number, batch)
	refusal, isRefusal := errors.AsType[*replica.RefusalError](err)
	switch {
	case !isRefusal:
		return err
	case len(refusal.Rows) == 0:
		s.refusals.Failure = fmt.Sprintf("%.1000s", err)
		return nil
	}

	for _, row := range leftOutRowsOf(s.table.encoder, refusal) {
		if s.refusals.Rows = append(s.refusals.Rows, row); s.refusals.failsLoad() {
			return nil
		}
	}

	// An earlier attempt at this range may have written these rows with other values. They are deleted, or the table would keep
	// outdated rows.
	deletes, err := s.table.encoder.DeletesFor(refusal.Rows)
	if err != nil {
		return err
	}
	return s.ranges.Add(ctx, number, deletes)
}

// receiptData returns the data for the receipt of a writer, or nil if it has met no refusal.
func (r refusals) receiptData() []byte {
	if len(r.Rows) == 0 && r.Failure == "" {
		return nil
	}
	r.Format = refusalsFormat
	data, _ := json.Marshal(r) // texts can always be encoded
	return data
}

// takeRefusals notes the refusals in the receipt of a writer. They may end the load.
func (ld *loader) takeRefusals(data []byte) error {
	r, err := replica.DecodeReceipt[refusals](data, refusalsFormat)
	if err != nil {
		return ld.writer.giveUpRanges(err)
	}

	s := &ld.table.state
	rows := s.LeftOut.In(s.Staged != nil)
	switch all := rows.With(r.Rows); {
	case r.Failure != "":
		err = ld.writer.giveUpRanges(errors.New(r.Failure))
		ld.table.awaitCorrections(nil)
	case all.AreTooMany():
		err = ld.writer.giveUpRanges(tooManyError{all})
		ld.table.awaitCorrections(all)
	default:
		*rows = all
	}
	return err
}
