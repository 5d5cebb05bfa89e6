package relational

import (
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
)

func TestDecimalsAreBase64WhereverTheConverterIsConfigured(t *testing.T) {
	for _, c := range []struct {
		raw                map[string]string
		isSchemaless, want bool
	}{
		{nil, false, false},
		{nil, true, true}, // the worker's default converter
		{map[string]string{"decimal.handling.mode": "string"}, true, false},
		{map[string]string{"value.converter.decimal.format": "NUMERIC"}, true, false},
	} {
		s := &Settings{Settings: &cdc.Settings{}}
		s.Raw = c.raw

		got := s.SendsDecimalsAsBase64(connectapi.RecordShape{Schemaless: c.isSchemaless})

		if got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}
