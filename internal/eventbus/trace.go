package eventbus

import (
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/eventbus/cloudevent"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
	"github.com/penstockio/penstock/rest/api"
)

// traceLinger is how long the steps of traces gather before they are written.
const traceLinger = 50 * time.Millisecond

// The steps of a trace.
const (
	stepAccepted  = "accepted" // only counted
	stepMatched   = "matched"
	stepUnmatched = "unmatched"
	stepQueued    = "queued"
	stepDelivered = "delivered"
	stepFailed    = "failed"
	stepDead      = "dead"
)

// trace counts a step, and writes it into the trace without waiting. t may be nil.
func (r *runner) trace(e cloudevent.Event, t *target, step api.BusStep) {
	r.steps.WithLabelValues(r.bus.name, step.Step).Inc()

	record := r.bus.record.Load()
	isFailure := step.Step == stepFailed || step.Step == stepDead
	if record == nil || record.Bus.Trace == "off" || record.Bus.Trace == "failed" && !isFailure {
		return
	}

	if step.Time.IsZero() {
		step.Time = time.Now()
	}
	if t != nil {
		step.Rule, step.Target = t.rule.name, t.name
	}
	step.Time, step.Source, step.Replay = step.Time.UTC(), e.Get("source"), e.Get(replayAttribute)

	id := e.Get("id")
	both := appendStep(append(make([]byte, 0, 192), id...), step)
	r.tracer.Produce(r.producing, &kgo.Record{Key: both[:len(id)], Value: both[len(id):]}, nil)
}

// appendStep appends the JSON of a step. Package json would take as long for that as the rules take for the event.
func appendStep(dst []byte, step api.BusStep) []byte {
	dst = step.Time.AppendFormat(append(dst, `{"time":"`...), time.RFC3339Nano)
	dst = jsonvalue.AppendString(append(dst, `","step":`...), step.Step)
	dst = appendIfSet(dst, `,"source":`, step.Source)
	dst = appendIfSet(dst, `,"replay":`, step.Replay)
	dst = appendIfSet(dst, `,"rule":`, step.Rule)
	dst = appendIfSet(dst, `,"target":`, step.Target)
	if step.Attempt != 0 {
		dst = strconv.AppendInt(append(dst, `,"attempt":`...), step.Attempt, 10)
	}
	return append(appendIfSet(dst, `,"message":`, step.Message), '}')
}

func appendIfSet(dst []byte, member, value string) []byte {
	if value == "" {
		return dst
	}
	return jsonvalue.AppendString(append(dst, member...), value)
}
