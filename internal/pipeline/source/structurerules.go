package source

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/tablestream"
)

// The rules change rows, so some constraints of the source do not hold in its replicas. And nothing is sent about a hidden
// column that could tell its values, such as its default or a check.

// isCopiedAlone reports whether a table, which may be nil, has a table stream of its own.
func isCopiedAlone(t *sourceTable) bool {
	return t != nil && !t.IsGone && t.stream != nil && !t.stream.isSilent && !t.stream.isMerged && t.projection != nil
}

// structureOf returns the structure of a stream's table after the rules, or nil if none is known.
func (set *Structures) structureOf(stream *tableStream) *tablestream.Structure {
	if len(stream.members) == 0 || stream.members[0].structure.phase == structureOutdated {
		return nil
	}
	t := stream.members[0]
	from := t.structure.Structure
	if stream.isMerged {
		s := &tablestream.Structure{Table: stream.name, Dialect: from.Dialect}
		s.Omit("the schema", "a rule merges several tables into this one")
		return s
	}

	s := *from
	s.Table = stream.name
	s.IsAhead, s.Omissions = t.structure.phase != structureReached, slices.Clip(s.Omissions)
	f := structureFilter{set, t, &s}
	f.filterColumns()
	f.addParents()
	f.filterTypes()
	f.filterConstraints()

	for _, child := range set.childrenOf(t.Name) {
		if isCopiedAlone(child) {
			s.ReferencedBy = append(s.ReferencedBy, child.stream.name)
		}
	}
	return &s
}

// structureFilter applies the rules to a copy of a table's structure. It changes none of the slices that the copy shares.
type structureFilter struct {
	set   *Structures
	table *sourceTable
	*tablestream.Structure
}

// The masks of [Structures.maskOf].
const (
	hashMask    = "hash"
	excludeMask = "exclude"
)

// maskOf returns what the rules do to a column, or "" if they leave it as it is. One that is not sent counts as excluded.
func (set *Structures) maskOf(t *sourceTable, column string) string {
	for i := range t.Columns {
		if t.Columns[i].Name == column {
			return set.rules.MaskOf(&t.Table, i)
		}
	}
	return excludeMask
}

// whyChanged returns why some columns do not have the source's values, or "" if they do, or have only the allowed mask.
func (f structureFilter) whyChanged(columns []string, allowed string) string {
	for _, column := range columns {
		switch mask := f.set.maskOf(f.table, column); mask {
		case "", allowed:
		case excludeMask:
			return "the column " + column + " is not replicated"
		default:
			return "a rule masks the column " + column
		}
	}
	return ""
}

// keeps reports whether there is no reason to leave an object out. Otherwise it notes the omission.
func (f structureFilter) keeps(object, reason string) bool {
	if reason != "" {
		f.Omit(object, reason)
	}
	return reason == ""
}

// filtered returns a copy of some elements with those that keep has accepted, and perhaps changed.
func filtered[T any](all []T, keep func(*T) bool) (kept []T) {
	for _, element := range all {
		if keep(&element) {
			kept = append(kept, element)
		}
	}
	return kept
}

func (f structureFilter) filterColumns() {
	f.Columns = filtered(f.Columns, func(c *tablestream.ColumnDetails) bool {
		mask := f.set.maskOf(f.table, c.Name)
		switch {
		case mask == excludeMask:
			return false
		case mask != "":
			f.Omit("the type and the attributes of column "+c.Name, f.whyChanged([]string{c.Name}, ""))
			*c = tablestream.ColumnDetails{Name: c.Name, IsNotNull: c.IsNotNull && mask == hashMask, IsLoose: c.IsLoose}
		case c.Generated != nil && !f.keeps("the expression of column "+c.Name, f.whyChanged(c.Generated.Columns, "")):
			c.Generated = nil
		case c.Default != nil && !f.keeps("the default of column "+c.Name, f.whyChanged(c.Default.Columns, "")):
			c.Default = nil
		}
		return true
	})
	f.Sequences = filtered(f.Sequences, func(s *tablestream.Sequence) bool { return f.set.maskOf(f.table, s.Column) == "" })

	if p := f.Partitioning; p != nil && f.whyChanged(p.Columns, "") != "" {
		dropPartitions(f.Structure, f.whyChanged(p.Columns, ""))
	}
}

