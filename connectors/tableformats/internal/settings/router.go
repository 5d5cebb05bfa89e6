package settings

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rowops"
	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
	"github.com/penstockio/penstock/internal/format/javaregexp"
)

// router finds the tables of records. It is not safe for concurrent use.
type router struct {
	Tables    []string
	patterns  []*javaregexp.Regexp // for each table, if there is a field
	Field     []string
	IsDynamic bool
	namespace string
	isLower   bool // names that come from topics are in lower case

	lastTopic string
	found     []string // for the last record
}

func newRouter(cfg *Config) (*router, error) {
	r := &router{Tables: cfg.Tables, IsDynamic: cfg.IsDynamic, namespace: cfg.Namespace, isLower: cfg.LowersNames}
	if cfg.RouteField != "" {
		r.Field = strings.Split(cfg.RouteField, ".")
	}

	switch {
	case r.IsDynamic && len(r.Tables) > 0:
		return nil, connectapi.ConfigErrorf("iceberg.tables",
			"the tables can't be listed if iceberg.tables.dynamic-enabled is true")
	case r.IsDynamic && r.Field == nil:
		return nil, connectapi.ConfigErrorf("iceberg.tables.route-field",
			"iceberg.tables.dynamic-enabled needs the field that names the table")
	case r.Field != nil && !r.IsDynamic && len(r.Tables) == 0:
		return nil, connectapi.ConfigErrorf("iceberg.tables.route-field",
			"the field needs iceberg.tables or iceberg.tables.dynamic-enabled")
	case r.namespace != "" && (r.IsDynamic || len(r.Tables) > 0):
		return nil, connectapi.ConfigErrorf("iceberg.tables.namespace",
			"it is only for tables that are named after their topic")
	case r.namespace != "" && tables.CheckName(r.namespace+".table") != nil:
		return nil, connectapi.ConfigErrorf("iceberg.tables.namespace",
			"%q has other characters than letters, digits, _ and -", r.namespace)
	}

	var errs []error
	for _, name := range r.Tables {
		errs = append(errs, r.addTable(cfg, name))
	}
	return r, errors.Join(errs...)
}

func (r *router) addTable(cfg *Config, name string) error {
	if err := tables.CheckName(name); err != nil {
		return connectapi.ConfigError("iceberg.tables", err)
	}

	key := "iceberg.table." + name + ".route-regex"
	switch text, isSet := cfg.Raw[key]; {
	case r.Field == nil && isSet:
		return connectapi.ConfigErrorf("iceberg.tables.route-field", "%s needs the field whose value it matches", key)
	case r.Field == nil:
		return nil
	case !isSet:
		return connectapi.ConfigErrorf("iceberg.tables", "table %s would get no records: set %s", name, key)
	default:
		pattern, err := javaregexp.Compile(text)
		if err != nil {
			return connectapi.ConfigError(key, err)
		}
		r.patterns = append(r.patterns, pattern)
		return nil
	}
}

// TablesOf returns the names of a topic's tables, if there is no field to route by. They are valid until the next call.
func (r *router) TablesOf(topic string) ([]string, error) {
	switch {
	case len(r.Tables) > 0:
		return r.Tables, nil
	case topic == r.lastTopic:
		return r.found, nil
	}

	name := r.TableOfTopic(topic)
	if err := tables.CheckName(name); err != nil {
		return nil, fmt.Errorf("naming the table after the topic: %w", err)
	}

	r.lastTopic, r.found = topic, []string{name}
	return r.found, nil
}

// NamesAfterTopics reports whether each topic has a table with its name.
func (r *router) NamesAfterTopics() bool {
	return r.Field == nil && len(r.Tables) == 0
}

// TableOfTopic returns the name of the table that is named after a topic.
func (r *router) TableOfTopic(topic string) string {
	if r.isLower {
		topic = strings.ToLower(topic)
	}

	namespace, name := "default", topic
	if dot := strings.LastIndex(topic, "."); dot >= 0 {
		namespace, name = strings.ReplaceAll(topic[:dot], ".", "_"), topic[dot+1:]
	}
	return cmp.Or(r.namespace, namespace) + "." + name
}

// TablesByField returns the names of the tables that a field of the value names. They are valid until the next call.
func (r *router) TablesByField(value connectapi.Value, field []string) ([]string, error) {
	text, err := rowops.TextAt(value, field)
	if err != nil {
		return nil, fmt.Errorf("reading iceberg.tables.route-field: %w", err)
	}

	r.found = r.found[:0]
	if r.IsDynamic {
		r.found = append(r.found, strings.ToLower(text))
		return r.found, tables.CheckName(r.found[0])
	}

	for i, pattern := range r.patterns {
		isMatch, err := pattern.Matches(text)
		if err != nil {
			return nil, err
		}
		if isMatch {
			r.found = append(r.found, r.Tables[i])
		}
	}
	if len(r.found) == 0 {
		return nil, fmt.Errorf("no route-regex matches %.100q. Add a table for it, or drop such records with the "+
			"transform Filter", text)
	}
	return r.found, nil
}
