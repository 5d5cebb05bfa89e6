package shapes

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/columntypes"
)

// Shape is the stored description of a replica. The columns of the source are first, in the order of their definition.
type Shape struct {
	Epoch     string   `json:"epoch"`
	Columns   []Column `json:"columns"`
	SourceKey []int    `json:"source_key,omitempty"`
	LastID    int      `json:"last_id"`               // of a column
	IsCompact bool     `json:"compact,omitempty"`     // see ErrTooWide
	SecretID  string   `json:"hash_key_id,omitempty"` // see tablestream.Definition
	IsFull    bool     `json:"full,omitempty"`        // see Table.IsFull
	Layout    string   `json:"layout,omitempty"`      // see Table.Layout

	KnowsCounters bool `json:"counters,omitempty"` // see Lineage.IsCounted

	Departures int `json:"departures,omitempty"` // the count in tablestream.Departures

	// FormerKeyUntil is the last _row_number that a history had when its source's key changed, or 0.
	FormerKeyUntil int64 `json:"former_key_until,omitempty"`
}

// Column is the stored description of a column.
type Column struct {
	ID       int                `json:"id"`
	Name     string             `json:"name"`
	Native   string             `json:"native"`
	Source   string             `json:"source"` // its name there
	SourceID string             `json:"source_id,omitempty"`
	Schema   tablestream.Schema `json:"schema"`
	Role     replica.Role       `json:"role,omitempty"`
	IsKey    bool               `json:"key,omitempty"`
	IsKept   bool               `json:"kept,omitempty"` // the source no longer has it

	RenamedFrom string   `json:"renamed_from,omitempty"` // see tablestream.Column
	FormerNames []string `json:"former_names,omitempty"` // in the source, for layouts and for the names in _unavailable

	Conversion replica.Conversion `json:"conversion,omitzero"`
	Lineage    replica.Lineage    `json:"lineage,omitzero"` // if the conversion depends on it
	CastTo     tablestream.Schema `json:"cast_to,omitzero"` // what the target sees, if the engine makes the conversion

	Replaces Replacement `json:"replaces,omitzero"` // see hidden.go
}

// NameInRules is like [tablestream.Column.NameInRules].
func (c Column) NameInRules() string { return cmp.Or(c.RenamedFrom, c.Source) }

// IsOfSource reports whether the source has the column.
func (c Column) IsOfSource() bool { return c.Role == "" && !c.IsKept }

// Column returns the column as a target sees it.
func (c Column) Column() replica.Column {
	column := replica.Column{
		ID: strconv.Itoa(c.ID), Name: c.Name, Native: c.Native, Type: table.TypeOf(c.Schema.Schema), Role: c.Role, IsKey: c.IsKey,
		Conversion: c.Conversion,
	}
	if c.IsCast() {
		column.Type, column.Conversion = table.TypeOf(c.CastTo.Schema), replica.Conversion{}
	}
	if c.IsOfSource() {
		column.Source = c.Source
	}
	return column
}

// SourceColumns returns the columns that the source has.
func (s *Shape) SourceColumns() []Column {
	if end := slices.IndexFunc(s.Columns, func(c Column) bool { return !c.IsOfSource() }); end >= 0 {
		return s.Columns[:end]
	}
	return s.Columns
}

// HasColumnsOf reports whether the shape was made for a definition with the same columns and key. It ignores the marks of
// [replica.MarkOriginals], which change without a statement in the source.
func (s *Shape) HasColumnsOf(d *tablestream.Definition) bool {
	return s.hasColumnsOf(d, (*connectapi.Schema).Equal)
}

// HasSourceColumnsOf is like HasColumnsOf, but also ignores the settings that joined documents have for search indexes.
func (s *Shape) HasSourceColumnsOf(d *tablestream.Definition) bool {
	return s.hasColumnsOf(d, columntypes.AreEqualOutsideSearch)
}

func (s *Shape) hasColumnsOf(d *tablestream.Definition, areEqual func(a, b *connectapi.Schema) bool) bool {
	isSame := func(c Column, of tablestream.Column) bool {
		was, is := c.Schema.Schema, of.Schema.Schema
		return c.Source == of.Name && (areEqual(was, is) || replica.GainsOnlyMark(was, is) || replica.GainsOnlyMark(is, was))
	}
	return slices.EqualFunc(s.SourceColumns(), d.Columns, isSame) && slices.Equal(s.SourceKey, d.Key)
}

// IsFor reports whether the shape takes the rows of a definition as it is.
func (s *Shape) IsFor(d *tablestream.Definition) bool {
	takesValues := func(c Column, of tablestream.Column) bool {
		isSame := c.SourceID == of.ID && c.RenamedFrom == of.RenamedFrom
		return isSame && (!replica.HasMark(c.Schema.Schema) || replica.HasMark(of.Schema.Schema))
	}
	return s.Epoch == d.Epoch && s.HasColumnsOf(d) && slices.EqualFunc(s.SourceColumns(), d.Columns, takesValues)
}

