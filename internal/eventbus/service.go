package eventbus

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/penstockio/penstock/connect-api/httpclient"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/runtime/convert"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/kafka/table"
	"github.com/penstockio/penstock/runtime/providers"
	"github.com/penstockio/penstock/runtime/schemas/registry"
)

// AllowlistKey is the worker's setting with the hosts that webhooks may call.
const AllowlistKey = "bus.webhook.allowed"

// Config is what a service gets from its worker.
type Config struct {
	Clients        *kafka.Clients
	Secrets        providers.Resolver // it also has the users and ACLs
	Schemas        *registry.Registry
	Allowlist      *httpclient.Allowlist // of webhooks; nil: they call nothing
	InternalTopics []string              // of the workers
	Log            *slog.Logger
	Registry       prometheus.Registerer // may be nil

	// AwaitUpload returns when all that the broker has acknowledged would outlast this machine. It may be nil.
	AwaitUpload func(context.Context) error
}

// Host is what a service needs of the herder. Contexts have the session of the caller, if there is one.
type Host interface {
	// CatchUp waits until all records that were written to the config topic before the call have been applied. Lead does
	// the same, and returns an error unless this worker leads.
	CatchUp(ctx context.Context) error
	Lead(ctx context.Context) error

	// Lease returns nil while this worker may act on its assignment.
	Lease() error

	// Store writes records of buses and configurations of connectors in one transaction. Nil deletes either.
	Store(ctx context.Context, records []table.Record, connectors map[string]map[string]string) error

	// AcceptSecrets and AcceptSink return the form in which settings are stored, if the caller may store them.
	AcceptSecrets(ctx context.Context, name string, given, stored map[string]string) (map[string]string, error)
	AcceptSink(ctx context.Context, config map[string]string) (map[string]string, error)

	// Sink returns the configuration of a connector as users see it, or nil, and why the connector does not work.
	Sink(name string) (config map[string]string, problem string)

	NewReader(ctx context.Context) *convert.Reader
}

// Service has the buses of a worker. It is safe for concurrent use.
type Service struct {
	cfg       Config
	steps     *prometheus.CounterVec
	transport *http.Transport // of all webhooks

	host  Host
	admin *kadm.Client

	mu    sync.RWMutex
	buses map[string]*bus

	editing wait.Mutexes // by bus

	assignment sync.Mutex
	assigned   []string
	runners    jobSet
}

// New returns a service without buses. Only Apply may be called before Open.
func New(cfg Config) *Service {
	if cfg.Allowlist == nil {
		cfg.Allowlist, _ = httpclient.ParseAllowlist(AllowlistKey, nil) // only an entry can be wrong
	}
	s := &Service{cfg: cfg, buses: map[string]*bus{}, runners: jobSet{log: cfg.Log}}

	s.transport = httpclient.NewTransport(nil, 10*time.Second)
	cfg.Allowlist.Restrict(s.transport, 30*time.Second)
	s.transport.MaxIdleConnsPerHost, s.transport.MaxResponseHeaderBytes = maxConcurrency, 64<<10
	s.transport.ReadBufferSize, s.transport.WriteBufferSize = 0, 0 // the defaults, since there may be many connections

	s.steps = prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "penstock_bus_steps_total",
		Help: "Events that were accepted, matched or unmatched, and deliveries that were queued, delivered, failed or dead.",
	}, []string{"bus", "step"})
	if cfg.Registry != nil {
		cfg.Registry.MustRegister(s.steps)
	}
	return s
}

// Open gives the service what exists only once the worker has read its internal topics.
func (s *Service) Open(host Host, admin *kadm.Client) { s.host, s.admin = host, admin }

// Close stops all buses, and closes their connections.
func (s *Service) Close() {
	s.Assign(nil)()
	s.transport.CloseIdleConnections()

	s.mu.RLock()
	defer s.mu.RUnlock()
	for _, b := range s.buses {
		b.publisher.close()
	}
}

// Assign sets the buses that run here. It returns at once, with a function that waits until the others have stopped.
func (s *Service) Assign(names []string) (awaitStopped func()) {
	s.assignment.Lock()
	defer s.assignment.Unlock()

	s.assigned = names
	return s.updateRunners()
}

// updateRunners runs those of the assigned buses that exist. The caller holds s.assignment.
func (s *Service) updateRunners() (awaitStopped func()) {
	jobs := map[string]job{}
	for _, name := range s.assigned {
		if b, record := s.lookUp(name); record != nil {
			jobs[record.group()] = func(ctx context.Context) error { return s.runBus(ctx, b, record.group()) }
		}
	}
	return s.runners.set(jobs)
}

// limitedCaller returns the session of the user who has made a request, or nil if the caller may do everything.
func limitedCaller(ctx context.Context) *access.Session {
	if caller := access.FromContext(ctx); caller != nil && !caller.IsUnrestricted() {
		return caller
	}
	return nil
}

func require(ctx context.Context, t access.ResourceType, name string, operations ...access.Operation) error {
	caller := limitedCaller(ctx)
	for i := 0; caller != nil && i < len(operations); i++ {
		if err := caller.Require(operations[i], t, name); err != nil {
			return err
		}
	}
	return nil
}

// ownerOf returns the owner of what a caller stores. What a super user stores has none.
func (s *Service) ownerOf(ctx context.Context) string {
	caller := limitedCaller(ctx)
	if caller == nil {
		return ""
	}
	return runtime.FormatOwner(caller.AsOwner())
}

// checkWebhookOwner returns an error unless the owner of a webhook is still a user who may do an operation on its bus (I6).
//
// Targets within the server go on when their owner leaves. A webhook does not, because its other end is outside the
// server, and may be in the hands of that user.
func (s *Service) checkWebhookOwner(bus, owner string, op access.Operation) error {
	if owner == "" {
		return nil
	}

	session := s.sessionOf(bus, owner)
	if err := session.CheckOwner(); err != nil {
		return err
	}
	if !session.IsAllowed(op, access.Bus, bus) {
		return fmt.Errorf("its owner %s lacks the right %s on bus %s: allow that, or store it again as another user",
			session.User, op, bus)
	}
	return nil
}

// sessionOf returns the session with which a bus acts for an owner. ACLs know the bus as the connector bus.NAME.
func (s *Service) sessionOf(bus, owner string) *access.Session {
	return s.cfg.Secrets.Access.ConnectorSession(topicOf(bus), runtime.OwnerOf(map[string]string{runtime.OwnerKey: owner}))
}
