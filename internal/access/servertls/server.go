package servertls

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/penstockio/penstock/internal/format/keystore"
)

const (
	// checkInterval is how often the files are looked at. SIGHUP does it at once.
	checkInterval = 5 * time.Second

	// expiryNotice is how long before its end a certificate is warned of.
	expiryNotice = 30 * 24 * time.Hour
)

// Server is the TLS configuration of a listener. It is safe for concurrent use.
type Server struct {
	settings map[string]string
	log      *slog.Logger
	current  atomic.Pointer[loaded]

	mu      sync.Mutex
	files   string // their hashes when they were last read
	problem error  // why they could not be used then
}

// New reads the files that the settings name. Each error names its key.
func New(settings map[string]string, log *slog.Logger) (*Server, error) {
	s := &Server{settings: settings, log: log}
	s.files = s.describeFiles()

	l, err := load(settings)
	if err != nil {
		return nil, err
	}
	s.current.Store(l)
	return s, nil
}

// Config returns the configuration for a tls.Conn or an http.Server. Each handshake uses the files as they are then.
func (s *Server) Config() *tls.Config {
	return &tls.Config{
		MinVersion:         tls.VersionTLS12,
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return s.current.Load().config, nil },
	}
}

// AsksForCertificates reports whether clients may or must send a certificate.
func (s *Server) AsksForCertificates() bool {
	return s.current.Load().config.ClientAuth != tls.NoClientCert
}

// RequiresCertificates reports whether a client without a certificate is refused.
func (s *Server) RequiresCertificates() bool {
	mode := s.current.Load().config.ClientAuth
	return mode == tls.RequireAnyClientCert || mode == tls.RequireAndVerifyClientCert
}

// Verify returns an error if the certificates of a client are no longer trusted. A client without any passes.
func (s *Server) Verify(certificates []*x509.Certificate) error {
	return s.current.Load().verify(certificates)
}

// CheckRevoked returns an error if one of the certificates is on the list of revoked ones.
func (s *Server) CheckRevoked(certificates []*x509.Certificate) error {
	return s.current.Load().checkRevoked([][]*x509.Certificate{certificates})
}

// Watch reads the files again whenever they change, until ctx ends. After that it calls onChange, which should Verify the
// clients that are connected.
func (s *Server) Watch(ctx context.Context, onChange func()) {
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP)
	defer signal.Stop(hangups)
	tick := time.NewTicker(checkInterval)
	defer tick.Stop()

	var warnedAt time.Time
	for {
		if warning := s.Warning(); warning != "" && time.Since(warnedAt) > 24*time.Hour {
			s.log.Warn(warning)
			warnedAt = time.Now()
		}

		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		case <-hangups:
		}
		if s.Reload() {
			onChange()
		}
	}
}

// Reload reads the files if they have changed, and reports whether others are in use now.
func (s *Server) Reload() bool {
	s.mu.Lock()
	defer s.mu.Unlock()

	files := s.describeFiles()
	if files == s.files && s.problem == nil {
		return false
	}

	l, err := load(s.settings)
	if err != nil && files != s.files {
		s.log.Error("the files for TLS have changed and can't be used; the earlier ones go on serving", "error", err)
	}
	s.files, s.problem = files, err
	if err != nil {
		return false
	}

	s.current.Store(l)
	s.log.Info("the files for TLS were read again", "expires", s.Expiry().Format(time.DateOnly))
	return true
}

func (s *Server) describeFiles() string {
	paths := strings.Split(s.settings[keystore.KeystoreKey], ",")
	paths = append(paths, s.settings[keystore.TruststoreKey], s.settings[crlKey])

	var description strings.Builder
	for _, path := range paths {
		// A new file can have the size and the time of the old one.
		if content, err := os.ReadFile(strings.TrimPrefix(strings.TrimSpace(path), "file:")); err == nil {
			fmt.Fprintf(&description, "%s %x\n", path, sha256.Sum256(content))
		}
	}
	return description.String()
}

// Expiry returns when the first of the server's certificates expires.
func (s *Server) Expiry() (first time.Time) {
	for _, certificate := range s.current.Load().config.Certificates {
		if end := certificate.Leaf.NotAfter; first.IsZero() || end.Before(first) {
			first = end
		}
	}
	return first
}

// HasProblem reports whether the files have changed and can't be used.
func (s *Server) HasProblem() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.problem != nil
}

// Warning returns what an operator has to do soon, or "". It names no file, so anybody may see it.
func (s *Server) Warning() string {
	switch end := s.Expiry(); {
	case s.HasProblem():
		return "the files for TLS have changed and can't be used; the log says why"
	case time.Until(end) < expiryNotice:
		return "the certificate for TLS expires on " + end.Format(time.DateOnly)
	}
	return ""
}
