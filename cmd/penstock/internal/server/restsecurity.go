package server

import (
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/admission"
	"github.com/penstockio/penstock/internal/access/audit"
	"github.com/penstockio/penstock/internal/access/localsocket"
	"github.com/penstockio/penstock/internal/access/login"
	"github.com/penstockio/penstock/internal/access/servertls"
	"github.com/penstockio/penstock/internal/format/keystore"
	"github.com/penstockio/penstock/internal/peer"
	"github.com/penstockio/penstock/rest"
	"github.com/penstockio/penstock/runtime/kafka"
)

// The beginnings of the keys for TLS, as in Kafka Connect.
const (
	httpsPrefix      = "listeners.https."
	adminHTTPSPrefix = "admin.listeners.https."
)

// restSecurityKeys returns the keys for TLS and tokens on the REST interface.
func restSecurityKeys() []string {
	keys := []string{
		httpsPrefix + login.MappingRulesKey, httpsPrefix + login.NameSourceKey, httpsPrefix + "ssl.endpoint.identification.algorithm",
	}
	for _, key := range servertls.Keys {
		keys = append(keys, httpsPrefix+key, adminHTTPSPrefix+key)
	}
	for _, key := range login.TokenKeys {
		keys = append(keys, "rest."+key)
	}
	return keys
}

// readRESTSecurity adds to n.restConfig how callers are served and logged in. The listeners must be open.
func (n *node) readRESTSecurity() (err error) {
	cfg := &n.restConfig
	cfg.Security = rest.Security{Access: n.security.Access, AuditDir: n.settings.auditDir(), Hosts: n.settings.ownHosts()}
	if cfg.Limits, err = n.settings.restLimits(); err != nil {
		return err
	}
	if err := n.readTLS(); err != nil {
		return err
	}

	if cfg.Security.Methods, err = rest.ParseLoginMethods(kafka.SplitList(n.settings.values["rest.authentication"])); err != nil {
		return err
	}
	if cfg.Security.Names, err = login.NewNameMapping(n.settings.withPrefix(httpsPrefix)); err != nil {
		return fmt.Errorf("reading the settings that begin with %s: %w", httpsPrefix, err)
	}
	if cfg.Security.Tokens, err = login.NewTokens(n.settings.tokenSettings(), cfg.Log); err != nil {
		return fmt.Errorf("reading the settings that begin with rest.sasl.oauthbearer. or broker.sasl.oauthbearer.: %w", err)
	}
	return n.checkLoginMethods()
}

// checkLoginMethods returns an error if rest.authentication names a method with which nobody could log in.
func (n *node) checkLoginMethods() error {
	cfg := n.restConfig
	if slices.Contains(cfg.Security.Methods, rest.BearerLogin) && cfg.Security.Tokens == nil {
		return fmt.Errorf("rest.authentication: bearer needs rest.%s", login.JWKSKey)
	}

	asks := func(s *servertls.Server) bool { return s != nil && s.AsksForCertificates() }
	if slices.Contains(cfg.Security.Methods, rest.CertificateLogin) && !asks(cfg.TLS) && !asks(cfg.AdminTLS) {
		return fmt.Errorf("rest.authentication: mtls needs a listener with https, and %sssl.client.auth=requested or required", httpsPrefix)
	}

	for _, key := range []string{httpsPrefix + login.MappingRulesKey, httpsPrefix + login.NameSourceKey} {
		isSet := !slices.Contains([]string{"", "DEFAULT"}, strings.TrimSpace(n.settings.values[key]))
		if isSet && !asks(cfg.TLS) && !asks(cfg.AdminTLS) {
			return fmt.Errorf("%s has no effect, since no client is asked for a certificate: set %sssl.client.auth", key, httpsPrefix)
		}
	}
	return nil
}

// tokenSettings returns the settings for tokens. Each is that of the broker, unless the REST interface has its own.
func (s *Settings) tokenSettings() map[string]string {
	settings := map[string]string{}
	for _, key := range login.TokenKeys {
		if value := s.Get("rest."+key, s.values["broker."+key]); value != "" {
			settings[key] = value
		}
	}
	return settings
}

