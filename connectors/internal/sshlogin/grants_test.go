package sshlogin

import (
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/grants"
)

func TestATenantCannotLogInWithAKeyFile(t *testing.T) {
	t.Setenv(grants.DeniedVariable, grants.Join(grants.All()))

	_, err := PrivateKey{File: "/etc/penstock/id_ed25519", FileSetting: "ssh.key.file"}.Signer()

	if err == nil || !strings.Contains(err.Error(), "add ssh-keys to tenant.grants") {
		t.Errorf("got %v", err)
	}
}
