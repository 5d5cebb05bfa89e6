package transform

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/kafkaconnect"
	"github.com/penstockio/penstock/runtime/transform/internal/apache"
	"github.com/penstockio/penstock/runtime/transform/internal/busrules"
	"github.com/penstockio/penstock/runtime/transform/internal/confluent"
	"github.com/penstockio/penstock/runtime/transform/internal/debezium"
	"github.com/penstockio/penstock/runtime/transform/internal/smt"
)

// catalog contains the classes of one kind. If two have the same name without their packages, it means the first.
type catalog[T any] struct {
	kind    string
	listKey string // the key of a configuration that lists the aliases
	classes []smt.Class[T]
}

// The catalogs are made when they are first needed, so that they do not delay the start of the program.
var (
	transforms = sync.OnceValue(func() catalog[smt.Transform] {
		classes := slices.Concat(apache.Transforms(), debezium.Transforms(), confluent.Transforms(), busrules.Transforms())
		return catalog[smt.Transform]{kind: "transform", listKey: "transforms", classes: classes}
	})
	predicates = sync.OnceValue(func() catalog[smt.Predicate] {
		classes := slices.Concat(apache.Predicates(), busrules.Predicates())
		return catalog[smt.Predicate]{kind: "predicate", listKey: "predicates", classes: classes}
	})
)

// Classes returns the names of all transform classes, sorted.
func Classes() []string { return transforms().names() }

// PredicateClasses returns the names of all predicate classes, sorted.
func PredicateClasses() []string { return predicates().names() }

// Definition returns the keys of a transform class. Its name may be without the package.
func Definition(name string) (*connectapi.ConfigDef, error) { return transforms().definition(name) }

// PredicateDefinition returns the keys of a predicate class. Its name may be without the package.
func PredicateDefinition(name string) (*connectapi.ConfigDef, error) {
	return predicates().definition(name)
}

func (c catalog[T]) names() []string {
	var names []string
	for _, class := range c.classes {
		names = append(names, class.Name)
	}
	slices.Sort(names)
	return names
}

func (c catalog[T]) definition(name string) (*connectapi.ConfigDef, error) {
	class, ok := c.find(name)
	if !ok {
		return nil, fmt.Errorf("class %s is %s", name, c.explainUnknown(name))
	}
	return class.Definition, nil
}

func (c catalog[T]) find(name string) (smt.Class[T], bool) {
	name = strings.TrimSpace(name)
	for _, class := range c.classes {
		if name == class.Name || name == shortName(class.Name) {
			return class, true
		}
	}
	return smt.Class[T]{}, false
}

// explainUnknown returns the message for an unknown class, with what to use instead.
func (c catalog[T]) explainUnknown(name string) string {
	unknown := "not a known " + c.kind
	if _, ok := c.find(name + "$Value"); ok {
		return unknown + "; add $Key or $Value, and take care that a shell does not replace it"
	}

	if reason, isUnneeded := kafkaconnect.UnneededTransforms[shortName(name)]; isUnneeded {
		return "not needed: " + reason
	}

	var known []string
	for _, class := range c.classes {
		short, _, _ := strings.Cut(shortName(class.Name), "$")
		known = append(known, short)
	}
	slices.Sort(known)
	return unknown + "; Java classes can't be loaded, and these are built in: " + strings.Join(slices.Compact(known), ", ")
}

func shortName(class string) string {
	return class[strings.LastIndexByte(class, '.')+1:]
}
