package schemas

// Limits of schemas. Anybody who can reach a registry can send it schemas, and a short text can be costly to process.
const (
	MaxTextSize  = 1 << 20 // bytes of the text of a schema
	MaxNameSize  = 1000    // bytes of a name, including its namespace or package
	MaxNamesSize = 8 << 20 // bytes of all names of a schema together

	maxDependencies     = 1000    // schemas that a schema uses, directly and through others
	maxDependenciesSize = 4 << 20 // bytes of them

	maxComparisonSteps = 50_000    // pairs of schemas that a comparison looks at
	maxComparisonWork  = 2_000_000 // fields, symbols and other parts of these pairs; each takes less than a microsecond
	bytesPerWork       = 32        // of a text, which count as another part
	maxProblems        = 100       // problems that a comparison reports
	maxPathSize        = 500       // bytes of the path in a problem
	maxProblemSize     = 2000
)
