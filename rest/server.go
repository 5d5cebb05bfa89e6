package rest

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"syscall"
	"time"

	"github.com/gin-gonic/gin"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/penstockio/penstock/rest/logging"
	"github.com/penstockio/penstock/runtime/schemas/registry"
)

// Limits of a request.
const (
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

	CrossOrigin CrossOrigin
	Headers     []Header // are sent with every answer
}

// Server is the HTTP server of a node.
type Server struct {
	cfg       Config
	log       *slog.Logger
	levels    *logging.Levels
	worker    Worker // nil on a node without a worker
	health    func(context.Context) (started bool, err error)
	peers     *http.Client // for calls to other workers; nil without a worker
	endpoints []endpoint
}

// endpoint is a listener with the server that serves it.
type endpoint struct {
	*http.Server
	listener net.Listener
}

// New returns a server of the whole interface for a worker. It answers requests after Serve was called.
func New(cfg Config, worker Worker) *Server {
	s := &Server{
		cfg:    cfg,
		log:    cfg.Log,
		levels: cfg.Levels,
		worker: worker,
		health: worker.Health,
		peers:  newPeerClient(),
	}

	main := s.newEngine()
	s.routeMonitoring(main)
	s.routeConnectors(main)
	main.GET("/openapi.json", respond(getOpenAPI))
	if cfg.Schemas != nil {
		s.routeSchemas(main)
	}
	s.addEndpoints(cfg.Listeners, main)

	admin := main
	if cfg.SeparateAdmin {
		admin = s.newEngine()
		s.addEndpoints(cfg.AdminListeners, admin)
	}
	s.routeAdmin(admin)
	return s
}

// NewMonitor returns a server for a node without a worker, which has only /health and /metrics. health returns nil if the
// node works, and otherwise the reason why it does not.
func NewMonitor(cfg Config, health func() error) *Server {
	s := &Server{cfg: cfg, log: cfg.Log, health: func(context.Context) (bool, error) { return true, health() }}
	engine := s.newEngine()
	s.routeMonitoring(engine)
	s.addEndpoints(cfg.Listeners, engine)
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
	options := promhttp.HandlerOpts{ErrorLog: slog.NewLogLogger(s.log.Handler(), slog.LevelWarn)}
	engine.GET("/metrics", gin.WrapH(promhttp.HandlerFor(s.cfg.Metrics, options)))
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
	leader := func(handle handler) gin.HandlerFunc { return respond(s.forward(s.toLeader, handle)) }
	owner := func(handle handler) gin.HandlerFunc { return respond(s.forward(s.toOwner, handle)) }

	root := engine.Group("", s.requireReady)
	root.GET("/", respond(func(*gin.Context) (response, error) { return success(s.worker.ServerInfo()), nil }))
	root.GET("/connectors", respond(s.listConnectors))
	root.POST("/connectors", leader(s.createConnector))

	connector := root.Group("/connectors/:name")
	connector.GET("", respond(s.getConnector))
	connector.DELETE("", leader(change(http.StatusNoContent, s.worker.Delete)))
	connector.GET("/config", respond(s.getConfig))
	connector.PUT("/config", leader(s.putConfig))
	connector.PATCH("/config", leader(s.patchConfig))
	connector.GET("/status", respond(s.getStatus))
	connector.GET("/offsets", respond(s.getOffsets))
	connector.GET("/topics", respond(s.getActiveTopics))
	connector.PUT("/topics/reset", respond(change(http.StatusAccepted, s.worker.ResetActiveTopics)))
	connector.POST("/signals", respond(s.sendSignal))
	connector.PUT("/pause", respond(change(http.StatusAccepted, s.worker.Pause)))
	connector.PUT("/resume", respond(change(http.StatusAccepted, s.worker.Resume)))
	connector.PUT("/stop", leader(change(http.StatusNoContent, s.worker.Stop)))
	connector.POST("/restart", owner(s.restartConnector))

	// Kafka Connect would ignore dry_run. So the calls that have it are also served under a path that only we have.
	ours := root.Group("/api/v1/connectors/:name")
	for _, group := range []*gin.RouterGroup{connector, ours} {
		group.PATCH("/offsets", leader(s.alterOffsets))
		group.DELETE("/offsets", leader(s.resetOffsets))
	}

	ours.GET("/dlq", respond(s.listDeadLetters))
	ours.GET("/dlq/records/:id", respond(s.getDeadLetter))
	ours.POST("/dlq/replay", leader(s.replayDeadLetters))
	ours.DELETE("/warnings", leader(change(http.StatusNoContent, s.worker.AcknowledgeWarnings)))
	ours.POST("/reload", leader(s.startReload))
	ours.GET("/reload", leader(s.getReload))
	ours.DELETE("/reload", leader(s.cancelReload))

	connector.GET("/tasks", respond(s.getTasks))
	connector.GET("/tasks-config", respond(s.getTaskConfigs))
	connector.GET("/tasks/:task/status", respond(s.getTaskStatus))
	connector.POST("/tasks/:task/restart", owner(s.restartTask))
	connector.POST("/tasks", respond(fromWorker(s.worker.PutTasks)))
	connector.PUT("/fence", respond(fromWorker(s.worker.FenceTasks)))

	root.GET("/api/v1/logs", respond(s.getLogs))

	root.GET("/connector-plugins", respond(s.listPlugins))
	root.GET("/connector-plugins/:class/config", respond(s.getPluginConfig))
	root.PUT("/connector-plugins/:class/config/validate", respond(s.validateConfig))
}

