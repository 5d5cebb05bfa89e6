package legacy

import (
	"slices"
	"strings"
	"unicode"

	connectapi "github.com/penstockio/penstock/connect-api"
)

//nolint:staticcheck // this is the adapter for the deprecated prefixes
const (
	warningPrefix     = connectapi.WarningPrefix
	lastingPrefix     = connectapi.LastingPrefix
	mendedPrefix      = connectapi.MendedPrefix
	activitySeparator = connectapi.ActivitySeparator
)

// ParseActivity returns the status that an activity stands for. Each line of a warning becomes a condition or a resolution.
func ParseActivity(text string) (status connectapi.StatusReport) {
	lines, isWarning := strings.CutPrefix(text, warningPrefix)
	if !isWarning {
		return connectapi.StatusReport{Activity: text}
	}
	lines, status.Activity, _ = strings.Cut(lines, activitySeparator)

	for line := range strings.SplitSeq(lines, "\n") {
		if beginning, isMended := strings.CutPrefix(line, mendedPrefix); isMended {
			if beginning != "" && len(status.Resolved) < connectapi.MaxResolutions {
				status.Resolved = append(status.Resolved, connectapi.Resolution{MessagePrefix: beginning})
			}
			continue
		}

		severity := connectapi.SeverityWarning
		message, isLasting := strings.CutPrefix(line, lastingPrefix)
		if isLasting {
			severity = connectapi.SeverityDataLoss
		}
		if message != "" && len(status.Conditions) < connectapi.MaxConditions {
			status.Conditions = append(status.Conditions, Classify(message, severity))
		}
	}
	return status
}

// Lines returns conditions as the lines of a warning, for the released functions that return such a text.
func Lines(conditions []connectapi.Condition) string {
	return strings.TrimPrefix(connectapi.StatusReport{Conditions: conditions}.Text(), warningPrefix)
}

// Identity is the same for two reports of one condition.
type Identity struct {
	Code    string
	Subject connectapi.Subject
	Text    string // without numbers; only if the code does not tell what the condition is
}

// IdentityOf returns the identity of a condition. That is its code and its subject, unless it was only a text.
func IdentityOf(c connectapi.Condition) Identity {
	id := Identity{Code: c.Code, Subject: c.Subject}
	if c.Code == Unclassified || c.Code == needsRebuild || c.Code == needsSnapshotRebuild {
		id.Text = WithoutNumbers(c.Message)
	}
	return id
}

// WithoutNumbers removes the words that consist of digits, since warnings count things.
func WithoutNumbers(text string) string {
	isNumber := func(word string) bool { return strings.TrimFunc(word, unicode.IsDigit) == "" }
	return strings.Join(slices.DeleteFunc(strings.Fields(text), isNumber), " ")
}
