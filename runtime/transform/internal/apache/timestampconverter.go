package apache

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync/atomic"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/internal/javatext"
	"github.com/penstockio/penstock/runtime/transform/internal/dateformat"
	"github.com/penstockio/penstock/runtime/transform/internal/smt"
)

const millisPerDay = 24 * 60 * 60 * 1000

type timestampConverterConfig struct {
	Field     string `connect:"field,default=" doc:"Name of the field. Without it, the whole key or value is converted."`
	Target    string `connect:"target.type,required,suggest=string|unix|Date|Time|Timestamp" doc:"What the time becomes."`
	Format    string `connect:"format,default=" doc:"Pattern of Java's SimpleDateFormat, for times that are read or written as text."`
	Precision string `connect:"unix.precision,default=milliseconds,suggest=seconds|milliseconds|microseconds|nanoseconds,importance=low" doc:"Unit of times that are read or written as numbers."`
	smt.NullConfig
	smt.Charged
}

var unixUnits = map[string]time.Duration{
	"seconds":      time.Second,
	"milliseconds": time.Millisecond,
	"microseconds": time.Microsecond,
	"nanoseconds":  time.Nanosecond,
}

var timestampTargets = map[string]*connectapi.Schema{
	"string":    connectapi.StringSchema,
	"unix":      connectapi.Int64Schema,
	"Date":      connectapi.NewDate().MustBuild(),
	"Time":      connectapi.NewTime().MustBuild(),
	"Timestamp": connectapi.NewTimestamp().MustBuild(),
}

type timestampConverter struct {
	part   smt.Part
	cfg    timestampConverterConfig
	format *dateformat.Format
	unit   time.Duration
	editor *smt.Editor

	target, optionalTarget *connectapi.Schema

	record *smt.Record // during Apply

	otherPrecision atomic.Pointer[string] // that the schema of the field names, if it is not unix.precision
}

func newTimestampConverter(part smt.Part, cfg timestampConverterConfig) (smt.Transform, error) {
	if cfg.Target == "string" && cfg.Format == "" {
		return nil, smt.Invalid("format", "", "target.type=string needs a pattern such as yyyy-MM-dd")
	}
	format, err := dateformat.Compile(cfg.Format)
	if err != nil {
		return nil, smt.Invalid("format", cfg.Format, err.Error())
	}

	t := &timestampConverter{
		part:           part,
		cfg:            cfg,
		format:         format,
		unit:           unixUnits[cfg.Precision],
		target:         timestampTargets[cfg.Target],
		optionalTarget: timestampTargets[cfg.Target].AsOptional(),
	}
	t.editor = smt.NewEditor(cfg.Account, part, cfg.NullConfig, t)
	if cfg.Field != "" {
		t.editor.Watch("field", []string{cfg.Field})
	}
	return t, nil
}

// debeziumPrecisions has the units of Debezium's times that are numbers. Kafka's transform knows nothing of them.
var debeziumPrecisions = map[string]string{
	"io.debezium.time.Timestamp":      "milliseconds",
	"io.debezium.time.MicroTimestamp": "microseconds",
	"io.debezium.time.MicroTime":      "microseconds",
	"io.debezium.time.NanoTimestamp":  "nanoseconds",
	"io.debezium.time.NanoTime":       "nanoseconds",
}

// Warning returns a warning if the field is missing or has another unit, and otherwise "". It is safe for concurrent use.
func (t *timestampConverter) Warning() string {
	if precision := t.otherPrecision.Load(); precision != nil {
		return fmt.Sprintf("unix.precision is %s, but field %s has %s, so the times come out wrong: set it to %[3]s",
			t.cfg.Precision, t.cfg.Field, *precision)
	}
	return t.editor.Warning()
}

func (t *timestampConverter) Apply(r *smt.Record) (keep bool, err error) {
	t.record = r
	switch v := t.part.Of(r); {
	case t.cfg.Field != "":
		*v, err = t.editor.Change(*v)
	case v.Schema() == nil:
		*v, err = smt.Convert(*v, t.target, t.plainConversion(nil))
	default:
		*v, err = smt.Convert(*v, t.targetFor(v.Schema()), t.convert)
	}
	t.record = nil
	return true, err
}