// readTLS reads the certificates of the listeners, and those with which other workers are called.
func (n *node) readTLS() (err error) {
	cfg := &n.restConfig
	settings, adminSettings := n.settings.withPrefix(httpsPrefix), n.settings.withPrefix(adminHTTPSPrefix)

	isUsed := slices.ContainsFunc(cfg.Listeners, rest.IsHTTPS)
	if isUsed {
		if cfg.TLS, err = servertls.New(settings, cfg.Log); err != nil {
			return fmt.Errorf("listeners has https, whose keys begin with %q: %w", httpsPrefix, err)
		}
		n.metrics.MustRegister(cfg.TLS.Metrics("rest")...)
	}

	if slices.ContainsFunc(cfg.AdminListeners, rest.IsHTTPS) {
		if len(adminSettings) == 0 {
			adminSettings, isUsed = settings, true
		}
		if cfg.AdminTLS, err = servertls.New(adminSettings, cfg.Log); err != nil {
			return fmt.Errorf("admin.listeners has https, whose keys begin with %q: %w", adminHTTPSPrefix, err)
		}
		n.metrics.MustRegister(cfg.AdminTLS.Metrics("rest-admin")...)
	}

	if len(settings) > 0 && !isUsed || len(adminSettings) > 0 && cfg.AdminTLS == nil {
		n.log.Warn("there are keys for https, but their listeners serve plain HTTP: write them as https://host:port")
	}
	if cfg.PeerTLS, err = peerTLS(settings, cfg.TLS); err != nil {
		return fmt.Errorf("reading the settings that begin with %s: %w", httpsPrefix, err)
	}
	return nil
}

// peerTLS returns the configuration of calls to other workers. They trust the listener's truststore, heed its list of
// revoked certificates, and show its first certificate. The files are read for each connection. listener may be nil.
func peerTLS(settings map[string]string, listener *servertls.Server) (peer.TLSConfig, error) {
	settings = maps.Clone(settings)
	settings[keystore.KeystoreKey], _, _ = strings.Cut(settings[keystore.KeystoreKey], ",")
	atStart, err := kafka.TLSConfig(settings)
	if err != nil {
		return nil, err
	}

	var lastGood atomic.Pointer[tls.Config]
	lastGood.Store(atStart)
	return func() *tls.Config {
		if current, err := kafka.TLSConfig(settings); err == nil { // the listener reports a file that can't be used
			lastGood.Store(current)
		}
		config := lastGood.Load().Clone()

		verify := config.VerifyConnection
		config.VerifyConnection = func(state tls.ConnectionState) (err error) {
			if verify != nil {
				err = verify(state)
			}
			if err == nil && listener != nil {
				err = listener.CheckRevoked(state.PeerCertificates)
			}
			if err != nil {
				return &tls.CertificateVerificationError{UnverifiedCertificates: state.PeerCertificates, Err: err}
			}
			return nil
		}
		return config
	}, nil
}

// ownHosts returns the names under which the REST interface may be called.
func (s *Settings) ownHosts() []string {
	hosts := kafka.SplitList(s.values["rest.allowed.hosts"] + "," + s.values["rest.advertised.host.name"])
	for _, address := range kafka.SplitList(s.values["listeners"] + "," + s.values["admin.listeners"]) {
		if _, hostPort, hasScheme := strings.Cut(address, "://"); hasScheme {
			address = hostPort
		}

		host, _, _ := net.SplitHostPort(address) // a malformed one was not listened on
		switch ip := net.ParseIP(host); {
		case host != "" && ip == nil:
			hosts = append(hosts, host)
		case !ip.IsLoopback():
			if name, err := os.Hostname(); err == nil {
				hosts = append(hosts, name)
			}
		}
	}
	return hosts
}

func (s *Settings) restLimits() (admission.Limits, error) {
	limits := admission.DefaultLimits()
	return limits, errors.Join(
		s.readCount("rest.max.connections", &limits.Connections),
		s.readCount("rest.max.connections.per.ip", &limits.PerAddress),
		s.readCount("rest.max.connection.creation.rate", &limits.Rate),
		s.readCount("rest.max.connection.creation.rate.per.ip", &limits.RatePerAddress),
		s.readCount("rest.max.pending.logins", &limits.Pending),
	)
}

// advertisedListener returns the listener that other workers are told.
func (n *node) advertisedListener() (net.Listener, error) {
	protocol := strings.ToLower(strings.TrimSpace(n.settings.values["rest.advertised.listener"]))
	for _, listener := range n.restConfig.Listeners {
		if protocol == "" || protocol == protocolOf(listener) {
			return listener, nil
		}
	}
	return nil, fmt.Errorf("rest.advertised.listener=%s must be http or https, and listeners must have an address with it", protocol)
}

func protocolOf(listener net.Listener) string {
	if rest.IsHTTPS(listener) {
		return "https"
	}
	return "http"
}

// openSocket opens the local socket. The broker must hold the data directory. A node works without the socket, as on a file
// system that can't have one.
func (n *node) openSocket() {
	socket, err := localsocket.Listen(n.settings.Get("data-dir", DefaultDataDir), func(why string) {
		event := access.Origin{Interface: "local"}.Event(audit.Login)
		event.Why = why
		n.audit.Note(event, nil)
	})
	if err != nil {
		n.log.Warn("there is no local socket, so penstock user and penstock acl need a login", "error", err)
		return
	}
	n.restConfig.Socket = socket
}
