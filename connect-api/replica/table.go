package replica

import (
	"fmt"
	"iter"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/columntypes"
)

// Role says what a column is for that the source does not have.
type Role string

// The roles. A column of the source has none.
const (
	RoleID          Role = "row_number"  // Int64
	RoleHash        Role = "row_hash"    // String of 32 hexadecimal digits. It should have an index
	RoleDeleted     Role = "is_deleted"  // Bool
	RoleGeneration  Role = "generation"  // Int64
	RoleOp          Role = "op"          // String
	RoleTime        Role = "ts"          // Instant
	RoleUnavailable Role = "unavailable" // String
	RoleSyncedAt    Role = "synced_at"   // Instant with microseconds, see [Stamping]
	RoleOriginals   Role = "originals"   // JSON with the values that the other columns can't hold
)

// Column is a column of a replica.
type Column struct {
	ID     string // stays when the column is renamed
	Name   string // in the target
	Native string // its type there
	Source string // its name in the definition; empty if the source does not have it
	Type   *table.Type
	Role   Role
	IsKey  bool // its values are never null. The target must tell them apart by their bytes, whatever their case

	IsCompact bool // it needs the smallest type that holds its values, see [ErrTooWide]

	// Former is set in a call of ColumnType for a stored column whose type in the source has changed. A target can then keep the
	// form that an earlier release has given to its values.
	Former *Column

	// Conversion is set if a [Converter] has chosen the column's type. NormalForm is set in a scan.
	Conversion Conversion
	NormalForm tablescan.NormalForm

	// Forms is set in a scan for a column that needs exact texts, see [OriginalKeeper].
	Forms tablestream.Forms

	// LacksOriginals is set in an audit of a mirror if a resync would make [NeedsOriginals] true for the column.
	LacksOriginals bool
}

// Table describes a replica. It must not be changed. A target may keep what it derives from one, by its pointer, for the last
// table of each name.
type Table struct {
	Name     Name
	Columns  []Column
	Key      []int              // indexes of Columns, in the order of the source's key; never empty
	Schema   *connectapi.Schema // that of a [Batch] with all columns
	IsStaged bool               // it is the staging table of that name

	// IsPrepared says that a user has created the table, see [Adopter]. Its columns may have other types than their Native.
	IsPrepared bool

	// IsFallback says that a prepared table is in the database which an application has left, see [FallbackTarget]. Unless it is staged,
	// it lacks the columns with a role, and a Delete by those has no effect.
	IsFallback bool

	// IsFull says that the table has the full schema, see [SchemaReconciler]. Its columns may have closer types than their Native.
	IsFull bool

	// Layout differs for two tables with the full schema if they have other generated columns, or another partition key.
	Layout string

	// Arrangement is how the table's rule has it partitioned and sorted. It is zero unless the target has [Traits.Layouts].
	Arrangement Layout

	// Source is its name in the table stream. It is only set for [CutoverTarget.SetSequences], and if the table has a sequence.
	Source Name
}

// ColumnWith returns the column with a role, or nil.
func (t *Table) ColumnWith(role Role) *Column {
	if i := slices.IndexFunc(t.Columns, func(c Column) bool { return c.Role == role }); i >= 0 {
		return &t.Columns[i]
	}
	return nil
}

// Alteration is what happens to one column.
type Alteration struct {
	From *Column // nil: it is added
	To   *Column // nil: it is dropped
}

// Alterations returns the columns that are dropped, then those that get another name or native type, and then those that are added.
// Columns may swap their names. The order of the columns in the target does not matter.
func (s *Step) Alterations() []Alteration {
	find := func(t *Table, id string) *Column {
		if i := slices.IndexFunc(t.Columns, func(c Column) bool { return c.ID == id }); i >= 0 {
			return &t.Columns[i]
		}
		return nil
	}

	var dropped, changed, added []Alteration
	for i := range s.From.Columns {
		switch from, to := &s.From.Columns[i], find(s.Table, s.From.Columns[i].ID); {
		case to == nil:
			dropped = append(dropped, Alteration{From: from})
		case to.Name != from.Name || s.Retypes(Alteration{from, to}):
			changed = append(changed, Alteration{From: from, To: to})
		}
	}
	for i := range s.Table.Columns {
		if to := &s.Table.Columns[i]; find(s.From, to.ID) == nil {
			added = append(added, Alteration{To: to})
		}
	}
	return slices.Concat(dropped, changed, added)
}

// Retypes reports whether an alteration gives a column another type. With the full schema, any change of the source's type counts.
func (s *Step) Retypes(a Alteration) bool {
	if a.From == nil || a.To == nil {
		return false
	}
	return a.From.Native != a.To.Native ||
		s.Table.IsFull && !columntypes.AreEqualOutsideSearch(a.From.Type.Schema.AsOptional(), a.To.Type.Schema.AsOptional())
}

// NewFieldNames is for the Alter of a target whose rows name their own fields. It returns the new names of the columns that are
// renamed, and "" for those that are dropped. Applying them to a row twice does no harm. It returns ErrNeedsLoad if a column gets
// another native type, or if a renamed or filled one gets the former name of another.
func (s *Step) NewFieldNames() (map[string]string, error) {
	newNames := map[string]string{}
	for _, a := range s.Alterations() {
		switch {
		case a.From == nil:
		case a.To == nil:
			newNames[a.From.Name] = ""
		case a.From.Native != a.To.Native:
			return nil, fmt.Errorf("%w: the values of %s get another form", ErrNeedsLoad, a.To.Name)
		case slices.ContainsFunc(s.From.Columns, func(c Column) bool { return c.Name == a.To.Name }):
			return nil, fmt.Errorf("%w: a column gets the name %s from another", ErrNeedsLoad, a.To.Name)
		default:
			newNames[a.From.Name] = a.To.Name
		}
	}

	for c := range s.Fills() {
		if _, wasTaken := newNames[c.Name]; wasTaken {
			return nil, fmt.Errorf("%w: a new column gets the name %s from another", ErrNeedsLoad, c.Name)
		}
	}
	return newNames, nil
}

// Fills yields the columns of s.Fill with their values, none of which is null.
func (s *Step) Fills() iter.Seq2[Column, connectapi.Value] {
	return func(yield func(Column, connectapi.Value) bool) {
		if s.Fill == nil {
			return
		}

		in := connectapi.NewReader(s.Fill.Rows[0])
		for _, c := range s.Fill.Columns {
			if !yield(c, in.Value(c.Type.Schema)) {
				return
			}
		}
	}
}
