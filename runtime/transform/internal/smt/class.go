package smt

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/budget"
)

// Class is a kind of [Transform] or [Predicate].
type Class[T any] struct {
	Name       string // in Java, with the package
	Doc        string
	Definition *connectapi.ConfigDef
	New        func(cfg map[string]string, task Task) (T, error)
}

// Task is what an instance of a class gets from the task that it runs in.
type Task struct {
	Account *budget.Account // see [Charged]
}

// Define returns a class whose keys are the fields of Config, see [connectapi.ConfigOf]. It panics if their tags are wrong.
//
// The values that a key suggests are the only ones that it takes. They may be written in any case, as in Debezium. A
// required list must not be empty.
func Define[Config, T any](name string, create func(Config) (T, error), doc string) Class[T] {
	definition, err := connectapi.ConfigOf[Config]()
	if err != nil {
		panic(err)
	}

	return Class[T]{
		Name:       name,
		Doc:        doc,
		Definition: definition,
		New: func(values map[string]string, task Task) (instance T, err error) {
			values, valuesErr := normalize(definition, values)
			cfg, err := connectapi.DecodeConfig[Config](definition, values)
			if err := errors.Join(valuesErr, err); err != nil {
				return instance, err
			}
			if charged, ok := any(&cfg).(interface{ setAccount(*budget.Account) }); ok {
				charged.setAccount(task.Account)
			}
			return create(cfg)
		},
	}
}

// DefinePair returns the classes name$Key and name$Value.
func DefinePair[Config any](name string, create func(Part, Config) (Transform, error), doc string) []Class[Transform] {
	return []Class[Transform]{
		Define(name+"$Key", func(cfg Config) (Transform, error) { return create(Key, cfg) }, doc),
		Define(name+"$Value", func(cfg Config) (Transform, error) { return create(Value, cfg) }, doc),
	}
}

// normalize checks the rules that [Define] adds to a definition. It returns the values as their keys spell them.
func normalize(definition *connectapi.ConfigDef, values map[string]string) (map[string]string, error) {
	values = maps.Clone(values)

	var problems []error
	for _, key := range definition.Keys() {
		value, isGiven := values[key.Name]
		if !isGiven {
			continue
		}

		value = connectapi.TrimValue(value)
		index := slices.IndexFunc(key.Suggested, func(choice string) bool { return strings.EqualFold(choice, value) })
		switch {
		case index >= 0:
			values[key.Name] = key.Suggested[index]
		case len(key.Suggested) > 0:
			problems = append(problems, Invalid(key.Name, value, "String must be one of: "+strings.Join(key.Suggested, ", ")))
		case key.Required && key.Type == connectapi.ListConfig && value == "":
			problems = append(problems, Empty(key.Name))
		}
	}
	return values, errors.Join(problems...)
}

// Invalid returns the error for a wrong value of a key. The value is a string or a list.
func Invalid(key string, value any, reason string) error {
	return &connectapi.ConfigProblem{Key: key, Value: cmp.Or(connectapi.FormatConfig(value), `""`), Reason: reason}
}

// Empty returns the error for a key that must not be empty.
func Empty(key string) error { return Invalid(key, "", "it must not be empty") }

// NullConfig is the key of the classes that put defaults in the place of nulls.
type NullConfig struct {
	ReplacesNulls bool `connect:"replace.null.with.default,default=false" doc:"Whether a field that is null gets the default of its schema."`
}

// Replace returns the default of a field that is null, unless nulls are kept. It returns other values as they are.
func (c NullConfig) Replace(v connectapi.Value) connectapi.Value {
	if s := v.Schema(); c.ReplacesNulls && v.IsNull() && s != nil && s.HasDefault() {
		return connectapi.NewValue(s, s.EncodedDefault())
	}
	return v
}
