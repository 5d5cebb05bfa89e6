package convert

import (
	"github.com/penstockio/penstock/runtime/internal/avro"
	"github.com/penstockio/penstock/runtime/internal/avrorow"
	"github.com/penstockio/penstock/runtime/schemas"
)

func (avroFormat) newTranslator(from string, to schemas.Schema, dependencies []schemas.Dependency) (translator, error) {
	latest, err := avro.Parse(to.Text, dependencies)
	if err != nil {
		return nil, err
	}
	own, err := avro.Parse(from, nil)
	if err != nil || own.Canonical() == latest.Canonical() {
		return nil, err
	}
	return avrorow.NewTranslator(own, latest)
}
