package debezium

import (
	"cmp"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/transform/internal/smt"
)

type timezoneConfig struct {
	Zone    string   `connect:"converted.timezone,required" doc:"A name such as Europe/Berlin, or an offset such as +02:00."`
	Include []string `connect:"include.list" doc:"The only times to convert: source:TABLE or topic:TOPIC, each perhaps followed by :FIELD."`
	Exclude []string `connect:"exclude.list" doc:"Times not to convert, in the same form."`
	smt.NullConfig
	smt.Charged
}

type timezoneConverter struct {
	zone        zone
	nulls       smt.NullConfig
	isInclusive bool // the rules are those of include.list
	rules       map[ruleKey]*timezoneRule
	plans       *smt.Cache[ruledSchema, *smt.Plan]

	events, listed smt.Effect // whether records were change events, and were named by the list
}

type ruleKey struct {
	kind string // source, topic, or empty for both
	name string
}

// timezoneRule has the fields that a list names for a table or topic. If there are none, it names all.
type timezoneRule struct{ fields []string }

type ruledSchema struct {
	schema *connectapi.Schema
	rule   *timezoneRule // may be nil
}

// MemorySize implements [smt.Sized].
func (r ruledSchema) MemorySize() int { return r.schema.MemorySize() }

func newTimezoneConverter(cfg timezoneConfig) (smt.Transform, error) {
	z, ok := parseZone(cfg.Zone)
	if !ok {
		return nil, smt.Invalid("converted.timezone", cfg.Zone, "it must be like Europe/Berlin or like +02:00")
	}

	t := &timezoneConverter{zone: z, nulls: cfg.NullConfig, isInclusive: len(cfg.Include) > 0, rules: map[ruleKey]*timezoneRule{}}
	t.plans = smt.NewCache(cfg.Account, t.planEvent)
	if !t.isInclusive {
		return t, t.addRules("exclude.list", cfg.Exclude)
	}
	if len(cfg.Exclude) > 0 {
		return nil, smt.Invalid("exclude.list", cfg.Exclude, "it can't be used together with include.list")
	}
	return t, t.addRules("include.list", cfg.Include)
}

// addRules reads a list. An element without a kind has that of the one before it.
func (t *timezoneConverter) addRules(configKey string, list []string) error {
	var key ruleKey
	for _, text := range list {
		parts := strings.Split(text, ":")
		if len(parts) > 1 && (parts[0] == "source" || parts[0] == "topic") {
			key.kind, parts = parts[0], parts[1:]
		}
		if len(parts) > 2 || slices.Contains(parts, "") || strings.ContainsAny(text, `*\`) {
			return smt.Invalid(configKey, text, "it must be source:TABLE or topic:TOPIC, perhaps followed by :FIELD")
		}

		key.name = parts[0]
		if t.rules[key] == nil {
			t.rules[key] = &timezoneRule{}
		}
		t.rules[key].fields = append(t.rules[key].fields, parts[1:]...)
	}
	return nil
}

func (t *timezoneConverter) Apply(r *smt.Record) (bool, error) {
	if !noteEvent(&t.events, r.Value) {
		return true, nil
	}

	rule := t.ruleFor(r)
	t.listed.Note(rule != nil || len(t.rules) == 0)
	plan, err := t.plans.Get(ruledSchema{r.Value.Schema(), rule})
	if err != nil {
		return false, err
	}
	converted, err := plan.Apply(r.Value)
	r.Value = connectapi.NewValue(r.Value.Schema(), converted.Encoded())
	return true, err
}

// noteEvent reports whether a value is a change event, and notes that if it is one or may have been one.
func noteEvent(events *smt.Effect, v connectapi.Value) bool {
	if isEvent(v) {
		events.Note(true)
		return true
	}

	if isRow := v.Schema() == nil || strings.HasSuffix(v.Schema().Name(), ".Value"); isRow && !v.IsNull() {
		events.Note(false)
	}
	return false
}

const needsEvents = "type has had no effect so far: it needs change events with their schema, so put it before ExtractNewRecordState"

// Warning returns why the transform has had no effect, or "" if it has had one. It is safe for concurrent use.
func (t *timezoneConverter) Warning() string {
	key := "exclude.list"
	if t.isInclusive {
		key = "include.list"
	}

	switch {
	case t.events.IsIdle():
		return needsEvents
	case t.listed.IsIdle():
		return key + " has matched no record so far: it names a table without its database, or a whole topic"
	}
	return ""
}

func (t *timezoneConverter) ruleFor(r *smt.Record) *timezoneRule {
	if len(t.rules) == 0 {
		return nil
	}

	field, _ := r.Value.Field("source", "table") // not all sources have tables
	table := string(field.Encoded())
	return cmp.Or(
		t.rules[ruleKey{"topic", r.Topic}], t.rules[ruleKey{"source", table}],
		t.rules[ruleKey{"", r.Topic}], t.rules[ruleKey{"", table}],
	)
}

func (t *timezoneConverter) planEvent(event ruledSchema) (*smt.Plan, error) {
	p := smt.NewPlanner(event.schema, smt.NullConfig{})
	for _, f := range p.Fields() {
		hasTimes := f.Name == "before" || f.Name == "after" || (f.Name == "source" && event.rule.namesSource())
		if !hasTimes {
			p.Copy(f)
			continue
		}

		inner, err := t.planStruct(f, event.rule)
		if err != nil {
			return nil, smt.FieldError(f.Name, err)
		}
		p.Convert(f, f.Schema, inner.Append)
	}
	return p.Build()
}

func (t *timezoneConverter) planStruct(parent connectapi.Field, rule *timezoneRule) (*smt.Plan, error) {
	p := smt.NewPlanner(parent.Schema, t.nulls)
	for _, f := range p.Fields() {
		conversion := t.zone.conversion(parent.Name, f)
		isConverted := conversion != nil && rule.names(parent.Name, f.Name) == t.isInclusive

		p.ReplacesNulls = isConverted && t.nulls.ReplacesNulls
		if isConverted {
			p.Convert(f, f.Schema, conversion)
		} else {
			p.Copy(f)
		}
	}
	return p.Build()
}

func (r *timezoneRule) namesSource() bool {
	return r != nil && slices.ContainsFunc(r.fields, func(field string) bool { return strings.HasPrefix(field, "source.") })
}

func (r *timezoneRule) names(parent, field string) bool {
	if r == nil {
		return false
	}
	isNamedColumn := parent != "source" && slices.Contains(r.fields, field)
	return len(r.fields) == 0 || isNamedColumn || slices.Contains(r.fields, parent+"."+field)
}
