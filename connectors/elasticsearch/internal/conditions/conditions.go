package conditions

import (
	"fmt"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/config"
)

// The codes of the conditions that only this sink has. It also uses some of package table, and document.CodeNotAnObject.
const (
	ChangeMissed     = "change-missed"
	FieldRenamed     = "field-renamed"
	FieldTypeDiffers = "field-type-differs"
	IndexShared      = "index-shared"
	KeyChanged       = "key-changed"
	MapsMerged       = "maps-merged"
	PartialKey       = "partial-key"
	SettingUnused    = "setting-unused"
	SeveralIndices   = "several-indices"
	StaleFields      = "stale-fields"
	TopicRestored    = "topic-restored"
)

// kind is what all conditions with a code have in common.
type kind struct {
	severity connectapi.Severity
	remedy   connectapi.Action
}

// kinds has the kinds by their codes. A loss and a changed key are only warnings, which the worker does not store:
// the index itself notes them, so each task reports them again until that index is gone.
var kinds = map[string]kind{
	table.CodeDeletesLost:    {connectapi.SeverityDataLoss, ""},
	table.CodeOutOfOrder:     {connectapi.SeverityDataLoss, connectapi.ActionRebuildFromSnapshot},
	table.CodeRecordsDropped: {connectapi.SeverityDataLoss, connectapi.ActionRebuild},
	table.CodeTargetLost:     {connectapi.SeverityWarning, connectapi.ActionRebuildFromSnapshot},
	table.CodeTopicRecreated: {connectapi.SeverityDataLoss, connectapi.ActionRebuildFromSnapshot},
	table.CodeUnavailable:    {connectapi.SeverityDataLoss, connectapi.ActionRebuildFromSnapshot},
	table.CodeValueRounded:   {connectapi.SeverityDataLoss, connectapi.ActionRebuild},

	ChangeMissed:     {connectapi.SeverityDataLoss, connectapi.ActionRebuild},
	FieldRenamed:     {connectapi.SeverityInfo, ""},
	FieldTypeDiffers: {connectapi.SeverityWarning, connectapi.ActionRebuild},
	IndexShared:      {connectapi.SeverityWarning, ""},
	KeyChanged:       {connectapi.SeverityWarning, connectapi.ActionRebuildFromSnapshot},
	MapsMerged:       {connectapi.SeverityDataLoss, connectapi.ActionRebuild},
	PartialKey:       {connectapi.SeverityDataLoss, connectapi.ActionRebuild},
	SettingUnused:    {connectapi.SeverityWarning, ""},
	SeveralIndices:   {connectapi.SeverityWarning, ""},
	StaleFields:      {connectapi.SeverityDataLoss, connectapi.ActionRebuildFromSnapshot},
	TopicRestored:    {connectapi.SeverityDataLoss, connectapi.ActionRebuild},
}

// New returns a condition with the severity and the remedy of its code.
func New(code string, subject connectapi.Subject, format string, args ...any) connectapi.Condition {
	return connectapi.Condition{
		Code:     code,
		Subject:  subject,
		Severity: kinds[code].severity,
		Message:  fmt.Sprintf(format, args...),
		Remedy:   connectapi.Remedy{Action: kinds[code].remedy},
	}
}

// SubjectOf returns the subject for an index, by the name that users know, and for a topic unless that is empty.
func SubjectOf(index, topic string) connectapi.Subject {
	return connectapi.Subject{Table: config.ServedNameOf(index), Topic: topic}
}
