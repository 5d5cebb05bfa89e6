package pgdump

import (
	"cmp"
	"slices"
	"strings"

	"github.com/penstockio/penstock/internal/pipeline/dbobjects"
)

// Definitions returns the entries that belong to the objects of an inventory. An entry that the inventory does not list,
// such as a comment, belongs to the object that it needs. The entries of an object that is left out have no SQL.
func Definitions(listed []dbobjects.Object, entries []Entry) (definitions []dbobjects.Definition) {
	byAddress := map[string]*dbobjects.Object{}
	for i := range listed {
		byAddress[listed[i].Address] = &listed[i]
	}

	subjects := map[string]*dbobjects.Object{} // by the IDs of the entries; nil for one that is ignored
	tags := map[string]string{}
	for _, e := range entries {
		tags[e.ID] = e.Tag
		subject, needs := byAddress[e.Address], []string(nil)
		needsIgnored := false
		for _, id := range e.Needs {
			if other, isKnown := subjects[id]; other != nil {
				subject, needs = cmp.Or(subject, other), append(needs, other.Key())
				if byAddress[e.Address] == nil && e.completes(tags[id]) {
					subject = other
				}
			} else if isKnown {
				needsIgnored = true
			}
		}

		isUnlisted := byAddress[e.Address] == nil
		if subject == nil || isUnlisted && (needsIgnored || !slices.Contains(detailKinds, e.Kind)) {
			subjects[e.ID] = nil
			continue
		}
		subjects[e.ID] = subject

		d := dbobjects.Definition{
			Kind:       strings.ToLower(e.Kind),
			Name:       e.Tag,
			Subject:    subject.Key(),
			Table:      subject.Table,
			Needs:      needs,
			IsOfSchema: subject.IsOfSchema && e.Kind != "ACL",
		}
		if subject.LeftOut == "" {
			d.SQL = e.SQL
		}
		definitions = append(definitions, d)
	}
	return definitions
}

// completes reports whether an entry with several dependencies belongs to the one with a tag. The order of those dependencies
// differs between two equal databases. The tag of a constraint or a default begins with the name of its table.
func (e Entry) completes(tag string) bool {
	if strings.HasSuffix(e.Kind, " ATTACH") {
		return strings.HasSuffix(" "+tag, " "+e.Tag)
	}
	return strings.HasPrefix(e.Tag, tag+" ")
}

// detailKinds are the entries that complete another object. User mappings are not among them, since they have passwords.
var detailKinds = []string{
	"ACL", "COMMENT", "SECURITY LABEL", "DEFAULT", "CHECK CONSTRAINT", "ROW SECURITY", "SEQUENCE OWNED BY",
	"TABLE ATTACH", "INDEX ATTACH",
}
