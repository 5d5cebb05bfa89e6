package streamspec

// A pipeline sets these in a sink whose target asks for more than rows, and then also in its source. A connector that can't do
// what one of them asks for does not have the setting, so the pipeline is refused.
const (
	SchemaKey      = "replica.schema"
	ConsistencyKey = "replica.consistency"
)

// The values of [SchemaKey].
const (
	RowsSchema = "rows"
	FullSchema = "full"
)

// DatabaseSchema is a further value of a target's key schema. Its connectors get [FullSchema], and the worker copies the rest
// of the database.
const DatabaseSchema = "database"

// The values of [ConsistencyKey].
const (
	TableConsistency = "table"
	Transactional    = "transactional"
)

// OriginalsKey is the setting of a source that makes it send originals. A pipeline sets it if all its plugins know them.
const OriginalsKey = "replica.originals"

// AllowReplacedKey is the setting of a sink that lets it replace values in the tables which can't get the column _originals.
const AllowReplacedKey = "replica.allow.replaced"

// DetailsKey is the setting of a source that makes it send details. Its value is [BasicDetails] or [OldRowDetails].
const DetailsKey = "replica.details"

// The values of [DetailsKey].
const (
	BasicDetails  = "basic"
	OldRowDetails = "old_rows"
)

// WholeRowsKey is the setting of a source that makes it fetch the unchanged TOAST values that an update lacks.
const WholeRowsKey = "replica.whole.rows"

// LoadsKey is the setting of a source that says how it loads tables. With [InRanges], workers copy the rows to the targets while
// the stream goes on, and the topic only has a streamformat.RangeMark for each step. Otherwise the rows are sent in blocks.
const LoadsKey = "replica.loads"

// InRanges is a value of [LoadsKey].
const InRanges = "ranges"
