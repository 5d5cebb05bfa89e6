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

// backupHandlers serve backups of the broker's data.
type backupHandlers struct {
	backups Backups
}

// route adds the calls for backups. They are answered even before the worker is ready.
func (h backupHandlers) route(engine *gin.Engine) {
	group := engine.Group("/api/v1/broker/backup", h.requireBroker)
	group.POST("", respond(h.startBackup))
	group.GET("", respond(h.getBackup))
	group.DELETE("", respond(h.cancelBackup))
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

func (h backupHandlers) requireBroker(c *gin.Context) {
	if h.backups == nil {
		abort(c, api.Errorf(http.StatusNotFound, "This node has no broker, and so no data: ask the server that runs the broker"))
	}
}

func (h backupHandlers) startBackup(c *gin.Context) (response, error) {
	var request api.BackupRequest
	if err := decodeBody(c, &request); err != nil {
		return response{}, err
	}

	status, err := h.backups.StartBackup(request.Path)
	switch {
	case errors.Is(err, broker.ErrBackupPath):
		return response{}, api.Errorf(http.StatusBadRequest, "%v", err)
	case errors.Is(err, broker.ErrBackupRunning):
		return response{}, api.Errorf(http.StatusConflict, "%v", err)
	}
	return response{status: http.StatusAccepted, body: describeBackup(status)}, err
}

func (h backupHandlers) getBackup(*gin.Context) (response, error) {
	status, exists := h.backups.LastBackup()
	if !exists {
		return response{}, api.Errorf(http.StatusNotFound, "No backup was begun since the server started")
	}
	return success(describeBackup(status)), nil
}

func (h backupHandlers) cancelBackup(c *gin.Context) (response, error) {
	h.backups.CancelBackup()
	return h.getBackup(c)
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
