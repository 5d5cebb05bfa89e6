package shapes

import (
	"slices"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/postgres/internal/pgoutput"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
)

// Shape is what is known of a table at one position of the log.
type Shape struct {
	Relation   *pgoutput.Relation
	Definition *server.Definition // from the catalog, so it may be newer; nil if the table is gone
	LastKey    []string           // of the table's last capture
	Nullable   []string           // columns in which a NULL was seen
	JSONArrays []string           // columns that are sent as JSON, whatever the settings say
}

// IDOf returns the name of a relation.
func IDOf(r *pgoutput.Relation) sourcedb.TableID {
	return sourcedb.TableID{Namespace: r.Schema, Name: r.Name}
}

// Details returns the catalog's column for each column of the relation, or nil where none fits any more.
func (sh Shape) Details() []*server.Column {
	streamed := sh.Relation.Columns
	details := make([]*server.Column, len(streamed))
	if sh.Definition == nil {
		return details
	}

	byName := map[string]*server.Column{}
	for i, column := range sh.Definition.Columns {
		byName[column.Name] = &sh.Definition.Columns[i]
	}
	for i, column := range streamed {
		details[i] = byName[column.Name]
	}

	// Each run of columns that were not found was renamed or dropped since.
	for first := 0; first < len(details); first++ {
		end := first
		for end < len(details) && details[end] == nil {
			end++
		}
		if end > first {
			copy(details[first:end], sh.renamedColumns(details, first, end))
		}
		first = end
	}

	for i, column := range details {
		if column != nil && column.Type != streamed[i].Type {
			details[i] = nil
		}
	}
	return details
}

// renamedColumns returns the catalog's columns for those of the relation from first up to end, with nil for dropped ones.
// Columns keep their numbers, but the stream does not have those. So it returns nothing if the neighbors leave a doubt.
func (sh Shape) renamedColumns(details []*server.Column, first, end int) []*server.Column {
	present, count := sh.Definition.Columns, end-first
	number := int64(1)
	if first > 0 {
		number = details[first-1].Number + 1
	}

	// places has the column of each number up to the next neighbor, with nil for a dropped one. Without such a
	// neighbor, the numbers after the first few belong to columns that were added since.
	var places []*server.Column
	isLast := end == len(details)
	isInRun := func() bool {
		if isLast {
			return len(places) < count
		}
		return number < details[end].Number
	}

	for ; isInRun(); number++ {
		switch i := slices.IndexFunc(present, func(c server.Column) bool { return c.Number == number }); {
		case i < 0:
			places = append(places, nil)
		case slices.Contains(details, &present[i]): // names were swapped
			return nil
		case present[i].Generated == ' ':
			places = append(places, &present[i])
		}
	}

	remaining := slices.DeleteFunc(slices.Clone(places), func(c *server.Column) bool { return c == nil })
	switch {
	case len(remaining) == count: // all drops are older than the change
		return remaining
	case len(places) == count && !isLast: // all drops are newer
		return places
	}
	return nil
}

// Key returns the columns that tell the rows apart. Where the log has only some columns of an old row, the key must be
// among those, or a delete would have none.
func (sh Shape) Key(details []*server.Column) []string {
	var identity []string
	for _, column := range sh.Relation.Columns {
		if column.IsInIdentity && sh.Relation.Identity != pgoutput.IdentityFull {
			identity = append(identity, column.Name)
		}
	}

	var key, identityKey []string
	if d := sh.Definition; d != nil {
		key, identityKey = sh.streamedNames(details, d.Key), sh.streamedNames(details, d.IdentityKey)
	}

	hasIdentity := func(key []string) bool { return len(key) == len(identity) && isSubset(key, identity) }
	isCatalogNewer := slices.Contains(details, nil)
	switch {
	case len(identity) > 0 && key != nil && sh.Relation.Identity == pgoutput.IdentityIndex && isSubset(key, identity):
		return key
	case len(identity) > 0:
		// The stream has the columns in the table's order. Events have them in that of the index.
		candidates := [][]string{identityKey, key, sh.LastKey, identity}
		return candidates[slices.IndexFunc(candidates, hasIdentity)]
	case key == nil && isCatalogNewer && isSubset(sh.LastKey, sh.Names()):
		return sh.LastKey
	}
	return key
}

// Names returns the names of the columns in the stream.
func (sh Shape) Names() []string {
	names := make([]string, len(sh.Relation.Columns))
	for i, column := range sh.Relation.Columns {
		names[i] = column.Name
	}
	return names
}

// streamedNames returns what the relation calls some columns of the definition, or nil unless it has them all.
func (sh Shape) streamedNames(details []*server.Column, columns []int) (names []string) {
	for _, column := range columns {
		i := slices.Index(details, &sh.Definition.Columns[column])
		if i < 0 { // it may have another type by now
			i = slices.Index(sh.Names(), sh.Definition.Columns[column].Name)
		}
		if i < 0 {
			return nil
		}
		names = append(names, sh.Relation.Columns[i].Name)
	}
	return names
}

func isSubset(some, all []string) bool {
	return !slices.ContainsFunc(some, func(name string) bool { return !slices.Contains(all, name) })
}

// IsStillInPlace reports whether the catalog has a column under the same name, and between the same neighbors. Otherwise
// the name may belong to another column by now.
func (sh Shape) IsStillInPlace(index int, details []*server.Column) bool {
	own := details[index]
	if own == nil || own.Name != sh.Relation.Columns[index].Name {
		return false
	}

	isAfter := func(other *server.Column) bool { return other != nil && other.Number > own.Number }
	isBefore := func(other *server.Column) bool { return other != nil && other.Number < own.Number }
	return !slices.ContainsFunc(details[:index], isAfter) && !slices.ContainsFunc(details[index+1:], isBefore)
}
