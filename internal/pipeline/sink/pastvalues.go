package sink

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/sink/erasure"
	"github.com/penstockio/penstock/internal/pipeline/sink/errclass"
	"github.com/penstockio/penstock/internal/pipeline/sink/tablestate"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// When a rule begins to hide a column, a resync replaces the values of a mirror. But no resync reaches past rows, the rows of a
// dropped table, or the columns of a prepared table that the source does not send. Those values may exist nowhere else, so the
// user decides whether they are erased or kept, and the table pauses until then.
//
// A table looks for such values before it takes a record with a hidden column that its state does not list as clean. The search
// goes by the rows, so it also finds what an earlier release has left. It lists the column once nothing is found. pasterasure.go
// has the erasure itself.

// reviewPast is called before a table takes a record. It returns an error while the table has clear values that the record's
// definition hides, and the user has not chosen to keep them.
func (t *tableReplica) reviewPast(ctx context.Context, r *streamformat.Record) error {
	d, s := r.Definition, &t.table.state
	if d == t.reviewed && r.Kind != streamformat.Drop || d.IsProvisional {
		return nil
	}

	mayAdopt := matchesAny(t.cfg.Adopted, d.Name) || len(t.cfg.Predecessors) > 0
	switch s.Past = s.Past.Within(s.Live, d.Hidden); {
	case len(d.Hidden) == 0 && s.Past == nil:
	case !t.table.exists && !t.table.isContinued && !mayAdopt: // an adoption may have left an archive
		s.Past = s.Past.Settled(d.Hidden)
	case t.cfg.PastValues == streamspec.KeepPastValues:
		s.Past = s.Past.Following(d.Hidden).WithClearVersions(false)
	case !t.waiting.isOfPresentRules(r): // the user may have taken the mask back
		s.Past = s.Past.Following(d.Hidden)
		stillHides := t.waiting.hiding != nil && t.waiting.hiding.ID != ""
		t.table.noteClearVersions(stillHides && !t.keepsOldRows(r) && t.table.hasColumnOf(s.Past.Unsettled(d.Hidden)))
	default:
		if err := t.settlePast(ctx, r); err != nil {
			return err
		}
		s.Past = s.Past.Settled(d.Hidden)
	}

	if t.target.Rewriter != nil && s.Mode == replica.Mirror {
		if names := s.Live.NamesDroppedIn(d); len(names) > 0 {
			s.Past = s.Past.WithDropped(names)
		}
	}
	t.reviewed = d
	return nil
}

// settlePast erases the clear values that a table and its archives have of the hidden columns of a record.
func (t *tableReplica) settlePast(ctx context.Context, r *streamformat.Record) error {
	d, s := r.Definition, &t.table.state
	hidden := s.Past.Unsettled(d.Hidden)
	if len(hidden) == 0 {
		return nil
	}
	if err := t.writer.flushRows(ctx); err != nil {
		return err
	}

	// A table without a past was written by a release that kept none. If it is in the definition's epoch, it has followed these
	// rules, and only its rows can tell whether it had other rules before.
	mayBeClean := s.Past == nil && s.Live != nil && s.Live.Epoch == d.Epoch && !d.IsOnlyCopy
	if s.Past == nil {
		s.Past = guessPast(s, hidden, mayBeClean)
	}
	if err := t.settlePrepared(ctx, d, hidden); err != nil {
		return err
	}

	tables, err := t.findArchives(ctx)
	if err != nil {
		return err
	}
	switch {
	case t.keepsOldRows(r):
		tables = append(tables, t.table)
	case slices.ContainsFunc(hidden, s.Past.HasDropped):
		const cause = "its files have a dropped column that a rule now hides"
		if err := t.writer.abandonRanges(cause); err != nil {
			return err
		}
		t.table.awaitLoad(func() { s.NeedLoad(cause) })
		t.table.noteClearVersions(true)
	default:
		t.table.noteClearVersions(!mayBeClean && t.table.hasColumnOf(hidden))
	}

	for _, table := range tables {
		if err := t.settleRows(ctx, pastTable{table, d, mayBeClean}, hidden); err != nil {
			return err
		}
	}
	return nil
}

// checkWithheld returns an error if the adoption of a table would send a column that its former pipeline has hidden or held back.
// A new pipeline does not know which columns the source has added or renamed, so only the file can allow such a column.
func (t *tableReplica) checkWithheld(former *tablestate.State, d *tablestream.Definition) error {
	if t.waiting.hiding == nil || former.Past == nil || former.Live == nil {
		return nil
	}

	var names []string
	for _, c := range t.waiting.hiding.UndecidedIn(d) {
		name := c.NameInRules()
		isNew := len(d.Hidden) > 0 && former.Live.ColumnsOf(tablestream.HiddenColumn{Names: []string{name}}) == nil
		if isNew || former.Past.Hides(name) {
			names = append(names, name)
		}
	}
	if len(names) == 0 {
		return nil
	}
	return &replica.BlockedError{Err: fmt.Errorf("table %s is not adopted, since its former pipeline has not sent these columns in "+
		"clear, and they may have hidden values: %.500s. Name them in allow, mask or exclude of the table's rule",
		t.table.name, strings.Join(names, ", "))}
}

