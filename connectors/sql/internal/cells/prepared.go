package cells

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

// A column that a user has prepared for a replica may have another type than a dialect chooses. It fits if it holds the same
// kind of values, or if those can be converted. It may be narrower, since each value that it would change is refused.

var (
	errRounded    = errors.New("it would be rounded")
	errPadding    = errors.New("the column pads or trims its end")
	errNoLabel    = errors.New("it is none of the column's labels")
	errNoBoolean  = errors.New("it is no boolean such as true or 0")
	errShortYear  = errors.New("it would become a year with four digits")
	errOtherSet   = errors.New("it is no list of the column's labels in their order")
	errOtherUUID  = errors.New("it is no UUID in lower case with hyphens")
	errUnfitJSON  = errors.New("its JSON is nested too deeply for that type, or has a lone surrogate. Correct the row, or use a text type")
	plainTextType = regexp.MustCompile(`char|text|clob`)
)

// Fits reports whether a prepared column holds the values of a type, for which a replica would have the type native.
func Fits(d sqldb.Dialect, t *table.Type, native string, c *Column) bool {
	own, holdsText := Declare(d, c.Name, native), c.Kind == table.String && plainTextType.MatchString(c.Type)
	isTextOr := func(kinds ...table.Kind) bool { return holdsText || slices.Contains(kinds, c.Kind) }

	switch k := t.Kind; {
	case c.Type == own.Type, c.isUntyped(d), conversionOf(d, t, c) != nil:
		return true
	case k.IsInteger():
		return isTextOr(table.Int64, table.Decimal, table.Bool)
	case k == table.Bool:
		return isTextOr(table.Bool, table.Int64, table.Bits)
	case k == table.Decimal:
		return isTextOr(table.Decimal, table.Int64)
	case k == table.Float32:
		return isTextOr(table.Float64)
	case k == table.Float64:
		return holdsText || floatBits(d, c) == 64
	case k == table.Date:
		return isTextOr(table.Date, table.Timestamp)
	case k.HasDate():
		return isTextOr(table.Timestamp, table.Instant)
	case k == table.Time:
		return isTextOr(table.Time, table.Duration)
	case k == table.Bytes, k == table.Bits:
		return c.Kind == own.Kind
	case k == table.Geometry:
		return c.Kind == own.Kind || c.isOfPostGIS(d)
	case c.Kind == table.Array:
		return own.Kind == table.Array && Fits(d, t.Elem, strings.TrimSuffix(native, "[]"), c.element(d))
	case k == table.JSON, IsDocument(k):
		return isTextOr(table.JSON)
	case own.Kind == table.String:
		return c.Kind == table.String && c.Type != "money"
	}
	return isTextOr(own.Kind)
}

func (c *Column) isOfPostGIS(d sqldb.Dialect) bool {
	return d == sqldb.PostgreSQL && c.Kind == table.Geometry && c.Type != "point"
}

// isPadded reports whether the column has texts of a fixed length, so that the spaces at their ends mean nothing.
func (c *Column) isPadded(d sqldb.Dialect) bool {
	return d != sqldb.SQLite && (c.Type == "char" || c.Type == "character")
}

// isPaddedInSource reports whether the source fills the texts of a type with spaces, as PostgreSQL does for CHAR.
func isPaddedInSource(t *table.Type) bool { return t.SourceType() == "BPCHAR" }

// isPaddedAlready reports whether the spaces at the end of a cell are only those that fill its column, as in an export.
func (e *Encoder) isPaddedAlready(cell []byte) bool {
	fillsColumn := e.column.HasRawCells && e.dialect == sqldb.PostgreSQL && utf8.RuneCount(cell) == e.column.Size
	return fillsColumn || isPaddedInSource(e.field.Type)
}

// needsCheck reports whether the cells of a prepared column must be texts, so that checkKept sees them.
func (e *Encoder) needsCheck() bool {
	c := e.column
	mayChangeTexts := c.isPadded(e.dialect) || c.Type == "name" || c.Type == "uuid" && e.field.Kind != table.UUID
	return c.IsPrepared && (mayChangeTexts || e.mayBeNarrower() || e.converter != nil || c.Labels != nil || e.mayRefuseJSON())
}

// mayRefuseJSON reports whether the field may have JSON that the column refuses. PostgreSQL's jsonb has no lone surrogates.
func (e *Encoder) mayRefuseJSON() bool {
	return e.column.JSON.MaxDepth > 0 || e.column.JSON.NoLoneSurrogates && e.field.SourceType() != "JSONB"
}

