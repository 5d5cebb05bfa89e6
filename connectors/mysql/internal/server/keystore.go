package server

import (
	"crypto/tls"
	"crypto/x509"
	"errors"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/keystore"
)

// store is a file of certificates that the configuration names.
type store struct {
	key      string // of the configuration
	path     string
	password connectapi.Password
}

func (s store) file() keystore.Store {
	return keystore.Store{Path: s.path, Password: string(s.password)}
}

// readAuthorities returns the configured authorities. Without any it returns nil, which means those of the system.
func (c *Config) readAuthorities() (*x509.CertPool, error) {
	if c.CA == "" && c.Truststore == "" {
		return nil, nil
	}

	pool := x509.NewCertPool()
	for _, s := range []store{{caKey, c.CA, ""}, {truststoreKey, c.Truststore, c.TruststorePassword}} {
		if s.path == "" {
			continue
		}

		if err := s.file().AddAuthorities(pool); err != nil {
			return nil, s.explain(err)
		}
	}
	return pool, nil
}

func (c *Config) readClientCertificate() (*tls.Certificate, error) {
	s := store{keystoreKey, c.Keystore, c.KeystorePassword}
	certificate, err := s.file().ReadCertificate()
	if err != nil {
		return nil, s.explain(err)
	}
	return certificate, nil
}

func (s store) explain(err error) error {
	if errors.Is(err, keystore.ErrPassword) && s.key != caKey {
		return connectapi.ConfigErrorf(s.key+".password", "reading %s: %w; check %s.password", s.path, err, s.key)
	}
	return connectapi.ConfigErrorf(s.key, "reading %s=%s: %w", s.key, s.path, err)
}
