package relational

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/internal/idlekeys"
	"github.com/penstockio/penstock/internal/settingname"
)

// KeyConditions lists the keys of Config whose effect depends on other ones.
func (s *Settings) KeyConditions() []idlekeys.Condition {
	when := idlekeys.When
	skips := func(operation string) bool { return slices.Contains(s.SkippedOperations, operation) }

	return []idlekeys.Condition{
		idlekeys.RetryTimeout(s.Raw, "while the server is away: errors.max.retries limits how often the task connects again"),

		when(s.HeartbeatInterval == 0, "without heartbeat.interval.ms",
			"heartbeat.action.query", "topic.heartbeat.prefix", "topic.heartbeat.name"),
		when(s.HeartbeatInterval > 0 && s.HeartbeatTopic != "", "beside topic.heartbeat.name", "topic.heartbeat.prefix"),
		when(!s.SendsTransactions, "without provide.transaction.metadata=true", "topic.transaction"),
		when(!slices.Contains(s.NotificationChannels, "sink"), "without sink in notification.enabled.channels",
			"notification.sink.topic.name"),
		when(!slices.Contains(s.SignalChannels, "file"), "without file in signal.enabled.channels", "signal.file"),
		when(!slices.Contains(s.SignalChannels, "kafka"), "on signals that you produce, without kafka in signal.enabled.channels",
			"signal.kafka.topic"),
		when(!slices.Contains(s.SignalChannels, "source"), "on signals without source in signal.enabled.channels",
			"signal.data.collection"),

		when(skips("u"), "with u in skipped.operations", "skip.messages.without.change"),
		when(skips("u") && skips("d"), "with u and d in skipped.operations", "tombstones.on.delete"),
	}
}

// WarnOfIdleValues returns a warning for each value that is accepted, but has no effect.
func (s *Settings) WarnOfIdleValues() error {
	var warnings []error
	warn := func(key, format string, args ...any) {
		warnings = append(warnings, &connectapi.ConfigWarning{Key: key, Text: fmt.Sprintf(format, args...)})
	}

	if tasks, _ := strconv.Atoi(strings.TrimSpace(s.Raw["tasks.max"])); tasks > 1 {
		warn("tasks.max", "%s%d has no effect: one task reads the binlog or WAL, and snapshot.max.threads "+
			"speeds up snapshots", settingname.Assignment("tasks.max"), tasks)
	}

	for _, channel := range s.SignalChannels {
		if channel != "source" && channel != "kafka" && channel != "file" {
			warn("signal.enabled.channels", "the channel %s is not read; use POST /connectors/%s/signals", channel, s.ConnectorName())
		}
	}
	for _, channel := range s.NotificationChannels {
		if channel != "sink" && channel != "log" {
			warn("notification.enabled.channels", "nothing is sent to the channel %s; there are sink and log", channel)
		}
	}
	return errors.Join(warnings...)
}

// SendsDecimalsAsBase64 reports whether readers of the topics can't tell decimals from text. The shape does not
// have the converter's decimal.format, so a value that only the worker's configuration has is not seen.
func (s *Settings) SendsDecimalsAsBase64(shape connectapi.RecordShape) bool {
	has := func(key, value string) bool { return strings.EqualFold(strings.TrimSpace(s.Raw[key]), value) }
	isPrecise := has("decimal.handling.mode", "") || has("decimal.handling.mode", "precise")
	return isPrecise && shape.Schemaless && !has("value.converter.decimal.format", "numeric")
}

// DecimalsWarning is the warning for a column of decimals if SendsDecimalsAsBase64 holds.
func DecimalsWarning(table sourcedb.TableID, column string) error {
	text := fmt.Sprintf("in JSON without schemas, decimals such as column %s of table %s become base64, and sinks store that as "+
		"text. Set decimal.handling.mode=string, or value.converter.schemas.enable=true", column, table)
	return &connectapi.ConfigWarning{Key: "decimal.handling.mode", Text: text}
}

// IdleTypePatterns returns a warning if datatype.propagate.source.type matches none of the types, which are given as
// database.table.type. Single patterns may well be for types that no table has yet.
func (s *Settings) IdleTypePatterns(types []string) (warnings []error) {
	const key = "datatype.propagate.source.type"
	if s.PropagatedTypes == "" || slices.ContainsFunc(types, s.NewMatcher(key, s.PropagatedTypes)) {
		return nil
	}

	text := key + " matches no type of a captured column; names are " + s.namespace + ".table.type"
	return []error{&connectapi.ConfigWarning{Key: key, Text: text}}
}
