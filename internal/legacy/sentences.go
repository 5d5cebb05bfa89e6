package legacy

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
)

var signalSentence = regexp.MustCompile(`(?s)^(.*?) (?:was accepted|(has failed): (.*))`)

// SignalsOf returns the outcomes of signals that a task has reported, or nil. Released plugins and workers only have them as
// sentences in the task's activity, which is read if there is no typed value.
func SignalsOf(typed *connectapi.SignalOutcomes, activity string) *connectapi.SignalOutcomes {
	if typed != nil || !strings.Contains(activity, "signal ") {
		return typed
	}

	outcomes := &connectapi.SignalOutcomes{Failed: map[string]string{}}
	for _, sentence := range strings.Split("; "+activity, "; signal ")[1:] {
		sentence, _, _ = strings.Cut(sentence, "; at ") // the position in the log follows the last sentence
		switch found := signalSentence.FindStringSubmatch(sentence); {
		case found == nil:
		case found[2] == "":
			outcomes.Accepted = append(outcomes.Accepted, found[1])
		default:
			outcomes.Failed[found[1]] = cmp.Or(outcomes.Failed[found[1]], found[3])
		}
	}
	return outcomes
}

// IsPipelineProblem reports whether a warning of GET /health is the problem of a pipeline. listed are the problems in that
// response. A released server lists none, so only the warning's first word tells.
func IsPipelineProblem(listed []string, warning string) bool {
	return slices.Contains(listed, warning) || listed == nil && strings.HasPrefix(warning, "pipeline ")
}
