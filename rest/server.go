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

// Server is the HTTP server of a node.
type Server struct {
	cfg       Config
	log       *slog.Logger
	levels    *logging.Levels
	worker    Worker                   // nil on a node without a worker
	pipelines pipelineconnector.Worker // nil unless the worker runs pipelines
	health    func(context.Context) (started bool, err error)
	peers     *http.Client // for calls to other workers; nil without a worker
	endpoints []*endpoint

	access     *access.Store
	logins     *login.Authenticator
	forwarded  *peer.Verifier
	refusals   *prometheus.CounterVec
	calls      *callMetrics
	userLimits userLimits
	cookies    cookieJar

	sharedView sharedView
	started    time.Time

	running context.Context // ends with Shutdown
	stop    context.CancelFunc
}

// New returns a server of the whole interface for a worker. It answers requests after Serve was called.
func New(cfg Config, worker Worker) *Server {
	s := newServer(cfg, worker.Health)
	s.worker, s.peers = worker, newPeerClient(cfg.PeerTLS)
	s.pipelines, _ = worker.(pipelineconnector.Worker)

	routes := append(s.workerRoutes(), routeOpenAPI)
	if !cfg.HidesConsole {
		routes = append(routes, routeConsole)
	}
	if cfg.Schemas != nil {
		routes = append(routes, s.routeSchemas)
	}
	withAdmin := append(slices.Clone(routes), s.routeAdmin)
	if !cfg.SeparateAdmin {
		routes = withAdmin
	}

	for _, listener := range cfg.Listeners {
		s.addEndpoint(&endpoint{listener: listener, tls: cfg.TLS}, routes...)
	}
	for _, listener := range cfg.AdminListeners {
		s.addEndpoint(&endpoint{listener: listener, tls: cfg.AdminTLS, isAdmin: true}, s.routeAdmin, s.routeMetrics)
	}
	if cfg.Socket != nil {
		s.addEndpoint(&endpoint{listener: cfg.Socket, isLocal: true}, withAdmin...)
	}
	return s
}

// workerRoutes returns the groups of calls that each listener of a worker has.
func (s *Server) workerRoutes() []func(*gin.Engine) {
	return []func(*gin.Engine){
		s.routeMonitoring, s.routeConnectors, s.routeAccess, s.routeBackup, s.routeGroupLetters, s.routeAlerts,
		s.routeSession, s.routeOverview, s.routeTopics, s.routeMessages, s.routeMQTT, s.routePipelines, s.routeBuses,
		s.routeRequests,
	}
}

