package source

import (
	"errors"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
)

// replacement is the error with which an encoder says that it has appended another value than the column has. The task fails with
// it, unless the user has written a setting that accepts the loss.
type replacement struct {
	value string // such as "a zero date"
	loss  cdc.Loss
}

func (r *replacement) Error() string { return "its field can't hold " + r.value }

func newReplacement(value, keep, instead string, acceptedBy ...cdc.Choice) *replacement {
	return &replacement{value, cdc.LossOfValue(keep, instead, acceptedBy...)}
}

const selectAsText = "read the column as text through a view or a query"

var inMilliseconds = cdc.Choice{Key: "timestamp.granularity", Value: "connect_logical"}

var (
	// errZeroDate comes with the value for 1970, which becomes null where that is allowed.
	errZeroDate = newReplacement("a zero date", selectAsText, "send null, or 1970-01-01 if the column is NOT NULL")

	errInfinite    = newReplacement("an infinite date", selectAsText, "send a very distant date")
	errInvalidText = newReplacement("a text that is not UTF-8", "read the column as bytes through a view or a query", "send U+FFFD")
	errRounded     = newReplacement("a number with more digits than the column declares", selectAsText, "round it")
	errNoBoolean   = newReplacement("a TINYINT(1) other than 0 and 1", "add 0 to the column in a view or a query", "send true")
	errTimeInDate  = newReplacement("a date with a time of day", selectAsText, "send only the date")
	errDateInTime  = newReplacement("a time of day with a date", selectAsText, "send only the time")

	errFineTime = newReplacement("a time of day that is finer than milliseconds", selectAsText,
		"cut it to milliseconds", inMilliseconds)
	errFineTimestamp = newReplacement("a timestamp that is finer than milliseconds",
		"set timestamp.granularity=micros_long, or another value with micros or nanos", "cut it to milliseconds", inMilliseconds)
)

// lossSettings returns the settings that decide on losses, as they do for the sources that read a binlog or WAL.
func (c Config) lossSettings() *cdc.Settings {
	var s cdc.Settings
	s.Raw = c.Raw
	return &s
}

// noteRisks notes the columns of a plan whose usual values are finer than their fields.
func noteRisks(risks *cdc.Risks, p *plan, prefix string) {
	if p.layout == nil {
		return
	}

	for i, f := range p.layout.fields {
		risk := map[string]*replacement{connectapi.TimestampName: errFineTimestamp, connectapi.TimeName: errFineTime}[f.schema.Name()]
		if risk != nil && mayHaveMicroseconds(p.dialect, described(p.columns[i], p.table, p.dialect)) {
			risks.Add(risk.value, risk.loss, prefix+f.name)
		}
	}
}

// checkReplacement returns nil for the error of a field's encoder if that is a replacement which the user has accepted.
func (l *layout) checkReplacement(f *field, err error) error {
	r, isReplacement := errors.AsType[*replacement](err)
	switch {
	case !isReplacement:
		return err
	case r == f.accepted:
		return nil
	case !l.settings.Accepts(r.loss):
		return &cdc.LossError{Loss: r.loss, Cause: r}
	}

	if f.accepted = r; l.onReplacement != nil {
		l.onReplacement(f, r)
	}
	return nil
}
