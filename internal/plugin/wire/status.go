package wire

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/conditionid"
	"github.com/penstockio/penstock/internal/limits/shorten"
	"github.com/penstockio/penstock/internal/plugin/connectpb"
)

// Limits of a condition. What exceeds them is cut, since a condition is better shown in part than lost.
const (
	maxSubjectBytes = 512     // of each field of a subject
	maxRemedyBytes  = 8 << 10 // of its statement and settings together; a larger remedy is left out
)

var wellFormedCode = regexp.MustCompile(`^[a-z0-9][a-z0-9-]{0,63}$`)

// EncodeStatus puts the conditions, resolutions, tables and signals of a status into a report.
func EncodeStatus(m *connectpb.Report, status connectapi.StatusReport) {
	m.Tables = encodeTables(status.Tables)
	if s := status.Signals; s != nil {
		s = boundedSignals(s.Accepted, s.Failed)
		m.AcceptedSignals, m.FailedSignals = s.Accepted, s.Failed
	}

	for _, c := range status.Conditions[:min(len(status.Conditions), connectapi.MaxConditions)] {
		c = bounded(c)
		m.Conditions = append(m.Conditions, &connectpb.Condition{
			Code:     c.Code,
			Subject:  encodeSubject(c.Subject),
			Severity: connectpb.Condition_Severity(c.Severity),
			Message:  c.Message,
			Remedy:   &connectpb.Remedy{Action: string(c.Remedy.Action), Settings: c.Remedy.Settings, Statement: c.Remedy.Statement},
			Count:    c.Count,
		})
	}

	for _, r := range status.Resolved[:min(len(status.Resolved), connectapi.MaxResolutions)] {
		r = boundedResolution(r)
		m.Resolved = append(m.Resolved, &connectpb.Resolution{
			Code:          r.Code,
			Subject:       encodeSubject(r.Subject),
			MessagePrefix: r.MessagePrefix,
		})
	}
}

// DecodeStatus returns the status in a report. It returns an error if the report has too many conditions or resolutions.
func DecodeStatus(m *connectpb.Report) (connectapi.StatusReport, error) {
	if n := len(m.GetConditions()); n > connectapi.MaxConditions {
		return connectapi.StatusReport{}, fmt.Errorf("it reported %d conditions, where at most %d are allowed",
			n, connectapi.MaxConditions)
	}
	if n := len(m.GetResolved()); n > connectapi.MaxResolutions {
		return connectapi.StatusReport{}, fmt.Errorf("it reported %d resolutions, where at most %d are allowed",
			n, connectapi.MaxResolutions)
	}

	status := connectapi.StatusReport{Activity: shorten.EndWithCount(m.GetActivity(), connectpb.MaxActivityBytes)}
	for _, c := range m.GetConditions() {
		severity := connectapi.SeverityWarning // for one of a later release
		if c.Severity >= connectpb.Condition_INFO && c.Severity <= connectpb.Condition_ERROR {
			severity = connectapi.Severity(c.Severity)
		}

		status.Conditions = append(status.Conditions, bounded(connectapi.Condition{
			Code:     c.Code,
			Subject:  decodeSubject(c.Subject),
			Severity: severity,
			Message:  c.Message,
			Count:    c.Count,
			Remedy: connectapi.Remedy{
				Action:    connectapi.Action(c.Remedy.GetAction()),
				Settings:  c.Remedy.GetSettings(),
				Statement: c.Remedy.GetStatement(),
			},
		}))
	}

	for _, r := range m.GetResolved() {
		status.Resolved = append(status.Resolved, boundedResolution(connectapi.Resolution{
			Code:          r.Code,
			Subject:       decodeSubject(r.Subject),
			MessagePrefix: r.MessagePrefix,
		}))
	}

	if len(m.GetAcceptedSignals())+len(m.GetFailedSignals()) > 0 {
		status.Signals = boundedSignals(m.AcceptedSignals, m.FailedSignals)
	}

	var err error
	status.Tables, err = decodeTables(m.GetTables())
	return status, err
}

