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

// OptionsFor returns how the values of a table are sent. Each one that is replaced by another is counted and shown.
func (t *Tables) OptionsFor(table *schema.Table) *values.Options {
	subjectOf := func(column string) connectapi.Subject {
		name := table.ID.String()
		return connectapi.Subject{Table: name, Column: strings.TrimPrefix(column, name+".")}
	}

	options := *t.options
	options.OnNotice = func(column, what string) {
		if t.status.Count(conditions.ReplacedValues, cdc.Warning{Subject: column, Message: what}) {
			t.status.Set(conditionOfNotice(subjectOf(column), what))
		}
	}
	options.OnFailure = func(column string, err error) error {
		const key = "event.converting.failure.handling.mode"
		if t.settings.OnBadValue == "fail" {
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
	case values.NoticeNullDate: // that is what a zero date means, and nobody takes it for a real one
		c.Code, c.Severity = conditions.InvalidDate, connectapi.SeverityInfo
	}
	return c
}
