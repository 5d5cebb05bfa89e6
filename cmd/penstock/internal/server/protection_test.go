package server

import (
	"context"
	"log/slog"
	"net"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/installation"
)

func TestKeysThatPromiseProtectionRefuseTheStart(t *testing.T) {
	for _, test := range []struct {
		key, value string
		parts      parts
	}{
		{"broker.ssl.keystore.location", "/keys.pem", brokerParts},
		{"authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer", brokerParts},
		{"super.users", "admin", serverParts},
		{"rest.authentication", "digest", serverParts},
		{"rest.authentication", "bearer", serverParts},
		{"rest.authentication", "mtls", serverParts},
		{"rest.max.connections", "0", brokerParts},
		{"bootstrap.user", "admin", serverParts},
		{"allow.insecure.listeners", "yes", serverParts},
		{"access.storage.topic", "users", serverParts},
		{"audit.dir", filepath.Join(installation.PluginDir(), "audit"), serverParts},
		{"ssl.keystore.location", "/keys.pem", serverParts},
		{"listeners", "https://127.0.0.1:0", serverParts},
		{"admin.listeners", "https://127.0.0.1:0", serverParts},
		{"rest.advertised.listener", "https", serverParts},
		{"rest.extension.classes", "org.apache.kafka.connect.rest.basic.auth.extension.BasicAuthSecurityRestExtension", serverParts},
	} {
		t.Run(test.key, func(t *testing.T) {
			s := &Settings{values: map[string]string{
				"data-dir":         filepath.Join(t.TempDir(), "data"),
				"broker.listeners": "127.0.0.1:0",
				"listeners":        "127.0.0.1:0",
				"log.level":        "error",
			}}
			s.values[test.key] = test.value

			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second) // for a node that does start
			defer cancel()
			err := runNode(ctx, s, test.parts)

			if err == nil || !strings.Contains(err.Error(), strings.TrimPrefix(test.key, "broker.")) {
				t.Fatalf("%s=%s: %v, want an error that names the key", test.key, test.value, err)
			}
		})
	}
}

// publicListener claims an address that other machines can reach. Tests open none of those.
type publicListener struct{ net.Listener }

func (publicListener) Addr() net.Addr { return &net.TCPAddr{IP: net.IPv4zero, Port: 8083} }

func TestAnOpenRESTInterfaceIsOnlyForLoopback(t *testing.T) {
	for key, value := range map[string]string{"log.level": "info", "super.users": "User:admin", "broker.super.users": "User:admin", "allow.insecure.listeners": "true"} {
		n := &node{settings: &Settings{values: map[string]string{key: value}}, log: slog.New(slog.DiscardHandler)}
		n.restConfig.AdminListeners = []net.Listener{publicListener{}}
		if err := n.openAccess(serverParts); err != nil {
			t.Fatal(err)
		}

		err := n.checkOpenListeners()

		if isRefused := err != nil && strings.HasPrefix(err.Error(), "admin.listeners"); isRefused != (key == "log.level") {
			t.Errorf("with %s=%s: %v", key, value, err)
		}
		_ = n.audit.Close()
	}
}
