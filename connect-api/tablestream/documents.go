package tablestream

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
