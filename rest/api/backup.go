package api

import (
	"context"
	"net/http"
	"time"
)

const backupPath = "/api/v1/broker/backup"

// BackupRequest asks for a backup of the bundled broker.
type BackupRequest struct {
	Path string `json:"path"` // of a new folder on the server, or its name in the first of broker.backup.dirs
}

// BackupState says whether a backup has ended, and how.
type BackupState string

// The states of a backup.
const (
	BackupRunning   BackupState = "RUNNING"
	BackupCompleted BackupState = "COMPLETED"
	BackupFailed    BackupState = "FAILED"
)

// Backup is the status of a backup.
type Backup struct {
	Path        string      `json:"path"`
	State       BackupState `json:"state"`
	Time        time.Time   `json:"time"` // it holds all that was durable then
	Bytes       int64       `json:"bytes"`
	CopiedBytes int64       `json:"copied_bytes"`
	Error       string      `json:"error,omitempty"`
	Damage      []string    `json:"damage,omitempty"` // in the broker's log, and so in the backup
}

// StartBackup begins a backup. It does not wait for its end.
func (c *Client) StartBackup(ctx context.Context, request BackupRequest) (Backup, error) {
	return call[Backup](ctx, c, http.MethodPost, backupPath, request)
}

// LastBackup returns the status of the backup that was begun last.
func (c *Client) LastBackup(ctx context.Context) (Backup, error) {
	return call[Backup](ctx, c, http.MethodGet, backupPath, nil)
}

// CancelBackup ends the backup that is being made, and returns its status.
func (c *Client) CancelBackup(ctx context.Context) (Backup, error) {
	return call[Backup](ctx, c, http.MethodDelete, backupPath, nil)
}
