package runtime

import (
	"context"
	"slices"
	"sort"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/convert"
	"github.com/penstockio/penstock/runtime/plugins"
	"github.com/penstockio/penstock/runtime/transform"
)

// PluginClass is a class that can be used in configurations.
type PluginClass struct {
	Class   string
	Type    string // source, sink, transformation, predicate, converter or header_converter
	Version string
}

// Classes returns the connectors and, if not only these are wanted, also the transforms, predicates and converters.
func (val *validator) Classes(connectorsOnly bool) []PluginClass {
	var all []PluginClass
	for _, c := range val.plugins.All() {
		for _, name := range c.Names() {
			all = append(all, PluginClass{Class: name, Type: c.Type(), Version: c.Version})
		}
	}
	if connectorsOnly {
		return all
	}

	add := func(classes []string, kind string) {
		sort.Strings(classes)
		for _, class := range classes {
			all = append(all, PluginClass{Class: class, Type: kind})
		}
	}
	add(transform.Classes(), "transformation")
	add(transform.PredicateClasses(), "predicate")
	add(convert.Classes(), "converter")
	add(append([]string{convert.SimpleHeader}, convert.Classes()...), "header_converter")
	return all
}

// Definitions returns the configuration keys of a class of any type. A connector's include those of the framework.
func (val *validator) Definitions(ctx context.Context, wanted plugins.Selector) ([]connectapi.ConfigKey, error) {
	class := wanted.Class
	if definition, err := transform.PredicateDefinition(class); err == nil {
		return definition.Keys(), nil
	}
	if definition, err := transform.Definition(class); err == nil {
		return definition.Keys(), nil
	}
	if definition, err := convert.Definition(class); err == nil {
		return definition.Keys(), nil
	}

	connectorClass, err := val.plugins.Find(ctx, wanted)
	if err != nil {
		return nil, err
	}
	keys := slices.Concat(connectorClass.Config.Keys(), frameworkKeysFor(connectorClass))
	return slices.DeleteFunc(keys, func(key connectapi.ConfigKey) bool { return key.Internal }), nil
}

// SameClass reports whether the class in a request's path is that of a configuration. Like Kafka Connect it takes any
// end of the class's name, such as the name without its package, and ignores "Connector" at the end. It also takes
// another name of the same class.
func (val *validator) SameClass(inPath, inConfig string) bool {
	if class := val.plugins.Lookup(inPath); class != nil && class == val.plugins.Lookup(inConfig) {
		return true
	}

	trim := func(class string) string { return strings.TrimSuffix(class, "Connector") }
	return strings.HasSuffix(trim(inConfig), trim(inPath))
}
