package server

import (
	"crypto/tls"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"github.com/penstockio/penstock/internal/access/servertls"
	"github.com/penstockio/penstock/internal/peer"
	"github.com/penstockio/penstock/internal/test/testenv"
)

func TestCallsToOtherWorkersFollowTheTruststoreAndRevocations(t *testing.T) {
	first, second := testenv.NewAuthority(t), testenv.NewAuthority(t)
	truststore := filepath.Join(t.TempDir(), "trusted.pem")
	trust := func(authority *testenv.Authority) {
		content, _ := os.ReadFile(authority.File)
		if err := os.WriteFile(truststore, content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	trust(first)
	settings := map[string]string{
		"ssl.keystore.location":   first.Issue("caller").File,
		"ssl.truststore.location": truststore,
		"ssl.crl.location":        second.CRLFile,
		"ssl.client.auth":         "requested",
	}
	listener, err := servertls.New(settings, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	config, err := peerTLS(settings, listener)
	if err != nil {
		t.Fatal(err)
	}

	certificate, other := second.Issue("other"), httptest.NewUnstartedServer(http.NotFoundHandler())
	other.TLS = &tls.Config{Certificates: []tls.Certificate{certificate.Certificate}}
	other.StartTLS()
	defer other.Close()
	isTrusted := func() bool {
		conn, err := peer.NewTransport(config).DialTLSContext(t.Context(), "tcp", other.Listener.Addr().String())
		return err == nil && conn.Close() == nil
	}

	if isTrusted() {
		t.Error("an unknown authority is trusted")
	}
	trust(second)
	if !isTrusted() {
		t.Error("the new authority is not trusted")
	}
	second.Revoke(certificate)
	listener.Reload()
	if isTrusted() {
		t.Error("a revoked certificate is trusted")
	}
}
