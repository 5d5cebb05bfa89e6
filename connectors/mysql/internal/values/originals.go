package values

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/internal/relational/types"
	"github.com/penstockio/penstock/connectors/mysql/internal/charset"
)

// OriginalsMode selects which values get originals in the rows of a table stream.
type OriginalsMode int

// The modes. Each includes the ones before it.
const (
	NoOriginals OriginalsMode = iota

	// OriginalsOfLosses is for the values that their fields do not hold.
	OriginalsOfLosses

	// OriginalsOfFullSchema adds the values that the source's own type would not take back from their fields.
	OriginalsOfFullSchema
)

// originalError is how a decoder asks for an original, so that ordinary values cost nothing. Unless it has a cause, the
// decoder has appended the value.
type originalError struct {
	tablestream.Original
	cause error
}

func (*originalError) Error() string   { return "the value needs its original" }
func (e *originalError) Unwrap() error { return e.cause }

// appendWithOriginal is the end of appendField after an error. extended is what the decoder has returned. The error that it
// returns is for addOriginal.
func (c *column) appendWithOriginal(dst, extended []byte, err error) ([]byte, error) {
	e, isOriginal := errors.AsType[*originalError](err)
	switch {
	case !isOriginal:
		return c.appendAfterError(dst, err)
	case e.cause == nil:
		return extended, e
	case c.options.LeavesLossesToSinks:
		return append(dst, c.fallback...), e
	}

	if dst, err = c.appendAfterError(dst, e.cause); err != nil {
		return nil, err
	}
	return dst, e
}

// addOriginal adds to a row the original that an error of appendField asks for. It returns any other error.
func addOriginal(row *sourcedb.Row, column int, err error) error {
	e, isOriginal := errors.AsType[*originalError](err)
	if !isOriginal {
		return err
	}

	e.Column = column
	row.Originals = row.Originals.Append(e.Original)
	return nil
}

// originalOfDate returns the error for a date that is sent as another one or, with a cause, as the fallback.
func (c *column) originalOfDate(t types.DateTime, cause error) error {
	if c.options.Originals == NoOriginals {
		return cause
	}

	o := tablestream.Original{Form: tablestream.MySQLValue, Loss: tablestream.LossOfDate}
	if c.Type == "date" {
		o.Data = appendDateText(nil, mysql.MYSQL_TYPE_DATE, t)
	} else { // the server prints as many digits of a second as the column has
		const maxScale = 6
		text := appendDateText(nil, mysql.MYSQL_TYPE_DATETIME, t)
		o.Data = bytes.TrimSuffix(text[:len(text)-maxScale+min(c.Scale, maxScale)], []byte("."))
	}

	if cause == nil {
		o.Loss = tablestream.LossOfValue
	} else if t == (types.DateTime{}) {
		o.Loss = tablestream.LossOfZero
	}
	return &originalError{o, cause}
}

// isReadAsBytes reports whether a query must not have the server convert the column's texts. That would turn the bytes which
// Unicode lacks into question marks, and in sets such as cp932 it gives different bytes the same character.
func (c *column) isReadAsBytes() bool {
	isReversible := c.Charset == "" || c.Charset == "latin1" || strings.HasPrefix(c.Charset, "utf8")
	return (c.options.Originals != NoOriginals || c.options.ChecksTexts) && c.family == textFamily && !isReversible
}

// originalOfText returns the error for a text that had to be converted, or nil if that needs no original.
func (c *column) originalOfText(from *charset.Decoder, raw []byte, isValid bool) error {
	if c.options.Originals == NoOriginals || isValid && !c.isReadAsBytes() {
		return nil
	}

	loss := tablestream.LossOfText
	if isValid {
		loss = lossesOfTexts[from.LossOf(raw)]
	}
	if loss == "" && c.options.Originals < OriginalsOfFullSchema {
		return nil
	}

	o := tablestream.Original{Form: tablestream.MySQLText + "utf8mb4", Loss: loss, Data: raw}
	if c.isReadAsBytes() {
		o.Form = tablestream.MySQLText + c.Charset
	}
	return &originalError{Original: o}
}

var lossesOfTexts = [...]tablestream.Loss{
	charset.NoLoss:          "",
	charset.LossOfCode:      tablestream.LossOfDetail,
	charset.LossOfCharacter: tablestream.LossOfCharacter,
}

// originalOfEmptyLabel returns the error for an empty text in an ENUM. Unless that is a label, it stands for an invalid
// value, which a server only takes without a strict sql_mode.
func (c *column) originalOfEmptyLabel() error {
	if c.options.Originals < OriginalsOfFullSchema || c.family != enumFamily || slices.Contains(c.Labels, "") {
		return nil
	}
	return &originalError{Original: tablestream.Original{Form: tablestream.MySQLValue}}
}

// invalidLabel is what a query returns for the invalid value of an ENUM that has the empty label. No label ends with a space.
const invalidLabel = " "

// hasEmptyLabel reports whether the column is an ENUM in which the invalid value looks like a label, and needs an original.
func (c *column) hasEmptyLabel() bool {
	return c.options.Originals != NoOriginals && c.family == enumFamily && slices.Contains(c.Labels, "")
}

// originalOfInvalidLabel returns the error for the invalid value of an ENUM, or the empty SET. Beside an empty label, only
// its number tells the invalid value apart.
func (c *column) originalOfInvalidLabel() error {
	if c.hasEmptyLabel() {
		return &originalError{Original: tablestream.Original{Loss: tablestream.LossOfValue, Data: []byte("0")}}
	}
	return c.originalOfEmptyLabel()
}

// selection returns what a query selects for the column.
func (c *column) selection() string {
	if c.hasEmptyLabel() {
		return fmt.Sprintf("IF(%[1]s + 0 = 0, '%s', %[1]s) AS %[1]s", c.quotedName(), invalidLabel)
	}
	if c.isReadAsBytes() {
		return "CAST(" + c.quotedName() + " AS BINARY) AS " + c.quotedName()
	}
	return c.quotedName()
}
