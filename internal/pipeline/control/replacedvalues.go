package control

import (
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/rest/api"
)

// Earlier releases replaced the values that a target could not hold, and stored a condition for each such column. Today's targets
// keep those values, so one resync brings them back.

// The status topic keeps at most so many conditions of one code, and of one connector.
const maxStoredOfCode, maxStored = 50, 200

// ResyncsForReplacedValues returns the signals that resync the tables in which an earlier release has replaced values, and the
// codes of the conditions that those resyncs settle. A history is left as it is, since a resync would correct none of its rows.
func ResyncsForReplacedValues(target Side, conditions []api.ConditionGroup) (signals []streamformat.Signal, codes []string) {
	if target.Mode == "history" {
		return nil, nil
	}

	var topics []string
	isComplete, stored := true, 0
	for _, c := range conditions {
		if stored += len(c.Subjects); !isAboutReplacedValues(c) {
			continue
		}

		codes, isComplete = append(codes, c.Code), isComplete && len(c.Subjects) < maxStoredOfCode
		for _, subject := range c.Subjects {
			topics, isComplete = append(topics, subject.Topic), isComplete && subject.Topic != ""
		}
	}
	if codes == nil {
		return nil, nil
	}

	signal := streamformat.Signal{
		Action:  streamformat.ActionLoad,
		Targets: []string{target.Name},
		Reason:  "after an upgrade, the target keeps the values that it used to replace",
	}
	if isComplete && stored < maxStored {
		signal.Topics = slices.Compact(slices.Sorted(slices.Values(topics)))
	}
	return []streamformat.Signal{signal}, codes
}

// isAboutReplacedValues reports whether a condition is stored, and says that a column lacks some kind of values.
func isAboutReplacedValues(c api.ConditionGroup) bool {
	isOnlyStored := c.Severity == connectapi.SeverityDataLoss.String() && c.StoredAt != "" && len(c.Tasks) == 0
	namesLimit := strings.Contains(c.Message, " holds no ") || strings.Contains(c.Message, " does not hold ")
	return isOnlyStored && namesLimit && strings.HasPrefix(c.Message, "column ")
}