var jsonType = table.TypeOf(connectapi.NewSchema(connectapi.TypeString).Name("io.debezium.data.Json").MustBuild())

func (c *Column) refusesJSON(cell []byte) bool {
	return table.Limits{JSON: c.JSON}.AreExceededBy(jsonType, connectapi.NewValue(jsonType.Schema, cell))
}

// mayBeNarrower reports whether the size of the column may be too small for a value of the field.
func (e *Encoder) mayBeNarrower() bool {
	switch f, c := e.field, e.column; {
	case c.Size < 0:
		return false
	case c.Kind == table.Decimal && f.HasScale && f.Precision > 0:
		return f.Scale > c.Scale || f.Precision-f.Scale > c.Size-max(c.Scale, 0)
	case c.hasSeconds():
		return c.Size < microsecondDigits
	default:
		length, hasLength := DeclaredLength(f.Type)
		return !hasLength || length > c.Size
	}
}

const microsecondDigits = 6

func (c *Column) hasSeconds() bool { return IsTemporal(c.Kind) || c.Kind == table.Duration }

// checkKept returns an error if the database would store another value than that of a cell, and not refuse it.
func (e *Encoder) checkKept(cell []byte) error {
	const maxNameBytes = 63
	switch c := e.column; {
	case e.isRounded, e.element != nil && e.element.isRounded:
		return errRounded
	case e.dialect == sqldb.SQLite:
		return e.checkSQLiteText(cell)
	case c.isPadded(e.dialect) && bytes.HasSuffix(cell, []byte(" ")) && !e.isPaddedAlready(cell):
		return errPadding
	case c.Type == "binary" && len(cell) < c.Size:
		return errPadding
	case c.Type == "uuid" && !isUsualUUID(cell):
		return errOtherUUID
	case c.Type == "enum" && len(cell) > 0 && !strings.Contains(c.Declaration, printedLabel(string(cell))):
		return errNoLabel // MySQL would take it for a label in another case, or for the number of one
	case c.JSON != table.JSONLimits{} && c.refusesJSON(cell):
		return errUnfitJSON
	case c.Labels != nil && !c.Labels[string(cell)]:
		return errNoLabel
	case c.Type == "set" && !c.hasLabelsInOrder(cell):
		return errOtherSet
	case c.Type == "year" && len(cell) < len("1901") && string(cell) != "0":
		return errShortYear
	case c.Type == "name" && len(cell) > maxNameBytes:
		return errPadding
	case c.hasSeconds() && c.HasRawCells && fractionDigits(cell) > microsecondDigits:
		return errRounded
	case c.hasSeconds() && c.Size < microsecondDigits && (c.Size >= 0 || e.dialect.IsMySQL()):
		if fractionDigits(cell) > max(c.Size, 0) {
			return errRounded
		}
	}
	return nil
}

// checkSQLiteText returns an error for a raw text that is no value for a column of times or booleans, since SQLite would
// store it. Whether a column of times takes numbers depends on its other rows, and is checked later.
func (e *Encoder) checkSQLiteText(cell []byte) error {
	c := e.column
	isChecked := IsTemporal(c.Kind) || c.Kind == table.Bool
	if !isChecked || !c.HasRawCells || e.field.Kind != table.String {
		return nil
	}

	text := string(cell)
	if _, err := strconv.ParseFloat(text, 64); err == nil {
		return nil
	}
	if IsTemporal(c.Kind) {
		_, _, err := table.ParseTimestamp(text)
		if err != nil && isTimeOfDay(c.Kind) {
			_, _, _, err = table.ParseTimeOfDay(text)
		}
		return err
	}
	if _, err := strconv.ParseBool(text); err != nil {
		return errNoBoolean
	}
	return nil
}

// fractionDigits returns how many digits a time needs for the fraction of its second.
func fractionDigits(cell []byte) int {
	_, fraction, _ := bytes.Cut(cell, []byte("."))
	fraction = fraction[:len(fraction)-len(bytes.TrimLeft(fraction, "0123456789"))]
	return len(bytes.TrimRight(fraction, "0"))
}

// hasLabelsInOrder reports whether a SET stores a cell as it is.
func (c *Column) hasLabelsInOrder(cell []byte) bool {
	rest := c.Declaration
	for label := range strings.SplitSeq(string(cell), ",") {
		var isFound bool
		if _, rest, isFound = strings.Cut(rest, printedLabel(label)); !isFound {
			return len(cell) == 0
		}
	}
	return true
}

