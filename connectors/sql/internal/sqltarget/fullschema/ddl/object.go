package ddl

import (
	"slices"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// Kind is what an [Object] is. Its value is stored, and names the object in messages.
type Kind string

// These belong to one column, whose name they have. MySQL and SQLite define them in this order.
const (
	Type       Kind = "type"
	Generation Kind = "expression" // in MySQL, if it depends on the settings of a session
	NotNull    Kind = "NOT NULL"
	Sequence   Kind = "sequence"
	Default    Kind = "default"
	OnUpdate   Kind = "ON UPDATE"
	Identity   Kind = "identity"
	Always     Kind = "GENERATED ALWAYS"
	Invisible  Kind = "INVISIBLE"
	Remark     Kind = "comment"
)

// These have names of their own.
const (
	Index      Kind = "index"
	Unique     Kind = "unique index" // also an exclusion constraint
	Check      Kind = "check"
	ForeignKey Kind = "foreign key"
	KeyName    Kind = "name of the primary key"
)

// These belong to the table. In PostgreSQL, a TableRemark with a name is the comment on that index or constraint.
const (
	TableRemark    Kind = "comment on"
	TableCollation Kind = "collation"
	Partitioning   Kind = "partitioning" // in MySQL
)

// IsOfColumn reports whether objects of the kind belong to one column.
func (k Kind) IsOfColumn() bool {
	return slices.Contains([]Kind{Type, Generation, NotNull, Sequence, Default, OnUpdate, Identity, Always, Invisible, Remark}, k)
}

// IsIndex reports whether objects of the kind have an index.
func (k Kind) IsIndex() bool { return k == Index || k == Unique }

// Object is a part of a table's schema that can be added and removed. It is stored as JSON. All its names are those in the target.
type Object struct {
	Kind      Kind         `json:"kind"`
	Name      string       `json:"name,omitempty"`
	Partition replica.Name `json:"partition,omitzero"`
	Columns   []string     `json:"columns,omitempty"`
	SQL       string       `json:"sql,omitempty"` // its definition, without its name and its table

	IsConstraint bool   `json:"constraint,omitempty"` // of an index or its comment in PostgreSQL
	Comment      string `json:"comment,omitempty"`    // in PostgreSQL
	Collation    string `json:"collation,omitempty"`  // of a type in PostgreSQL
	IsNoInherit  bool   `json:"no_inherit,omitempty"` // of a check in PostgreSQL

	Sequence replica.Name `json:"sequence,omitzero"` // of a sequence or an identity in PostgreSQL
	IsOwned  bool         `json:"owned,omitempty"`
	IsSerial bool         `json:"serial,omitempty"` // the column has the values of the sequence as they are

	Parent        replica.Name `json:"parent,omitzero"`
	ParentColumns []string     `json:"parent_columns,omitempty"`
	IsNotValid    bool         `json:"not_valid,omitempty"` // the source's rows may violate it

	IsDeferred bool `json:"deferred,omitempty"` // it would be in the way of changes, so only a cutover creates it

	// IsDone is set by the sink when it has created the object. It counts where the catalog does not tell.
	IsDone bool `json:"done,omitempty"`
}

// Is reports whether two objects have the same kind and name.
func (o Object) Is(other Object) bool {
	return o.Kind == other.Kind && o.Name == other.Name && o.Partition == other.Partition && o.Sequence == other.Sequence
}

// Equal reports whether two objects also have the same definition.
func (o Object) Equal(other Object) bool {
	return o.Is(other) && o.SQL == other.SQL && o.Comment == other.Comment && o.Collation == other.Collation &&
		o.IsConstraint == other.IsConstraint && o.IsOwned == other.IsOwned && o.IsNoInherit == other.IsNoInherit
}

// Uses reports whether the object needs one of some columns.
func (o Object) Uses(columns []string) bool {
	return slices.ContainsFunc(o.Columns, func(column string) bool { return slices.Contains(columns, column) })
}

// String names the object for users.
func (o Object) String() string {
	switch {
	case o.Kind.IsOfColumn():
		return "the " + string(o.Kind) + " of column " + o.Name
	case o.Kind == TableRemark && o.Name == "":
		return "the comment"
	case o.Kind == TableRemark:
		return "the comment on " + o.Name
	case o.Name == "" || o.Kind == KeyName:
		return "the " + string(o.Kind)
	}
	return string(o.Kind) + " " + o.Name
}

// Select returns the objects for which a function is true.
func Select(all []Object, isWanted func(Object) bool) []Object {
	return slices.DeleteFunc(slices.Clone(all), func(o Object) bool { return !isWanted(o) })
}

// OfKind returns the objects of some kinds.
func OfKind(all []Object, kinds ...Kind) []Object { return Select(all, HasKind(kinds...)) }

// HasKind returns a function that reports whether an object has one of some kinds.
func HasKind(kinds ...Kind) func(Object) bool {
	return func(o Object) bool { return slices.Contains(kinds, o.Kind) }
}

// Record is what the sink stores of a table with the full schema. docs/internals/formats/replica-state.md describes it.
type Record struct {
	Version   int                    `json:"version"`
	Structure *tablestream.Structure `json:"structure,omitempty"` // the last one that the table or its staging table has got
	Layout    string                 `json:"layout,omitempty"`    // of the table

	// Objects are recorded before they are created, since MySQL can't do both at once. So the table may lack some.
	Objects []Object `json:"objects,omitempty"`

	// FormerTypes are those of an earlier structure, until the target's types have followed a later one.
	FormerTypes []tablestream.UserType `json:"former_types,omitempty"`

	// Reverted names the columns whose closer types have refused a value since the table was last reconciled.
	Reverted []string `json:"reverted,omitempty"`

	// Uncomputed names the generated columns whose expressions have failed for a row. They are ordinary columns since.
	Uncomputed []string `json:"uncomputed,omitempty"`

	IsReady bool `json:"ready,omitempty"` // the table has its indexes, so that foreign keys may refer to it
}
