package convert

import (
	"context"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/internal/fit"
	"github.com/penstockio/penstock/runtime/schemas"
)

// useLatestVersion makes an encoder write values of a schema with the latest version of a subject. own is the schema
// with which they would be written otherwise.
func (c *registeredConverter) useLatestVersion(
	ctx context.Context, e *registeredEncoder, subject string, s *connectapi.Schema, own schemas.Schema,
) error {
	latest, err := c.registry.ByVersion(ctx, subject, schemas.Latest)
	if err != nil {
		return err
	}
	if latest.Type != own.Type {
		return schemas.Errorf(schemas.InvalidSchema,
			"the latest schema is of type %s, and not %s", latest.Type, own.Type)
	}
	dependencies, err := c.prepareToParse(ctx, latest.Schema)
	if err != nil {
		return err
	}
	translate, err := c.format.newTranslator(own.Text, latest.Schema, dependencies)
	if err == nil && own.Type == schemas.JSON { // the translators of the other types check the meaning themselves
		// A schema that Kafka Connect can't have says nothing about the meaning of numbers.
		if reader, readerErr := c.format.newDecoder(latest.Text, dependencies); readerErr == nil {
			err = checkMeaning(s, reader.Schema(), "")
		}
	}
	if err != nil {
		return schemas.Errorf(schemas.InvalidSchema, "writing with the latest schema: %v", err)
	}

	e.version, e.translate = latest, translate
	e.translatorSize = textSize(latest.Schema, dependencies) * descriptorFactor
	return nil
}

// checkMeaning returns an error if values of a schema would mean something else when they are read with another one: a decimal
// with another scale, or a time in another unit, is a wrong number that looks right.
func checkMeaning(written, read *connectapi.Schema, path string) error {
	switch written.Type() {
	case connectapi.TypeStruct:
		if read.Type() != connectapi.TypeStruct {
			return nil
		}
		for _, f := range written.Fields() {
			if same, ok := read.Field(f.Name); ok {
				if err := checkMeaning(f.Schema, same.Schema, path+"."+f.Name); err != nil {
					return err
				}
			}
		}
	case connectapi.TypeArray, connectapi.TypeMap:
		if read.Type() == written.Type() {
			return checkMeaning(written.Elem(), read.Elem(), path+"[]")
		}
	default:
		return fit.CheckMeaning(written, read, path)
	}
	return nil
}
