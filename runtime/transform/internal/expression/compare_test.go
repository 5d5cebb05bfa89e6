package expression

import (
	"math/big"
	"testing"

	"cel.dev/cel-go/common/types"

	connectapi "github.com/penstockio/penstock/connect-api"
)

func TestLongDecimalsAreComparedUnlessOnlyTheirDoublesAreEqual(t *testing.T) {
	for _, c := range []struct {
		unscaled  string
		scale     int
		want      int // compared with 12.5
		isCertain bool
	}{
		{"1234567812345678", 8, 1, true},
		{"12500000000000000000", 18, 0, true},
		{"18446744073709551615", 0, 1, true},
		{"-18446744073709551615", 2, -1, true},
		{"12500000000000000001", 18, 0, false},
	} {
		unscaled, _ := new(big.Int).SetString(c.unscaled, 10)
		number := Groovy.numberOf(connectapi.Decimal{Unscaled: unscaled, Scale: c.scale})

		if got, isCertain := Groovy.order(number, types.Double(12.5)); got != c.want || isCertain != c.isCertain {
			t.Errorf("%+v: got %d, certain: %v", c, got, isCertain)
		}
	}
}
