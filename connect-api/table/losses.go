package table

import (
	"fmt"
	"slices"
	"time"
)

// Domain describes the unusual values that a source's columns can hold.
// The zero value allows all of them except invalid dates.
type Domain struct {
	HasInvalidDates   bool `json:"invalid_dates,omitempty"`
	OnlyFiniteNumbers bool `json:"finite_numbers,omitempty"`
	OnlyUsualYears    bool `json:"usual_years,omitempty"` // from 0 to 9999
	NoNULCharacters   bool `json:"no_nul,omitempty"`      // except as an escape in the type JSON
}

// lacks reports whether no value of a type in the domain can be beyond some limits in a certain way.
func (d Domain) lacks(e *excess, t *Type, l Limits) bool {
	switch e {
	case invalidDate:
		return !d.HasInvalidDates
	case notFinite:
		return d.OnlyFiniteNumbers
	case nulCharacter:
		return d.NoNULCharacters && t.SourceType() != "JSON"
	case distantDate, hiddenDate:
		return d.OnlyUsualYears && (l.MaxYear == 0 || l.MinYear <= 0 && l.MaxYear >= 9999)
	}
	return false
}

// Losses describes the values of a source's type that a [Fitter] with these limits would replace or report. Each text is a clause
// such as "holds no nanoseconds, and stores microseconds in their place".
func (l Limits) Losses(t *Type, source Domain) (losses []string) {
	t.Contains(func(part *Type) bool {
		for _, e := range l.excessesOf(part) {
			if source.lacks(e, part, l) {
				continue
			}

			text := e.text
			if (e == distantDate || e == hiddenDate) && l.MaxYear != 0 {
				text = fmt.Sprintf("dates outside the years %d to %d", l.MinYear, l.MaxYear)
			}
			if loss := fmt.Sprintf("holds no %s, and stores %s in their place", text, e.put); !slices.Contains(losses, loss) {
				losses = append(losses, loss)
			}
		}
		return false
	})
	return losses
}

// excessesOf returns the ways in which [Limits.replacement] can find a value of a type beyond the limits.
func (l Limits) excessesOf(t *Type) (found []*excess) {
	if !l.concerns(t) {
		return nil
	}
	add := func(isPossible bool, excesses ...*excess) {
		if isPossible {
			found = append(found, excesses...)
		}
	}

	k := t.Kind
	limitsDates := k.HasDate() && (l.OnlyFiniteDates || l.MaxYear != 0)
	mayHaveMoreDigits := t.Precision == 0 || t.Precision-t.Scale > l.MaxWholeDigits

	add(l.OnlyMicroseconds && t.Unit == time.Nanosecond, nanoseconds)
	add(k.HasDate() && t.Unit == 0, invalidDate)
	add(limitsDates && l.OnlyShowsYears, hiddenDate)
	add(limitsDates && !l.OnlyShowsYears, distantDate)
	add(k == Geometry && l.OnlyPlainShapes && !t.IsPoint, moreAxes, unusualShape)
	add(k == Geometry && l.OnlyWGS84, lostReference)
	add(l.RoundsJSONNumbers && (k == JSON || k == Decimal) || l.MisreadsJSONNumbers && k == Float64, roundedNumber)
	add(k == Time && l.OnlyTimesOfDay, notTimeOfDay)
	add((k == Float32 || k == Float64) && l.OnlyFiniteNumbers, notFinite)
	add(t.IsUnsigned && l.OnlySignedIntegers || k == Decimal && l.MaxWholeDigits > 0 && mayHaveMoreDigits, tooManyDigits)
	add(t.IsText() && l.NoNULCharacters && (k == String || k == JSON || k == XML), nulCharacter)
	return found
}