func (t *timestampConverter) targetFor(s *connectapi.Schema) *connectapi.Schema {
	if s != nil && s.Optional() {
		return t.optionalTarget
	}
	return t.target
}

func (t *timestampConverter) PlanStruct(p *smt.Planner) error {
	p.KeepOptional()
	for _, f := range p.Fields() {
		if f.Name == t.cfg.Field {
			if precision := debeziumPrecisions[f.Schema.Name()]; precision != "" && precision != t.cfg.Precision {
				t.otherPrecision.Store(&precision)
			}
			p.Convert(f, t.targetFor(f.Schema), t.convert)
		} else {
			p.Copy(f)
		}
	}
	return nil
}

func (t *timestampConverter) EditObject(o *smt.Object) error {
	return o.Convert(t.cfg.Field, t.target, t.plainConversion(*o))
}

// plainConversion returns the conversion for a value without a schema, which is a member of o or else the whole value.
// It reads and leaves an [smt.PlainTime], so that one transform can parse a time and the next one format it.
func (t *timestampConverter) plainConversion(o smt.Object) smt.Conversion {
	return func(dst []byte, v connectapi.Value) ([]byte, error) {
		if i := t.findPlainTime(o, v); i >= 0 {
			v = t.record.PlainTimes[i].Value
			t.record.PlainTimes = slices.Delete(t.record.PlainTimes, i, i+1)
		}

		converted, err := t.convert(dst, v)
		if err == nil && javatext.IsTime(t.target) {
			made := smt.PlainTime{Field: t.cfg.Field, Value: connectapi.NewValue(t.target, converted[len(dst):])}
			t.record.PlainTimes = append(t.record.PlainTimes, made)
		}
		return converted, err
	}
}

// findPlainTime returns the index of the plain time that a value is, or -1. If its field is gone, a transform in between
// has renamed or moved it.
func (t *timestampConverter) findPlainTime(o smt.Object, v connectapi.Value) int {
	if v.Schema().Type() != connectapi.TypeInt64 {
		return -1
	}

	return slices.IndexFunc(t.record.PlainTimes, func(made smt.PlainTime) bool {
		_, isStillThere := o.Lookup(made.Field)
		isSameNumber := bytes.Equal(made.Value.Encoded(), v.Encoded())
		return isSameNumber && (made.Field == t.cfg.Field || !isStillThere)
	})
}

func (t *timestampConverter) convert(dst []byte, v connectapi.Value) ([]byte, error) {
	millis, err := t.millisOf(v)
	if err != nil {
		return nil, err
	}

	timeOfDay := (millis%millisPerDay + millisPerDay) % millisPerDay // positive, also before 1970
	switch t.cfg.Target {
	case "string":
		return t.format.Append(dst, millis), nil
	case "unix":
		return connectapi.AppendInt(dst, changeUnit(millis, time.Millisecond, t.unit)), nil
	case "Date":
		return castInteger(dst, (millis-timeOfDay)/millisPerDay, connectapi.TypeInt32), nil
	case "Time":
		return connectapi.AppendInt(dst, timeOfDay), nil
	}
	return connectapi.AppendInt(dst, millis), nil
}

func (t *timestampConverter) millisOf(v connectapi.Value) (int64, error) {
	switch s := v.Schema(); {
	case javatext.IsTime(s):
		return javatext.Millis(v)
	case s.Type() == connectapi.TypeInt64:
		n, err := v.Int64()
		return changeUnit(n, t.unit, time.Millisecond), err
	case s.Type() != connectapi.TypeString:
		return 0, fmt.Errorf("a time must be a string, an int64, or Kafka's Date, Time or Timestamp, and this is %s; "+
			"Debezium's connectors write Kafka's types with time.precision.mode=connect", s)
	case t.cfg.Format == "":
		return 0, errors.New("the time is a text; set format to its pattern")
	}
	return t.format.Parse(string(v.Encoded()))
}

// changeUnit converts a time as Java's TimeUnit does: it rounds towards zero, and stops at the limits of int64.
func changeUnit(n int64, from, to time.Duration) int64 {
	if from <= to {
		return n / int64(to/from)
	}

	factor := int64(from / to)
	switch {
	case n > math.MaxInt64/factor:
		return math.MaxInt64
	case n < math.MinInt64/factor:
		return math.MinInt64
	}
	return n * factor
}
