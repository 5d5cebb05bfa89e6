package registry

import (
	"context"
	"log/slog"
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

	opening wait.Mutex
	opened  atomic.Pointer[table.Table] // nil before the first call

	writing wait.Mutex             // held by the change that is being written
	writer  *table.ExclusiveWriter // nil before the first change; belongs to the holder of writing
}

var _ schemas.Registry = (*Registry)(nil)

// New returns a registry. Its topic is created as described, with one partition, if it does not exist.
func New(clients *kafka.Clients, topic kafka.TopicSpec, log *slog.Logger) *Registry {
	topic.Partitions = 1
	return &Registry{
		clients: clients,
		spec:    topic,
		log:     log,
		view:    newView(log),
		opening: wait.NewMutex(),
		writing: wait.NewMutex(),
	}
}

// topic returns the open topic. The first call reads it.
func (r *Registry) topic(ctx context.Context) (*table.Table, error) {
	if opened := r.opened.Load(); opened != nil {
		return opened, nil
	}
	if err := r.opening.Lock(ctx); err != nil {
		return nil, schemas.Errorf(schemas.RegistryNotReady,
			"The schema registry still reads topic %s: %v", r.spec.Name, err)
	}
	defer r.opening.Unlock()
	if opened := r.opened.Load(); opened != nil {
		return opened, nil
	}

	opened, err := table.Open(ctx, r.clients, table.Spec{Topic: r.spec, ExactPartitions: true, Apply: r.apply}, r.log)
	if err != nil {
		return nil, schemas.Errorf(schemas.RegistryNotReady, "The schema registry can't open its topic: %v", err)
	}
	r.opened.Store(opened)
	return opened, nil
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
	if opened := r.opened.Load(); opened != nil {
		opened.Close()
	}
	_ = r.writing.Lock(context.Background()) // can't fail without a deadline
	defer r.writing.Unlock()
	r.closeWriter()
}
