package rest

import (
	"errors"
	"net/http"

	"github.com/gin-gonic/gin"

	"github.com/penstockio/penstock/broker"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/rest/api"
)

// Backups makes backups of the broker of this node. A *broker.Broker does that.
type Backups interface {
	StartBackup(path string) (broker.BackupStatus, error)
	LastBackup() (broker.BackupStatus, bool)
	CancelBackup()
}

// routeBackup adds the calls for backups. They are answered even before the worker is ready.
func (s *Server) routeBackup(engine *gin.Engine) {
	group := engine.Group("/api/v1/broker/backup", s.requireBroker)
	group.POST("", respond(s.startBackup))
	group.GET("", respond(s.getBackup))
	group.DELETE("", respond(s.cancelBackup))
}

// mayBackUp needs a super user. A backup holds all records, the users, and the key for secrets, which no rule grants.
func mayBackUp(g *guardedCall) error {
	g.resource = "cluster:" + access.ClusterName
	if g.session.IsSuper() || g.server.access.IsOpen() {
		return nil
	}

	g.session.RecordFailure("backup", g.resource, "the user is no super user")
	return api.Errorf(http.StatusForbidden, "%s is no super user, and only those may work with backups", g.session.Principal())
}

func (s *Server) requireBroker(c *gin.Context) {
	if s.cfg.Backups == nil {
		abort(c, api.Errorf(http.StatusNotFound, "This node has no broker, and so no data: ask the server that runs the broker"))
	}
}

func (s *Server) startBackup(c *gin.Context) (response, error) {
	var request api.BackupRequest
	if err := decodeBody(c, &request); err != nil {
		return response{}, err
	}

	status, err := s.cfg.Backups.StartBackup(request.Path)
	switch {
	case errors.Is(err, broker.ErrBackupPath):
		return response{}, api.Errorf(http.StatusBadRequest, "%v", err)
	case errors.Is(err, broker.ErrBackupRunning):
		return response{}, api.Errorf(http.StatusConflict, "%v", err)
	}
	return response{status: http.StatusAccepted, body: describeBackup(status)}, err
}

func (s *Server) getBackup(*gin.Context) (response, error) {
	status, exists := s.cfg.Backups.LastBackup()
	if !exists {
		return response{}, api.Errorf(http.StatusNotFound, "No backup was begun since the server started")
	}
	return success(describeBackup(status)), nil
}

func (s *Server) cancelBackup(c *gin.Context) (response, error) {
	s.cfg.Backups.CancelBackup()
	return s.getBackup(c)
}

func describeBackup(status broker.BackupStatus) api.Backup {
	backup := api.Backup{
		Path:        status.Path,
		State:       api.BackupRunning,
		Time:        status.Time,
		Bytes:       status.Bytes,
		CopiedBytes: status.CopiedBytes,
		Damage:      status.Damage,
	}
	switch {
	case status.Err != nil:
		backup.State, backup.Error = api.BackupFailed, status.Err.Error()
	case status.HasEnded:
		backup.State = api.BackupCompleted
	}
	return backup
}
