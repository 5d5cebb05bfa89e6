package verify

import (
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/rest/api"
)

// A comparison reads both sides through the plugins that replicate them. So it can't see a value that a plugin changes
// whenever it reads or writes it, nor a table that the source never lists. The plugins report those as conditions, and the
// functions here copy them into the report.

// AddLosses adds to the report about a table the data-loss conditions that concern it. Its Table must be set.
func AddLosses(r *api.TableVerification, conditions []api.ConditionGroup) {
	for _, group := range conditions {
		if group.Severity != connectapi.SeverityDataLoss.String() {
			continue
		}

		for _, subject := range group.Subjects {
			isAboutTable := subject.Topic == r.Topic || subject.Topic == "" && subject.Table == r.Table
			isCounted := slices.ContainsFunc(r.Exceptions, func(e api.Exception) bool {
				return e.Kind == api.ExceptionReplaced && e.Count > 0 && e.Column == subject.Column
			})
			if isAboutTable && !isCounted {
				reason := group.MessageAbout(subject)
				r.Exceptions = append(r.Exceptions, api.Exception{Kind: api.ExceptionReplaced, Column: subject.Column, Reason: reason})
			}
		}
	}
}

// NotReplicated returns the messages in which a source names what it does not send.
func NotReplicated(conditions []api.ConditionGroup) (messages []string) {
	for _, group := range conditions {
		if group.Code == tablestream.CodeNotReplicated {
			messages = append(messages, group.Messages()...)
		}
	}
	return messages
}
