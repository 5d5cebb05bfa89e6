package rules

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"

	"github.com/penstockio/penstock/connect-api/tablestream"
)

// A renamed column keeps its ID, and its table keeps its epoch. So an edit of rename looks to a sink like a rename in the
// source. Merged tables are the exception: their columns are aligned by the new names, so an edit may change their rows.

func (r *rule) checkRenames() error {
	renamedTo := map[string]string{}
	for _, from := range slices.Sorted(maps.Keys(r.Rename)) {
		to := r.Rename[from]
		switch {
		case from == "" || strings.TrimSpace(to) == "":
			return fmt.Errorf("rename: column %q needs its present name and a new one, as in {CustNo: customer_id}", from)
		case r.extracts(from):
			return fmt.Errorf("rename: the rule makes the column %s itself, so give it the name %s in extract", from, to)
		case renamedTo[to] != "":
			return fmt.Errorf("rename gives both %s and %s the name %s. Choose another for one of them", renamedTo[to], from, to)
		case r.adds(to):
			return fmt.Errorf("rename gives %s the name %s, which a column has that the rule makes. Choose another", from, to)
		}
		renamedTo[to] = from
	}
	return nil
}

// NameInStream returns the name that a column of a table has in the definition of its stream, unless it is excluded.
func (s *Set) NameInStream(t *Table, column int) string {
	return s.ruleFor(t.Name).newNameOf(t, column)
}

func (r *rule) newNameOf(t *Table, column int) string {
	c := &t.Columns[column]
	if to, isRenamed := r.Rename[c.Name]; isRenamed {
		return to
	}

	for _, from := range slices.Sorted(maps.Keys(r.Rename)) {
		if containsFold(c.names(), from) && t.Find(from) == column {
			return r.Rename[from]
		}
	}
	return c.Name
}

// rename names the outputs of a projection, which so far are all columns of its table.
func (p *Result) rename(projection *Projection, r *rule, t *Table) {
	if len(r.Rename) == 0 {
		return
	}

	outputs, holders := slices.Clone(projection.outputs), map[string]string{}
	for i := range outputs {
		o := &outputs[i]
		name := r.newNameOf(t, o.source)
		if other, isTaken := holders[name]; isTaken {
			p.note(fmt.Errorf("the columns %s and %s of table %s would both have the name %s. Rename or exclude one of them",
				other, o.Name, t.Name, name))
			return
		}

		holders[name] = o.Name
		if name != o.Name {
			o.Name, o.RenamedFrom = name, o.Name
		}
	}

	projection.outputs = outputs
	if p.IsMerged {
		p.identity = append(p.identity, r.Rename)
	}
}

// checkNewNames returns an error if a rule hides a column under the name that it gives to that column. Such a mask has
// no effect, which a rule with a pattern would not notice otherwise.
func (r *rule) checkNewNames(t *Table) error {
	for _, from := range slices.Sorted(maps.Keys(r.Rename)) {
		to := r.Rename[from]
		if r.hidingOf(to) != shown && r.hidingOf(from) == shown && t.Find(from) >= 0 && t.Find(to) < 0 && !containsFold(t.Dropped, to) {
			return fmt.Errorf("the rule of table %s hides %s, which is only the new name of column %s. Write %[3]s in "+
				"mask and exclude", t.Name, to, from)
		}
	}
	return nil
}

// IndexInRules returns the index of the replicated column to which rules refer with a name, or -1.
func IndexInRules(columns []tablestream.Column, name string) int {
	return slices.IndexFunc(columns, func(c tablestream.Column) bool { return c.NameInRules() == name })
}

// rankNames sets the NameRank of the next columns of a table. indexBefore returns the index that one of them had in the
// table, or -1.
func rankNames(columns []Column, t *Table, indexBefore func(Column) int) {
	if len(t.Columns) == 0 {
		return
	}

	var named []int // the columns that have just got their names
	for i, c := range columns {
		if at := indexBefore(c); at >= 0 && looksAlike(t.Columns[at].Name, c.Name) {
			columns[i].NameRank = t.Columns[at].NameRank
		} else {
			columns[i].NameRank, named = 0, append(named, i)
		}
	}

	for _, i := range named {
		for j, older := range columns {
			if looksAlike(older.Name, columns[i].Name) && !slices.Contains(named, j) {
				columns[i].NameRank = max(columns[i].NameRank, older.NameRank+1)
			}
		}
	}
}

// looksAlike reports whether two names have the same letters and digits, in any case.
func looksAlike(a, b string) bool {
	keep := func(r rune) rune {
		if unicode.IsLetter(r) || unicode.IsDigit(r) {
			return r
		}
		return -1
	}
	return a == b || strings.EqualFold(strings.Map(keep, a), strings.Map(keep, b))
}
