package filereader

import (
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
)

func TestTheShortcutForFloatsAgreesWithStrconv(t *testing.T) {
	random := rand.New(rand.NewPCG(testenv.Seed(t), 0))
	taken := 0

	for range testenv.Rounds(200_000, 20_000_000) {
		text := []byte(strconv.FormatFloat(random.Float64()*float64(int64(1)<<random.IntN(55)), 'f', -1, 64))
		switch digit := byte('0' + random.IntN(10)); random.IntN(3) {
		case 0:
			text[len(text)-1] = digit
		case 1:
			text = append(text, digit)
		}
		whole, fraction, _ := strings.Cut(string(text), ".")
		if !isUsualFloat([]byte(whole), []byte(fraction)) {
			continue
		}

		taken++
		value, _ := strconv.ParseFloat(string(text), 64)
		if again := strconv.FormatFloat(value, 'f', -1, 64); again != string(text) {
			t.Fatalf("%s is taken for a float, but becomes %s", text, again)
		}
	}

	if taken < 50_000 {
		t.Errorf("the shortcut has taken only %d numbers", taken)
	}
}
