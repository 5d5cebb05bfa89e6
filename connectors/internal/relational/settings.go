package relational

import (
	"cmp"
	"strings"

	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
)

// Settings are the driver's settings, with what is needed for work tables and for masks that follow renames.
type Settings struct {
	*cdc.Settings

	namespace       string        // see cdc.NewSettings
	includedTables  []cdc.Matcher // one for each pattern of table.include.list
	includedColumns []cdc.Matcher // one for each pattern of column.include.list
	isIndependent   cdc.Matcher
	hasMasks        bool
}

// NewSettings is like [cdc.NewSettings].
func NewSettings(cfg cdc.Config, namespace string) (*Settings, error) {
	common, err := cdc.NewSettings(cfg, namespace)
	s := &Settings{Settings: common, namespace: namespace}
	s.includedTables, s.includedColumns = s.newMatchers("table.include.list"), s.newMatchers(columnIncludeKey)
	s.isIndependent = s.NewMatcher(independentKey, s.Raw[independentKey])

	for key := range s.Raw {
		s.hasMasks = s.hasMasks || strings.HasPrefix(key, "column.mask.") || strings.HasPrefix(key, "column.truncate.")
	}
	return s, cmp.Or(err, s.Err())
}

// newMatchers compiles each pattern of a key by itself.
func (s *Settings) newMatchers(key string) (matchers []cdc.Matcher) {
	for _, pattern := range cdc.SplitPatterns(s.Raw[key]) {
		matchers = append(matchers, s.NewMatcher(key, pattern))
	}
	return matchers
}

// OwnSelect returns the user's statement with which a consistent snapshot does a job, or "" if there is none. The
// condition of a blocking snapshot may be a whole statement, as Debezium has it.
func (s *Settings) OwnSelect(job sourcedb.Job) string {
	switch words := strings.Fields(job.Condition); {
	case job.Condition == "":
		return s.SelectFor(job.Table)
	case len(words) > 0 && strings.EqualFold(words[0], "SELECT"):
		return job.Condition
	}
	return ""
}

// NewSnapshotAdvice returns the end of the errors after which the log cannot be read on.
func (s *Settings) NewSnapshotAdvice() string {
	return "take a new snapshot with `penstock connector offsets reset " + s.ConnectorName() + "` " +
		"(and snapshot.mode=initial). Rows that were deleted in between get no event"
}

// SplitStatements returns the statements of database.initial.statements. Two semicolons stand for one.
func SplitStatements(text string) []string {
	const escapedSemicolon = "\x00"

	var statements []string
	for statement := range strings.SplitSeq(strings.ReplaceAll(text, ";;", escapedSemicolon), ";") {
		if strings.TrimSpace(statement) != "" {
			statements = append(statements, strings.ReplaceAll(statement, escapedSemicolon, ";"))
		}
	}
	return statements
}