// hasColumnOf reports whether the table has one of some hidden columns.
func (t *storedTable) hasColumnOf(hidden []tablestream.HiddenColumn) bool {
	shape := cmp.Or(t.state.Live, t.formerShape)
	return slices.ContainsFunc(hidden, func(h tablestream.HiddenColumn) bool { return shape.ColumnsOf(h) != nil })
}

// guessPast returns the past of a table that has none in its state. It has hashes where it has followed a rule that hashes,
// and other hashed columns show in their types.
func guessPast(s *tablestate.State, hidden []tablestream.HiddenColumn, hasFollowedRules bool) *tablestate.Past {
	past := &tablestate.Past{}
	for _, h := range hidden {
		looksHashed := func(id int) bool { return s.Live.LooksHashed(s.Live.IndexOf(id)) }
		if hasFollowedRules && h.How == tablestream.Hashed || slices.ContainsFunc(s.Live.ColumnsOf(h), looksHashed) {
			past = past.WithHashesIn(h)
		}
	}
	return past
}

// keepsOldRows reports whether the table has rows that no resync will replace after a record.
func (t *tableReplica) keepsOldRows(r *streamformat.Record) bool {
	s, d := &t.table.state, r.Definition
	isDropped := r.Kind == streamformat.Drop && r.MovedTo == ""
	isNotLoaded := d.IsOnlyCopy && s.Live != nil && s.Live.Epoch == d.Epoch
	return s.Mode != replica.Mirror || isDropped || isNotLoaded || t.catalog.shared.HasFormerServers(t.table.name)
}

func (t *tableReplica) findArchives(ctx context.Context) ([]*storedTable, error) {
	if t.catalog.shared != nil { // one server's part of a merged table is never archived
		return nil, nil
	}

	archives, err := t.catalog.findArchives(ctx, t.table)
	for _, archived := range archives {
		archived.topic = t.table.topic
	}
	return archives, err
}

// pastTable is a table or an archive whose rows no resync replaces.
type pastTable struct {
	*storedTable
	definition *tablestream.Definition
	mayBeClean bool // see settlePast
}

// settleRows erases the clear values in the rows of one table.
func (t *tableReplica) settleRows(ctx context.Context, p pastTable, hidden []tablestream.HiddenColumn) error {
	if !p.exists || p.state.Live == nil {
		return nil
	}

	err := p.eachClearColumn(ctx, hidden, func(h tablestream.HiddenColumn, c erasure.ClearColumn) error {
		return t.eraseIfChosen(ctx, p, h, c)
	})
	if err != nil {
		return err
	}
	return p.finishErasure(ctx)
}

