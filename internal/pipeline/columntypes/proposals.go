package columntypes

import (
	"fmt"

	"github.com/penstockio/penstock/internal/pipeline/requests/plans"
)

// Widen returns the digits that hold some numbers and a further one. It ignores a text that is no finite number.
func Widen(d plans.Digits, text string) plans.Digits {
	n, err := ParseNumber(text)
	if err != nil {
		return d
	}

	whole, fraction := n.Digits()
	return plans.Digits{Whole: max(d.Whole, whole), Fraction: max(d.Fraction, fraction)}
}

// DecimalFor returns a decimal of a lake that holds some digits, with room for longer values. If there is none, it
// returns the decimal without a limit.
func DecimalFor(d plans.Digits) (name string, exists bool) {
	const usualScale, longScale = 9, 20 // PostgreSQL's quotients have up to 20 digits after the point, unless they are tiny
	if d.Whole+d.Fraction > LakeDigits {
		return "decimal", false
	}

	scale := usualScale
	if d.Fraction > usualScale {
		scale = max(d.Fraction, longScale)
	}
	return fmt.Sprintf("decimal(%d,%d)", LakeDigits, min(scale, LakeDigits-d.Whole)), true
}