// filterTypes leaves out the types that only hidden columns have, since the labels of an enum are values. The parts of a type come
// before it in the list.
func (f structureFilter) filterTypes() {
	var uses []string
	for _, c := range f.Columns {
		uses = append(uses, c.Type)
	}

	var kept []tablestream.UserType
	for _, u := range slices.Backward(f.Types) {
		names := regexp.QuoteMeta(u.Declared)
		if _, multirange, hasOne := strings.Cut(u.SQL, ", multirange_type_name = "); hasOne { // it is the last option
			names += "|" + regexp.QuoteMeta(strings.TrimSuffix(multirange, ")"))
		}

		name := regexp.MustCompile(`(^|[ (])(` + names + `)($|[ ,)\[])`)
		if slices.ContainsFunc(uses, name.MatchString) {
			kept, uses = append(kept, u), append(uses, u.SQL)
		}
	}
	slices.Reverse(kept)
	f.Types = kept
}

func (f structureFilter) filterConstraints() {
	f.Indexes = filtered(f.Indexes, func(index *tablestream.Index) bool {
		isComputed := func(part tablestream.IndexPart) bool { return part.Column == "" || part.Prefix > 0 }
		allowed := hashMask // equal values have equal hashes
		if index.Where != "" || index.Method != "" || slices.ContainsFunc(index.Parts, isComputed) {
			allowed = ""
		}
		return f.keeps("index "+index.Name, f.whyChanged(index.Columns, allowed))
	})
	f.Checks = filtered(f.Checks, func(c *tablestream.Check) bool { return f.keeps("check "+c.Name, f.whyChanged(c.Columns, "")) })

	f.ForeignKeys = filtered(f.ForeignKeys, func(key *tablestream.ForeignKey) bool {
		parent := f.set.tables.byName[key.Parent]
		if !f.keeps("foreign key "+key.Name, f.whyBroken(key, parent)) {
			return false
		}
		key.Parent = parent.stream.name
		return true
	})
}

// whyBroken returns why a foreign key may not hold between the replicas of its tables, or "". The parent may be nil.
func (f structureFilter) whyBroken(key *tablestream.ForeignKey, parent *sourceTable) string {
	switch {
	case !isCopiedAlone(parent):
		return "its table " + key.Parent.String() + " has no replica of its own"
	case parent.projection.HasFilter():
		return "a rule filters the rows of table " + key.Parent.String()
	}

	for i, column := range key.Columns {
		mask, parentMask := f.set.maskOf(f.table, column), f.set.maskOf(parent, key.ParentColumns[i])
		details := cmp.Or(f.Column(column), &tablestream.ColumnDetails{})
		if areHashedAlike := mask == hashMask && parentMask == hashMask && !details.IsLoose; areHashedAlike {
			continue
		}
		if mask != "" || parentMask != "" {
			return cmp.Or(f.whyChanged([]string{column}, ""), "a rule hides the column "+key.ParentColumns[i]+" of table "+key.Parent.String())
		}
	}
	return ""
}

// dropPartitions leaves the partitions out of a structure, with all that only they have.
func dropPartitions(s *tablestream.Structure, reason string) {
	var whole tablestream.Name
	s.Omit("the partitioning", reason)
	s.Partitioning = nil
	s.Indexes = filtered(s.Indexes, func(index *tablestream.Index) bool { return index.Partition == whole })
	s.Checks = filtered(s.Checks, func(c *tablestream.Check) bool { return c.Partition == whole })
	s.ForeignKeys = filtered(s.ForeignKeys, func(key *tablestream.ForeignKey) bool { return key.Partition == whole })
}
