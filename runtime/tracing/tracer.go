package tracing

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"time"

	"github.com/go-logr/logr"
	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracegrpc"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	"go.opentelemetry.io/otel/sdk/resource"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"
	"golang.org/x/time/rate"
)

// closeTimeout is how long a worker that stops waits for the collector to take its last spans.
const closeTimeout = 3 * time.Second

// Config has what a Tracer needs beside the environment variables of OpenTelemetry.
type Config struct {
	WorkerID string
	Version  string

	AddsContexts bool // records of sources that have no trace context get that of their batch, if it is sampled

	Log *slog.Logger
}

// Tracer makes the spans of a worker, and sends them to a collector. It is safe for concurrent use.
type Tracer struct {
	provider     *sdktrace.TracerProvider
	tracer       trace.Tracer
	addsContexts bool
	log          *slog.Logger
}

// Start returns a tracer as the variables OTEL_* ask for it, or nil if they ask for none.
func Start(ctx context.Context, cfg Config) (*Tracer, error) {
	protocol, err := chooseProtocol(os.Getenv)
	if err != nil || protocol == "" {
		return nil, err
	}

	otel.SetLogger(logr.Discard()) // it would print a wrong OTEL_EXPORTER_OTLP_HEADERS, with the token in it
	sometimes := &rate.Sometimes{Interval: time.Minute}
	otel.SetErrorHandler(otel.ErrorHandlerFunc(func(err error) {
		sometimes.Do(func() { cfg.Log.Warn("tracing has failed, which loses spans but no records", "error", err) })
	}))

	var exporter sdktrace.SpanExporter
	if protocol == grpcProtocol {
		exporter, err = otlptracegrpc.New(ctx)
	} else {
		exporter, err = otlptracehttp.New(ctx)
	}
	if err != nil {
		return nil, fmt.Errorf("starting the exporter of spans: %w", err)
	}

	cfg.Log.Info("spans are sent to a collector", "protocol", protocol)
	return newTracer(cfg, sdktrace.WithBatcher(exporter)), nil
}

func newTracer(cfg Config, options ...sdktrace.TracerProviderOption) *Tracer {
	ours := resource.NewSchemaless(
		attribute.String("service.name", "penstock"),
		attribute.String("service.version", cfg.Version),
		attribute.String("service.instance.id", cfg.WorkerID),
	)
	all, _ := resource.Merge(ours, resource.Environment()) // it fails only for different schemas

	provider := sdktrace.NewTracerProvider(append(options, sdktrace.WithResource(all))...)
	return &Tracer{
		provider:     provider,
		tracer:       provider.Tracer("github.com/penstockio/penstock"),
		addsContexts: cfg.AddsContexts,
		log:          cfg.Log,
	}
}

// The protocols of OTLP that are supported.
const (
	httpProtocol = "http/protobuf"
	grpcProtocol = "grpc"
)

// chooseProtocol returns "" if tracing is off.
func chooseProtocol(getenv func(string) string) (string, error) {
	ofTraces := func(name string) string {
		return cmp.Or(getenv("OTEL_EXPORTER_OTLP_TRACES_"+name), getenv("OTEL_EXPORTER_OTLP_"+name))
	}

	exporter := strings.ToLower(getenv("OTEL_TRACES_EXPORTER"))
	isDisabled := exporter == "none" || strings.EqualFold(getenv("OTEL_SDK_DISABLED"), "true")
	if isDisabled || exporter == "" && ofTraces("ENDPOINT") == "" {
		return "", nil
	}
	if exporter != "" && exporter != "otlp" {
		return "", fmt.Errorf("OTEL_TRACES_EXPORTER=%s is not supported: use otlp or none", exporter)
	}

	protocol := cmp.Or(strings.ToLower(ofTraces("PROTOCOL")), httpProtocol)
	if protocol != httpProtocol && protocol != grpcProtocol {
		return "", fmt.Errorf("OTEL_EXPORTER_OTLP_PROTOCOL=%s is not supported: use %s or %s", protocol, httpProtocol, grpcProtocol)
	}
	return protocol, nil
}

// Close sends the spans that are left.
func (t *Tracer) Close() {
	if t == nil {
		return
	}

	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	if err := t.provider.Shutdown(ctx); err != nil {
		t.log.Warn("the last spans could not be sent", "error", err)
	}
}
