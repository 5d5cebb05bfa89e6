package dbobjects

import (
	"cmp"
	"slices"

	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// Database has the objects of a source, in an order in which most of them can be created.
type Database struct {
	Dialect string   `json:"dialect"`           // as in a tablestream.Structure
	ID      string   `json:"id,omitempty"`      // tells a database of PostgreSQL from others
	Version string   `json:"version,omitempty"` // changes when something that tables depend on may have changed
	Objects []Object `json:"objects,omitempty"`
	Roles   []Role   `json:"roles,omitempty"`

	// Definitions are only there for a request with WantsDefinitions. If they could not be read, DefinitionsError says why.
	Definitions      []Definition `json:"definitions,omitempty"`
	DefinitionsError string       `json:"definitions_error,omitempty"`

	// CopiesAhead is set if the source may have early objects and large objects. Otherwise everything waits for the cutover.
	CopiesAhead bool `json:"copies_ahead,omitempty"`
}

// HasLargeObjects reports whether the database, which may be nil, has any large object.
func (d *Database) HasLargeObjects() bool {
	return d != nil && slices.ContainsFunc(d.Objects, func(o Object) bool { return o.Kind == LargeObjects })
}

// These are the kinds of objects that get special treatment. Other kinds have the names that their server gives them.
const (
	Table            = "table"
	View             = "view"
	MaterializedView = "materialized view"
	Function         = "function"
	Procedure        = "procedure"
	Trigger          = "trigger"
	Event            = "event"
	Policy           = "policy"
	Rule             = "rule"
	Sequence         = "sequence"
	Type             = "type"
	Schema           = "schema"
	Extension        = "extension"

	RowSecurity      = "the row level security of"
	ReplicaIdentity  = "the replica identity of"
	PartitionDefault = "the own default of" // a column of a partition
	NameOf           = "the name of"        // an index of a partition, or a NOT NULL
	Grant            = "the grant of"
	Locale           = "the locale"
	Contents         = "the rows of"  // a materialized view
	Value            = "the value of" // a sequence that belongs to no table
	LargeObjects     = "the large objects"
	Unseen           = "any" // stands for the objects that the source's user may not see
)

// SearchPath is the key of that setting of a database. It is early, since the functions of indexes may rely on it.
const SearchPath = "the setting search_path"

// Object is something in a database, or a property of it such as its owner.
type Object struct {
	Kind     string           `json:"kind"`
	Identity string           `json:"identity"`          // unique within its kind. In PostgreSQL, DROP takes both
	Name     tablestream.Name `json:"name,omitzero"`     // without quotes and arguments; zero for a property
	Table    tablestream.Name `json:"table,omitzero"`    // to which it belongs; never a partition
	Address  string           `json:"address,omitempty"` // in PostgreSQL's catalog; it outlasts a rename

	SQL      string            `json:"sql,omitempty"`      // creates it
	Settings map[string]string `json:"settings,omitempty"` // of the session that has created it in MySQL
	Definer  string            `json:"definer,omitempty"`  // in MySQL, as SQL

	Needs  []string `json:"needs,omitempty"`   // the keys of other objects
	Uses   []Column `json:"uses,omitempty"`    // as far as the catalog knows
	TypeOf []Column `json:"type_of,omitempty"` // the columns that have this enum

	IsOfSchema bool   `json:"of_schema,omitempty"` // the full schema of its table creates it
	IsDetail   bool   `json:"detail,omitempty"`    // it is not worth naming if an object that it needs is missing
	IsEarly    bool   `json:"early,omitempty"`     // a copied table depends on it
	LeftOut    string `json:"left_out,omitempty"`  // why it is not copied, as a clause that follows "because"
}

// Column is a column of a table. Without a name it stands for the table.
type Column struct {
	Table tablestream.Name `json:"table"`
	Name  string           `json:"name,omitempty"`
}

// Role is a role or a user that objects refer to.
type Role struct {
	Name string `json:"name"`
	SQL  string `json:"sql"` // creates it without a password

	IsOwner bool `json:"owner,omitempty"` // of any object
}

// Key identifies the object in its database, and names it for users.
func (o Object) Key() string { return o.Kind + " " + o.Identity }

// IsRoutine reports whether the object is a function or a procedure.
func (o Object) IsRoutine() bool { return o.Kind == Function || o.Kind == Procedure }

// Gap returns the gap for a target that lacks the object. If the object is left out, that reason replaces the given one.
func (o Object) Gap(reason string) tablescan.SchemaGap {
	return tablescan.SchemaGap{Omission: tablestream.Omission{Object: o.Key(), Reason: cmp.Or(o.LeftOut, reason)}}
}

// Refusal returns the gap for an object that the target's server has refused.
func (o Object) Refusal(message string) tablescan.SchemaGap {
	gap := o.Gap("the server has refused it: " + message)
	gap.IsRefused = true
	return gap
}

// Gap returns the gap for a target that lacks the role. If objects need the role, the gap counts as a refusal.
func (r Role) Gap(isNeeded bool) tablescan.SchemaGap {
	omission := tablestream.Omission{Object: "role " + r.Name, Reason: "roles are not copied. Run " + r.SQL}
	return tablescan.SchemaGap{Omission: omission, IsRefused: isNeeded}
}
