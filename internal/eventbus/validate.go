package eventbus

import (
	"bytes"
	"errors"
	"fmt"
	"reflect"
	"sync"

	validator "github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/penstockio/penstock/runtime/schemas"
	"github.com/penstockio/penstock/runtime/schemas/jsonschema"
)

// A step is one subschema for one value. With alternatives that refer to each other, their number can double with each level
// of the data.
const (
	baseSteps    = 5000
	stepsPerByte = 10

	// maxExplainedSteps is the limit for finding out why data does not fit, since each step then keeps an error in memory.
	maxExplainedSteps = 10_000
)

var errTooManySteps = errors.New("takes too many steps to validate: nest it less deeply, or give the schema fewer alternatives")

// boundedSchema validates data in a limited number of steps. It is safe for concurrent use.
type boundedSchema struct {
	negation *validator.Schema // within "not", the validator stops at the first mistake and keeps no errors

	mu        sync.Mutex
	stepsLeft int
}

func newBoundedSchema(text string, dependencies []schemas.Dependency) (*boundedSchema, error) {
	const name = "penstock-event-type"
	parsed, err := jsonschema.Parse(`{"not": {"$ref": "`+name+`"}}`, append(dependencies, schemas.Dependency{Name: name, Text: text}))
	if err != nil {
		return nil, err
	}

	b := &boundedSchema{negation: parsed.Root}
	b.countStepsIn(reflect.ValueOf(parsed.Root), map[*validator.Schema]bool{})
	return b, nil
}

// countStepsIn makes all subschemas within a value count their steps. The validator has no limit of its own. But it checks the
// format before it descends, so each gets a format that fails when the steps are used up.
func (b *boundedSchema) countStepsIn(v reflect.Value, seen map[*validator.Schema]bool) {
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		if s, isSchema := v.Interface().(*validator.Schema); isSchema && s != nil && v.Kind() == reflect.Pointer {
			if seen[s] {
				return
			}
			seen[s], s.Format = true, b.counting(s.Format)
		}
		b.countStepsIn(v.Elem(), seen)
	case reflect.Struct:
		for i := range v.NumField() {
			if v.Type().Field(i).IsExported() {
				b.countStepsIn(v.Field(i), seen)
			}
		}
	case reflect.Slice:
		for i := range v.Len() {
			b.countStepsIn(v.Index(i), seen)
		}
	case reflect.Map:
		for _, element := range v.Seq2() {
			b.countStepsIn(element, seen)
		}
	}
}

// counting returns a format that counts a step, and then checks another, which may be nil.
func (b *boundedSchema) counting(format *validator.Format) *validator.Format {
	if format == nil {
		format = &validator.Format{Validate: func(any) error { return nil }}
	}
	return &validator.Format{Name: format.Name, Validate: func(v any) error {
		if b.stepsLeft--; b.stepsLeft < 0 {
			return errTooManySteps
		}
		return format.Validate(v)
	}}
}

// validate returns an error unless a JSON text fits the schema. It reads as the rest of a sentence about the data.
func (b *boundedSchema) validate(text []byte) error {
	data, err := validator.UnmarshalJSON(bytes.NewReader(text))
	if err != nil {
		return err
	}
	b.mu.Lock()
	defer b.mu.Unlock()

	b.stepsLeft = baseSteps + stepsPerByte*len(text)
	fits := b.negation.Validate(data) != nil
	if b.stepsLeft < 0 {
		return errTooManySteps
	}
	if fits {
		return nil
	}

	b.stepsLeft = maxExplainedSteps
	mistake, _ := errors.AsType[*validator.ValidationError](b.negation.Not.Validate(data))
	if mistake == nil || b.stepsLeft < 0 {
		return errors.New("does not fit the schema, and is too large to tell where")
	}
	for len(mistake.Causes) > 0 {
		mistake = mistake.Causes[0]
	}
	return fmt.Errorf("%.500s", mistake.Error())
}
