package source

import "github.com/penstockio/penstock/internal/pipeline/source/rules"

// copyIndex holds the tables from which a new table may have copied hidden values. See [rules.Set.NoteOriginals].
//
// Comparing each new table with all others would take minutes among thousands. But most tables have nothing to pass on to a
// copy, and with a schema for each tenant, the others are mostly alike. So the index groups the tables by what they pass on,
// and a new table is compared with one table of each group.
type copyIndex struct {
	rules   *rules.Set
	groups  map[string]map[*rules.Table]bool
	groupOf map[*rules.Table]string
}

func newCopyIndex(set *rules.Set) *copyIndex {
	return &copyIndex{rules: set, groups: map[string]map[*rules.Table]bool{}, groupOf: map[*rules.Table]string{}}
}

// update is called when a table is new or has changed.
func (x *copyIndex) update(t *rules.Table) {
	x.remove(t)
	if !x.rules.AffectsCopies(t) {
		return
	}

	key := x.rules.DigestAsOriginal(t)
	if x.groups[key] == nil {
		x.groups[key] = map[*rules.Table]bool{}
	}
	x.groups[key][t], x.groupOf[t] = true, key
}

func (x *copyIndex) remove(t *rules.Table) {
	key := x.groupOf[t]
	delete(x.groupOf, t)
	delete(x.groups[key], t)
	if len(x.groups[key]) == 0 {
		delete(x.groups, key)
	}
}

// reviewCopies compares the new tables with the others once more, since those may have changed later in the same look at the source.
func (c *Catalog) reviewCopies() {
	for _, t := range c.changed {
		if t.MayBeCopy && !t.IsGone {
			c.copies.noteOriginals(&t.Table)
			c.touch(t)
		}
	}
}

// noteOriginals tells a new table which hidden columns it may have copied from the other tables.
func (x *copyIndex) noteOriginals(t *rules.Table) {
	var originals []*rules.Table
	for _, group := range x.groups {
		for original := range group {
			if original != t {
				originals = append(originals, original)
				break
			}
		}
	}
	x.rules.NoteOriginals(t, originals)
}
