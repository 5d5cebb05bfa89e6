package table

import (
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
)

func TestLossesAreThoseThatTheSourceCanCause(t *testing.T) {
	date := TypeOf(connectapi.NewSchema(connectapi.TypeString).Name(debeziumTime + "IsoDate").MustBuild())
	texts := &Type{Kind: Array, Schema: connectapi.BytesSchema, Elem: TypeOf(connectapi.StringSchema)}

	for _, c := range []struct {
		limits Limits
		of     *Type
		source Domain
		want   string
	}{
		{Limits{NoNULCharacters: true}, texts, Domain{}, "holds no NUL characters, and stores U+FFFD in their place"},
		{Limits{NoNULCharacters: true}, texts, Domain{NoNULCharacters: true}, ""},
		{Limits{}, date, Domain{}, ""},
		{Limits{}, date, Domain{HasInvalidDates: true}, "holds no invalid dates such as 0000-00-00, and stores null in their place"},
		{Limits{OnlyFiniteDates: true}, date, Domain{OnlyUsualYears: true}, ""},
		{
			Limits{MinYear: 1900, MaxYear: 2299},
			date,
			Domain{OnlyUsualYears: true},
			"holds no dates outside the years 1900 to 2299, and stores the nearest date that it holds in their place",
		},
	} {
		if got := strings.Join(c.limits.Losses(c.of, c.source), "; "); got != c.want {
			t.Errorf("%s with %+v from %+v: got %q, want %q", c.of, c.limits, c.source, got, c.want)
		}
	}
}
