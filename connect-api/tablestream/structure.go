package tablestream

import "encoding/json"

// The dialects in which the SQL of a [Structure] is written.
const (
	PostgreSQL = "postgresql"
	MySQL      = "mysql"
	MariaDB    = "mariadb"
)

// MaxStructureBytes limits an encoded [Structure], so that its record fits into a message of Kafka.
const MaxStructureBytes = 768 << 10

// Structure is the full schema of a table: what its [Definition] does not say of its types, and its defaults, indexes,
// constraints and comments. With streamspec.FullSchema, it is the data of the records that describe the table or begin its load.
//
// It comes from the source's catalog, and not from the log. So unlike a definition it is not that of one position (S8).
// Columns are named as in the definition. All SQL is as the source's server prints it.
type Structure struct {
	Table   Name   `json:"table"` // as in its definition
	Dialect string `json:"dialect"`

	// IsAhead says that the stream has yet to reach the moment at which the catalog was read. Later records may then have
	// older rows, which the constraints would refuse.
	IsAhead bool `json:"ahead,omitempty"`

	Comment   string `json:"comment,omitempty"`
	Collation string `json:"collation,omitempty"` // of new columns in MySQL

	HasRowSecurity bool `json:"row_security,omitempty"` // in PostgreSQL

	Columns      []ColumnDetails `json:"columns,omitempty"` // a column of the definition may have none
	Indexes      []Index         `json:"indexes,omitempty"`
	Checks       []Check         `json:"checks,omitempty"`
	ForeignKeys  []ForeignKey    `json:"foreign_keys,omitempty"`
	ReferencedBy []Name          `json:"referenced_by,omitempty"` // the tables whose foreign keys refer to this one
	Partitioning *Partitioning   `json:"partitioning,omitempty"`

	// These are the objects of PostgreSQL that the table needs, and may share with others. Each type follows those it needs.
	Extensions []Name     `json:"extensions,omitempty"`
	Types      []UserType `json:"types,omitempty"`
	Sequences  []Sequence `json:"sequences,omitempty"`

	Omissions []Omission `json:"omissions,omitempty"`
}

// Expression is SQL, with what it refers to.
type Expression struct {
	SQL      string   `json:"sql"`
	Columns  []string `json:"columns,omitempty"`
	Routines []string `json:"routines,omitempty"` // the functions of users that it calls
}

// ColumnDetails has the attributes of a column.
type ColumnDetails struct {
	Name string `json:"name"`

	Type      string   `json:"type,omitempty"`      // empty if a mask has changed it
	Collation string   `json:"collation,omitempty"` // in PostgreSQL as SQL, and only if it is not that of the type
	Labels    []string `json:"labels,omitempty"`    // of an enum or a set
	SRID      string   `json:"srid,omitempty"`      // that all geometries in a column of MySQL have

	// IsLoose says that texts which differ may compare as equal, as they do in a case-insensitive collation.
	IsLoose bool `json:"loose,omitempty"`

	IsNotNull bool        `json:"not_null,omitempty"`
	Default   *Expression `json:"default,omitempty"`
	OnUpdate  string      `json:"on_update,omitempty"` // of MySQL, such as CURRENT_TIMESTAMP
	Identity  string      `json:"identity,omitempty"`  // ByDefault or Always; AUTO_INCREMENT is the first
	Generated *Expression `json:"generated,omitempty"`
	IsVirtual bool        `json:"virtual,omitempty"`
	IsHidden  bool        `json:"invisible,omitempty"` // SELECT * leaves it out
	Comment   string      `json:"comment,omitempty"`

	// Parents are the columns that its foreign keys refer to, and those that theirs refer to.
	Parents          []ColumnName `json:"parents,omitempty"`
	RefersToIdentity bool         `json:"refers_to_identity,omitempty"` // one of them numbers its rows
}

// The kinds of identity columns.
const (
	ByDefault = "BY DEFAULT"
	Always    = "ALWAYS"
)

// Index is an index, or a constraint that has one.
type Index struct {
	Name      string `json:"name"`
	Partition Name   `json:"partition,omitzero"` // if only that has it

	// Expression is its whole definition. In PostgreSQL that begins with USING, unless it is a constraint.
	Expression

	Method       string      `json:"method,omitempty"` // such as gin or fulltext; empty for a B-tree or a hash
	IsPrimary    bool        `json:"primary,omitempty"`
	IsUnique     bool        `json:"unique,omitempty"`
	IsConstraint bool        `json:"constraint,omitempty"` // of PostgreSQL: a key, or an exclusion constraint
	Parts        []IndexPart `json:"parts,omitempty"`
	Where        string      `json:"where,omitempty"`
	Comment      string      `json:"comment,omitempty"`
}

