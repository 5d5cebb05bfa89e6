package rest

import (
	"strings"
	"testing"

	"github.com/penstockio/penstock/broker"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/accesstest"
)

// fakeBackups counts the backups that were begun.
type fakeBackups struct{ count int }

func (f *fakeBackups) StartBackup(path string) (broker.BackupStatus, error) {
	f.count++
	return broker.BackupStatus{Path: path}, nil
}

func (f *fakeBackups) LastBackup() (broker.BackupStatus, bool) {
	return broker.BackupStatus{}, f.count > 0
}
func (f *fakeBackups) CancelBackup() {}

func TestOnlyASuperUserWorksWithBackups(t *testing.T) {
	cfg, backups := newSecuredConfig(t), &fakeBackups{}
	cfg.Backups = backups
	accesstest.Allow(t, cfg.Security.Access, "User:shop", access.Cluster, access.ClusterName, access.All)
	accesstest.Allow(t, cfg.Security.Access, "User:shop", access.Topic, "*", access.All)
	s := New(cfg, &fakeWorker{})

	for _, method := range []string{"POST", "GET", "DELETE"} {
		expectAnswer(t, s, requestAs("shop", method+" /api/v1/broker/backup", `{"path":"a"}`), 403, "no super user")
	}
	expectAnswer(t, s, requestAs("admin", "POST /api/v1/broker/backup", `{"path":"monday"}`), 202, `"RUNNING"`)

	if backups.count != 1 || !strings.Contains(readAuditLog(t, cfg), "monday") {
		t.Errorf("%d backups were begun, want one, in the audit log:\n%s", backups.count, readAuditLog(t, cfg))
	}
}

func TestANodeWithoutABrokerMakesNoBackup(t *testing.T) {
	s := New(newSecuredConfig(t), &fakeWorker{})

	expectAnswer(t, s, requestAs("admin", "POST /api/v1/broker/backup", `{"path":"a"}`), 404, "has no broker")
}
