package objects

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connectors/internal/pgdump"
	"github.com/penstockio/penstock/internal/pipeline/dbobjects"
)

// ignoredKinds are the entries that are ignored unless the inventory has their addresses. The full schema creates them, or
// the inventory has them as properties.
var ignoredKinds = []string{
	"TABLE", "TABLE ATTACH", "INDEX", "INDEX ATTACH", "CONSTRAINT", "FK CONSTRAINT", "SEQUENCE", "ROW SECURITY",
	"USER MAPPING", "PUBLICATION",
}

var (
	// secretOption finds a secret by its name, which may be within a connection string, or by its place in a URI.
	secretOption = regexp.MustCompile(`(?is)\bOPTIONS \(.*(` +
		`(password|passwd|secret|pwd|token|api_key|access_key)\w*"?( E?'|\s*=)|://[^:/'\s]*:([^']|'')+@)`)

	grantLine   = regexp.MustCompile(`(?:[^";]|"[^"]*")+;`)
	columnInTag = regexp.MustCompile(`^COLUMN .*?\.((?:"[^"]*")+|[^".]+)$`)
)

// joiner matches the objects of an inventory with their SQL in a dump.
type joiner struct {
	byID    map[string]*dbobjects.Object // by the id of its entry; nil if that is ignored
	objects []dbobjects.Object
}

// join returns the objects in the order of their entries, and then those without one.
func join(listed []dbobjects.Object, entries []pgdump.Entry) []dbobjects.Object {
	withoutEntry := map[string]*dbobjects.Object{}
	for i := range listed {
		withoutEntry[listed[i].Address] = &listed[i]
	}

	j := joiner{byID: map[string]*dbobjects.Object{}}
	for _, e := range entries {
		if o := withoutEntry[e.Address]; o != nil && e.Kind != "SHELL TYPE" {
			delete(withoutEntry, e.Address)
			j.addListed(*o, e)
		} else {
			j.addUnlisted(e)
		}
	}

	for _, o := range listed {
		if o.Kind != dbobjects.Grant && withoutEntry[o.Address] != nil {
			j.objects = append(j.objects, o)
		}
	}
	return j.objects
}

func (j *joiner) addListed(o dbobjects.Object, e pgdump.Entry) {
	switch {
	case o.IsOfSchema:
	case slices.Contains([]string{"SERVER", "FOREIGN TABLE", "FOREIGN DATA WRAPPER"}, e.Kind) && secretOption.MatchString(e.SQL):
		o.LeftOut = "its options seem to have a password"
	default:
		o.SQL = e.SQL
	}
	j.add(o, e)
}

// addUnlisted adds an entry that completes another object, such as its comment or its grants.
func (j *joiner) addUnlisted(e pgdump.Entry) {
	j.byID[e.ID] = nil
	o := dbobjects.Object{Kind: "the " + strings.ToLower(e.Kind) + " of", Identity: e.Tag, SQL: e.SQL, IsDetail: true}
	if e.Schema != "-" {
		o.Identity += " in schema " + e.Schema
	}

	isOfTable := false
	for _, id := range e.Needs {
		if parent, isKnown := j.byID[id]; parent != nil {
			o.Table, isOfTable = cmp.Or(o.Table, parent.Table), isOfTable || parent.IsOfSchema
		} else if isKnown {
			return
		}
	}
	if match := columnInTag.FindStringSubmatch(e.Tag); match != nil && isOfTable {
		o.Uses = []dbobjects.Column{{Table: o.Table, Name: dbobjects.Unquote(match[1])}}
	}

	switch subject, _, _ := strings.Cut(e.Tag, " "); {
	case slices.Contains(ignoredKinds, e.Kind):
	case e.Kind == "COMMENT" && subject == "EXTENSION": // it comes with the extension, which the user may not own
	case isOfTable && (e.Kind == "SEQUENCE OWNED BY" || e.Kind == "COMMENT" && subject == "CONSTRAINT"):
	case e.Kind == "ACL" && !strings.Contains(e.SQL, "SET SESSION AUTHORIZATION"):
		for _, statement := range grantLine.FindAllString(e.SQL, -1) { // a REVOKE must not fail with the GRANT for a missing role
			o.Kind, o.Identity, o.SQL = "the statement", strings.Trim(statement, "\n;"), statement
			j.add(o, e)
		}
	default:
		j.add(o, e)
	}
}

func (j *joiner) add(o dbobjects.Object, e pgdump.Entry) {
	for _, id := range e.Needs {
		if other := j.byID[id]; other != nil && other.Kind != "the statement" {
			o.Needs = append(o.Needs, other.Key())
		}
	}
	j.byID[e.ID], j.objects = &o, append(j.objects, o)

	if followsTable := o.Kind == dbobjects.Sequence && o.IsOfSchema; e.OwnerSQL != "" && !followsTable {
		j.objects = append(j.objects, detailOf(o, "the owner of", e.OwnerSQL))
	}
}

func detailOf(o dbobjects.Object, kind, sql string) dbobjects.Object {
	return dbobjects.Object{
		Kind:     kind,
		Identity: o.Key(),
		Table:    o.Table,
		SQL:      sql,
		Needs:    []string{o.Key()},
		IsDetail: true,
	}
}
