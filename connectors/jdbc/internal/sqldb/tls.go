package sqldb

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"strings"

	"github.com/penstockio/penstock/internal/keystore"
)

// tlsMode says whether a connection is encrypted, and what is checked of the server's certificate.
type tlsMode uint8

const (
	tlsDisabled  tlsMode = iota
	tlsPreferred         // if the server offers it; nothing is checked
	tlsRequired          // nothing is checked
	tlsVerifyAuthority
	tlsVerifyName
)

// tlsModes has the values of sslmode of all Java drivers, in lower case and with hyphens.
var tlsModes = map[string]tlsMode{
	"disable": tlsDisabled, "disabled": tlsDisabled, "false": tlsDisabled,
	"allow": tlsPreferred, "prefer": tlsPreferred, "preferred": tlsPreferred,
	"require": tlsRequired, "required": tlsRequired, "trust": tlsRequired,
	"verify-ca":   tlsVerifyAuthority,
	"verify-full": tlsVerifyName, "verify-identity": tlsVerifyName, "true": tlsVerifyName,
}

// security is what a URL says about TLS.
type security struct {
	mode         tlsMode
	authorities  *x509.CertPool // nil: those of the system
	certificates []tls.Certificate
}

func postgreSQLSecurity(u *jdbcURL) (*security, error) {
	s := &security{mode: tlsPreferred}
	if u.takeBool("ssl") {
		s.mode = tlsVerifyName
	}
	if err := s.takeMode(u); err != nil {
		return nil, err
	}
	if strings.HasSuffix(u.take("sslfactory"), ".NonValidatingFactory") {
		s.mode = min(s.mode, tlsRequired)
	}

	if err := s.trust(keystore.Store{Path: u.take("sslrootcert")}); err != nil {
		return nil, err
	}

	key := keystore.Store{Path: u.take("sslkey"), Password: u.take("sslpassword")}
	if certificate := u.take("sslcert"); certificate != "" && !strings.HasSuffix(key.Path, ".p12") {
		text, err := keystore.JoinAsPEM(certificate, key.Path)
		if err != nil {
			return nil, err
		}
		key.Path, key.PEM = "", text
	}
	return s, s.identify(key)
}

func mySQLSecurity(u *jdbcURL) (*security, error) {
	useSSL := strings.ToLower(u.take("useSSL"))
	isRequired, isVerified := u.takeBool("requireSSL"), u.takeBool("verifyServerCertificate")
	isTrusted := u.takeBool("trustServerCertificate")

	s := &security{mode: tlsPreferred}
	switch {
	case useSSL == "false":
		s.mode = tlsDisabled
	case u.dialect == MariaDB && useSSL == "true" && !isTrusted:
		s.mode = tlsVerifyName
	case isVerified:
		s.mode = tlsVerifyAuthority
	case isRequired || u.dialect == MariaDB && useSSL == "true":
		s.mode = tlsRequired
	}
	if err := s.takeMode(u); err != nil {
		return nil, err
	}

	authorities := keystore.Store{
		Path:     u.take("trustCertificateKeyStoreUrl", "trustStore", "serverSslCert"),
		Password: u.take("trustCertificateKeyStorePassword", "trustStorePassword"),
	}
	if strings.HasPrefix(authorities.Path, "-----BEGIN ") {
		authorities.Path, authorities.PEM = "", authorities.Path
	}
	if err := s.trust(authorities); err != nil {
		return nil, err
	}

	// The content of a store decides its format.
	u.take("trustCertificateKeyStoreType", "trustStoreType", "clientCertificateKeyStoreType", "keyStoreType")
	return s, s.identify(keystore.Store{
		Path:        u.take("clientCertificateKeyStoreUrl", "keyStore"),
		Password:    u.take("clientCertificateKeyStorePassword", "keyStorePassword"),
		KeyPassword: u.take("keyPassword"),
	})
}

func sqlServerSecurity(u *jdbcURL) (*security, error) {
	s := &security{mode: tlsVerifyName}
	if u.takeBool("trustServerCertificate") || strings.EqualFold(u.take("encrypt"), "false") {
		s.mode = tlsRequired // the login is encrypted in any case
	}
	return s, s.trust(keystore.Store{Path: u.take("trustStore"), Password: u.take("trustStorePassword")})
}

// takeMode sets the mode that the property sslmode names, if there is one.
func (s *security) takeMode(u *jdbcURL) error {
	name := u.take("sslmode")
	if name == "" {
		return nil
	}

	var ok bool
	if s.mode, ok = tlsModes[strings.ReplaceAll(strings.ToLower(name), "_", "-")]; !ok {
		return errors.New("sslmode must be disable, prefer, require, verify-ca or verify-full")
	}
	return nil
}

// trust reads the authorities of a store, unless it is empty.
func (s *security) trust(store keystore.Store) error {
	if store.Path == "" && store.PEM == "" {
		return nil
	}

	s.authorities = x509.NewCertPool()
	if err := store.AddAuthorities(s.authorities); err != nil {
		return fmt.Errorf("reading the trusted certificates %s: %w", store.Path, err)
	}
	return nil
}

// identify reads the client's certificate from a store, unless it is empty.
func (s *security) identify(store keystore.Store) error {
	if store.Path == "" && store.PEM == "" {
		return nil
	}

	certificate, err := store.ReadCertificate()
	if err != nil {
		return fmt.Errorf("reading the client's certificate %s: %w", store.Path, err)
	}
	s.certificates = []tls.Certificate{*certificate}
	return nil
}

// configFor returns the settings for a connection to a host.
func (s *security) configFor(host string) *tls.Config {
	cfg := &tls.Config{
		ServerName:         host,
		RootCAs:            s.authorities,
		Certificates:       s.certificates,
		InsecureSkipVerify: s.mode != tlsVerifyName,
	}
	if s.mode == tlsVerifyAuthority {
		cfg.VerifyConnection = func(state tls.ConnectionState) error {
			return keystore.VerifyChain(state.PeerCertificates, s.authorities)
		}
	}
	return cfg
}