// printedLabel returns a label as MySQL prints it in a type. Its catalog has a question mark for each character of four bytes.
func printedLabel(label string) string {
	inThreeBytes := func(r rune) rune {
		if utf8.RuneLen(r) > 3 {
			return '?'
		}
		return r
	}
	return "'" + strings.Map(inThreeBytes, labelEscaper.Replace(label)) + "'"
}

var labelEscaper = strings.NewReplacer(`\`, `\\`, "'", "''", "\n", `\n`, "\r", `\r`)

// PreparedReading is like [Selection] and [NewDecoder] for a prepared column that fits.
func PreparedReading(d sqldb.Dialect, t *table.Type, native string, c *Column) (selection string, _ Decoder) {
	selection, isPostgreSQL := Selection(d, c.Name, t), d == sqldb.PostgreSQL
	if converted := conversionOf(d, t, c); converted != nil && c.IsPrepared {
		return selection, converted.decoder(t)
	}
	if c.Kind != table.Array {
		native = strings.TrimSuffix(native, "[]")
	}
	length, hasLength := sourceLength(t)

	switch {
	case t.Kind.IsInteger() && c.Kind == table.Bool && isPostgreSQL:
		selection += "::int"
	case t.Kind == table.Decimal && c.Type == "money" && isPostgreSQL:
		selection += "::numeric"
	case t.Kind == table.JSON && c.isHstore() && isPostgreSQL:
		selection += "::json"
	case t.Kind == table.Array && isPostgreSQL && (strings.HasSuffix(c.Type, "vector") || strings.HasSuffix(c.Type, "halfvec")):
		return "translate(" + selection + "::text, '[]', '{}')", NewDecoder(d, native+"[]", t)
	case t.Kind == table.Array && d.IsMySQL() && c.Type == "vector":
		return selection, vectorDecoder(t.Elem)
	case t.Kind == table.Bool && c.Kind == table.Bits && isPostgreSQL, c.Type == "year" && d.IsMySQL():
		selection = map[bool]string{true: selection + "::int::boolean", false: selection + " + 0"}[isPostgreSQL]
	case t.Kind.IsInteger() && c.Kind == table.Decimal && d != sqldb.SQLite:
		selection = "FLOOR(" + selection + ")"
	case d.IsMySQL() && (t.Kind == table.Bool && c.Kind == table.Bits || strings.HasSuffix(c.Declaration, "zerofill")):
		selection += " + 0"
	case c.isPadded(d) && isPaddedInSource(t) && hasLength:
		selection = fmt.Sprintf("RPAD(%s, %d, ' ')", selection, length)
	case c.isPadded(d) && isPostgreSQL:
		selection += "::text"
	case c.isOfPostGIS(d):
		if hasSRIDWithin(t) {
			return selection + "::bytea", NewDecoder(d, "BYTEA", t)
		}
		return selection + "::bytea", plainShapeDecoder(t)
	}
	return selection, NewDecoder(d, native, t)
}

// hasSRIDWithin reports whether the well-known binary of a geometry has its reference system, as in PostGIS. Only PostgreSQL tells
// a length for a geometry.
func hasSRIDWithin(t *table.Type) bool {
	_, isOfPostGIS := t.Schema.Parameter(lengthParameter)
	return isOfPostGIS && !t.IsPoint
}

// ComparesAs reports whether the database can compare a column with the values for which a replica would have the type native.
func ComparesAs(d sqldb.Dialect, t *table.Type, native string, c *Column) bool {
	if c.IsPrepared && conversionOf(d, t, c) != nil {
		return false
	}
	if c.IsPrepared && t.Kind == table.Decimal && t.HasScale && t.Scale == 0 && c.Type == "bigint" {
		return true
	}

	own := Declare(d, c.Name, native)
	return c.Kind == own.Kind && (c.Kind != table.String || c.Type == own.Type || d != sqldb.PostgreSQL || plainTextType.MatchString(c.Type))
}

// HasSameKind reports whether a column holds the same kind of values as the type native.
func HasSameKind(d sqldb.Dialect, native string, c *Column) bool {
	own := Declare(d, c.Name, native)
	return own.Kind == c.Kind || own.Type == "timestamptz" && c.Kind == table.Instant || own.Type == "timetz" && c.Kind == table.ZonedTime
}

const lengthParameter = "__debezium.source.column.length"

// sourceLength returns the length that the source has declared for a column, unless that has no real limit.
func sourceLength(t *table.Type) (length int, isKnown bool) {
	const maxLength = 1 << 24
	text, _ := t.Schema.Parameter(lengthParameter)
	length, err := strconv.Atoi(text)
	return length, err == nil && 0 <= length && length < maxLength
}
