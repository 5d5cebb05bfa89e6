package debezium

import (
	"errors"
	"fmt"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/avroname"
	"github.com/penstockio/penstock/runtime/transform/internal/smt"
)

type tableRouterConfig struct {
	Regex          string `connect:"topic.regex,required,format=regex" doc:"Regular expression for the whole name of the topic."`
	Replacement    string `connect:"topic.replacement,required" doc:"The new name, in which $1 or ${name} stands for a group."`
	AddsKeyField   bool   `connect:"key.enforce.uniqueness,default=true" doc:"Whether the key gets a field that tells the tables apart."`
	KeyField       string `connect:"key.field.name,default=__dbz__physicalTableIdentifier" doc:"Name of that field."`
	KeyRegex       string `connect:"key.field.regex,format=regex" doc:"Regular expression for the old topic. Unless it matches, the field holds the old topic."`
	KeyReplacement string `connect:"key.field.replacement" doc:"The value of the field if key.field.regex matches."`
	SchemaNames    string `connect:"schema.name.adjustment.mode,default=none,suggest=none|avro|avro_unicode,importance=low" doc:"What becomes of characters that Avro forbids in the new names of schemas."`
	smt.Charged
}

// tableRouter is the transform ByLogicalTableRouter.
type tableRouter struct {
	cfg            tableRouterConfig
	topics, tables *smt.Cache[string, smt.Renamed]
	keys           *smt.Cache[routedSchema, *smt.Plan]
	events         *smt.Cache[routedSchema, *connectapi.Schema]
	table          []byte
}

// routedSchema is a schema with the topic after which it is renamed.
type routedSchema struct {
	schema *connectapi.Schema
	topic  string
}

// MemorySize implements [smt.Sized].
func (r routedSchema) MemorySize() int { return r.schema.MemorySize() + len(r.topic) }

func newTableRouter(cfg tableRouterConfig) (smt.Transform, error) {
	if cfg.Replacement == "" {
		return nil, smt.Empty("topic.replacement")
	}
	if cfg.KeyRegex != "" && cfg.KeyReplacement == "" {
		return nil, smt.Invalid("key.field.replacement", "", "key.field.regex needs a replacement")
	}

	topics, topicsErr := smt.NewRenamer(cfg.Account,
		smt.Setting{Key: "topic.regex", Value: cfg.Regex},
		smt.Setting{Key: "topic.replacement", Value: cfg.Replacement},
	)
	tables, tablesErr := smt.NewRenamer(cfg.Account,
		smt.Setting{Key: "key.field.regex", Value: cfg.KeyRegex}, // if it is empty, it matches no topic
		smt.Setting{Key: "key.field.replacement", Value: cfg.KeyReplacement},
	)

	t := &tableRouter{cfg: cfg, topics: topics, tables: tables, table: []byte{}}
	t.keys, t.events = smt.NewCache(cfg.Account, t.planKey), smt.NewCache(cfg.Account, t.eventSchema)
	return t, errors.Join(topicsErr, tablesErr)
}

// Shape implements [smt.Shaper].
func (t *tableRouter) Shape() connectapi.RecordShape {
	return smt.Renames(t.cfg.Regex, t.cfg.Replacement)
}

func (t *tableRouter) Apply(r *smt.Record) (bool, error) {
	topic, err := t.topics.Get(r.Topic)
	if err != nil || !topic.IsMatch || topic.Name == "" {
		return true, err
	}

	if r.Key, err = t.newKey(r, topic.Name); err != nil {
		return false, fmt.Errorf("changing the key: %w", err)
	}
	if isEvent(r.Value) {
		s, err := t.events.Get(routedSchema{r.Value.Schema(), topic.Name})
		if err != nil {
			return false, err
		}
		r.Value = connectapi.NewValue(s, r.Value.Encoded())
	}
	return true, r.SetTopic(topic.Name)
}

func (t *tableRouter) newKey(r *smt.Record, topic string) (connectapi.Value, error) {
	if r.Key.IsNull() {
		return connectapi.Value{}, nil
	}
	if r.Key.Schema() == nil {
		return r.Key, errors.New("it has no schema; use a converter that reads one, or RegexRouter")
	}

	plan, err := t.keys.Get(routedSchema{r.Key.Schema(), topic})
	if err != nil {
		return r.Key, err
	}
	table, err := t.tables.Get(r.Topic)
	if err != nil {
		return r.Key, err
	}
	t.table = append(t.table[:0], table.Name...)
	return plan.Apply(r.Key, t.table)
}

func (t *tableRouter) schemaName(topic, kind string) string {
	return avroname.AdjustFull(t.cfg.SchemaNames, topic+"."+kind)
}

func (t *tableRouter) planKey(key routedSchema) (*smt.Plan, error) {
	p := smt.NewPlanner(key.schema, smt.NullConfig{})
	p.Schema.Name(t.schemaName(key.topic, "Key"))
	p.KeepOptional()
	p.Copy(p.Fields()...)
	if t.cfg.AddsKeyField {
		p.Add(t.cfg.KeyField, connectapi.StringSchema)
	}
	return p.Build()
}

func (t *tableRouter) eventSchema(event routedSchema) (*connectapi.Schema, error) {
	renamed := smt.Basics(event.schema, connectapi.NewStruct("")).Name(t.schemaName(event.topic, "Envelope"))
	for _, f := range event.schema.Fields() {
		if f.Name == "before" || f.Name == "after" {
			var err error
			if f.Schema, err = f.Schema.Builder().Name(t.schemaName(event.topic, "Value")).Build(); err != nil {
				return nil, err
			}
		}
		renamed.Field(f.Name, f.Schema)
	}
	return smt.OptionalLike(event.schema, renamed).Build()
}