// IndexPart is a column or an expression in the key of an index.
type IndexPart struct {
	Column       string `json:"column,omitempty"`
	SQL          string `json:"sql,omitempty"`
	Prefix       int    `json:"prefix,omitempty"` // how many characters of the column MySQL indexes; 0: all
	IsDescending bool   `json:"descending,omitempty"`
}

// Check is a check constraint. Its expression is the condition.
type Check struct {
	Name      string `json:"name"`
	Partition Name   `json:"partition,omitzero"`
	Expression

	IsNotValid  bool   `json:"not_valid,omitempty"`  // older rows may violate it
	IsNoInherit bool   `json:"no_inherit,omitempty"` // it does not hold for the tables that inherit from this one
	Comment     string `json:"comment,omitempty"`
}

// ForeignKey is a foreign key of the table.
type ForeignKey struct {
	Name      string   `json:"name"`
	Partition Name     `json:"partition,omitzero"`
	Columns   []string `json:"columns"`

	Parent        Name     `json:"parent"`
	ParentColumns []string `json:"parent_columns"`

	// These are SQL, and empty for the default.
	Match    string `json:"match,omitempty"`
	OnUpdate string `json:"on_update,omitempty"`
	OnDelete string `json:"on_delete,omitempty"`
	Deferral string `json:"deferral,omitempty"`

	IsNotValid bool   `json:"not_valid,omitempty"`
	Comment    string `json:"comment,omitempty"`
}

// Partitioning says how a table is partitioned. Its expression follows PARTITION BY. In MySQL that includes the partitions.
type Partitioning struct {
	Expression
	Partitions []Partition `json:"partitions,omitempty"` // each follows its parent
}

// Partition is a partition in PostgreSQL.
type Partition struct {
	Name   Name   `json:"name"`
	Parent Name   `json:"parent,omitzero"` // zero: the table itself
	Bound  string `json:"bound"`           // such as DEFAULT or FOR VALUES IN (1)
	Key    string `json:"key,omitempty"`   // if it is partitioned itself
}

// UserType is an enum, a domain, a composite type or a range type of PostgreSQL.
type UserType struct {
	Name     Name   `json:"name"`
	Declared string `json:"declared"` // its name as the type of a column
	Kind     string `json:"kind"`     // EnumType, DomainType, or empty

	SQL     string   `json:"sql,omitempty"` // what follows AS, without the checks of a domain
	Labels  []string `json:"labels,omitempty"`
	Checks  []Check  `json:"checks,omitempty"`
	Comment string   `json:"comment,omitempty"`
}

// The kinds of user types that can be altered.
const (
	EnumType   = "enum"
	DomainType = "domain"
)

// Sequence is a sequence of PostgreSQL from which a column gets its values.
type Sequence struct {
	Name    Name   `json:"name"`
	Column  string `json:"column"`
	IsOwned bool   `json:"owned,omitempty"`
	Type    string `json:"type"`
	Options string `json:"options"` // such as START WITH 1 INCREMENT BY 1
}

// Omission is a part of a table's schema that is not carried over.
type Omission struct {
	Object string `json:"object"` // such as "trigger audit"
	Reason string `json:"reason"` // a clause that follows "because"

	IsOfDatabase bool `json:"of_database,omitempty"` // a target with streamspec.DatabaseSchema gets it at the cutover
}

// Column returns the details of a column, or nil. The structure may be nil.
func (s *Structure) Column(name string) *ColumnDetails {
	for i := 0; s != nil && i < len(s.Columns); i++ {
		if s.Columns[i].Name == name {
			return &s.Columns[i]
		}
	}
	return nil
}

// Omit adds an omission.
func (s *Structure) Omit(object, reason string) {
	s.Omissions = append(s.Omissions, Omission{Object: object, Reason: reason})
}

// Encode returns the structure as the data of a record.
func (s *Structure) Encode() []byte {
	data, _ := json.Marshal(s) // strings and numbers always can be
	return data
}
