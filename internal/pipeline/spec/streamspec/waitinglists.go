package streamspec

import (
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/tablestream"
)

// A mask of another table rarely names a column of a waiting record, but another table's list would exclude nearly all
// of them. So a list counts only for its own tables, and only as far as it has changed. In doubt, a column is hidden.

// mayBeOf reports whether the row at a path may come from a table of a rule.
func (o olderRecord) mayBeOf(r Rule, path string) bool {
	if table, isKnown := o.hiding.Tables[path]; isKnown {
		lastPart := func(name string) string { return name[strings.LastIndex(name, ".")+1:] }
		name := tablestream.Name{Table: lastPart(table)}
		first := slices.IndexFunc(o.rules, func(r Rule) bool { return tablestream.Matches(r.Match, name) || r.Match == table })
		isShadowed := first >= 0 && first < o.indexOf(r.Match)
		return tablestream.Matches(lastPart(r.Match), name) && !isShadowed || lastPart(r.To) == name.Table
	}

	if o.isMerged && o.followsFormerRules(r) {
		return false
	}

	d := o.definition
	isFormer := slices.ContainsFunc(o.hiding.FormerNames, func(name string) bool { return tablestream.Matches(name, d.Name) })
	if _, wasUsed := d.Lists[r.Match]; wasUsed || !isFormer || path != d.Name.Table {
		return true
	}
	return !slices.ContainsFunc(d.Key, func(i int) bool { // a list has the key of its tables
		c := d.Columns[i]
		return c.ID != ShardColumn && !r.listsAny(append(r.namesThatBecome(c.Name), c.NameInRules()))
	})
}

// followsFormerRules reports whether all rules that have made the record still come before a rule, which then gets none of
// their tables.
func (o olderRecord) followsFormerRules(r Rule) bool {
	placeOf := func(match string) int {
		return slices.IndexFunc(o.hiding.Rules, func(r Rule) bool { return r.Match == match })
	}
	for match := range o.definition.Lists {
		if place := placeOf(match); place < 0 || place >= placeOf(r.Match) {
			return false
		}
	}
	return len(o.definition.Lists) > 0
}

func (o olderRecord) indexOf(match string) int {
	return slices.IndexFunc(o.rules, func(r Rule) bool { return r.Match == match })
}

// formerList returns the names that a rule has allowed when the record was made, or nil if they are not known.
func (o olderRecord) formerList(r Rule) []string {
	for match := range o.definition.Lists {
		if o.indexOf(match) < 0 { // any rule may have taken over its tables
			return nil
		}
	}
	return o.definition.Lists[r.Match]
}

// isLeftOut reports whether a rule no longer lists a column with some names, or no longer extracts it from hidden JSON.
func (o olderRecord) isLeftOut(r Rule, c tablestream.Column, names []string) bool {
	former := o.formerList(r)
	wasAllowed := former == nil || slices.ContainsFunc(former, isAmong(names))
	e, isExtracted := r.Extract[c.Name]
	if c.ExtractedFrom != "" {
		from, isSame := []string{c.ExtractedFrom}, e.From == c.ExtractedFrom && e.Path == c.ExtractedPath
		return wasAllowed && !isSame && (r.hidesAny(from, false) || !r.listsAny(from))
	}

	_, hasSourceType := c.Schema.Parameter("__debezium.source.column.type")
	isMadeField := c.ID == "" && (isExtracted || r.Add[c.Name] != "" && !hasSourceType)
	isMadeColumn := c.ID == ShardColumn || strings.HasPrefix(c.ID, "~") || strings.HasPrefix(c.ID, "@")
	if isMadeField || isMadeColumn || rowIn(c).Name() == tablestream.EmbeddedName || r.listsAny(names) {
		return false
	}

	// A removed entry that names no column may stand for this one, which the source has renamed.
	return wasAllowed || slices.ContainsFunc(former, func(entry string) bool {
		hasName := func(c tablestream.Column) bool { return strings.EqualFold(c.NameInRules(), entry) }
		isRemoved := !r.listsAny([]string{entry}) && r.Extract[entry].From == ""
		return isRemoved && !slices.ContainsFunc(o.row, hasName)
	})
}
