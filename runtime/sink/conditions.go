package sink

import connectapi "github.com/penstockio/penstock/connect-api"

// Conditions returns what the task itself has found, apart from its plugin. It is safe for concurrent use.
func (t *Task) Conditions() (conditions []connectapi.Condition) {
	for _, c := range []*connectapi.Condition{t.missedRecords.Load(), t.missingTopics.Load()} {
		if c != nil {
			conditions = append(conditions, *c)
		}
	}
	if t.cfg.Preparer != nil {
		conditions = append(conditions, t.cfg.Preparer.Conditions()...)
	}
	return conditions
}

// noteMissedRecords says that records of a topic were removed before the task read them, unless it has said that of another.
func (t *Task) noteMissedRecords(code, topic string, remedy connectapi.Action, message string) {
	if t.cfg.NoticesGaps {
		return
	}
	t.missedRecords.CompareAndSwap(nil, &connectapi.Condition{
		Code:     code,
		Subject:  connectapi.Subject{Topic: topic},
		Severity: connectapi.SeverityDataLoss,
		Message:  message,
		Remedy:   connectapi.Remedy{Action: remedy},
	})
}

// warnOfMissingTopics says why the task lacks topics. "" removes that.
func (t *Task) warnOfMissingTopics(warning string) {
	if warning == "" {
		t.missingTopics.Store(nil)
		return
	}
	t.setMissingTopics(connectapi.Condition{Code: "topics-missing", Severity: connectapi.SeverityWarning, Message: warning})
}

// setMissingTopics sets the condition about missing topics, and logs it if there was none.
func (t *Task) setMissingTopics(c connectapi.Condition) {
	if t.missingTopics.Swap(&c) == nil {
		t.cfg.Log.Warn(c.Message)
	}
}
