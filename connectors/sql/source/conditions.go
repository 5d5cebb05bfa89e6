package source

import (
	"fmt"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
)

// These are the codes of the conditions that a task reports.
const (
	codeInvalidDate      = "invalid-date"
	codeValueReplaced    = "value-replaced"
	codePollFailed       = "poll-failed"
	codeRowsBeforeOffset = "rows-behind-offset"
	codeUnusableTimes    = "timestamps-unreliable"
)

// subject returns the reader's table. It is empty for a query.
func (r *reader) subject() connectapi.Subject {
	if r.name.Table == "" {
		return connectapi.Subject{}
	}
	return connectapi.Subject{Table: r.name.String()}
}

// showLoss reports that rows are missing or wrong. The column may be empty.
func (r *reader) showLoss(code, column, message string) {
	c := connectapi.Condition{Code: code, Subject: r.subject(), Severity: connectapi.SeverityDataLoss, Message: message}
	c.Subject.Column = column
	r.status.Set(c)
}

// showResult reports the error of a poll, or that there was none.
func (r *reader) showResult() {
	if r.lastError == nil {
		r.status.Clear(codePollFailed, r.subject())
		return
	}

	r.status.Set(connectapi.Condition{
		Code:     codePollFailed,
		Subject:  r.subject(),
		Severity: connectapi.SeverityError,
		Message:  strings.ReplaceAll(r.lastError.Error(), "\n", "; ") + ". It is tried again at each poll",
	})
}

// showReplacement reports that a field has another value than its column, unless the user has asked for just that.
func (r *reader) showReplacement(f *field, replaced *replacement) {
	settings := r.cfg.lossSettings()
	switch {
	case !settings.HasWritten(cdc.Choice{Key: cdc.UnfitValuesKey, Value: "warn"}):
	case replaced.loss.AcceptedBy[0] == inMilliseconds && settings.HasWritten(inMilliseconds):
	case replaced == errZeroDate && !f.isOptional:
		r.showZeroDate(f.name)
	default:
		r.showLoss(codeValueReplaced, f.name, fmt.Sprintf("%s has %s in column %s, which was replaced. To keep it, %s",
			r, replaced.value, f.name, replaced.loss.Keep))
	}
}

// showZeroDate reports that a column which can't be null has a zero date.
func (r *reader) showZeroDate(column string) {
	r.showLoss(codeInvalidDate, column, fmt.Sprintf("%s has zero or impossible dates in column %s, which is NOT NULL, so "+
		"they are sent as 1970-01-01. For null, make the column nullable, or read it with NULLIF in a query", r, column))
}
