package values

import (
	"errors"
	"testing"

	"github.com/penstockio/penstock/connect-api/cdc"
)

func TestOnlyTheValuesThatWouldLoseAPartAreRefused(t *testing.T) {
	o, err := NewOptions(Config{MoneyDigits: 2})
	if err != nil {
		t.Fatal(err)
	}
	o = o.WithChecks(func(cdc.Loss) bool { return false })
	money, interval := &Type{Name: "money", currencyDigits: 3}, &Type{Name: "interval"}
	dates := &Type{Name: "_date", Element: &Type{Name: "date"}, Delimiter: ','}

	for _, c := range []struct {
		of             *Type
		exact, changed string
	}{
		{money, "KD 1.250", "KD 1.251"},
		{interval, "40 days 02:00:00", "-1 mons"},
		{&Type{Name: "timetz"}, "10:00:00+00", "10:00:00+00:30"},
		{&Type{Name: "timetz"}, "10:00:00.5+00", "10:00:00-01"},
		{&Type{Name: "varbit"}, "100", "010"},
		{&Type{Name: "timestamp"}, "9999-01-01 00:00:00", "294276-01-01 00:00:00"},
		{&Type{Name: "timestamp"}, "0001-01-01 00:00:00 BC", "-infinity"},
		{dates, "{2024-01-01}", "{2024-01-01,infinity}"},
		{dates, "{}", "[2:2]={2024-01-01}"},
	} {
		codec := o.NewCodec(Column{Type: c.of, Modifier: noModifier, IsNullable: true})

		_, exactErr := codec.Append(nil, []byte(c.exact))
		_, changedErr := codec.Append(nil, []byte(c.changed))

		if _, isRefused := errors.AsType[*Risk](changedErr); exactErr != nil || !isRefused {
			t.Errorf("%s: %q gives %v, and %q gives %v", c.of.Name, c.exact, exactErr, c.changed, changedErr)
		}
	}
}
