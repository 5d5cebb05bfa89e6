package cdc

import (
	"bytes"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc/internal/cascades"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
)

// This file passes the changes of the log to package internal/cascades, and cascadesession.go passes the worker's requests.

// ForeignKey is one with which the database changes rows of a table, and does not log that. Either table may be one that is
// not captured.
type ForeignKey struct {
	Table, Parent          TableID
	Columns, ParentColumns []string

	OnDelete, OnUpdate Effect
	IgnoresCase        bool // it has a text whose collation may take different spellings to be equal
}

// Effect is what a foreign key does to the rows of a parent that is deleted or gets another key.
type Effect uint8

// The effects.
const (
	NoEffect Effect = iota
	ChangesRows
	DeletesRows
)

// cascadeQueue is the replicator's queue of cascades.
type cascadeQueue struct {
	cascades.Queue
	ready   chan struct{} // has an element if a cascade is due
	columns map[*cascades.Link]*parentColumns
}

// SetForeignKeys replaces the foreign keys whose effects the log lacks. The worker then repairs those effects.
func (r *Replicator) SetForeignKeys(keys []ForeignKey) {
	var converted []cascades.ForeignKey
	for _, key := range keys {
		converted = append(converted, cascades.ForeignKey{
			Table:         cascades.TableID(key.Table),
			Parent:        cascades.TableID(key.Parent),
			Columns:       key.Columns,
			ParentColumns: key.ParentColumns,
			ActsOnDelete:  key.OnDelete != NoEffect,
			ActsOnUpdate:  key.OnUpdate != NoEffect,
			DeletesRows:   key.OnDelete == DeletesRows,
			IgnoresCase:   key.IgnoresCase,
		})
	}

	r.cascades.SetForeignKeys(converted)
	r.cascades.columns = map[*cascades.Link]*parentColumns{}
}

// Recheck queues a verification of a whole table, in which a foreign key may have changed any row.
func (r *Replicator) Recheck(id TableID) {
	r.cascades.AddWhole(cascades.TableID(id), r.cascades.NewOrigin(r.state.Barrier))
}

// IsParent reports whether a table is the parent of a foreign key from SetForeignKeys.
func (r *Replicator) IsParent(id TableID) bool {
	return len(r.cascades.LinksFrom(cascades.TableID(id))) > 0
}

// MissChanges queues a verification of the children of a table whose changes the source could not pass on.
// The table need not be captured. The operation is zero if it is not known.
func (r *Replicator) MissChanges(id TableID, operation Operation) {
	for _, l := range r.cascades.LinksFrom(cascades.TableID(id)) {
		if actsOn(l, operation) {
			r.Recheck(TableID(l.Table))
		}
	}
}

func actsOn(l *cascades.Link, operation Operation) bool {
	return operation == 0 || operation == Delete && l.ActsOnDelete || operation == Update && l.ActsOnUpdate
}

// cascadeTables is the replicator as [cascades.Tables].
type cascadeTables struct{ *Replicator }

// sourceOf returns the table with a name if its changes are followed, or will be after a load. Otherwise it returns nil.
func (r cascadeTables) sourceOf(id cascades.TableID) *sourceTable {
	if t := r.find(TableID(id), 0); t != nil && t.stream != nil && t.stream.obstacle.cause == "" && t.projection != nil {
		return t
	}
	return nil
}

func (r cascadeTables) Replicated(id cascades.TableID) *cascades.Table {
	t := r.sourceOf(id)
	if t == nil {
		return nil
	}

	replicated := &cascades.Table{Topic: t.stream.route.Topic, Definition: t.stream.definition, HasFilter: t.projection.HasFilter()}
	for i := 0; replicated.Definition != nil && i < len(replicated.Definition.Columns); i++ {
		name := ""
		if column := t.projection.SourceOf(i); column >= 0 {
			name = t.Columns[column].Name
		}
		replicated.Sources = append(replicated.Sources, name)
	}
	return replicated
}

func (r cascadeTables) TopicOf(id cascades.TableID) string {
	if t := r.sourceOf(id); t != nil && !t.stream.isSilent {
		return t.stream.route.Topic
	}
	if d := r.documentWithID(id); d != nil && !d.IsHalted() {
		return d.Topic()
	}
	return ""
}