// NewMonitor returns a server for a node without a worker. Its listeners have only /health and /metrics, and its socket has the
// calls for users, rules, backups, messages and MQTT sessions. health returns nil if the node works, and otherwise the
// reason why it does not.
func NewMonitor(cfg Config, health func() error) *Server {
	s := newServer(cfg, func(context.Context) (bool, error) { return true, health() })
	for _, listener := range cfg.Listeners {
		s.addEndpoint(&endpoint{listener: listener, tls: cfg.TLS}, s.routeMonitoring)
	}
	if cfg.Socket != nil {
		s.addEndpoint(&endpoint{listener: cfg.Socket, isLocal: true}, s.routeAccess, s.routeBackup, s.routeGroupLetters,
			s.routeMessages, s.routeMQTT)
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

	s := &Server{
		cfg:    cfg,
		log:    cfg.Log,
		levels: cfg.Levels,
		health: health,
		access: cfg.Security.Access,
		logins: login.New(login.Config{
			Store:          cfg.Security.Access,
			Tokens:         cfg.Security.Tokens,
			Names:          cfg.Security.Names,
			LimitsFailures: true,
		}),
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

func (s *Server) routeMonitoring(engine *gin.Engine) {
	s.routeMetrics(engine)
	engine.GET("/health", respond(s.getHealth))
	engine.GET("/health/ready", respond(s.getHealth))
	engine.GET("/health/live", respond(s.getLiveness))
}

// routeAdmin adds the calls for administrators. They are answered even before the worker is ready, except for changes
// on all workers of the group.
func (s *Server) routeAdmin(engine *gin.Engine) {
	engine.GET("/admin/loggers", respond(s.listLoggers))
	engine.GET("/admin/loggers/:logger", respond(s.getLogger))
	engine.PUT("/admin/loggers/:logger", respond(s.putLogger))
}

func (s *Server) routeConnectors(engine *gin.Engine) {
	leader := func(handle handler) gin.HandlerFunc { return respond(s.forward(s.toLeader, repeatable, handle)) }
	leaderOnce := func(handle handler) gin.HandlerFunc { return respond(s.forward(s.toLeader, onlyOnce, handle)) }
	owner := func(handle handler) gin.HandlerFunc { return respond(s.forward(s.toOwner, repeatable, handle)) }
	changingPipeline := func(handle handler) gin.HandlerFunc { return s.atLeaderIf(isForPipeline, s.toLeader, handle) }
	readingPipeline := func(handle handler) gin.HandlerFunc { return s.atLeaderIf(isForPipeline, s.toKnownLeader, handle) }

	getServerInfo := func(*gin.Context) (response, error) { return success(s.worker.ServerInfo()), nil }
	engine.GET("/", s.leadBrowsersToConsole, s.requireReady, respond(getServerInfo))

	root := engine.Group("", s.requireReady)
	root.GET("/connectors", s.atLeaderIf(s.listsPipelineStatuses, s.toKnownLeader, s.listConnectors))
	root.POST("/connectors", leader(s.createConnector))

	connector := root.Group("/connectors/:name")
	connector.GET("", respond(s.getConnector))
	connector.POST("", leader(s.createFlatConnector))
	connector.DELETE("", leader(timed(s.deleteConnector)))
	connector.GET("/config", respond(s.getConfig))
	connector.PUT("/config", leader(timed(s.putConfig)))
	connector.PATCH("/config", leader(timed(s.patchConfig)))
	connector.GET("/status", readingPipeline(s.getStatus))
	connector.GET("/offsets", respond(timed(s.getOffsets)))
	connector.GET("/topics", respond(s.getActiveTopics))
	connector.PUT("/topics/reset", respond(s.changeBy(http.StatusAccepted, connectorService.ResetActiveTopics)))
	connector.POST("/signals", refusePipeline, respond(timed(s.sendSignal)))
	connector.PUT("/pause", changingPipeline(s.changeBy(http.StatusAccepted, connectorService.Pause)))
	connector.PUT("/resume", changingPipeline(s.changeBy(http.StatusAccepted, connectorService.Resume)))
	connector.PUT("/stop", leader(s.changeBy(http.StatusNoContent, connectorService.Stop)))
	connector.POST("/stop", leader(s.changeBy(http.StatusNoContent, connectorService.Stop)))
	connector.POST("/restart", owner(timed(s.restartConnector)))

	// Kafka Connect would ignore dry_run. So the calls that have it are also served under a path that only we have.
	ours := root.Group("/api/v1/connectors/:name", refusePipeline)
	for _, group := range []*gin.RouterGroup{connector.Group("", refusePipeline), ours} {
		group.PATCH("/offsets", leader(s.alterOffsets))
		group.DELETE("/offsets", leader(s.resetOffsets))
	}

	ours.GET("/dlq", respond(timed(s.listDeadLetters)))
	ours.GET("/dlq/records/:id", respond(timed(s.getDeadLetter)))
	ours.POST("/dlq/replay", leaderOnce(s.replayDeadLetters))
	ours.POST("/dlq/discard", leaderOnce(s.discardDeadLetters))
	ours.DELETE("/warnings", leader(change(http.StatusNoContent, s.worker.AcknowledgeWarnings)))
	ours.DELETE("/conditions/:code", leader(timed(s.acknowledgeConditions)))
	ours.POST("/resync", respond(timed(s.resync)))
	ours.POST("/reload", leaderOnce(timed(s.startReload)))
	ours.GET("/reload", leader(s.getReload))
	ours.DELETE("/reload", leaderOnce(timed(s.cancelReload)))

	connector.GET("/tasks", respond(s.getTasks))
	connector.GET("/tasks-config", respond(s.getTaskConfigs))
	connector.GET("/tasks/:task/status", readingPipeline(s.getTaskStatus))
	connector.POST("/tasks/:task/restart", owner(timed(s.restartTask)))
	connector.POST("/tasks", respond(fromWorker(s.worker.PutTasks)))
	connector.PUT("/fence", respond(fromWorker(s.worker.FenceTasks)))

	root.GET("/api/v1/logs", refusePipeline, respond(s.getLogs))

	root.GET("/connector-plugins", respond(timed(s.listPlugins)))
	root.GET("/connector-plugins/:class/config", respond(timed(s.getPluginConfig)))
	root.PUT("/connector-plugins/:class/config/validate", respond(timed(s.validateConfig)))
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
		s.peers.CloseIdleConnections()
	}
	return errors.Join(errs...)
}
