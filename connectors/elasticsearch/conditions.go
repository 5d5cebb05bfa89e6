package elasticsearch

import (
	"fmt"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
)

// The codes of the conditions that only this sink has. It also uses some of package table, and document.CodeNotAnObject.
const (
	codeChangeMissed     = "change-missed"
	codeFieldRenamed     = "field-renamed"
	codeFieldTypeDiffers = "field-type-differs"
	codeIndexShared      = "index-shared"
	codeKeyChanged       = "key-changed"
	codeMapsMerged       = "maps-merged"
	codePartialKey       = "partial-key"
	codeSettingUnused    = "setting-unused"
	codeSeveralIndices   = "several-indices"
	codeStaleFields      = "stale-fields"
	codeTopicRestored    = "topic-restored"
)

// conditionKind is what all conditions with a code have in common.
type conditionKind struct {
	severity connectapi.Severity
	remedy   connectapi.Action
}

// conditionKinds has the kinds by their codes. A loss and a changed key are only warnings, which the worker does not store:
// the index itself notes them, so each task reports them again until that index is gone.
var conditionKinds = map[string]conditionKind{
	table.CodeDeletesLost:    {connectapi.SeverityDataLoss, ""},
	table.CodeOutOfOrder:     {connectapi.SeverityDataLoss, connectapi.ActionRebuildFromSnapshot},
	table.CodeRecordsDropped: {connectapi.SeverityDataLoss, connectapi.ActionRebuild},
	table.CodeTargetLost:     {connectapi.SeverityWarning, connectapi.ActionRebuildFromSnapshot},
	table.CodeTopicRecreated: {connectapi.SeverityDataLoss, connectapi.ActionRebuildFromSnapshot},
	table.CodeUnavailable:    {connectapi.SeverityDataLoss, connectapi.ActionRebuildFromSnapshot},
	table.CodeValueRounded:   {connectapi.SeverityDataLoss, connectapi.ActionRebuild},

	codeChangeMissed:     {connectapi.SeverityDataLoss, connectapi.ActionRebuild},
	codeFieldRenamed:     {connectapi.SeverityInfo, ""},
	codeFieldTypeDiffers: {connectapi.SeverityWarning, connectapi.ActionRebuild},
	codeIndexShared:      {connectapi.SeverityWarning, ""},
	codeKeyChanged:       {connectapi.SeverityWarning, connectapi.ActionRebuildFromSnapshot},
	codeMapsMerged:       {connectapi.SeverityDataLoss, connectapi.ActionRebuild},
	codePartialKey:       {connectapi.SeverityDataLoss, connectapi.ActionRebuild},
	codeSettingUnused:    {connectapi.SeverityWarning, ""},
	codeSeveralIndices:   {connectapi.SeverityWarning, ""},
	codeStaleFields:      {connectapi.SeverityDataLoss, connectapi.ActionRebuildFromSnapshot},
	codeTopicRestored:    {connectapi.SeverityDataLoss, connectapi.ActionRebuild},
}

func newCondition(code string, subject connectapi.Subject, format string, args ...any) connectapi.Condition {
	return connectapi.Condition{
		Code:     code,
		Subject:  subject,
		Severity: conditionKinds[code].severity,
		Message:  fmt.Sprintf(format, args...),
		Remedy:   connectapi.Remedy{Action: conditionKinds[code].remedy},
	}
}

// warn reports a condition. It is safe for concurrent use.
func (t *task) warn(code string, subject connectapi.Subject, format string, args ...any) {
	t.Status.Set(newCondition(code, subject, format, args...))
}

// subjectOf returns the subject for an index, by the name that users know, and for a topic unless that is empty.
func subjectOf(index, topic string) connectapi.Subject {
	return connectapi.Subject{Table: servedNameOf(index), Topic: topic}
}
