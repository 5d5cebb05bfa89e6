package postgres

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
	"github.com/penstockio/penstock/connectors/postgres/internal/values"
)

// A value that the schema of its column can't hold, such as NaN as a decimal, is sent as null. If the column is NOT NULL,
// the event gets a schema in which that field is optional. All other events keep the schema that Debezium gives them.

const (
	jsonArraysKey = "array.json.columns"

	// maxWidened limits the widened captures that are kept for one shape of a table.
	maxWidened = 64
)

// widenedCaptures has the captures that differ from one capture in which columns are optional.
type widenedCaptures struct {
	mu       sync.Mutex
	byOrigin map[widening]*capture
}

type widening struct {
	from   *capture
	column int
}

// needsNull reports whether a row has to be read again with a widened capture, after an error of a column's codec.
func (c *capture) needsNull(column *capturedColumn, err error) bool {
	failsTask := c.settings.OnBadValue == "fail" || errors.Is(err, values.ErrInfiniteDate)
	return !failsTask && !values.KeepsValue(err) && !column.Describe().Schema.Optional()
}

// widen returns a capture in which one more column is optional. That has no default, which a converter would put in the
// place of null.
func (c *capture) widen(column int) (_ *capture, err error) {
	known := c.widened
	known.mu.Lock()
	defer known.mu.Unlock()
	if wide := known.byOrigin[widening{c, column}]; wide != nil {
		return wide, nil
	}

	wide := *c
	wide.columns = slices.Clone(c.columns)
	optional := c.columns[column].definition
	optional.IsNullable, optional.Default = true, ""
	wide.columns[column].Codec = c.settings.values.NewCodec(optional)
	if wide.events, err = wide.newTable(c.events.Selection); err != nil {
		return nil, err
	}

	if known.byOrigin == nil || len(known.byOrigin) >= maxWidened {
		known.byOrigin = map[widening]*capture{}
	}
	known.byOrigin[widening{c, column}] = &wide
	return &wide, nil
}

// handleBadValue applies event.converting.failure.handling.mode to the error of a codec.
func (c *capture) handleBadValue(column *capturedColumn, err error) error {
	const key = "event.converting.failure.handling.mode"
	name := c.events.ID.String() + "." + column.name

	switch {
	case errors.Is(err, values.ErrUnknownLabel): // the value was appended
		return nil
	case errors.Is(err, values.ErrInfiniteDate), errors.Is(err, errTooLarge) && c.settings.OnBadValue == "fail":
		return fmt.Errorf("reading column %s: %w", name, err)
	case c.settings.OnBadValue == "fail":
		return fmt.Errorf("reading column %s: %w; choose another mode for its type, or set %s=warn", name, err, key)
	}

	w := cdc.Warning{Subject: name, Message: "a value can't be sent as it is (" + key + ")"}
	if !c.status.Count(replacedValues, w, "error", err) {
		return nil
	}

	effect := "a value is sent as null"
	if values.KeepsValue(err) {
		effect = "a value is sent with characters replaced"
	}
	remedy := c.settings.remedyForValue(name, err)
	c.status.ShowLoss(relational.CodeValueReplaced, c.subjectOf(column.name), remedy,
		fmt.Sprintf("%s: %s: %v. After a change of the settings, resync the table", name, effect, err))
	return nil
}

func (c *capture) subjectOf(column string) connectapi.Subject {
	return connectapi.Subject{Table: c.events.ID.String(), Column: column}
}

// remedyForValue returns the setting with which a column can hold a value, if there is one.
func (s *settings) remedyForValue(column string, err error) connectapi.Remedy {
	switch {
	case errors.Is(err, values.ErrNotFinite), errors.Is(err, values.ErrNoDouble):
		return relational.Configure("decimal.handling.mode", "string")
	case errors.Is(err, values.ErrLongInterval):
		return relational.Configure("interval.handling.mode", "string")
	case errors.Is(err, values.ErrDimensions), errors.Is(err, values.ErrBitArray):
		pattern := strings.ReplaceAll(regexp.QuoteMeta(column), ",", `\,`)
		return relational.Configure(jsonArraysKey, strings.Join(append(cdc.SplitPatterns(s.Raw[jsonArraysKey]), pattern), ","))
	}
	return relational.NoRemedy
}

// showInexactColumns names the columns whose mapping drops a part of some values.
func (c *capture) showInexactColumns() {
	for _, column := range c.columns {
		lost := cmp.Or(column.Loss, column.Rounding)
		if lost == "" {
			c.status.Clear(codeInexactType, c.subjectOf(column.name))
			continue
		}

		c.status.Set(connectapi.Condition{
			Code:     codeInexactType,
			Subject:  c.subjectOf(column.name),
			Severity: connectapi.SeverityInfo,
			Message:  fmt.Sprintf("%s.%s: events lack the %s", c.events.ID, column.name, lost),
		})
	}
}

// showMissingColumn reports that the user's SELECT for a snapshot lacks a column.
func (c *capture) showMissingColumn(column string) {
	c.status.ShowLoss(relational.CodeValueReplaced, c.subjectOf(column), relational.NoRemedy, fmt.Sprintf("%s.%s: the "+
		"snapshot's SELECT lacks a column, which is sent as null, its default or zero; name it there", c.events.ID, column))
}
