package rest

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/gin-gonic/gin"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/penstockio/penstock/broker/sharegroup"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/admission"
	"github.com/penstockio/penstock/internal/access/login"
	"github.com/penstockio/penstock/internal/access/servertls"
	"github.com/penstockio/penstock/internal/approvals"
	"github.com/penstockio/penstock/internal/brokerinfo/messages"
	"github.com/penstockio/penstock/internal/brokerinfo/mqttsessions"
	"github.com/penstockio/penstock/internal/brokerinfo/producers"
	"github.com/penstockio/penstock/internal/peer"
	"github.com/penstockio/penstock/internal/pipeline/pipelineconnector"
	"github.com/penstockio/penstock/rest/logging"
	"github.com/penstockio/penstock/runtime/schemas/registry"
)

// Limits of a request.
const (
	maxHeaderSize  = 32 << 10
	headerTimeout  = 5 * time.Second // also for the handshake of TLS
	maxBodySize    = 8 << 20
	requestTimeout = 90 * time.Second // as in Kafka Connect
	healthTimeout  = 10 * time.Second
)

// Config describes a server.
type Config struct {
	Listeners []net.Listener
	Log       *slog.Logger
	Metrics   prometheus.Gatherer
	Levels    *logging.Levels // the levels of the process's loggers, which users can read and change
	Logs      *logging.Ring   // the recent lines about connectors
	WorkerID  string          // of this worker, as in states

	// SeparateAdmin serves /admin on AdminListeners instead of Listeners. Without any, /admin is not served.
	SeparateAdmin  bool
	AdminListeners []net.Listener

	Schemas *registry.Registry // nil: the calls of the schema registry are not served

	// These are nil if the node has no broker.
	Backups     Backups
	ShareGroups *sharegroup.Coordinator
	Messages    messages.Finder
	Producers   *producers.Tracker

	MQTT mqttsessions.Admin // nil if the node does not serve MQTT

	Requests func() *approvals.Store // is called once the worker is ready; nil: users can't make requests

	// SealAccessKey returns the secret of a user's access key as it is stored. It is nil if the node has no broker.
	SealAccessKey func(user, secret string) (string, error)

	HidesConsole bool // its files are not served, but the calls that it makes are

	Alerts Alerts

	CrossOrigin CrossOrigin
	Headers     []Header // are sent with every answer

	Security Security
	Socket   net.Listener     // from package localsocket; nil: none
	Limits   admission.Limits // of each listener; zero: the defaults

	// TLS is for those of Listeners that are for https, and AdminTLS for those of AdminListeners.
	TLS, AdminTLS *servertls.Server

	IsAdvertisedHTTPS bool           // the workers of the group are called with https
	PeerTLS           peer.TLSConfig // of calls to other workers; nil: the system's authorities

	Registerer prometheus.Registerer // of the server's own metrics; nil: they are not shown
	Warnings   func() []string       // of other parts of the node, for /health; it may be nil
}

// Server is the HTTP server of a node. It owns the listeners and the guard, and routes.go gives it the handlers.
type Server struct {
	cfg       Config
	log       *slog.Logger
	health    func(context.Context) (started bool, err error)
	endpoints []*endpoint
	started   time.Time

	// These are unset on a node without a worker.
	worker   Worker
	services connectorServices
	peers    *peerGroup

	// The guard needs these.
	access     *access.Store
	auth       *authenticator
	cookies    cookieJar
	forwarded  *peer.Verifier
	userLimits userLimits
	refusals   refusalCounter
	calls      *callMetrics

	running context.Context // ends with Shutdown
	stop    context.CancelFunc
}

// New returns a server of the whole interface for a worker. It answers requests after Serve was called.
func New(cfg Config, worker Worker) *Server {
	s := newServer(cfg, worker.Health)
	pipelines, _ := worker.(pipelineconnector.Worker)
	s.worker, s.services = worker, connectorServices{worker: worker, pipelines: pipelines}
	s.peers = &peerGroup{
		worker:   worker,
		services: s.services,
		auth:     s.auth,
		client:   newPeerClient(cfg.PeerTLS),
		log:      s.log,
		ownID:    cfg.WorkerID,
		isHTTPS:  cfg.IsAdvertisedHTTPS,
	}

	routes, withAdmin := s.publicRoutes(), s.allRoutes()
	if !cfg.SeparateAdmin {
		routes = withAdmin
	}

	for _, listener := range cfg.Listeners {
		s.addEndpoint(&endpoint{listener: listener, tls: cfg.TLS}, routes...)
	}
	for _, listener := range cfg.AdminListeners {
		s.addEndpoint(&endpoint{listener: listener, tls: cfg.AdminTLS, isAdmin: true}, s.loggerHandlers().route, s.metricsHandlers().route)
	}
	if cfg.Socket != nil {
		s.addEndpoint(&endpoint{listener: cfg.Socket, isLocal: true}, withAdmin...)
	}
	return s
}

// NewMonitor returns a server for a node without a worker. Its listeners have only /health and /metrics, and its socket has the
// calls for users, rules, backups, messages and MQTT sessions. health returns nil if the node works, and otherwise the
// reason why it does not.
func NewMonitor(cfg Config, health func() error) *Server {
	s := newServer(cfg, func(context.Context) (bool, error) { return true, health() })
	for _, listener := range cfg.Listeners {
		s.addEndpoint(&endpoint{listener: listener, tls: cfg.TLS}, s.healthHandlers().route, s.metricsHandlers().route)
	}
	if cfg.Socket != nil {
		s.addEndpoint(&endpoint{listener: cfg.Socket, isLocal: true}, s.nodeRoutes()...)
	}
	return s
}