// ChangesStored reports whether a status has the worker store or delete other conditions than the one before it. Such a
// report must not be delayed or skipped: the task may end, or report something else, at any moment.
func ChangesStored(before, now connectapi.StatusReport) bool {
	dataLosses := func(status connectapi.StatusReport) (ids []conditionid.ID) {
		for _, c := range status.Conditions {
			if c.Severity == connectapi.SeverityDataLoss {
				ids = append(ids, conditionid.Of(c))
			}
		}
		return ids
	}
	return !slices.Equal(before.Resolved, now.Resolved) || !slices.Equal(dataLosses(before), dataLosses(now))
}

// bounded returns a condition within the limits, whose texts are valid UTF-8.
func bounded(c connectapi.Condition) connectapi.Condition {
	if !wellFormedCode.MatchString(c.Code) {
		c.Code = conditionid.Unclassified
	}
	c.Message = cmp.Or(prefixOf(c.Message, connectapi.MaxConditionBytes), c.Code)
	c.Count = max(c.Count, 0)

	// A remedy for a subject that was cut could hit another table.
	subject := boundedSubject(c.Subject)
	if subject != c.Subject || !isWithinLimits(c.Remedy) {
		c.Subject, c.Remedy = subject, connectapi.Remedy{}
	}
	return c
}

func isWithinLimits(r connectapi.Remedy) bool {
	texts := []string{string(r.Action), r.Statement}
	for key, value := range r.Settings {
		texts = append(texts, key, value)
	}

	all := strings.Join(texts, " ")
	return len(all) <= maxRemedyBytes && utf8.ValidString(all)
}

// boundedSignals returns outcomes that fit into a task's status, and whose texts are valid UTF-8.
func boundedSignals(accepted []string, failed map[string]string) *connectapi.SignalOutcomes {
	const maxSignals = 10 // of each kind

	s := &connectapi.SignalOutcomes{Failed: map[string]string{}}
	for _, id := range accepted[:min(len(accepted), maxSignals)] {
		s.Accepted = append(s.Accepted, prefixOf(id, maxSubjectBytes))
	}
	for _, id := range slices.Sorted(maps.Keys(failed))[:min(len(failed), maxSignals)] {
		s.Failed[prefixOf(id, maxSubjectBytes)] = prefixOf(failed[id], connectapi.MaxConditionBytes)
	}
	return s
}

func boundedResolution(r connectapi.Resolution) connectapi.Resolution {
	return connectapi.Resolution{
		Code:          prefixOf(r.Code, maxSubjectBytes),
		Subject:       boundedSubject(r.Subject),
		MessagePrefix: prefixOf(r.MessagePrefix, connectapi.MaxConditionBytes),
	}
}

func boundedSubject(s connectapi.Subject) connectapi.Subject {
	return connectapi.Subject{
		Topic:   prefixOf(s.Topic, maxSubjectBytes),
		Table:   prefixOf(s.Table, maxSubjectBytes),
		Column:  prefixOf(s.Column, maxSubjectBytes),
		Setting: prefixOf(s.Setting, maxSubjectBytes),
	}
}

// prefixOf returns the first bytes of a text, without those that are not valid UTF-8.
func prefixOf(text string, maxBytes int) string {
	return strings.ToValidUTF8(text[:min(len(text), maxBytes)], "")
}

func encodeSubject(s connectapi.Subject) *connectpb.Subject {
	return &connectpb.Subject{Topic: s.Topic, Table: s.Table, Column: s.Column, Setting: s.Setting}
}

func decodeSubject(m *connectpb.Subject) connectapi.Subject {
	return connectapi.Subject{Topic: m.GetTopic(), Table: m.GetTable(), Column: m.GetColumn(), Setting: m.GetSetting()}
}