// KeyIDs returns the ids of columns, by their indexes.
func (s *Shape) KeyIDs(key []int) (ids []int) {
	for _, i := range key {
		ids = append(ids, s.Columns[i].ID)
	}
	return ids
}

// Key returns the indexes of the columns in the replica's key.
func (s *Shape) Key() []int {
	if i := slices.IndexFunc(s.Columns, func(c Column) bool { return c.Role == replica.RoleID }); i >= 0 {
		return []int{i}
	}
	return s.SourceKey
}

// HasOtherSecretThan reports whether a definition has hashed columns, and the shape has no hashes of the same secret.
func (s *Shape) HasOtherSecretThan(d *tablestream.Definition) bool {
	return d.SecretID != "" && s.SecretID != d.SecretID
}

// DepartedIn lists the merged tables whose rows a table with the shape has, and a definition lacks. The shape may be nil.
func (s *Shape) DepartedIn(d *tablestream.Definition) string {
	if s == nil || s.Epoch == d.Epoch {
		return ""
	}
	return d.Departures.After(s.Departures)
}

// HasSyncedAt reports whether a shape, which may be nil, has the column _synced_at.
func (s *Shape) HasSyncedAt() bool {
	return s != nil && slices.ContainsFunc(s.Columns, func(c Column) bool { return c.Role == replica.RoleSyncedAt })
}

// HasOriginals reports whether a shape, which may be nil, has the column _originals.
func (s *Shape) HasOriginals() bool {
	return s != nil && slices.ContainsFunc(s.Columns, func(c Column) bool { return c.Role == replica.RoleOriginals })
}

// WithoutNewMarks returns the definition to which a table with the shape is altered in place. The shape may be nil.
//
// A column that was made before its source sent originals can't take those, but goes on taking the fields. So an
// upgrade is no schema change. The column gets its mark with the next staging table, and [sink.replica.audit] decides
// whether one is needed for that.
func (s *Shape) WithoutNewMarks(d *tablestream.Definition) *tablestream.Definition {
	if s == nil {
		return d
	}

	kept := *d
	kept.Columns = slices.Clone(d.Columns)
	for _, c := range s.SourceColumns() {
		if i := c.IndexWithNewMark(d); i >= 0 {
			kept.Columns[i].Schema = c.Schema
		}
	}
	return &kept
}

// IndexWithNewMark returns the index of the column in a definition if it has gained only the mark there, or else -1.
func (c Column) IndexWithNewMark(d *tablestream.Definition) int {
	return slices.IndexFunc(d.Columns, func(of tablestream.Column) bool {
		return of.ID == c.SourceID && replica.GainsOnlyMark(c.Schema.Schema, of.Schema.Schema)
	})
}

// Table returns a table with only the columns of a shape.
func (s *Shape) Table() *replica.Table {
	t := &replica.Table{IsFull: s.IsFull}
	for _, c := range s.Columns {
		t.Columns = append(t.Columns, c.Column())
	}
	return t
}

// LayoutFor returns what only a new table can get of a structure, which may be nil: its generated columns, and the key of its
// partitions in PostgreSQL. It goes by the IDs of the columns, so it stays when one is renamed.
func (s *Shape) LayoutFor(structure *tablestream.Structure) string {
	var parts []string
	for _, c := range s.SourceColumns() {
		if details := structure.Column(c.Source); details != nil && details.Generated != nil {
			parts = append(parts, "g"+strconv.Itoa(c.ID))
		}
	}

	if structure != nil && structure.Partitioning != nil && structure.Dialect == tablestream.PostgreSQL {
		strategy, _, _ := strings.Cut(structure.Partitioning.SQL, " ")
		parts = append(parts, strategy)
		for _, c := range s.SourceColumns() {
			if slices.Contains(structure.Partitioning.Columns, c.Source) {
				parts = append(parts, "p"+strconv.Itoa(c.ID))
			}
		}
	}
	slices.Sort(parts)
	return strings.Join(parts, " ")
}

// columnOnceNamed returns the column that has a name in the source, or else one that has or had it in its stream, or nil.
func (s *Shape) columnOnceNamed(name string) *Column {
	columns := s.SourceColumns()
	i := slices.IndexFunc(columns, func(c Column) bool { return c.NameInRules() == name })
	if i < 0 {
		i = slices.IndexFunc(columns, func(c Column) bool { return c.Source == name || slices.Contains(c.FormerNames, name) })
	}
	if i < 0 {
		return nil
	}
	return &columns[i]
}