func (r cascadeTables) IsLoading(topic string) bool {
	return r.ranges != nil && r.ranges.IsLoadingEverywhere(topic)
}

// noteChange queues what a change of the log may have done to other rows. t is its table, or nil.
func (r cascadeTables) noteChange(t *sourceTable, c *Change) {
	q := &r.cascades
	for _, l := range q.LinksFrom(cascades.TableID(c.Table.ID)) {
		origin, isWatched := q.WatcherOf(l)
		if !isWatched && !actsOn(l, c.Operation) {
			continue
		}

		columns := r.parentColumns(l, c.Table)
		hasValues := columns != nil && !c.IsBeforePartial && columns.areIn(c.Before) && columns.areIn(c.After)
		keepsValues := hasValues && c.Operation == Update && c.Before != nil && columns.areEqual(c.Before, c.After)
		isUpdate := false
		switch {
		case actsOn(l, c.Operation) && !keepsValues:
			origin, isUpdate = q.NewOrigin(r.state.Barrier), c.Operation == Update
		case !isWatched || c.Operation == Update && keepsValues && !t.mayReplaceValues(l, c):
			continue
		case t == nil || !l.RefersToKey(t.Key): // the row that it replaces may have had other values
			hasValues = false
		}

		if !hasValues {
			q.AddWhole(l.Table, origin)
			continue
		}
		for _, row := range []*Row{c.Before, c.After} {
			if row != nil {
				q.Add(l, origin, columns.valueIn(row), isUpdate)
			}
		}
	}
}

// mayReplaceValues reports whether an update may replace a row in the targets that has other values for a link.
// The table may be nil.
func (t *sourceTable) mayReplaceValues(l *cascades.Link, c *Change) bool {
	if t == nil || t.projection == nil || !t.fits(c.Table) {
		return true
	}

	hasNewKey := !t.projection.HaveEqualKeys(c.Before.forRules(), c.After.forRules())
	mayHaveStaleValues := l.IsChangedByOthers && !l.RefersToKey(t.Key)
	return hasNewKey || mayHaveStaleValues
}

// parentColumns are those of a link, in the last version of its parent that had a change.
type parentColumns struct {
	version *Table
	indexes []int // nil if their values can't be used
	types   []*table.Type
}

// parentColumns returns nil unless the values of a link's parent may be used. Masked ones must not get into an offset.
func (r cascadeTables) parentColumns(l *cascades.Link, version *Table) *parentColumns {
	p := r.cascades.columns[l]
	if p == nil || p.version != version {
		parent := r.sourceOf(l.Parent)
		if parent == nil || !parent.fits(version) { // that may change while the version stays
			return nil
		}

		p = &parentColumns{version: version}
		for _, column := range r.Replicated(l.Parent).ColumnsOf(l.ParentColumns) {
			i := parent.projection.SourceOf(column)
			p.indexes, p.types = append(p.indexes, i), append(p.types, table.TypeOf(version.columns[i].Schema))
		}
		r.cascades.columns[l] = p
	}

	if p.indexes == nil {
		return nil
	}
	return p
}

// areIn reports whether a row, if there is one, has all of the columns.
func (p *parentColumns) areIn(row *Row) bool {
	return row == nil || !slices.ContainsFunc(row.Unavailable, func(i int) bool { return slices.Contains(p.indexes, i) })
}

func (p *parentColumns) areEqual(a, b *Row) bool {
	return !slices.ContainsFunc(p.indexes, func(i int) bool { return !bytes.Equal(a.Value(i), b.Value(i)) })
}

func (p *parentColumns) valueIn(row *Row) tablescan.Tuple {
	texts := make([][]byte, len(p.indexes))
	for n, i := range p.indexes {
		in := connectapi.NewReader(row.Value(i))
		if v := in.Value(p.types[n].Schema); !v.IsNull() {
			texts[n] = tablescan.AppendValue([]byte{}, p.types[n], v)
		}
	}
	return tablescan.TupleOf(texts...)
}
