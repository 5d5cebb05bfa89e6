package schema

import (
	"math"
	"slices"
	"time"

	"github.com/penstockio/penstock/connect-api/tablestream"
)

// Partitioning has the bounds of a table's partitions by RANGE or LIST. The binlog names the partitions that a statement drops,
// and the server no longer knows their bounds by then. A partitioning is never changed.
type Partitioning struct {
	Column      string `json:"column"`
	Function    string `json:"function,omitzero"` // TO_DAYS, YEAR or UNIX_TIMESTAMP, or empty for the column itself
	IsList      bool   `json:"isList,omitzero"`
	IsComposite bool   `json:"isComposite,omitzero"` // further columns follow, so a range may have its bound

	Partitions []Partition `json:"partitions"` // in the order of their ranges
}

// Partition is a part of a [Partitioning]. Its numbers are results of the function. Without one, a date counts in microseconds.
type Partition struct {
	Name      string  `json:"name"`
	Numbers   []int64 `json:"numbers,omitempty"` // of its list, or the bound of its range; none for MAXVALUE
	HasNull   bool    `json:"hasNull,omitzero"`
	IsUnknown bool    `json:"isUnknown,omitzero"` // only the server can evaluate its values
}

// partitionClause is what an ALTER TABLE does to the partitions.
type partitionClause struct {
	replacesAll bool
	replacement *Partitioning // nil if the bounds are not known

	named       []string // the existing partitions whose rows may change
	ifExists    bool
	keepsNamed  bool
	added       []Partition
	reorganizes bool // the added partitions get the rows of the named ones
	bringsRows  bool // the added partition has been a table
	hasRanges   bool
}

func (p *Partitioning) indexOf(name string) int {
	return slices.IndexFunc(p.Partitions, func(part Partition) bool { return isSameName(part.Name, name) })
}

// namedBy returns the partitions that a clause names, without those that its IF EXISTS skips.
func (p *Partitioning) namedBy(c *partitionClause) []string {
	return slices.DeleteFunc(slices.Clone(c.named), func(name string) bool { return c.ifExists && p.indexOf(name) < 0 })
}

// after returns the partitioning after a clause, or nil if that is not known. Both may be nil.
func (p *Partitioning) after(c *partitionClause) *Partitioning {
	switch {
	case c == nil || c.keepsNamed:
		return p
	case c.replacesAll || p == nil:
		return c.replacement
	}

	next, at := *p, len(p.Partitions)
	next.Partitions = slices.Clone(p.Partitions)
	for _, name := range p.namedBy(c) {
		if at = next.indexOf(name); at < 0 {
			return nil
		}
		next.Partitions = slices.Delete(next.Partitions, at, at+1)
	}
	if slices.ContainsFunc(c.added, func(part Partition) bool { return next.indexOf(part.Name) >= 0 }) {
		return nil
	}
	next.Partitions = slices.Insert(next.Partitions, at, c.added...)
	return &next
}

// IsComplete reports whether the bounds of all partitions are known. The partitioning may be nil.
func (p *Partitioning) IsComplete() bool {
	return p != nil && !slices.ContainsFunc(p.Partitions, func(part Partition) bool { return part.IsUnknown })
}

// daysBefore1970 is TO_DAYS('1970-01-01').
const daysBefore1970 = 719528

// firstWith returns the lowest value of the column for which the function has a result.
func (p *Partitioning) firstWith(n int64) int64 {
	const maxYear, maxDays, maxSeconds = 10_001, 4_000_000, 1 << 40
	switch p.Function {
	case "TO_DAYS":
		return (min(max(n, 0), maxDays) - daysBefore1970) * (24 * time.Hour).Microseconds()
	case "YEAR":
		return time.Date(int(min(max(n, 0), maxYear)), 1, 1, 0, 0, 0, 0, time.UTC).UnixMicro()
	case "UNIX_TIMESTAMP":
		return min(max(n, 0), maxSeconds) * time.Second.Microseconds()
	}
	return n
}

// valuesOf returns at least the values that the column has in a partition.
func (p *Partitioning) valuesOf(name string) (v tablestream.Values, isKnown bool) {
	i := p.indexOf(name)
	if i < 0 {
		return v, false
	}

	if part := p.Partitions[i]; p.IsList {
		for _, n := range part.Numbers {
			v.Spans = append(v.Spans, tablestream.Span{p.firstWith(n), p.firstWith(n+1) - 1})
		}
		return v.Union(tablestream.Values{HasNull: part.HasNull}), !part.IsUnknown
	}

	span := tablestream.Span{math.MinInt64, math.MaxInt64}
	for j, part := range p.Partitions {
		switch {
		case part.IsUnknown || len(part.Numbers) == 0:
		case j < i:
			span[0] = p.firstWith(part.Numbers[0])
		case p.IsComposite:
			span[1] = min(span[1], part.Numbers[0])
		default:
			span[1] = min(span[1], p.firstWith(part.Numbers[0])-1)
		}
	}
	v = tablestream.ValuesIn(span)
	v.HasNull = i == 0
	return v, true
}

// ChangesPartitionsOf reports whether the statement adds, removes, empties or replaces partitions of a table.
func (s *Statement) ChangesPartitionsOf(id TableID) bool {
	return s.partitions != nil && s.err == nil && s.dialect.fold(s.Tables[0]) == s.dialect.fold(id)
}

// ReplacedValues returns the values of the partitioning column in the rows that a statement with DropsRows may have removed or
// added. old is the table before the statement.
func (s *Statement) ReplacedValues(old *Table) (all tablestream.Values, areKnown bool) {
	c, before := s.partitions, old.Partitioning
	if !s.ChangesPartitionsOf(old.ID) {
		return all, false
	}
	if c.reorganizes && c.hasRanges {
		return c.valuesBeyondNewRanges(old)
	}
	after := before.after(c)
	if c.replacesAll || after == nil {
		return all, false
	}

	for _, name := range before.namedBy(c) {
		v, isKnown := before.valuesOf(name)
		if !isKnown {
			return all, false
		}
		all = all.Union(v)
	}
	for _, part := range c.added {
		switch v, isKnown := after.valuesOf(part.Name); {
		case c.bringsRows:
			return v, isKnown
		case c.reorganizes && isKnown:
			all = all.Without(v)
		}
	}
	return all, true
}

// valuesBeyondNewRanges returns the values whose rows a REORGANIZE PARTITION of ranges may have discarded. A server refuses new
// ranges that end before the old ones. But MySQL and MariaDB compare the two bounds as signed numbers, so a bound from 2^63 on
// gets past that check. Only a BIGINT UNSIGNED can have such a bound.
func (c *partitionClause) valuesBeyondNewRanges(old *Table) (lost tablestream.Values, areKnown bool) {
	last, before := c.added[len(c.added)-1], old.Partitioning
	canExceed := func(column Column) bool {
		return column.Type == "bigint" && column.IsUnsigned && (before == nil || isSameName(column.Name, before.Column))
	}
	if isMaxValue := len(last.Numbers) == 0; isMaxValue || !slices.ContainsFunc(old.Columns, canExceed) {
		return lost, true
	}

	for _, name := range c.named {
		if before == nil || before.indexOf(name) < 0 {
			return lost, false
		}
		v, _ := before.valuesOf(name)
		lost = lost.Union(v)
	}
	if last.IsUnknown {
		return lost, true
	}

	kept := tablestream.Span{math.MinInt64, last.Numbers[0] - 1}
	if before.IsComposite {
		kept[1]++
	}
	return lost.Without(tablestream.Values{Spans: []tablestream.Span{kept}, HasNull: true}), true
}
