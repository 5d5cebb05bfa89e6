package changeevent

import (
	"fmt"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// A column can take over the name of another one, as by DROP price and RENAME cents TO price. No event changes the rows
// then, so a sink that goes by names keeps the values of the wrong column. Events have no ids for columns. Only the order
// and the types of their fields can show that this may have happened.

// ColumnChange is a change of the columns of a table, between one event and the next.
type ColumnChange struct {
	Before, After []string // the names, in their order

	// KeepsOrder is set if the database can't move columns, and adds them only at the end.
	KeepsOrder bool

	// CanBe reports whether the column that is gone can be the one that has a name now, as far as their types tell.
	CanBe func(gone, name string) bool
}

// KeepsOrder reports whether an envelope is from a database that can't move columns.
func KeepsOrder(envelope connectapi.Value) bool {
	source, err := envelope.Field("source")
	if err != nil {
		return false
	}

	connector, err := source.Field("connector")
	return err == nil && string(connector.Encoded()) == "postgresql"
}

// Doubts describes the signs that a name now belongs to another column.
func (c ColumnChange) Doubts() []string {
	c.Before = inCaseOf(c.Before, c.After)
	if doubts := c.moves(); doubts != nil {
		return doubts
	}

	var doubts []string
	for _, g := range c.gaps() {
		doubts = append(doubts, c.doubtsOf(g)...)
	}
	return doubts
}

// inCaseOf returns the names, of which those that have only changed their case are spelled as they are now.
func inCaseOf(names, present []string) []string {
	added := without(present, names)
	names = slices.Clone(names)
	for i, name := range names {
		j := slices.IndexFunc(added, func(other string) bool { return strings.EqualFold(name, other) })
		if j >= 0 && !slices.Contains(present, name) {
			names[i] = added[j]
			added = slices.Delete(added, j, j+1)
		}
	}
	return names
}

func without(names, others []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(others, name) })
}

// kept returns the names that are there before and after the change, in their new order.
func (c ColumnChange) kept() []string {
	return without(c.After, without(c.After, c.Before))
}

// moves describes the names that have changed their order.
func (c ColumnChange) moves() (doubts []string) {
	kept := c.kept()
	for i := 1; i < len(kept); i++ {
		if slices.Index(c.Before, kept[i]) < slices.Index(c.Before, kept[i-1]) {
			doubts = append(doubts, fmt.Sprintf("column %s now comes after %s, so these names may belong to other columns "+
				"than before", kept[i], kept[i-1]))
		}
	}

	if gone := without(c.Before, c.After); doubts != nil && len(gone) > 0 {
		doubts = append(doubts, "one of them may be the former "+strings.Join(gone, " or "))
	}
	return doubts
}

// gap is what has changed between two names that were kept.
type gap struct {
	left, right string // empty at the beginning and at the end of the table
	gone, added []string
}

// gaps returns all gaps. The names that were kept must have the same order as before.
func (c ColumnChange) gaps() (gaps []gap) {
	before, after, left := c.Before, c.After, ""
	for _, right := range c.kept() {
		i, j := slices.Index(before, right), slices.Index(after, right)
		gaps = append(gaps, gap{left: left, right: right, gone: before[:i], added: after[:j]})
		before, after, left = before[i+1:], after[j+1:], right
	}
	return append(gaps, gap{left: left, gone: before, added: after})
}

func (c ColumnChange) doubtsOf(g gap) (doubts []string) {
	isAtEnd := g.right == ""
	switch {
	case !isAtEnd && c.KeepsOrder && len(g.added) > len(g.gone):
		return []string{fmt.Sprintf("the new column %s comes before %s, so it may be the former %[2]s",
			g.added[len(g.added)-1], g.right)}
	case !isAtEnd && len(g.added) >= len(g.gone): // they were renamed
		return nil
	}

	// A column that has taken the name of its neighbor leaves the order as it was.
	for _, gone := range g.gone {
		names := slices.DeleteFunc([]string{g.left, g.right}, func(name string) bool { return name == "" || !c.CanBe(gone, name) })
		if len(names) > 0 {
			doubts = append(doubts, fmt.Sprintf("column %s was dropped, or has taken over the name %s",
				gone, strings.Join(names, " or ")))
		}
	}
	return doubts
}

// ColumnWatcher compares the columns of each event with those of the one before it in its partition. It is for sinks
// that have not stored the source's columns. Its zero value is ready for use.
type ColumnWatcher struct {
	columns map[partition]*watchedColumns

	lastPartition partition
	last          *watchedColumns
}

// partition has the events of one table in their order.
type partition struct {
	connectapi.TopicPartition
	history string
	target  string
	rowName string // of the schema, which tells apart the tables of one topic
}

type watchedColumns struct {
	row   *connectapi.Schema
	since int64    // the offset of the first record that had them
	gone  []string // the names that earlier records had, and these do not
}

// noteReturns describes the names that come back with a change. A sink that drops no columns still has their old values.
func (w *watchedColumns) noteReturns(c ColumnChange) (doubts []string) {
	for _, name := range c.After {
		if slices.Contains(w.gone, name) {
			doubts = append(doubts, fmt.Sprintf("column %s was gone and is back, so it may be another column than before", name))
		}
	}
	w.gone = without(slices.Concat(w.gone, c.Before), c.After)
	return doubts
}

// Row is what a [ColumnWatcher] needs of an event.
type Row struct {
	Target   string             // the name of the table that it is written to
	Schema   *connectapi.Schema // a struct with all columns of the table
	Key      *connectapi.Schema // may be nil
	Envelope connectapi.Value   // null if the event was flattened
}

// Watch returns the [ColumnChange.Doubts] if a row has other columns than the one before, and describes names that have
// come back. It ignores records that are read again.
func (w *ColumnWatcher) Watch(origin connectapi.Origin, row Row) []string {
	p := partition{
		TopicPartition: connectapi.TopicPartition{Topic: origin.Topic, Partition: origin.Partition},
		history:        origin.History,
		target:         row.Target,
		rowName:        row.Schema.Name(),
	}
	if w.last == nil || p != w.lastPartition {
		w.lastPartition, w.last = p, w.columnsOf(p)
	}

	before := w.last.row
	if before == row.Schema || origin.Offset < w.last.since {
		return nil
	}
	w.last.row, w.last.since = row.Schema, origin.Offset
	if before == nil || before.Equal(row.Schema) {
		return nil
	}

	change := changeOf(before, row)
	return append(change.Doubts(), w.last.noteReturns(change)...)
}

func (w *ColumnWatcher) columnsOf(p partition) *watchedColumns {
	const maxPartitions = 100_000

	if w.columns[p] == nil {
		if w.columns == nil || len(w.columns) >= maxPartitions {
			w.columns = map[partition]*watchedColumns{}
		}
		w.columns[p] = &watchedColumns{}
	}
	return w.columns[p]
}

func changeOf(before *connectapi.Schema, row Row) ColumnChange {
	canBe := func(gone, name string) bool {
		old, _ := before.Field(gone)
		now, _ := row.Schema.Field(name)
		isKey := row.Key != nil && row.Key.FieldIndex(name) >= 0
		return !isKey && old.Schema.Type() == now.Schema.Type() && old.Schema.Name() == now.Schema.Name()
	}
	return ColumnChange{
		Before:     fieldNames(before),
		After:      fieldNames(row.Schema),
		KeepsOrder: KeepsOrder(row.Envelope),
		CanBe:      canBe,
	}
}

func fieldNames(s *connectapi.Schema) (names []string) {
	for _, f := range s.Fields() {
		names = append(names, f.Name)
	}
	return names
}
