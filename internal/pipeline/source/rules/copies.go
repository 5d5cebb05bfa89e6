package rules

import (
	"slices"

	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
)

// A table that appears after the first run may be a copy of another one, as a backup or the first step of a migration is. It may
// also be a further shard. Its hidden columns are found by their names, so it only has to learn what the names alone don't
// say: the former names of hidden columns, which columns wait in the originals, and which columns no original has.

// AffectsCopies reports whether a table has anything to pass on to a new table that may be its copy.
func (s *Set) AffectsCopies(t *Table) bool {
	isNew := func(c Column) bool { return c.IsNew }
	return len(t.Lost)+len(t.FormerNames) > 0 || s.hidesAnything(t) || slices.ContainsFunc(t.Columns, isNew)
}

// DigestAsOriginal returns a digest of all that [Set.NoteOriginals] reads of an original.
func (s *Set) DigestAsOriginal(t *Table) string {
	parts := []any{s.ruleFor(t.Name).Match, t.FormerNames, t.Lost, t.Key, t.MayBeCopy}
	if len(t.Lost) > 0 {
		parts = append(parts, t.Name)
	}
	for i, c := range t.Columns {
		parts = append(parts, c.Name, c.FormerNames, c.WasUnlisted, s.WhyWaits(t, i))
	}
	return Digest(parts...)
}

// NoteOriginals tells a new table which hidden values it may have copied from other tables.
func (s *Set) NoteOriginals(t *Table, originals []*Table) {
	// Each original meets the table as it was, so that the result does not depend on their order.
	before := *t
	before.Columns = slices.Clone(t.Columns)

	var alike []*Table
	for _, original := range originals {
		s.noteOriginal(t, &before, original)
		if !original.MayBeCopy && s.isLike(&before, original) {
			alike = append(alike, original)
		}
	}

	for i := range t.Columns {
		c := &t.Columns[i]
		hasIt := func(original *Table) bool { return original.hasNameOf(c) }
		if len(alike) > 0 && !slices.ContainsFunc(alike, hasIt) {
			s.markNew(t, c)
		}
	}
}

// noteOriginal lets a new table know the former names of the hidden columns that it may have copied from another one.
// If the original has lost one, it may be in any of its columns, so a table with all of those gets its rules. A list would
// exclude the table's own columns for good, so a table that pauses as a possible copy anyway gets no rules with a list.
func (s *Set) noteOriginal(t, before, original *Table) {
	hasList := s.hasList(original)
	if hasList {
		s.noteUnlistedOf(t, original)
	}

	pausesAsCopy := hasList && t.MayBeCopy && s.ruleFor(t.Name).isCatchAll()
	if len(original.Lost) > 0 && before.hasColumnsOf(original) && !pausesAsCopy {
		t.FormerNames = addTo(addTo(t.FormerNames, original.Name), original.FormerNames...)
		t.Lost = addTo(t.Lost, original.Lost...)
	}

	// A table of another rule that has both the old and the new name of a column is no copy of this one.
	isOfSameRule := s.ruleFor(t.Name) == s.ruleFor(original.Name)
	isOwn := func(name string) bool { return !isOfSameRule && t.hasName(name) && !original.hasName(name) }

	// In a table that does not look like a copy, a column may only share the new name of a hidden one. So the user has to decide.
	allowsNewColumns := s.ruleFor(t.Name).NewColumns == streamspec.AllowNewColumns
	looksLikeCopy := original.hasColumnsOf(before) || s.isLike(before, original) || allowsNewColumns
	for i := range original.Columns {
		old := &original.Columns[i]
		j := before.Find(old.Name)
		if j < 0 {
			continue
		}

		c := &t.Columns[j]
		if len(old.FormerNames) > 0 {
			copied := without(s.hiddenNamesOf(original, old), before.Columns[j].FormerNames...)
			copied = slices.DeleteFunc(copied, func(name string) bool { return name != c.Name && isOwn(name) })
			if looksLikeCopy || !isOfSameRule {
				c.FormerNames, c.CopiedNames = addTo(c.FormerNames, copied...), addTo(c.CopiedNames, copied...)
			} else if len(copied) > 0 {
				s.markNew(t, c)
			}
		}
		if !original.MayBeCopy && s.waitsForItsValues(original, i) {
			s.markNew(t, c)
		}
	}
}

// isLike reports whether a new table has all columns that are sent of a table which hides others. Nearly any table has a key
// such as id, so the key alone is only enough for the tables of one pattern, such as shards and tenants.
func (s *Set) isLike(t, original *Table) bool {
	if !s.hidesAnything(original) || s.hasList(original) {
		return false
	}

	r := s.ruleFor(t.Name)
	isLike := r == s.ruleFor(original.Name) && (!r.isCatchAll() || r.merges())
	for i := range original.Columns {
		switch c := &original.Columns[i]; {
		case s.Hides(original, i):
		case !t.hasNameOf(c):
			return false
		case !slices.Contains(original.Key, c.Name):
			isLike = true
		}
	}
	return isLike
}

// hasNameOf reports whether a column of the table shares a present or former name with a column of another table.
func (t *Table) hasNameOf(c *Column) bool {
	return slices.ContainsFunc(c.names(), func(name string) bool { return t.Find(name) >= 0 })
}

// hasColumnsOf reports whether the columns of another table are known, and the table has them all.
func (t *Table) hasColumnsOf(other *Table) bool {
	return len(other.Columns) > 0 && !slices.ContainsFunc(other.Columns, func(c Column) bool { return t.Find(c.Name) < 0 })
}
