package eventbus

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/eventbus/cloudevent"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/deadletter"
	"github.com/penstockio/penstock/runtime/policy"
)

// stopTimeout bounds each of the last writes of a job that is stopped.
const stopTimeout = 2 * time.Second

// The headers that a dead letter has besides those of its event. A ledger has the attempts too.
const (
	ruleHeader     = "penstock.rule"
	targetHeader   = "penstock.target"
	attemptsHeader = "penstock.attempts"
	messageHeader  = deadletter.HeaderPrefix + "exception.message"
)

// runner has what the jobs of a bus share.
type runner struct {
	*Service
	bus *bus

	own     *kgo.Client // writes to the topics of buses
	foreign *kgo.Client // writes to other topics, in batches that these accept by default
	tracer  *kgo.Client // writes traces, which can wait for large batches

	// producing is the context of all records. If one ended with its job, the client would fail those of other jobs too.
	producing context.Context
}

// runBus runs the jobs of a bus until ctx ends.
func (s *Service) runBus(ctx context.Context, b *bus, group string) (err error) {
	const maxBufferedBytes = 32 << 20
	const newTopicRetries = 12 // a cluster may take seconds until all its brokers know a new queue

	batchLimit, err := s.batchLimitOf(ctx, deadTopicOf(b.name)) // all topics of a bus are created alike
	if isTopicMissing(err) {
		batchLimit = maxBatchBytes
	} else if err != nil {
		return err
	}
	ofOwnTopics := func(more ...kgo.Opt) []kgo.Opt {
		return append(more,
			kgo.MaxBufferedBytes(maxBufferedBytes), kgo.ProducerBatchMaxBytes(batchLimit), kgo.UnknownTopicRetries(newTopicRetries))
	}

	r := &runner{Service: s, bus: b}
	r.own, err = s.cfg.Clients.Internal(group, ofOwnTopics()...)
	if err != nil {
		return err
	}
	defer r.own.Close()
	r.foreign, err = s.cfg.Clients.Internal(group+"-targets", kgo.MaxBufferedBytes(maxBufferedBytes), kgo.ProducerBatchMaxBytes(1<<20))
	if err != nil {
		return err
	}
	defer r.foreign.Close()
	r.tracer, err = s.cfg.Clients.Internal(group+"-trace",
		ofOwnTopics(kgo.DefaultProduceTopic(traceTopicOf(b.name)), kgo.ProducerLinger(traceLinger))...)
	if err != nil {
		return err
	}
	defer r.tracer.Close()

	var stopProducing context.CancelFunc
	r.producing, stopProducing = context.WithCancel(context.Background())
	defer stopProducing()

	jobs := jobSet{log: s.cfg.Log.With("bus", b.name)}
	for ctx.Err() == nil {
		jobs.set(r.wantedJobs(group))
		select {
		case <-b.changed:
		case <-ctx.Done():
		}
	}

	defer time.AfterFunc(stopTimeout, stopProducing).Stop()
	jobs.set(nil)()
	_ = r.tracer.Flush(r.producing) // a trace may lack steps
	return nil
}

func (r *runner) wantedJobs(group string) map[string]job {
	jobs := map[string]job{}
	record := r.bus.record.Load()
	if record == nil || record.group() != group {
		return jobs
	}
	jobs[fmt.Sprintf("router of %v for %q", record.inputs(), record.Owner)] = func(ctx context.Context) error {
		return r.route(ctx, record)
	}

	r.bus.mu.RLock()
	defer r.bus.mu.RUnlock()
	for queue, t := range r.bus.queued {
		if t.Webhook != nil {
			jobs[queue] = func(ctx context.Context) error { return r.deliver(ctx, queue) }
		}
	}
	for _, replay := range r.bus.replays {
		jobs[replay.Group] = func(ctx context.Context) error { return r.replay(ctx, replay) }
	}
	return jobs
}

// write writes records to the topics of buses, and waits until they are durable. It returns the error of each.
func (r *runner) write(ctx context.Context, records ...*kgo.Record) ([]error, error) {
	var w writes
	failures := make([]error, len(records))
	for i, record := range records {
		w.start(r.producing, r.own, record, &failures[i])
	}
	if err := w.await(ctx); err != nil {
		return nil, err
	}
	return failures, nil
}

