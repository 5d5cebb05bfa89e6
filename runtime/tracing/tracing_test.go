package tracing

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kgo"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/propagation"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
	"go.opentelemetry.io/otel/trace"

	connectapi "github.com/penstockio/penstock/connect-api"
)

func parent(n int, flags string) string { return fmt.Sprintf("00-%032x-%016x-%s", n, n, flags) }

func record(topic string, offset int64, parents ...string) *kgo.Record {
	r := &kgo.Record{Topic: topic, Offset: offset}
	for _, p := range parents {
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: parentHeader, Value: []byte(p)})
	}
	return r
}

func newRecordingTracer(cfg Config, root sdktrace.Sampler) (*Tracer, *tracetest.SpanRecorder) {
	spans := tracetest.NewSpanRecorder()
	return newTracer(cfg, sdktrace.WithSpanProcessor(spans), sdktrace.WithSampler(sdktrace.ParentBased(root))), spans
}

// expectSpans compares the spans that have ended since the last call: name, records, links, outcome and error.
func expectSpans(t *testing.T, spans *tracetest.SpanRecorder, want ...string) {
	t.Helper()
	var got []string
	for _, span := range spans.Ended() {
		attributes := attribute.NewSet(span.Attributes()...)
		count, _ := attributes.Value("messaging.batch.message_count")
		outcome, _ := attributes.Value("penstock.outcome")
		errorType, _ := attributes.Value("error.type")
		got = append(got, strings.TrimSpace(fmt.Sprintln(
			span.Name(), count.AsInt64(), len(span.Links()), outcome.AsString(), errorType.AsString())))
	}
	spans.Reset()

	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestTheEnvironmentSwitchesTracingOn(t *testing.T) {
	const endpoint = "OTEL_EXPORTER_OTLP_ENDPOINT=http://collector "
	for variables, want := range map[string]string{
		"":                                            "",
		"OTEL_SERVICE_NAME=a":                         "",
		"OTEL_EXPORTER_OTLP_METRICS_ENDPOINT=a":       "",
		endpoint + "OTEL_SDK_DISABLED=TRUE":           "",
		endpoint + "OTEL_TRACES_EXPORTER=none":        "",
		endpoint:                                      httpProtocol,
		"OTEL_TRACES_EXPORTER=otlp":                   httpProtocol,
		"OTEL_EXPORTER_OTLP_TRACES_ENDPOINT=a":        httpProtocol,
		endpoint + "OTEL_EXPORTER_OTLP_PROTOCOL=grpc": grpcProtocol,
		endpoint + "OTEL_EXPORTER_OTLP_PROTOCOL=json": "error",
		"OTEL_TRACES_EXPORTER=zipkin":                 "error",
	} {
		got, err := chooseProtocol(func(name string) string {
			_, rest, _ := strings.Cut(variables, name+"=")
			value, _, _ := strings.Cut(rest, " ")
			return value
		})
		if err != nil {
			got = "error"
		}

		if got != want {
			t.Errorf("%s: %q, want %q", variables, got, want)
		}
	}
}

// FuzzParseSampled compares the parser with that of the SDK. It is more tolerant of capital letters and unknown flags.
func FuzzParseSampled(f *testing.F) {
	sampled := parent(10, "01")
	for _, value := range []string{
		"", "00", sampled, parent(1, "00"), parent(1, "03"), parent(1, "x1"), parent(0, "01"), sampled[1:], sampled + "0",
		"01" + sampled[2:] + "-more", "ff" + sampled[2:], strings.ReplaceAll(sampled, "-", "_"), `"` + sampled + `"`,
	} {
		f.Add(value)
	}

	f.Fuzz(func(t *testing.T, value string) {
		got, isSampled := parseSampled([]byte(value))

		if value != strings.ToLower(value) || len(value) > 54 && (value[53] != '0' || value[54] > '3') {
			return
		}
		carrier := propagation.MapCarrier{parentHeader: value}
		want := trace.SpanContextFromContext(propagation.TraceContext{}.Extract(t.Context(), carrier))
		if isSampled != want.IsSampled() || isSampled && got != (recordContext{want.TraceID(), want.SpanID()}) {
			t.Errorf("%q: %v %v, want %v", value, got, isSampled, want)
		}
	})
}

func TestSourceSpansEndWithTheirOutcome(t *testing.T) {
	tracer, spans := newRecordingTracer(Config{}, sdktrace.AlwaysSample())
	s := tracer.Source("c", 0)
	for id, topics := range []string{"aba", "c", "d"} {
		for _, topic := range topics {
			s.Add(record(string(topic), 0))
		}
		s.Submitted(uint64(id + 1))
	}
	expectSpans(t, spans)

	s.Acknowledged(2)
	expectSpans(t, spans, "send a 2 0 durable", "send b 1 0 durable", "send c 1 0 durable")

	s.Aborted()
	s.Add(record("e", 0))
	s.Close(errors.New("secret"))
	expectSpans(t, spans, "send d 1 0 aborted aborted", "send e 1 0 task_failed task_failed")
}

func TestOnlyRecordsWithoutAContextGetOne(t *testing.T) {
	for _, isSampled := range []bool{true, false} {
		root := sdktrace.NeverSample()
		if isSampled {
			root = sdktrace.AlwaysSample()
		}
		tracer, spans := newRecordingTracer(Config{AddsContexts: true}, root)
		s := tracer.Source("c", 0)
		bare, invalid, traced := record("a", 0), record("a", 0, "invalid"), record("a", 0, parent(1, "01"))

		for _, r := range []*kgo.Record{bare, invalid, traced} {
			s.Add(r)
		}
		s.Close(nil)

		added, _ := findParent(bare)
		if isOfSpan := string(added) == string(formatParent(spans.Ended()[0].SpanContext())); isOfSpan != isSampled {
			t.Errorf("sampled %v: the record got %q", isSampled, added)
		}
		if len(invalid.Headers) != 1 || len(traced.Headers) != 1 {
			t.Error("a record with a context got another one")
		}
		expectSpans(t, spans, "send a 3 1 unknown")
	}
}

func TestSinkSpansFollowSampledRecordsUntilTheyAreDurable(t *testing.T) {
	tracer, spans := newRecordingTracer(Config{}, sdktrace.NeverSample())
	s := tracer.Sink("c", 0, "g")
	a := connectapi.TopicPartition{Topic: "a"}
	s.Read([]*kgo.Record{record("a", 0, parent(1, "00"))})
	s.Read([]*kgo.Record{record("a", 1, parent(2, "01")), record("a", 2, parent(2, "01")), record("a", 3, parent(3, "01"))})
	s.Read([]*kgo.Record{record("a", 4, parent(4, "01"))})
	s.Read([]*kgo.Record{record("b", 0, parent(5, "01"))})

	s.Durable(connectapi.Offsets{a: 3})
	expectSpans(t, spans)

	s.Failed("a", 0, 4)
	s.Durable(connectapi.Offsets{a: 4})
	s.Committed(map[connectapi.TopicPartition]kgo.EpochOffset{a: {Offset: 5}})
	s.Close(nil)
	expectSpans(t, spans, "process a 3 2 durable", "process a 1 1 durable record_failed", "process b 1 1 unknown")
}

func TestTasksKeepLittle(t *testing.T) {
	tracer, spans := newRecordingTracer(Config{}, sdktrace.AlwaysSample())
	sink, source := tracer.Sink("c", 0, "g"), tracer.Source("c", 0)
	var many []*kgo.Record
	for i := range 500 {
		many = append(many, record("a", 0, parent(i+1, "01")))
		source.Add(record(fmt.Sprint(i), 0))
	}

	sink.Read(many)
	for range maxPending {
		sink.Read(many[:1])
	}

	expectSpans(t, spans, "process a 500 128 unknown")
	if len(source.open) != maxTopics {
		t.Errorf("the source keeps %d topics", len(source.open))
	}
}

// BenchmarkRecord measures what a source and a sink together spend on a record with a context that is not sampled.
func BenchmarkRecord(b *testing.B) {
	records := make([]*kgo.Record, 1000)
	for i := range records {
		records[i] = record("a", int64(i), parent(i+1, "00"))
	}
	offsets := connectapi.Offsets{{Topic: "a"}: int64(len(records))}
	on := newTracer(Config{}, sdktrace.WithSampler(sdktrace.TraceIDRatioBased(0.001)))

	for name, tracer := range map[string]*Tracer{"off": nil, "on": on} {
		b.Run(name, func(b *testing.B) {
			source, sink := tracer.Source("c", 0), tracer.Sink("c", 0, "g")
			for b.Loop() {
				for _, r := range records {
					source.Add(r)
				}
				source.Submitted(1)
				source.Acknowledged(1)
				sink.Read(records)
				sink.Durable(offsets)
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*len(records)), "ns/record")
		})
	}
}
