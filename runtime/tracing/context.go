package tracing

import (
	"encoding/hex"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
	"go.opentelemetry.io/otel/trace"
)

// parentHeader has the trace context of a record, as W3C Trace Context defines it: version, trace id, span id and flags
// in hexadecimal digits, with hyphens between them.
const parentHeader = "traceparent"

// maxLinks is how many links of a span the SDK keeps.
const maxLinks = 128

// recordContext is the sampled trace context of a record.
type recordContext struct {
	traceID trace.TraceID
	spanID  trace.SpanID
}

func (c recordContext) spanContext() trace.SpanContext {
	return trace.NewSpanContext(trace.SpanContextConfig{
		TraceID:    c.traceID,
		SpanID:     c.spanID,
		TraceFlags: trace.FlagsSampled,
		Remote:     true,
	})
}

// findParent returns the last parentHeader of a record. That is the one which Kafka's clients read.
func findParent(r *kgo.Record) (value []byte, exists bool) {
	for i := len(r.Headers) - 1; i >= 0; i-- {
		if r.Headers[i].Key == parentHeader {
			return r.Headers[i].Value, true
		}
	}
	return nil, false
}

// parseSampled returns false unless the value of a parentHeader is valid and sampled. Most are not sampled, so it looks
// at the flags first. The parser of the SDK would take 0.5 µs for each record.
func parseSampled(value []byte) (c recordContext, isSampled bool) {
	const (
		traceStart = len("00-")
		spanStart  = traceStart + 2*len(c.traceID) + 1
		flagsStart = spanStart + 2*len(c.spanID) + 1
		size       = flagsStart + 2
	)

	var flags, version [1]byte
	if len(value) < size || !decodeField(flags[:], value[flagsStart:]) || !trace.TraceFlags(flags[0]).IsSampled() {
		return c, false
	}

	isValid := decodeField(version[:], value) &&
		decodeField(c.traceID[:], value[traceStart:]) && c.traceID.IsValid() &&
		decodeField(c.spanID[:], value[spanStart:]) && c.spanID.IsValid()
	hasKnownForm := version[0] != 0xff && (version[0] > 0 || len(value) == size) // later versions may add fields
	return c, isValid && hasKnownForm
}

// decodeField fills dst from the digits at the beginning of text. A hyphen or the end must follow them.
func decodeField(dst, text []byte) bool {
	digits := 2 * len(dst)
	_, err := hex.Decode(dst, text[:digits])
	return err == nil && (len(text) == digits || text[digits] == '-')
}

// formatParent returns the value of a parentHeader.
func formatParent(c trace.SpanContext) []byte {
	return fmt.Appendf(nil, "00-%s-%s-%s", c.TraceID(), c.SpanID(), c.TraceFlags())
}

// links are the different sampled contexts of a batch.
type links []recordContext

// add adds the value of a parentHeader, if it is sampled and there is room.
func (l *links) add(value []byte) {
	if len(*l) == maxLinks {
		return
	}
	if c, isSampled := parseSampled(value); isSampled && !slices.Contains(*l, c) {
		*l = append(*l, c)
	}
}
