package e2e

import (
	"context"
	"encoding/hex"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	collectorpb "go.opentelemetry.io/proto/otlp/collector/trace/v1"
	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

//tier:long These tests run hand-written connectors with real servers.

// collector receives spans by OTLP.
type collector struct {
	collectorpb.UnimplementedTraceServiceServer

	mu    sync.Mutex
	spans []*tracepb.Span
	text  string // all that was received
}

func (c *collector) Export(
	_ context.Context, request *collectorpb.ExportTraceServiceRequest,
) (*collectorpb.ExportTraceServiceResponse, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.text += request.String()
	for _, resource := range request.GetResourceSpans() {
		for _, scope := range resource.GetScopeSpans() {
			c.spans = append(c.spans, scope.GetSpans()...)
		}
	}
	return &collectorpb.ExportTraceServiceResponse{}, nil
}

func (c *collector) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var request collectorpb.ExportTraceServiceRequest
	if body, _ := io.ReadAll(r.Body); r.URL.Path != "/v1/traces" || proto.Unmarshal(body, &request) != nil {
		w.WriteHeader(http.StatusBadRequest)
	}
	_, _ = c.Export(r.Context(), &request)
}

// await returns the first span with a name that has the attributes, which are given as key=value.
func (c *collector) await(t *testing.T, name string, attributes ...string) (found *tracepb.Span) {
	t.Helper()
	testenv.Eventually(t, 30*time.Second, fmt.Sprint("there is a span ", name, " with ", attributes), func() bool {
		c.mu.Lock()
		defer c.mu.Unlock()
		for _, span := range c.spans {
			if span.GetName() == name && hasAttributes(span, attributes) {
				found = span
				return true
			}
		}
		return false
	})
	return found
}

func hasAttributes(span *tracepb.Span, wanted []string) bool {
	has := map[string]bool{}
	for _, a := range span.GetAttributes() {
		has[a.GetKey()+"="+a.GetValue().GetStringValue()] = true
	}
	for _, attribute := range wanted {
		if !has[attribute] {
			return false
		}
	}
	return true
}

// parentOf returns the header traceparent that names the parent of a span.
func parentOf(span *tracepb.Span) string {
	return "00-" + hex.EncodeToString(span.GetTraceId()) + "-" + hex.EncodeToString(span.GetParentSpanId()) + "-01"
}

func TestATraceLeadsThroughSourceTopicAndSink(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	const parent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
	spans := &collector{}
	receiver := httptest.NewServer(spans)
	t.Cleanup(receiver.Close)
	s := newServer(t, "file")
	s.Env = []string{
		"OTEL_EXPORTER_OTLP_ENDPOINT=" + receiver.URL, "OTEL_BSP_SCHEDULE_DELAY=20", "OTEL_EXPORTER_OTLP_HEADERS=" + plantedSecret,
		"PENSTOCK_OFFSET_FLUSH_INTERVAL_MS=100",
	}
	s.Start(t)
	source := fileSource(filepath.Join(s.Dir, "in"), "lines")
	source["header.converter"] = "org.apache.kafka.connect.json.JsonConverter"
	source["transforms"], source["transforms.t.type"] = "t", "org.apache.kafka.connect.transforms.InsertHeader"
	source["transforms.t.header"], source["transforms.t.value.literal"] = "traceparent", parent
	failing := fileSink(filepath.Join(s.Dir, "failing"), "lines")
	failing["value.converter"] = "org.apache.kafka.connect.json.JsonConverter" // its error quotes the record

	write(t, filepath.Join(s.Dir, "in"), plantedSecret+"\n")
	s.Create(t, "in", source)
	s.Create(t, "out", fileSink(filepath.Join(s.Dir, "out"), "lines"))
	post(t, s, "failing", failing)

	record := newTap(t, s, "lines").count(t, 30*time.Second, 1)[0]
	if len(record.Headers) != 1 || string(record.Headers[0].Value) != parent {
		t.Errorf("the headers in the topic are %q", record.Headers)
	}
	send := spans.await(t, "send lines", "messaging.system=kafka", "messaging.operation.type=send", "penstock.outcome=durable")
	process := spans.await(t, "process lines", "messaging.consumer.group.name=connect-out", "penstock.outcome=durable")
	for _, span := range []*tracepb.Span{send, process} {
		if parentOf(span) != parent || len(span.GetLinks()) != 1 {
			t.Errorf("the span is not in the trace: %v", span)
		}
	}
	spans.await(t, "process lines", "penstock.connector=failing", "error.type=task_failed")

	const ofProducer = "00-11111111111111111111111111111111-2222222222222222-01"
	s.Create(t, "other", fileSink(filepath.Join(s.Dir, "other"), "produced"))
	produce(t, s, &kgo.Record{Topic: "produced", Key: []byte(plantedSecret), Value: []byte("a"), Headers: []kgo.RecordHeader{
		{Key: "traceparent", Value: []byte(ofProducer)},
		{Key: "tracestate", Value: []byte("a=" + plantedSecret)},
		{Key: "baggage", Value: []byte("a=" + plantedSecret)},
	}})
	if span := spans.await(t, "process produced"); parentOf(span) != ofProducer {
		t.Errorf("the span is not in the producer's trace: %v", span)
	}

	spans.mu.Lock()
	defer spans.mu.Unlock()
	if strings.Contains(spans.text, plantedSecret) || strings.Contains(s.Log(), `"input"`) {
		t.Errorf("a span or the log has a secret:\n%s", spans.text)
	}
}

func TestAnExactlyOnceSourceBeginsTraces(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	spans, receiver := &collector{}, grpc.NewServer()
	collectorpb.RegisterTraceServiceServer(receiver, spans)
	go receiver.Serve(listener)
	t.Cleanup(receiver.Stop)
	s := newServer(t, "file")
	s.Env = []string{
		"OTEL_EXPORTER_OTLP_ENDPOINT=http://" + listener.Addr().String(), "OTEL_EXPORTER_OTLP_PROTOCOL=grpc",
		"OTEL_BSP_SCHEDULE_DELAY=3600000", // only the stop of the server sends them
		"PENSTOCK_TRACING_RECORDS=sampled", "PENSTOCK_EXACTLY_ONCE_SOURCE_SUPPORT=enabled",
	}
	s.Start(t)

	write(t, filepath.Join(s.Dir, "in"), "a\n")
	s.Create(t, "in", fileSource(filepath.Join(s.Dir, "in"), "lines"))
	s.Create(t, "out", fileSink(filepath.Join(s.Dir, "out"), "lines"))
	testenv.Eventually(t, 30*time.Second, "the sink has written", func() bool { return readFile(t, filepath.Join(s.Dir, "out")) != "" })
	if err := s.Stop(); err != nil {
		t.Fatal(err)
	}

	send, process := spans.await(t, "send lines", "penstock.outcome=durable"), spans.await(t, "process lines")
	if want := fmt.Sprintf("00-%x-%x-01", send.GetTraceId(), send.GetSpanId()); parentOf(process) != want {
		t.Errorf("the parent of the sink's span is %s, want %s", parentOf(process), want)
	}
}
