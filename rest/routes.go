package rest

import "github.com/gin-gonic/gin"

// Each resource has a type for its handlers, which holds only what they need, and whose method route adds them to an engine.
// This file puts those types together, in the groups that the listeners of server.go serve.

// allRoutes returns all calls of a worker.
func (s *Server) allRoutes() []func(*gin.Engine) {
	return append(s.publicRoutes(), s.loggerHandlers().route)
}

// publicRoutes returns all calls but those below /admin, which may have listeners of their own.
func (s *Server) publicRoutes() []func(*gin.Engine) {
	routes := append(s.workerRoutes(), routeOpenAPI)
	if !s.cfg.HidesConsole {
		routes = append(routes, routeConsole)
	}
	if s.cfg.Schemas != nil {
		routes = append(routes, schemaHandlers{s.cfg.Schemas}.routeAll)
	}
	return routes
}

// workerRoutes returns the calls that each listener of a worker has.
func (s *Server) workerRoutes() []func(*gin.Engine) {
	cfg, worker, peers := s.cfg, s.worker, s.peers
	views := &groupViews{worker: worker, peers: peers, access: s.access, running: s.running}

	return append(s.nodeRoutes(),
		s.healthHandlers().route,
		s.metricsHandlers().route,
		connectorHandlers{worker: worker, services: s.services, peers: peers, hidesConsole: cfg.HidesConsole}.route,
		offsetHandlers{worker: worker, services: s.services, peers: peers}.route,
		deadLetterHandlers{worker: worker, peers: peers}.route,
		logHandlers{worker: worker, peers: peers, logs: cfg.Logs}.route,
		pluginHandlers{worker: worker, services: s.services}.route,
		pipelineHandlers{worker: worker, peers: peers, views: views}.route,
		busHandlers{worker: worker, peers: peers, refusals: s.refusals}.route,
		topicHandlers{worker: worker, producers: cfg.Producers, views: views}.route,
		overviewHandlers{worker: worker, views: views, peers: peers, started: s.started}.route,
		sessionHandlers{auth: s.auth, access: s.access, cookies: &s.cookies, hasSchemas: cfg.Schemas != nil, hasMQTT: cfg.MQTT != nil}.route,
		s.alertHandlers().route,
		s.approvalHandlers().route,
	)
}

// nodeRoutes returns the calls that also a node without a worker has, on its socket.
func (s *Server) nodeRoutes() []func(*gin.Engine) {
	cfg := s.cfg
	users := accessHandlers{
		worker:        s.worker,
		access:        s.access,
		approvals:     s.approvalHandlers(),
		auditDir:      cfg.Security.AuditDir,
		sealAccessKey: cfg.SealAccessKey,
	}

	return []func(*gin.Engine){
		users.route,
		backupHandlers{backups: cfg.Backups}.route,
		groupLetterHandlers{shareGroups: cfg.ShareGroups}.route,
		messageHandlers{worker: s.worker, messages: cfg.Messages}.route,
		mqttHandlers{sessions: cfg.MQTT}.route,
	}
}

func (s *Server) healthHandlers() healthHandlers {
	return healthHandlers{worker: s.worker, health: s.health, access: s.access, auth: s.auth, warnings: s.warnings}
}

func (s *Server) metricsHandlers() metricsHandlers {
	return metricsHandlers{worker: s.worker, log: s.log, metrics: s.cfg.Metrics}
}

func (s *Server) loggerHandlers() loggerHandlers {
	return loggerHandlers{worker: s.worker, levels: s.cfg.Levels, log: s.log}
}

func (s *Server) alertHandlers() alertHandlers {
	return alertHandlers{peers: s.peers, alerts: s.cfg.Alerts}
}

func (s *Server) approvalHandlers() approvalHandlers {
	return approvalHandlers{worker: s.worker, requests: s.cfg.Requests, auth: s.auth, alerts: s.cfg.Alerts, access: s.access}
}