// writeAll is like write, with one error for all.
func (r *runner) writeAll(ctx context.Context, records ...*kgo.Record) error {
	failures, err := r.write(ctx, records...)
	for i, failure := range failures {
		if failure != nil {
			return fmt.Errorf("writing to topic %s: %w", records[i].Topic, failure)
		}
	}
	return err
}

// writes are records on their way. After await has returned an error, they must not be used again.
type writes struct {
	mu      sync.Mutex
	pending int
	done    chan struct{} // nil until await waits
}

// start produces a record, and stores the outcome when it is known.
func (w *writes) start(ctx context.Context, client *kgo.Client, record *kgo.Record, outcome *error) {
	client.Produce(ctx, record, w.promise(outcome))
}

func (w *writes) promise(outcome *error) func(*kgo.Record, error) {
	w.mu.Lock()
	defer w.mu.Unlock()

	w.pending++
	return func(_ *kgo.Record, err error) {
		w.mu.Lock()
		defer w.mu.Unlock()

		*outcome = err
		if w.pending--; w.pending == 0 && w.done != nil {
			close(w.done)
			w.done = nil
		}
	}
}

// await waits for all outcomes. It returns an error only if ctx ends.
func (w *writes) await(ctx context.Context) error {
	done := make(chan struct{})
	w.mu.Lock()
	if w.pending > 0 {
		w.done = done
	} else {
		close(done)
	}
	w.mu.Unlock()

	select {
	case <-done:
	case <-ctx.Done():
	}
	return ctx.Err()
}

// failure is an event that is given up.
type failure struct {
	event    cloudevent.Event
	raw      *kgo.Record // in place of an event that is malformed
	target   *target     // nil if the event has not got that far
	attempts int64
	cause    error
}

// bury makes dead letters durable. One that is too large for that is stored without its data.
func (r *runner) bury(ctx context.Context, failures ...failure) error {
	letters := make([]*kgo.Record, len(failures))
	for i, f := range failures {
		letters[i] = f.letter(r.bus.name)
	}
	outcomes, err := r.write(ctx, letters...)

	for i, outcome := range outcomes {
		f := failures[i]
		if errors.Is(outcome, kerr.MessageTooLarge) && len(letters[i].Value) > cloudevent.MaxBytes/2 {
			bare := failure{event: cloudevent.Event{Attributes: f.event.Attributes}}
			bare.cause = fmt.Errorf("%w; its data is left out, since it is too large", f.cause)
			letters[i] = bare.letter(r.bus.name) // without a target, so that it is not replayed
		} else if outcome != nil {
			letters[i] = f.letter(r.bus.name)
		}
		if outcome != nil {
			if err := r.writeAll(ctx, letters[i]); err != nil {
				return err
			}
		}
		r.trace(f.event, f.target, api.BusStep{Step: stepDead, Attempt: f.attempts, Message: messageOf(f.cause)})
	}
	return err
}

func (f failure) letter(bus string) *kgo.Record {
	letter := f.event.Record(deadTopicOf(bus))
	if f.raw != nil {
		letter.Key, letter.Value, letter.Headers = f.raw.Key, f.raw.Value, append(letter.Headers[:0], f.raw.Headers...)
	}

	addHeader(letter, messageHeader, messageOf(f.cause))
	if f.target != nil {
		addHeader(letter, ruleHeader, f.target.rule.name)
		addHeader(letter, targetHeader, f.target.name)
		addHeader(letter, attemptsHeader, strconv.FormatInt(f.attempts, 10))
	}
	return letter
}

func messageOf(err error) string {
	const maxMessageBytes = 500 // the metadata of an offset has room for that, even with escapes
	return policy.CutAtWord(err.Error(), maxMessageBytes)
}

func addHeader(r *kgo.Record, name, value string) {
	r.Headers = append(r.Headers, kgo.RecordHeader{Key: name, Value: []byte(value)})
}

// headerOf returns the last header with a name, or "".
func headerOf(r *kgo.Record, name string) (value string) {
	for _, h := range r.Headers {
		if h.Key == name {
			value = string(h.Value)
		}
	}
	return value
}
