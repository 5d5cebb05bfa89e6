package registry

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/kafka/table"
	"github.com/penstockio/penstock/runtime/schemas"
)

// DefaultTopic is the topic of Confluent's registry.
const DefaultTopic = "_schemas"

// Registry is the schema registry of a worker. It opens its topic with the first call, because most clusters have no
// topic for schemas until somebody wants one. It is safe for concurrent use.
type Registry struct {
	clients *kafka.Clients
	spec    kafka.TopicSpec
	log     *slog.Logger
	view    *view
	parsed  parsedCache
	lastIDs LastIDStore // nil: none

	running context.Context // ends with Close
	stop    context.CancelFunc

	mu      sync.Mutex
	opening *opening                    // the last attempt; nil before the first call, and after one that has failed
	opened  atomic.Pointer[table.Table] // nil until an attempt has succeeded

	writing wait.Mutex             // held by the change that is being written
	writer  *table.ExclusiveWriter // nil before the first change; belongs to the holder of writing
}

var _ schemas.Registry = (*Registry)(nil)

// New returns a registry. Its topic is created as described, with one partition, if it does not exist.
func New(clients *kafka.Clients, topic kafka.TopicSpec, log *slog.Logger) *Registry {
	topic.Partitions = 1
	running, stop := context.WithCancel(context.Background())
	return &Registry{
		clients: clients,
		spec:    topic,
		log:     log,
		view:    newView(log),
		running: running,
		stop:    stop,
		writing: wait.NewMutex(),
	}
}

// opening is an attempt to open and read the topic.
type opening struct {
	done chan struct{}
	err  error // set before done is closed
}

// topic returns the open topic. The first call begins to read it. That goes on when ctx ends, since it may take longer
// than any caller waits.
func (r *Registry) topic(ctx context.Context) (*table.Table, error) {
	if opened := r.opened.Load(); opened != nil {
		return opened, nil
	}

	attempt := r.beginOpening()
	select {
	case <-attempt.done:
		return r.opened.Load(), attempt.err
	case <-ctx.Done():
		return nil, schemas.Errorf(schemas.RegistryNotReady,
			"The schema registry still reads topic %s: %v", r.spec.Name, ctx.Err())
	}
}

// beginOpening returns the current attempt to open the topic, and begins one if there is none.
func (r *Registry) beginOpening() *opening {
	r.mu.Lock()
	defer r.mu.Unlock()

	if r.opening == nil {
		r.opening = &opening{done: make(chan struct{})}
		go r.open(r.opening)
	}
	return r.opening
}

func (r *Registry) open(attempt *opening) {
	defer close(attempt.done)

	spec := table.Spec{Topic: r.spec, ExactPartitions: true, Apply: r.apply}
	opened, err := table.Open(r.running, r.clients, spec, r.log)
	if err == nil {
		r.opened.Store(opened)
		return
	}

	attempt.err = schemas.Errorf(schemas.RegistryNotReady, "The schema registry can't open its topic: %v", err)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.opening = nil
}

func (r *Registry) apply(record *kgo.Record) {
	r.view.apply(record)
	if record.Value == nil {
		r.parsed.clear() // another schema can get the subject and version to which others refer
	}
}

// Problem returns why the registry can't read its topic, or nil if it can or has not tried yet.
func (r *Registry) Problem() error {
	if opened := r.opened.Load(); opened != nil {
		return opened.Problem()
	}
	return nil
}

// Close ends the registry. Changes that are being written fail.
func (r *Registry) Close() {
	r.stop()
	r.mu.Lock()
	attempt := r.opening
	r.mu.Unlock()
	if attempt != nil {
		<-attempt.done
	}

	if opened := r.opened.Load(); opened != nil {
		opened.Close()
	}
	_ = r.writing.Lock(context.Background()) // can't fail without a deadline
	defer r.writing.Unlock()
	r.closeWriter()
}
