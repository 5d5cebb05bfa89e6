package captures

import (
	"fmt"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/mysql/internal/conditions"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
	"github.com/penstockio/penstock/connectors/mysql/internal/values"
)

var unfitValue = cdc.LossOfValue("choose another mode for its type", "send null, or the default or zero if the column is NOT NULL")

// OptionsFor returns how the values of a table are sent. One that its field can't hold fails the task. If the user has accepted
// that it is replaced, it is counted and shown.
func (t *Tables) OptionsFor(table *schema.Table) *values.Options {
	subjectOf := func(column string) connectapi.Subject {
		name := table.ID.String()
		return connectapi.Subject{Table: name, Column: strings.TrimPrefix(column, name+".")}
	}

	options := *t.options
	options.OnNotice = func(column, what string) error {
		if loss, isLoss := values.Losses[what]; isLoss && !t.settings.Accepts(loss) {
			return t.settings.CheckLoss(loss, "it has %s, which its field can't hold", values.LostValues[what])
		}

		if t.status.Count(conditions.ReplacedValues, cdc.Warning{Subject: column, Message: what}) {
			t.status.Set(conditionOfNotice(subjectOf(column), what))
		}
		return nil
	}
	options.OnFailure = func(column string, err error) error {
		const key = cdc.UnfitValuesKey
		if err := t.settings.CheckLoss(unfitValue, "%w", err); err != nil {
			return err
		}
		if t.settings.OnBadValue == "fail" { // in a table stream
			return fmt.Errorf("%w; choose another mode for its type, or set %s=warn", err, key)
		}

		w := cdc.Warning{Subject: column, Message: "a value is sent as null or as the default (" + key + ")"}
		if t.status.Count(conditions.ReplacedValues, w, "error", err) {
			t.status.ShowLoss(relational.CodeValueReplaced, subjectOf(column), relational.NoRemedy, column+": values that "+
				"do not fit the mode of their type are sent as null or as the default. The log has an example. Choose "+
				"another mode for the type, and resync the table")
		}
		return nil
	}
	return &options
}

// conditionOfNotice returns the condition for a sentence of [values.Options.OnNotice].
func conditionOfNotice(subject connectapi.Subject, what string) connectapi.Condition {
	c := connectapi.Condition{
		Code:     relational.CodeValueReplaced,
		Subject:  subject,
		Severity: connectapi.SeverityDataLoss,
		Message:  subject.Table + "." + subject.Column + ": " + what,
	}

	switch what {
	case values.NoticeNegative:
		c.Code, c.Remedy = conditions.UnsignedOverflow, relational.Configure("bigint.unsigned.handling.mode", "precise")
	case values.NoticeInvalidText:
		c.Code = conditions.InvalidText
	case values.NoticeInvalidDate:
		c.Code = conditions.InvalidDate
		c.Message += ". For null, use the converter ZeroDateFallbackConverter"
	case values.NoticeNullDate, values.NoticeWantedNull: // that is what a zero date means, and nobody takes it for a real one
		c.Code, c.Severity = conditions.InvalidDate, connectapi.SeverityInfo
	}
	return c
}
