package captures

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/postgres/internal/conditions"
	"github.com/penstockio/penstock/connectors/postgres/internal/config"
	"github.com/penstockio/penstock/connectors/postgres/internal/values"
)

// A value that the schema of its column can't hold, such as NaN as a decimal, fails the task. If the user accepts the loss,
// it is sent as null. If the column is NOT NULL, the event gets a schema in which that field is optional. All other events keep the
// schema that Debezium gives them.

const (
	// ReplacedValues is the metric that counts such values.
	ReplacedValues = "replaced_values"

	// maxWidened limits the widened captures that are kept for one shape of a table.
	maxWidened = 64
)

// widenedCaptures has the captures that differ from one capture in which columns are optional.
type widenedCaptures struct {
	mu       sync.Mutex
	byOrigin map[widening]*Capture
}

type widening struct {
	from   *Capture
	column int
}

// NeedsNull reports whether a row has to be read again with a widened capture, after an error of a column's codec.
func (c *Capture) NeedsNull(column *Column, err error) bool {
	failsTask := c.settings.OnBadValue == "fail" || errors.Is(err, values.ErrInfiniteDate)
	becomesNull := values.IsNull(err) || !failsTask && !values.KeepsValue(err)
	return becomesNull && !column.Describe().Schema.Optional()
}

// Widen returns a capture in which one more column is optional. That has no default, which a converter would put in the
// place of null.
func (c *Capture) Widen(column int) (_ *Capture, err error) {
	known := c.widened
	known.mu.Lock()
	defer known.mu.Unlock()
	if wide := known.byOrigin[widening{c, column}]; wide != nil {
		return wide, nil
	}

	wide := *c
	wide.Columns = slices.Clone(c.Columns)
	optional := c.Columns[column].definition
	optional.IsNullable, optional.Default = true, ""
	wide.Columns[column].Codec = c.settings.Values.NewCodec(optional)
	if wide.Events, err = wide.newTable(cdc.SelectionOf(c.Events)); err != nil {
		return nil, err
	}

	if known.byOrigin == nil || len(known.byOrigin) >= maxWidened {
		known.byOrigin = map[widening]*Capture{}
	}
	known.byOrigin[widening{c, column}] = &wide
	return &wide, nil
}

// ValueError is the error for a value that a table stream must not send as null.
type ValueError struct {
	Table  uint32
	Column int64 // its number, if it needs JSON
	err    error
}

func (e *ValueError) Error() string { return e.err.Error() }

// NeedsJSON reports whether the value is an array that can be sent as JSON.
func (e *ValueError) NeedsJSON() bool { return e.Column != 0 }

// HandleBadValue applies event.converting.failure.handling.mode to the error of a codec.
func (c *Capture) HandleBadValue(column *Column, err error) error {
	const key = cdc.UnfitValuesKey
	name := c.Events.ID.String() + "." + column.Name

	switch {
	case errors.Is(err, values.ErrUnknownLabel): // the value was appended
		return nil
	case c.settings.IsReplica && errors.Is(err, errTooLarge):
		return &ValueError{Table: c.oid, err: fmt.Errorf("column %s has a value of more than 63 MiB", name)}
	case c.settings.IsReplica && errors.Is(err, values.ErrDimensions) && column.details != nil:
		return &ValueError{Table: c.oid, Column: column.details.Number, err: fmt.Errorf("reading column %s: %w", name, err)}
	case !c.settings.IsReplica && c.settings.OnBadValue == "fail" && !errors.Is(err, values.ErrInfiniteDate):
		return c.settings.CheckLoss(lossOfValue(err), "reading column %s: %w", name, err)
	case errors.Is(err, values.ErrInfiniteDate), errors.Is(err, errTooLarge) && c.settings.OnBadValue == "fail":
		return fmt.Errorf("reading column %s: %w", name, err)
	case c.settings.OnBadValue == "fail":
		return fmt.Errorf("reading column %s: %w; choose another mode for its type, or set %s=warn", name, err, key)
	}

	w := cdc.Warning{Subject: name, Message: "a value can't be sent as it is (" + key + ")"}
	if !c.status.Count(ReplacedValues, w, "error", err) {
		return nil
	}

	effect := "a value is sent as null"
	if values.KeepsValue(err) {
		effect = "a value is changed"
	}
	remedy := remedyForValue(c.settings, name, err)
	c.status.ShowLoss(relational.CodeValueReplaced, c.subjectOf(column.Name), remedy,
		fmt.Sprintf("%s: %s: %v. After a change of the settings, resync the table", name, effect, err))
	return nil
}

func lossOfValue(err error) cdc.Loss {
	if errors.Is(err, errTooLarge) {
		return cdc.LossOfValue("", "send null")
	}
	return values.LossOf(err)
}

func (c *Capture) subjectOf(column string) connectapi.Subject {
	return connectapi.Subject{Table: c.Events.ID.String(), Column: column}
}

// remedyForValue returns the setting with which a column can hold a value, if there is one.
func remedyForValue(s *config.Settings, column string, err error) connectapi.Remedy {
	switch {
	case errors.Is(err, values.ErrNotFinite), errors.Is(err, values.ErrNoDouble):
		return relational.Configure("decimal.handling.mode", "string")
	case errors.Is(err, values.ErrLongInterval):
		return relational.Configure("interval.handling.mode", "string")
	case errors.Is(err, values.ErrDimensions), errors.Is(err, values.ErrBitArray):
		pattern := strings.ReplaceAll(regexp.QuoteMeta(column), ",", `\,`)
		patterns := append(cdc.SplitPatterns(s.Raw[config.JSONArraysKey]), pattern)
		return relational.Configure(config.JSONArraysKey, strings.Join(patterns, ","))
	}
	return relational.NoRemedy
}

// ShowInexactColumns names the columns whose mapping drops a part of some values.
func (c *Capture) ShowInexactColumns() {
	for _, column := range c.Columns {
		lost := cmp.Or(column.Loss, column.Rounding)
		if lost == "" {
			c.status.Clear(conditions.InexactType, c.subjectOf(column.Name))
			continue
		}

		c.status.Set(connectapi.Condition{
			Code:     conditions.InexactType,
			Subject:  c.subjectOf(column.Name),
			Severity: connectapi.SeverityInfo,
			Message:  fmt.Sprintf("%s.%s: events lack the %s", c.Events.ID, column.Name, lost),
		})
	}
}

// ShowMissingColumn reports that the user's SELECT for a snapshot lacks a column.
func (c *Capture) ShowMissingColumn(column string) {
	c.status.ShowLoss(relational.CodeValueReplaced, c.subjectOf(column), relational.NoRemedy, fmt.Sprintf("%s.%s: the "+
		"snapshot's SELECT lacks a column, which is sent as null, its default or zero; name it there", c.Events.ID, column))
}