// eachClearColumn calls visit for each column in which the table may have clear values of some hidden columns.
func (p pastTable) eachClearColumn(
	ctx context.Context, hidden []tablestream.HiddenColumn, visit func(tablestream.HiddenColumn, erasure.ClearColumn) error,
) error {
	if p.state.Past == nil {
		p.state.Past = guessPast(&p.state, hidden, p.mayBeClean)
	}

	for _, h := range hidden {
		for _, id := range p.state.Live.ColumnsOf(h) {
			c := erasure.ClearColumn{Index: p.state.Live.IndexOf(id), HasHashes: p.state.Past.HasHashesIn(h)}
			if p.state.Live.HasOriginals() {
				c.Originals = p.state.Originals.NamesOf(id)
			}
			if p.isMadeByRule(h, c.Index) {
				continue
			}

			isClear, err := p.hasClearValues(ctx, h, c)
			if isClear && err == nil {
				err = visit(h, c)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// isMadeByRule reports whether a rule makes a column, and has given it the name of an excluded one. In a merged table both have
// the same ID, so that is only known if the table is as old as its rules.
func (p pastTable) isMadeByRule(h tablestream.HiddenColumn, column int) bool {
	id := p.state.Live.Columns[column].SourceID
	isSent := slices.ContainsFunc(p.definition.Columns, func(c tablestream.Column) bool { return c.ID == id })
	return isSent && h.How == tablestream.Excluded && !h.IsPartial() && (p.mayBeClean || !strings.HasPrefix(id, "."))
}

// hasClearValues reports whether a column may have clear values. If its rows can't tell, it has some unless the table is as
// old as its rules.
func (p pastTable) hasClearValues(ctx context.Context, h tablestream.HiddenColumn, c erasure.ClearColumn) (isClear bool, _ error) {
	if p.target.Scanner == nil || p.catalog.shared != nil || h.IsPartial() {
		return !p.mayBeClean || p.state.Live.Columns[c.Index].IsKept, nil
	}

	err := p.scanForErasure(ctx, func(ctx context.Context, table *erasure.Table) (err error) {
		isClear, err = table.HasClearValue(ctx, c)
		return err
	})
	return isClear, err
}

// checkMayErase returns an error unless the target can erase the clear values of a column, and the user has chosen that.
func (p pastTable) checkMayErase(h tablestream.HiddenColumn, c erasure.ClearColumn) error {
	column := p.state.Live.Columns[c.Index].Name
	if why := p.whyNotErased(h, c.Index); why != "" {
		return p.cannotErase(column, why)
	}
	if p.cfg.PastValues != streamspec.ErasePastValues {
		return p.askForChoice(column)
	}
	return nil
}

func (t *tableReplica) eraseIfChosen(ctx context.Context, p pastTable, h tablestream.HiddenColumn, c erasure.ClearColumn) error {
	if err := p.checkMayErase(h, c); err != nil {
		return err
	}

	column := p.state.Live.Columns[c.Index].Name
	if err := t.writer.abandonRanges("the past values of a hidden column are erased"); err != nil {
		return err
	}
	err := p.erase(ctx, h, c)
	if errclass.Is(err, errclass.Refused) {
		return p.cannotErase(column, fmt.Sprintf("the target has refused that (%.300s)", err))
	}
	return err
}

// settlePrepared empties the excluded columns of a prepared table. A target without that ability replaces whole rows in the
// resync that follows.
func (t *tableReplica) settlePrepared(ctx context.Context, d *tablestream.Definition, hidden []tablestream.HiddenColumn) error {
	if !t.table.state.IsPrepared || t.target.Adopter == nil {
		return nil
	}
	found, err := t.target.Adopter.Survey(ctx, t.table.name)
	if err != nil || !found.HasRows {
		return err
	}

	for _, column := range found.Columns {
		becomesIt := func(name string) bool { return strings.EqualFold(t.designer.ColumnName(name), column) }
		at := slices.IndexFunc(hidden, func(h tablestream.HiddenColumn) bool { return slices.ContainsFunc(h.Names, becomesIt) })
		if at < 0 {
			continue
		}

		t.table.noteClearVersions(t.table.state.Live == nil)
		isSent := slices.ContainsFunc(d.Columns, func(c tablestream.Column) bool { return becomesIt(c.Name) })
		if hidden[at].How == tablestream.Excluded && !isSent && t.target.InPlaceAdopter != nil {
			if err := t.emptyIfChosen(ctx, hidden[at], column); err != nil {
				return err
			}
		}
	}
	return nil
}

func (t *tableReplica) emptyIfChosen(ctx context.Context, h tablestream.HiddenColumn, column string) error {
	emptier, name, hasValues := t.target.InPlaceAdopter, t.table.name, false
	err := t.table.inBackground(ctx, func(ctx context.Context) (err error) {
		hasValues, err = emptier.HasValues(ctx, name, column)
		return err
	})
	switch {
	case err != nil || !hasValues:
		return err
	case h.IsAbsent:
		return t.table.cannotErase(column, "the source lacks that column, so the values may be your own")
	case t.cfg.PastValues != streamspec.ErasePastValues:
		return t.table.askForChoice(column)
	}

	err = t.table.inBackground(ctx, func(ctx context.Context) error { return emptier.EmptyColumn(ctx, name, column) })
	if err != nil && ctx.Err() == nil && !errclass.Is(err, errclass.Away) {
		return t.table.cannotErase(column, fmt.Sprintf("the target has refused that (%.300s)", err))
	}
	return err
}

func (t *storedTable) askForChoice(column string) error {
	return &replica.BlockedError{Err: fmt.Errorf("table %s keeps clear values of its column %s, which a rule now hides. Set "+
		"targets.%s.past_values in the pipeline file: erase masks that column in the rows, and keep leaves them as they are",
		t.name, column, t.cfg.TargetName)}
}

func (t *storedTable) cannotErase(column, why string) error {
	return errclass.Reclassify(errclass.Blocked, &replica.BlockedError{Err: fmt.Errorf("table %s keeps clear values of its "+
		"column %s, which a rule now hides. They can't be erased, since %s. Remove them yourself or leave them, and then "+
		"set targets.%s.past_values to keep in the pipeline file", t.name, column, why, t.cfg.TargetName)})
}
