package apache

import (
	"errors"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/transform/internal/smt"
)

type insertFieldConfig struct {
	Topic       string `connect:"topic.field" doc:"Field for the topic."`
	Partition   string `connect:"partition.field" doc:"Field for the partition."`
	Offset      string `connect:"offset.field" doc:"Field for the offset. Only the records of sinks have one."`
	Timestamp   string `connect:"timestamp.field" doc:"Field for the timestamp of the record."`
	Static      string `connect:"static.field" doc:"Field for static.value."`
	StaticValue string `connect:"static.value" doc:"A fixed text."`
	smt.NullConfig
	connectapi.RawConfig
	smt.Charged
}

type insertField struct {
	part       smt.Part
	cfg        insertFieldConfig
	insertions []insertion
	plans      *smt.Cache[*connectapi.Schema, *smt.Plan]
	values     [][]byte // of the insertions, for the current record
}

// insertion is a field that is added.
type insertion struct {
	name   string
	schema *connectapi.Schema
	append appender
	buffer smt.Buffer
}

// appender appends something of a record, encoded as a whole. It returns nil if the record does not have it.
type appender func(dst []byte, r *smt.Record) []byte

func newInsertField(part smt.Part, cfg insertFieldConfig) (smt.Transform, error) {
	if _, hasValue := cfg.Raw["static.value"]; cfg.Static != "" && !hasValue {
		return nil, smt.Invalid("static.value", "null", "static.field needs a value")
	}

	t := &insertField{part: part, cfg: cfg}
	t.add(cfg.Topic, connectapi.StringSchema, appendTopic)
	t.add(cfg.Partition, connectapi.Int32Schema, appendPartition)
	t.add(cfg.Offset, connectapi.Int64Schema, appendOffset)
	t.add(cfg.Timestamp, connectapi.NewTimestamp().MustBuild(), appendTimestamp)
	t.add(cfg.Static, connectapi.StringSchema, t.appendStatic)
	if len(t.insertions) == 0 {
		return nil, errors.New("set one of topic.field, partition.field, offset.field, timestamp.field and static.field")
	}

	t.plans = smt.NewCache(cfg.Account, t.plan)
	t.values = make([][]byte, len(t.insertions))
	return t, nil
}

// add adds an insertion if its key is set.
func (t *insertField) add(setting string, s *connectapi.Schema, value appender) {
	name, isRequired := strings.CutSuffix(setting, "!")
	if !isRequired {
		name, s = strings.TrimSuffix(name, "?"), s.AsOptional()
	}
	if name != "" {
		t.insertions = append(t.insertions, insertion{name: name, schema: s, append: value})
	}
}

func (t *insertField) appendStatic(dst []byte, _ *smt.Record) []byte {
	return append(dst, t.cfg.StaticValue...)
}

func appendTopic(dst []byte, r *smt.Record) []byte { return append(dst, r.Topic...) }

func appendOffset(dst []byte, r *smt.Record) []byte {
	return connectapi.AppendInt(dst, r.Origin.Offset)
}

func appendPartition(dst []byte, r *smt.Record) []byte {
	if r.Partition == connectapi.NoPartition {
		return nil
	}
	return connectapi.AppendInt(dst, int64(r.Partition))
}

func appendTimestamp(dst []byte, r *smt.Record) []byte {
	if r.Millis == connectapi.NoTime {
		return nil
	}
	return connectapi.AppendInt(dst, r.Millis)
}

func (t *insertField) plan(s *connectapi.Schema) (*smt.Plan, error) {
	p := smt.NewPlanner(s, t.cfg.NullConfig)
	p.Copy(s.Fields()...)
	for _, field := range t.insertions {
		p.Add(field.name, field.schema)
	}
	return p.Build()
}

func (t *insertField) Apply(r *smt.Record) (bool, error) {
	v := t.part.Of(r)
	if v.IsNull() {
		return true, nil
	}
	if t.cfg.Offset != "" && r.Origin.Topic == "" {
		return false, errors.New("the records of a source have no offset yet; remove offset.field")
	}

	for i := range t.insertions {
		field := &t.insertions[i]
		t.values[i] = field.buffer.Keep(field.append(field.buffer.Take(), r))
	}
	if v.Schema() == nil {
		return true, t.insertMembers(v)
	}

	plan, err := t.plans.Get(v.Schema())
	if err != nil {
		return false, err
	}
	*v, err = plan.Apply(*v, t.values...)
	return true, err
}

func (t *insertField) insertMembers(v *connectapi.Value) error {
	object, err := smt.ParseObject(*v)
	if err != nil {
		return err
	}

	for i, field := range t.insertions {
		if t.values[i] == nil {
			continue
		}
		if err := object.Set(field.name, connectapi.NewValue(field.schema, t.values[i])); err != nil {
			return err
		}
	}
	*v, err = object.Value(*v)
	return err
}
