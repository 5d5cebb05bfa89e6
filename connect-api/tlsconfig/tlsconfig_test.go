package tlsconfig_test

import (
	"crypto/sha256"
	"crypto/tls"
	"encoding/hex"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tlsconfig"
	"github.com/penstockio/penstock/internal/test/tier"
)

func ExampleSettings() {
	type Config struct {
		Host string `connect:"host,required" doc:"Host of the server."`
		tlsconfig.Settings
	}
	definition, _ := connectapi.ConfigOf[Config]()
	cfg, _ := connectapi.DecodeConfig[Config](definition, map[string]string{"host": "db", "tls.ca": "missing.pem"})

	_, err := cfg.TLSConfig()
	fmt.Println(connectapi.AsError(err).Key)
	// Output: tls.ca
}

func TestServerIsVerifiedAsAsked(t *testing.T) {
	tier.In(t, tier.Full)
	server := httptest.NewTLSServer(http.NotFoundHandler()) // its certificate is for example.com
	defer server.Close()
	raw := server.Certificate().Raw
	trusted := []tlsconfig.Store{{}, {PEM: string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: raw}))}}
	sum := sha256.Sum256(raw)

	for name, c := range map[string]struct {
		options    tlsconfig.Options
		host       string
		isAccepted bool
	}{
		"trusted":           {tlsconfig.Options{Authorities: trusted}, "example.com", true},
		"other name":        {tlsconfig.Options{Authorities: trusted}, "other", false},
		"unknown authority": {tlsconfig.Options{}, "example.com", false},
		"only the CA":       {tlsconfig.Options{Verify: tlsconfig.VerifyCA, Authorities: trusted}, "other", true},
		"unknown CA":        {tlsconfig.Options{Verify: tlsconfig.VerifyCA}, "example.com", false},
		"nothing":           {tlsconfig.Options{Verify: tlsconfig.VerifyNone}, "other", true},
		"fingerprint":       {tlsconfig.Options{Fingerprint: hex.EncodeToString(sum[:])}, "other", true},
		"other fingerprint": {tlsconfig.Options{Fingerprint: strings.Repeat("ab", 32)}, "example.com", false},
	} {
		config, err := tlsconfig.New(c.options)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		config.ServerName = c.host

		conn, err := tls.Dial("tcp", server.Listener.Addr().String(), config)
		if err == nil {
			_ = conn.Close()
		}
		if (err == nil) != c.isAccepted {
			t.Errorf("%s: the handshake returns %v", name, err)
		}
	}
}

func TestErrorsNameTheSettingAndNoSecret(t *testing.T) {
	const store = "../../internal/format/keystore/testdata/keystore.jks"
	for _, c := range []struct {
		settings tlsconfig.Settings
		key      string
	}{
		{tlsconfig.Settings{TLSMode: "on"}, "tls.mode"},
		{tlsconfig.Settings{TLSCA: "-----BEGIN nothing"}, "tls.ca"},
		{tlsconfig.Settings{TLSCA: store, TLSCAPassword: "hunter2"}, "tls.ca.password"},
		{tlsconfig.Settings{TLSKey: store, TLSKeyPassword: "hunter2"}, "tls.key.password"},
		{tlsconfig.Settings{TLSKey: "-----BEGIN hunter2"}, "tls.key"},
		{tlsconfig.Settings{TLSCertificate: "missing.pem"}, "tls.key"},
	} {
		_, err := c.settings.TLSConfig()
		if err == nil || connectapi.AsError(err).Key != c.key || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("got %v, want an error under %s", err, c.key)
		}
	}
}