func (s *Server) addEndpoints(listeners []net.Listener, engine *gin.Engine) {
	for _, listener := range listeners {
		s.endpoints = append(s.endpoints, endpoint{
			listener: listener,
			Server: &http.Server{
				Handler:           s.protect(listener, trimSlash(headAsGet(engine))),
				ReadHeaderTimeout: 10 * time.Second,
				ReadTimeout:       requestTimeout,
				WriteTimeout:      requestTimeout + 30*time.Second, // for the work, and then for writing the answer
				IdleTimeout:       2 * time.Minute,
				MaxHeaderBytes:    64 << 10,
				ErrorLog:          slog.NewLogLogger(s.log.Handler(), slog.LevelDebug),
			},
		})
	}
}

// Serve answers requests until Shutdown is called, or until a listener fails.
func (s *Server) Serve() error {
	ended := make(chan error, len(s.endpoints))
	for _, e := range s.endpoints {
		go func() {
			err := e.Serve(e.listener)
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
	var errs []error
	for _, e := range s.endpoints {
		err := e.Shutdown(ctx)
		if errors.Is(err, context.DeadlineExceeded) {
			s.log.Warn("calls of the REST interface did not end in time and are cut off")
			err = e.Close()
		}
		errs = append(errs, err)
	}
	if s.peers != nil {
		s.peers.CloseIdleConnections()
	}
	return errors.Join(errs...)
}

// Listen opens listeners. addresses is a comma separated list of host:port or http://host:port. Without a
// host a listener is open on every interface.
func Listen(addresses string) ([]net.Listener, error) {
	var listeners []net.Listener
	for address := range strings.SplitSeq(addresses, ",") {
		listener, err := listen(strings.TrimSpace(address))
		if err != nil {
			for _, other := range listeners {
				_ = other.Close()
			}
			return nil, err
		}
		listeners = append(listeners, listener)
	}
	return listeners, nil
}

func listen(address string) (net.Listener, error) {
	hostPort := strings.TrimSuffix(strings.TrimPrefix(strings.ToLower(address), "http://"), "/")
	if strings.HasPrefix(hostPort, "https://") {
		return nil, fmt.Errorf("listeners: %s: https is not served yet; put a proxy in front, or use http", address)
	}

	listener, err := net.Listen("tcp", hostPort)
	if errors.Is(err, syscall.EADDRINUSE) {
		return nil, fmt.Errorf("opening the REST listener on %s: the port is in use by another process: "+
			"stop it, or choose another with --rest-listen", hostPort)
	}
	if err != nil {
		return nil, fmt.Errorf("opening the REST listener (listeners=%s): %w", address, err)
	}
	return listener, nil
}
