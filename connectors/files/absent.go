package files

import (
	"cmp"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
)

// nextVersion returns the version of a table that is described.
//
// A table has the columns of all its files. So when newer files have a column under another name, the table only gains one.
// The version names the columns that those files lack, since the rules may hide or list them.
func (t *tables) nextVersion(next *table) sourcedb.Version {
	v := next.version()
	known, _ := t.replicas.Known(next.id, 0)
	if len(known.Columns) == 0 {
		return v
	}

	isKnown := map[string]bool{}
	for _, c := range known.Columns {
		isKnown[c.Name] = true
	}
	for _, f := range next.files {
		names := next.columnsOf(f)
		if !slices.ContainsFunc(names, func(name string) bool { return !isKnown[name] }) {
			continue
		}
		for _, field := range next.inFiles.Fields() {
			if isKnown[field.Name] && !slices.Contains(names, field.Name) && !slices.Contains(v.Absent, field.Name) {
				v.Absent = append(v.Absent, field.Name)
			}
		}
	}
	return v
}

// columnsOf returns the names that the columns of a file have in the table.
func (t *table) columnsOf(f inboxFile) (names []string) {
	var fields []connectapi.Field
	if schema := t.profiles[f.version()].schema; schema != nil {
		fields = schema.Fields()
	}
	for _, field := range fields {
		names = append(names, cmp.Or(t.aliases[field.Name], field.Name))
	}
	return names
}
