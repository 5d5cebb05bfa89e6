package tablestream

import (
	"fmt"
	"hash/fnv"
	"regexp"
	"strings"
)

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

// These describe the columns of joined documents.
const (
	// EmbeddedName is the name of the struct for a row of an embedded table.
	EmbeddedName = "penstock.Embedded"

	// AggregateParameter is set in the schema of an aggregate. It has the function and the name of its column, as in "sum:price".
	// That name is empty for a count.
	AggregateParameter = "penstock.aggregate"

	// MappingParameter has the user's settings for a field in a search index, as a JSON object of texts. IndexSettingsParameter has
	// those for the index, in the first column.
	MappingParameter       = "penstock.mapping"
	IndexSettingsParameter = "penstock.index.settings"
)

// Rule says which tables a source sends, and how. The first rule that matches a table counts.
type Rule struct {
	Match   string            `json:"match"`             // see [Matches]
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

	// These are for search indexes, see [Definition.Mapping].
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

// Matches reports whether a pattern matches a table. In it, * stands for any text and ? for one character. It is compared with the
// table's own name, and if it has a dot also with NAMESPACE.TABLE.
func Matches(pattern string, name Name) bool {
	return matchesGlob([]rune(pattern), []rune(name.Table)) ||
		strings.Contains(pattern, ".") && matchesGlob([]rune(pattern), []rune(name.String()))
}

// matchesGlob takes at most the product of the lengths, since it only goes back to the last star.
func matchesGlob(pattern, text []rune) bool {
	p, t, star, resume := 0, 0, -1, 0
	for t < len(text) {
		switch {
		case p < len(pattern) && pattern[p] == '*':
			star, resume, p = p, t, p+1
		case p < len(pattern) && (pattern[p] == '?' || pattern[p] == text[t]):
			p, t = p+1, t+1
		case star >= 0:
			resume++
			p, t = star+1, resume
		default:
			return false
		}
	}
	return strings.Trim(string(pattern[p:]), "*") == ""
}

// StateTopicSuffix follows the prefix in the name of the topic in which a source keeps the identities of its tables.
const StateTopicSuffix = ".replica-state"

// maxTopicBytes is the length of the longest name that Kafka allows.
const maxTopicBytes = 249

// topicPart replaces the characters that a part of a topic's name can't have.
func topicPart(name string) string {
	return strings.Map(func(r rune) rune {
		if 'a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' || '0' <= r && r <= '9' || r == '-' {
			return r
		}
		return '_'
	}, name)
}

// TopicOf returns the topic of a table, PREFIX.table.NAMESPACE.TABLE. If a topic can't have these names, it has similar ones and a
// hash. So does one with capitals, or with _ in its namespace: Kafka refuses topics that differ only in . and _, and on some file
// systems those that differ in case.
func TopicOf(prefix string, name Name) string {
	namespace, table := topicPart(name.Namespace), topicPart(name.Table)
	own := namespace + "." + table
	topic := prefix + ".table." + own

	isExact := namespace == name.Namespace && table == name.Table && len(topic) <= maxTopicBytes
	if isExact && own == strings.ToLower(own) && !strings.Contains(namespace, "_") {
		return topic
	}

	suffix := "." + name.Hash()
	return topic[:min(len(topic), maxTopicBytes-len(suffix))] + suffix
}

// TopicPattern returns a regular expression for the topics of all tables of a source, for topics.regex.
func TopicPattern(prefix string) string {
	return regexp.QuoteMeta(prefix+".table.") + ".*"
}

// Hash returns eight hexadecimal digits that tell the name from similar ones.
func (n Name) Hash() string {
	h := fnv.New32a()
	h.Write([]byte(n.Namespace + "\x00" + n.Table))
	return fmt.Sprintf("%08x", h.Sum32())
}
