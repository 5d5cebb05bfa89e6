package table

import (
	"bytes"
	"errors"
	"fmt"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// Limits say which values a target, or one of its columns, can't hold. The zero value holds all but invalid dates, which
// always become null.
type Limits struct {
	OnlyFiniteNumbers  bool // NaN and infinite floats become null
	OnlyTimesOfDay     bool // a Time that is negative, or 24:00:00 or later, becomes null
	OnlySignedIntegers bool // an unsigned Int64 from 2^63 on becomes null
	NoNULCharacters    bool // they become U+FFFD, also the escape \u0000 in JSON

	// OnlyFiniteDates turns -infinity and infinity into the first moment of the year 1 and the last one of 9999, which keeps
	// their order.
	OnlyFiniteDates bool

	// A date outside these years becomes the nearest one within them. That includes the infinities. MaxYear 0: there is no limit.
	MinYear, MaxYear int

	// MaxWholeDigits is how many digits a Decimal may have before its point. A larger one becomes null. 0: there is no limit.
	MaxWholeDigits int

	// OnlyPlainShapes removes the reference system from within the well-known binary of a Geometry, and all coordinates but x and y.
	// Curves, surfaces and empty shapes other than collections become null.
	OnlyPlainShapes bool

	// NoReferenceSystems says that only the well-known binary of a Geometry is stored. That gets the reference system into it.
	NoReferenceSystems bool

	JSON JSONLimits `json:",omitzero"`

	// The rest leave the values as they are, and only have a [Fitter] report those that the target changes.
	OnlyShowsYears      bool // dates outside MinYear and MaxYear are stored, but shown as others
	OnlyMicroseconds    bool // finer fractions of a second are lost
	RoundsJSONNumbers   bool // the column has JSON, in which numbers become doubles unless they are integers of 64 bits
	MisreadsJSONNumbers bool // those doubles are not always the nearest ones, as in MySQL 8
	OnlyWGS84           bool // a Geometry in degrees is stored as GeoJSON, which has no other reference system
	OnlyCoordinates     bool `json:",omitempty"` // a point is stored as x and y, without any reference system

	// Forms lists the forms of the originals that the column holds, and in which a scan compares its values. It is empty
	// for a column that is compared by canonical texts. See tablestream.Forms.
	Forms string `json:",omitempty"`

	// StoredForms lists the forms of the originals that the column holds, however a scan compares them.
	StoredForms string `json:",omitempty"`

	// KeepsOriginals says that a row has the values which the column can't hold in the column _originals.
	KeepsOriginals bool `json:",omitempty"`

	// NormalForm is the tablescan.NormalForm in which a scan compares the values of a converted column.
	NormalForm string `json:",omitempty"`

	// Details are those that the column keeps, and that a scan therefore compares.
	Details Details `json:",omitempty"`
}

// UnfitError is what a [Writer] returns if it can't convert a value. The toolkit looks for values in the column that are
// beyond the limits, and fails the record with an error that describes them. With [UnfitValuesKey] it replaces them instead, and
// passes the change again. If there are none, the record fails with Err. So the usual row costs nothing, and the sink need not
// find out what is wrong.
//
// A field that becomes null, and was required, gets an optional schema in that change.
type UnfitError struct {
	Table  string
	Column string // a field of the change's Row or Key; empty: any
	Limits Limits
	Err    error

	// KeepsKey leaves the change's Key as it is. It is for a sink that only converts the Row, and so has no such error for a delete.
	KeepsKey bool

	// Advice is a sentence that says how to keep such values, and Remedy what carries it out. Both may be empty.
	Advice string
	Remedy connectapi.Remedy
}

func (e *UnfitError) Error() string { return e.Err.Error() }
func (e *UnfitError) Unwrap() error { return e.Err }

// excess is a way in which a value is beyond the limits.
type excess struct {
	code string
	text string // follows "holds no"
	put  string // what is in their place
}

var (
	notFinite     = &excess{CodeNotFinite, "NaN and no infinity", "null"}
	nulCharacter  = &excess{CodeNULCharacter, "NUL characters", "U+FFFD"}
	distantDate   = &excess{CodeDateOutOfRange, "infinite or very distant dates", "the nearest date that it holds"}
	invalidDate   = &excess{CodeInvalidDate, "invalid dates such as 0000-00-00", "null"}
	notTimeOfDay  = &excess{CodeNotTimeOfDay, "times that are negative or have 24 hours or more", "null"}
	tooManyDigits = &excess{CodeTooManyDigits, "numbers that are so large", "null"}
	hiddenDate    = &excess{CodeDateOutOfRange, "infinite or very distant dates that queries can show", "values that show as other dates"}
	nanoseconds   = &excess{CodeValueRounded, "nanoseconds", "microseconds"}
	roundedNumber = &excess{CodeValueRounded, "numbers with so many digits in JSON", "doubles"}
	hugeNumber    = &excess{CodeTooManyDigits, "JSON with numbers that are so large", "null"}
	moreAxes      = &excess{CodeShapeChanged, "shapes with Z or M coordinates", "shapes with only x and y"}
	unusualShape  = &excess{CodeShapeChanged, "curves, surfaces or empty shapes", "null"}
	lostReference = &excess{CodeShapeChanged, "geographic reference systems but WGS 84", "shapes without one"}
	anyReference  = &excess{CodeShapeChanged, "reference systems", "points without one"}

	// otherEncoding is for a value that is encoded again, and stays the same. It has no condition.
	otherEncoding = &excess{}
)

// concerns reports whether a value of a type that has no parts can be beyond the limits.
func (l Limits) concerns(t *Type) bool {
	switch {
	case l.mayNull(t), l.NoNULCharacters && t.IsText(), l.OnlyMicroseconds && t.Unit == time.Nanosecond:
		return true
	case t.Kind == JSON:
		return l.JSON != JSONLimits{}
	case t.Kind == Float64:
		return l.MisreadsJSONNumbers
	case t.Kind == Geometry:
		return l.NoReferenceSystems || l.OnlyWGS84 || l.OnlyCoordinates
	}
	return t.Kind.HasDate() && (l.OnlyFiniteDates || l.MaxYear != 0)
}

// mayNull reports whether a value of a type that has no parts can become null.
func (l Limits) mayNull(t *Type) bool {
	switch t.Kind {
	case Float32, Float64:
		return l.OnlyFiniteNumbers
	case Int64:
		return l.OnlySignedIntegers && t.IsUnsigned
	case Time:
		return l.OnlyTimesOfDay
	case Decimal:
		return l.MaxWholeDigits > 0 || l.RoundsJSONNumbers
	case JSON:
		return l.RoundsJSONNumbers || l.JSON.OnlyDoubles || l.JSON.MaxDepth > 0 || l.JSON.NoNull
	case Geometry:
		return l.OnlyPlainShapes && !t.IsPoint || l.needsFinitePoint(t)
	}
	return t.Kind.HasDate() && t.Unit == 0
}

// replacement returns how a value without parts is beyond the limits, and the encoded value for its place, which is nil for
// null. The excess is nil if the value is within the limits, or is malformed.
func (l Limits) replacement(t *Type, v connectapi.Value) (*excess, []byte) {
	switch k := t.Kind; {
	case k.HasDate():
		if how, encoded := l.replacementOfTime(t, v); how != nil || !l.OnlyMicroseconds || !t.hasNanoseconds(v) {
			return how, encoded
		}
		return nanoseconds, v.Encoded()
	case l.OnlyMicroseconds && t.hasNanoseconds(v):
		return nanoseconds, v.Encoded()
	case k == Geometry:
		return l.replacementOfShape(t, v)
	case k == JSON:
		return l.replacementOfJSON(t, v)
	case l.RoundsJSONNumbers && k == Decimal, l.MisreadsJSONNumbers && k == Float64 && isFiniteFloat(v):
		return l.replacementOfJSONNumbers(t, v)
	case k == Time && l.OnlyTimesOfDay:
		if n, unit, err := t.Ticks(v); err == nil && !IsTimeOfDay(n, unit) {
			return notTimeOfDay, nil
		}
	case (k == Float32 || k == Float64) && l.OnlyFiniteNumbers:
		if !isFiniteFloat(v) {
			return notFinite, nil
		}
	case t.IsUnsigned && l.OnlySignedIntegers:
		if n, _ := v.Int64(); n < 0 {
			return tooManyDigits, nil
		}
	case k == Decimal && l.MaxWholeDigits > 0:
		text, _ := t.AppendText(nil, v)
		if whole, _, _ := bytes.Cut(bytes.TrimLeft(text, "-0"), []byte(".")); len(whole) > l.MaxWholeDigits {
			return tooManyDigits, nil
		}
	case t.IsText() && l.NoNULCharacters:
		if text := withoutNUL(v.Encoded(), false); text != nil {
			return nulCharacter, text
		}
	}
	return nil, nil
}

func isFiniteFloat(v connectapi.Value) bool {
	f, _ := v.Float64()
	return IsFinite(f)
}

// hasNanoseconds reports whether a value is a time that is no whole number of microseconds.
func (t *Type) hasNanoseconds(v connectapi.Value) bool {
	if t.IsInstantText() {
		at, _ := t.Time(v)
		return at.Nanosecond()%1000 != 0
	}
	if t.Unit != time.Nanosecond {
		return false
	}
	n, _ := v.Int64()
	return n%1000 != 0 && !t.IsInfinite(n)
}

// withoutNUL returns a text with U+FFFD for each NUL, or nil if it has none.
func withoutNUL(text []byte, isJSON bool) []byte {
	const escape = `\u0000`
	if bytes.IndexByte(text, 0) >= 0 {
		return bytes.ReplaceAll(text, []byte{0}, []byte("\uFFFD"))
	}
	if !isJSON || !bytes.Contains(text, []byte(escape)) {
		return nil
	}

	replaced := bytes.Clone(text)
	for i := 0; i < len(replaced); i++ {
		if bytes.HasPrefix(replaced[i:], []byte(escape)) {
			copy(replaced[i:], `\ufffd`)
		}
		if replaced[i] == '\\' { // the next character begins no escape
			i++
		}
	}
	if bytes.Equal(replaced, text) {
		return nil
	}
	return replaced
}

func (l Limits) replacementOfTime(t *Type, v connectapi.Value) (*excess, []byte) {
	at, err := t.Time(v)
	if errors.Is(err, ErrInvalidDate) {
		return invalidDate, nil
	}

	year := at.Year()
	isInfinite := year == infiniteYear || year == -infiniteYear
	isDistant := l.MaxYear != 0 && (year < l.MinYear || year > l.MaxYear)
	if isBeyond := isDistant || isInfinite && l.OnlyFiniteDates; err != nil || !isBeyond {
		return nil, nil
	}

	if l.OnlyShowsYears {
		return hiddenDate, v.Encoded()
	}

	first, last := 1, 9999
	if l.MaxYear != 0 {
		first, last = max(first, l.MinYear), min(last, l.MaxYear)
	}
	if t.Unit == time.Nanosecond {
		first, last = max(first, 1678), min(last, 2261)
	}

	nearest := time.Date(first, time.January, 1, 0, 0, 0, 0, time.UTC)
	if year > first {
		nearest = time.Date(last+1, time.January, 1, 0, 0, 0, 0, time.UTC).Add(-time.Microsecond)
	}
	return distantDate, t.encodeTime(nearest)
}

// encodeTime returns a time as a whole value of the type, or nil if that is a struct.
func (t *Type) encodeTime(at time.Time) []byte {
	switch {
	case t.Unit > 0:
		return connectapi.AppendInt(nil, ticksOf(at, t.Unit))
	case !t.IsText():
		return nil
	case t.Kind == Date:
		return append(AppendDate(nil, at), 'Z')
	}
	return append(AppendTimestamp(nil, at), 'Z')
}

// condition returns what tells users of replaced values in a column.
func (e *UnfitError) condition(r replaced) connectapi.Condition {
	message := fmt.Sprintf("column %s of %s holds no %s, and has %s in their place", r.path, e.Table, r.text, r.put)
	if e.Advice != "" {
		message += ". " + e.Advice
	}
	return connectapi.Condition{
		Code:     r.code,
		Subject:  connectapi.Subject{Table: e.Table, Column: r.path},
		Severity: connectapi.SeverityDataLoss,
		Message:  message,
		Remedy:   e.Remedy,
	}
}
