package streamspec

import (
	"encoding/json"
	"errors"
	"time"

	"github.com/penstockio/penstock/connect-api/tablestream"
)

// A pipeline sets these in the sinks that write files. They never reach the source, so editing them loads no table again.
const (
	FreshnessKey      = "replica.freshness.ms"      // how often the sink commits
	FreshnessRulesKey = "replica.freshness.rules"   // a JSON array of [FreshnessRule]
	WriteBudgetKey    = "replica.writes.per.minute" // for each task. Its tables commit less often if they would exceed that
)

// MaxFreshness is the longest time for which a user can let a change wait.
const MaxFreshness = time.Hour

// FreshnessRule says how often some tables are committed. The first rule that matches a table counts.
type FreshnessRule struct {
	Match  string `json:"match"`        // see [tablestream.Matches]
	Millis int64  `json:"ms,omitempty"` // 0: as the target's other tables
}

// ParseFreshnessRules reads the value of [FreshnessRulesKey].
func ParseFreshnessRules(text string) (rules []FreshnessRule, _ error) {
	if text != "" && json.Unmarshal([]byte(text), &rules) != nil {
		return nil, errors.New("it is not a JSON array of objects with match and ms")
	}
	return rules, nil
}

// FreshnessOf returns the interval that some rules give a table, or 0.
func FreshnessOf(rules []FreshnessRule, table tablestream.Name) time.Duration {
	for _, rule := range rules {
		if tablestream.Matches(rule.Match, table) {
			return time.Duration(min(max(rule.Millis, 0), MaxFreshness.Milliseconds())) * time.Millisecond
		}
	}
	return 0
}
