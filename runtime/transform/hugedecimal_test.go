package transform

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/convert"
)

func TestTheDigitsOfAHugeDecimalAreNotComputed(t *testing.T) {
	const want = "a decimal has 65537 bytes"
	huge := connectapi.NewValue(connectapi.NewDecimal(2).MustBuild(), bytes.Repeat([]byte{0x55}, connectapi.MaxUnscaledBytes+1))

	for _, setup := range []string{"Cast$Value; spec=string", "Cast$Value; spec=float64", "io.debezium.transforms.Filter; condition=value > 1"} {
		if got := fmt.Sprint(newChain(t, setup).Apply(t.Context(), &Record{Topic: "t", Value: huge})); !strings.Contains(got, want) {
			t.Errorf("%s: %.200s", setup, got)
		}
	}

	for class, keys := range map[string]map[string]string{"StringConverter": nil, "JsonConverter": {"decimal.format": "NUMERIC"}} {
		converter, err := convert.New(class, convert.Options{}, keys)
		if err == nil {
			_, err = converter.Encode(t.Context(), &kgo.Record{}, huge)
		}
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v", class, err)
		}
	}
}