// newServer returns a server without endpoints.
func newServer(cfg Config, health func(context.Context) (bool, error)) *Server {
	if cfg.Security.Access == nil {
		cfg.Security.Access = access.NewStore(access.Config{})
	}
	if cfg.Limits.Connections == 0 {
		cfg.Limits = admission.DefaultLimits()
	}

	logins := login.New(login.Config{
		Store:          cfg.Security.Access,
		Tokens:         cfg.Security.Tokens,
		Names:          cfg.Security.Names,
		LimitsFailures: true,
	})
	s := &Server{
		cfg:       cfg,
		log:       cfg.Log,
		health:    health,
		access:    cfg.Security.Access,
		auth:      &authenticator{security: cfg.Security, access: cfg.Security.Access, logins: logins},
		forwarded: peer.NewVerifier(cfg.WorkerID, time.Now()),
		refusals:  newRefusalCounter(),
		started:   time.Now().UTC(),
		calls:     newCallMetrics(cfg.Registerer),
	}
	s.running, s.stop = context.WithCancel(context.Background())
	if cfg.Registerer != nil {
		cfg.Registerer.MustRegister(s.refusals)
	}
	return s
}

// newEngine returns an engine without routes.
func (s *Server) newEngine() *gin.Engine {
	gin.SetMode(gin.ReleaseMode)
	engine := gin.New()
	engine.RedirectTrailingSlash = false
	engine.HandleMethodNotAllowed = true

	// Names of connectors may have slashes, which are escaped in the path; see pathParam.
	engine.UseRawPath = true
	engine.UnescapePathValues = false

	engine.Use(s.recoverPanics)
	engine.NoRoute(func(c *gin.Context) { abort(c, errNoSuchPath) })
	engine.NoMethod(answerOtherMethod)
	return engine
}

// addEndpoint gives an endpoint a server with some groups of routes.
func (s *Server) addEndpoint(e *endpoint, routes ...func(*gin.Engine)) {
	if !IsHTTPS(e.listener) {
		e.tls = nil
	}

	engine := s.newEngine()
	engine.Use(s.calls.observe, s.guard(e))
	for _, add := range routes {
		add(engine)
	}

	e.Server = &http.Server{
		Handler:           s.protect(e, trimSlash(headAsGet(engine))),
		ReadHeaderTimeout: headerTimeout,
		ReadTimeout:       requestTimeout,
		WriteTimeout:      requestTimeout + 30*time.Second, // for the work, and then for writing the answer
		IdleTimeout:       time.Minute,
		MaxHeaderBytes:    maxHeaderSize,
		ErrorLog:          slog.NewLogLogger(s.log.Handler(), slog.LevelDebug),
		ConnContext:       withConn,
		ConnState:         func(conn net.Conn, state http.ConnState) { s.noteState(e, conn, state) },
	}
	s.endpoints = append(s.endpoints, e)
}

// certificates returns the TLS configurations that the endpoints use.
func (s *Server) certificates() (used []*servertls.Server) {
	for _, e := range s.endpoints {
		if e.tls != nil && !slices.Contains(used, e.tls) {
			used = append(used, e.tls)
		}
	}
	return used
}

// Serve answers requests until Shutdown is called, or until a listener fails.
func (s *Server) Serve() error {
	var watching sync.WaitGroup
	defer watching.Wait()
	defer s.stop()
	watching.Go(func() { s.cookies.follow(s.running, s.access) })
	for _, certificates := range s.certificates() {
		watching.Go(func() { certificates.Watch(s.running, func() {}) }) // each call verifies its client's certificate again
	}

	ended := make(chan error, len(s.endpoints))
	for _, e := range s.endpoints {
		go func() {
			err := e.Serve(s.admitting(e))
			if errors.Is(err, http.ErrServerClosed) {
				ended <- nil
				return
			}
			ended <- fmt.Errorf("serving REST on %s: %w", e.listener.Addr(), err)
		}()
	}
	for range s.endpoints {
		if err := <-ended; err != nil {
			return err
		}
	}
	return nil
}

// Shutdown accepts no more requests, and waits until those in progress are answered. When the deadline of ctx is over,
// it closes the remaining connections. That is not an error: a call may wait for another worker that does not answer.
func (s *Server) Shutdown(ctx context.Context) error {
	defer s.stop()
	var errs []error
	for _, e := range s.endpoints {
		err := e.Shutdown(ctx)
		if errors.Is(err, context.DeadlineExceeded) {
			s.log.Warn("requests to the REST interface did not end in time and are cut off")
			err = e.Close()
		}
		errs = append(errs, err)
	}
	if s.peers != nil {
		s.peers.client.CloseIdleConnections()
	}
	return errors.Join(errs...)
}

// warnings returns what an operator has to look at, although the node works.
func (s *Server) warnings() (warnings []string) {
	for _, e := range s.endpoints {
		name := "REST listener " + e.listener.Addr().String() + ": "
		if !IsLoopback(e.listener) && s.auth.knowsAccess() && s.access.IsOpen() {
			warnings = append(warnings, name+access.OpenWarning)
		}
		if e.tls != nil && e.tls.Warning() != "" {
			warnings = append(warnings, name+e.tls.Warning())
		}
	}

	if s.auth.needsLogin() && slices.Contains(s.cfg.CrossOrigin.Origins, "*") {
		warnings = append(warnings, "access.control.allow.origin=* has no effect, since callers log in: name the origins")
	}
	if s.cfg.Warnings != nil {
		warnings = append(warnings, s.cfg.Warnings()...)
	}
	return warnings
}
