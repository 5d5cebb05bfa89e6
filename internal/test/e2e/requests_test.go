package e2e

import (
	"path/filepath"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func TestRequestsInABrowser(t *testing.T) {
	tier.In(t, tier.Browser)
	testenv.Need(t, "browser")
	s := newServer(t, "datagen")
	password := filepath.Join(s.Dir, "password")
	write(t, password, "admin-password")
	s.Env = []string{"PENSTOCK_BOOTSTRAP_USER=admin", "PENSTOCK_BOOTSTRAP_PASSWORD_FILE=" + password}
	s.Start(t)

	inBrowser(t, s, "requests.test.js")
}
