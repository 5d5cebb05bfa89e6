package columntypes

import (
	"math"
	"strconv"

	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
)

// findRouteOfNumber returns the route between two kinds of numbers. The shortest text of a large float is another whole
// number than the float, such as 1073741800 for the real 1073741824. So whole floats are converted with all digits.
func findRouteOfNumber(from, to table.Kind) *route {
	normalize := into(tablescan.AsNumber)
	if from == table.Decimal || !isFloat(from) && !isFloat(to) {
		return &route{back: normalize}
	}

	forth := func(text string) (string, error) {
		text = withAllDigits(text, from)
		if !isFloat(to) {
			return text, nil
		}

		f, err := strconv.ParseFloat(text, min(bitsOf(from), bitsOf(to)))
		switch {
		case err != nil:
			return "", errTooLarge
		case from != table.Float32 && !isWhole(f):
			return text, nil
		case isWhole(f) && strconv.FormatFloat(f, 'f', 0, 64) != text:
			return "", errRounded
		}
		return strconv.FormatFloat(f, 'g', -1, bitsOf(to)), nil
	}
	return &route{forth: forth, back: func(text string) (string, error) { return normalize(withAllDigits(text, to)) }}
}

// withAllDigits returns the exact text of a whole float, and any other number as it is.
func withAllDigits(text string, k table.Kind) string {
	if f, err := strconv.ParseFloat(text, bitsOf(k)); err == nil && isFloat(k) && isWhole(f) {
		return strconv.FormatFloat(f, 'f', 0, 64)
	}
	return text
}

func isWhole(f float64) bool { return table.IsFinite(f) && f == math.Trunc(f) }

func isFloat(k table.Kind) bool { return k == table.Float32 || k == table.Float64 }

func bitsOf(k table.Kind) int {
	if k == table.Float32 {
		return 32
	}
	return 64
}
