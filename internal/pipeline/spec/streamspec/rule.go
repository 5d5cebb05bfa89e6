package streamspec

// The settings of a source that a pipeline sets.
const (
	EnabledKey = "replica.enabled" // also of a sink
	RulesKey   = "replica.rules"   // a JSON array of [Rule]; empty: all tables as they are
	SecretKey  = "replica.secret"  // the key of the mask "hash"

	SecretCheckKey = "replica.secret.check" // true: the source refuses a secret that is easy to guess

	DocumentsKey = "replica.documents" // a JSON object with the joined documents, as a pipeline file has them

	DocumentsVersionKey = "replica.documents.version" // 2 if a document has an aggregate

	RulesVersionKey = "replica.rules.version" // 2 if a rule has Columns, Rename or Extract
)

// CutoverTable is the table in which a SQL target lists the tables that a cutover has handed over to an application. No source
// reads it, since its copy would keep pipelines away from the tables of another database.
const CutoverTable = "_penstock_cutover"

// Rule says which tables a source sends, and how. The first rule that matches a table counts.
type Rule struct {
	Match   string            `json:"match"`             // see [tablestream.Matches]
	To      string            `json:"to,omitempty"`      // the name of the table in targets; several tables are merged into it
	Where   string            `json:"where,omitempty"`   // an expression of CEL over row
	Exclude []string          `json:"exclude,omitempty"` // columns
	Mask    map[string]string `json:"mask,omitempty"`    // "hash" or "null", by column
	Add     map[string]string `json:"add,omitempty"`     // expressions of CEL, by the names of new columns
	Key     []string          `json:"key,omitempty"`     // for a table that has none

	// Columns, unless it is empty, excludes all other columns of the source.
	Columns []string `json:"columns,omitempty"`

	// Allow names the columns that are sent although they would wait for an approval. With NewColumns set to [AllowNewColumns],
	// no column waits because it is new.
	Allow      []string `json:"allow,omitempty"`
	NewColumns string   `json:"new_columns,omitempty"`

	// OnError is [StopOnError] or [SetNullOnError]. It applies to a row on which Where, Add or Extract fails.
	OnError string `json:"on_error,omitempty"`

	// IsCommon marks the rule whose Exclude and Mask apply to all tables, beside the rule that each table follows. It
	// selects no table, and has no other members.
	IsCommon bool `json:"common,omitempty"`

	// Rename has the names that some columns get. All other members use the source's names.
	Rename map[string]string `json:"rename,omitempty"`

	Extract map[string]Extraction `json:"extract,omitempty"` // by the names of new columns

	// These are for search indexes, see [tablestream.Definition.Mapping].
	Mapping       map[string]map[string]string `json:"mapping,omitempty"`
	IndexSettings map[string]string            `json:"index_settings,omitempty"`

	Vectors map[string]VectorRule `json:"vectors,omitempty"` // embeddings, by the names of new columns
}

// These are the values of [Rule.NewColumns]. The first is the default.
const (
	WaitForNewColumns = "wait"
	AllowNewColumns   = "allow"
)

// These are the values of [Rule.OnError]. The first is the default.
const (
	StopOnError    = "stop"
	SetNullOnError = "set_null"
)

// Extraction makes a column from a field in JSON.
type Extraction struct {
	From string `json:"from"` // the column with the JSON
	Path string `json:"path"` // such as address.city or items.0.price
	Type string `json:"type"` // such as text or decimal(12,2)
}

// HidesColumns reports whether the rule may exclude or mask a column.
func (r Rule) HidesColumns() bool { return len(r.Columns)+len(r.Exclude)+len(r.Mask) > 0 }
