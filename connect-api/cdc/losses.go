package cdc

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// Many of Debezium's defaults lose something: they replace a value, or leave out a column or a change. Events keep their form
// here, so they can't always hold more. The task therefore fails wherever it would lose something, unless the user has written
// a setting that asks for that. A default never counts as written, even if it has the same value.

// Loss is a way in which events can differ from the database.
type Loss struct {
	// Keep says how to avoid the loss, as words that follow "To keep it,". It is empty if nothing can.
	Keep string

	// Instead is what the task does if the loss is accepted, as words that follow "To".
	Instead string

	// AcceptedBy has the settings of which any accepts the loss. Errors name the first.
	AcceptedBy []Choice
}

// Choice is a setting that a user may have written.
type Choice struct {
	Key   string
	Value string // empty: any value
}

// UnfitValuesKey is the setting that accepts the loss of any value which its field can't hold.
const UnfitValuesKey = "event.converting.failure.handling.mode"

// LossOfValue returns the loss of a value that its field can't hold. Some choices may accept it besides [UnfitValuesKey].
func LossOfValue(keep, instead string, acceptedBy ...Choice) Loss {
	all := append(acceptedBy, Choice{UnfitValuesKey, "warn"}, Choice{UnfitValuesKey, "skip"})
	return Loss{Keep: keep, Instead: instead, AcceptedBy: all}
}

// advice returns the sentences that name the ways out.
func (l Loss) advice() string {
	var sentences []string
	if l.Keep != "" {
		sentences = append(sentences, "To keep it, "+l.Keep)
	}

	switch {
	case len(l.AcceptedBy) == 0:
		sentences = append(sentences, "To "+l.Instead)
	case l.AcceptedBy[0].Value == "":
		sentences = append(sentences, fmt.Sprintf("To %s, set %s", l.Instead, l.AcceptedBy[0].Key))
	default:
		sentences = append(sentences, fmt.Sprintf("To %s, set %s=%s", l.Instead, l.AcceptedBy[0].Key, l.AcceptedBy[0].Value))
	}
	return strings.Join(sentences, ". ")
}

// HasWritten reports whether the user has written a setting.
func (s *Settings) HasWritten(c Choice) bool {
	value := strings.TrimSpace(s.Raw[c.Key])
	return value != "" && (c.Value == "" || strings.EqualFold(value, c.Value))
}

// Accepts reports whether the task goes on in spite of a loss. Table streams always do, since they carry what events lose, or
// pause only the table.
func (s *Settings) Accepts(l Loss) bool {
	return s.IsReplica || slices.ContainsFunc(l.AcceptedBy, s.HasWritten)
}

// LossError fails a task that would otherwise lose something.
type LossError struct {
	Loss  Loss
	Cause error // says what would be lost, and where
}

func (e *LossError) Error() string { return e.Cause.Error() + ". " + e.Loss.advice() }
func (e *LossError) Unwrap() error { return e.Cause }

// CheckLoss returns nil if a loss is accepted. Otherwise it returns an error of the configuration that wraps a [LossError].
// That fails the task, also in a snapshot that a signal has asked for. The arguments must not show a value of a row.
func (s *Settings) CheckLoss(l Loss, format string, args ...any) error {
	if s.Accepts(l) {
		return nil
	}

	key := "table.include.list"
	if len(l.AcceptedBy) > 0 {
		key = l.AcceptedBy[0].Key
	}
	return connectapi.ConfigError(key, &LossError{Loss: l, Cause: fmt.Errorf(format, args...)})
}

// IsLoss reports whether an error comes from [Settings.CheckLoss].
func IsLoss(err error) bool {
	_, isLoss := errors.AsType[*LossError](err)
	return isLoss
}

// WarnOfFailure returns the warning with which a validation announces an error of [Settings.CheckLoss].
func WarnOfFailure(err error) error {
	loss, isLoss := errors.AsType[*LossError](err)
	if !isLoss {
		return err
	}
	return &connectapi.ConfigWarning{Key: connectapi.AsError(err).Key, Text: "the task will fail, since " + loss.Error()}
}

// Risks collects for a validation the columns whose type has values that events would lose. The zero value is empty.
type Risks struct {
	kinds []*risk
}

type risk struct {
	value   string
	loss    Loss
	columns []string
}

// Add notes a column that may have some kind of value, such as "a zero date".
func (r *Risks) Add(value string, l Loss, column string) {
	i := slices.IndexFunc(r.kinds, func(known *risk) bool { return known.value == value })
	if i < 0 {
		i, r.kinds = len(r.kinds), append(r.kinds, &risk{value: value, loss: l})
	}
	r.kinds[i].columns = append(r.kinds[i].columns, column)
}

// Warnings returns one warning for each kind of value at which the task would fail. Whoever has written [UnfitValuesKey] has
// made a choice about all of them, and gets none.
func (r *Risks) Warnings(s *Settings) (warnings []error) {
	const maxNamed = 3
	for _, k := range r.kinds {
		if s.Accepts(k.loss) || s.HasWritten(Choice{Key: UnfitValuesKey}) {
			continue
		}

		names := strings.Join(k.columns[:min(len(k.columns), maxNamed)], ", ")
		if more := len(k.columns) - maxNamed; more > 0 {
			names += fmt.Sprintf(" or %d more", more)
		}
		text := fmt.Sprintf("the task will fail if it finds %s in column %s. %s. If it should fail, set %s=fail",
			k.value, names, k.loss.advice(), UnfitValuesKey)
		warnings = append(warnings, &connectapi.ConfigWarning{Key: k.loss.AcceptedBy[0].Key, Text: text})
	}
	return warnings
}
