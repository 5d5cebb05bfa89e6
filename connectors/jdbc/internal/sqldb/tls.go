package sqldb

import (
	"crypto/tls"
	"errors"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tlsconfig"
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
	mode   tlsMode
	config *tls.Config // without the name of the server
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

	own := tlsconfig.Store{Path: u.take("sslkey"), Password: connectapi.Password(u.take("sslpassword"))}
	if certificate := u.take("sslcert"); !strings.HasSuffix(own.Path, ".p12") {
		own.CertificatePath = certificate
	}

	root := u.take("sslrootcert")
	if root == "system" { // as in libpq, it also asks for the server's name
		root, s.mode = "", tlsVerifyName
	}
	u.ignoresAuthorities = root != "" && s.mode < tlsVerifyAuthority
	return s, s.read(tlsconfig.Store{Path: root}, own)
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

	authorities := tlsconfig.Store{
		Path:     u.take("trustCertificateKeyStoreUrl", "trustStore", "serverSslCert", "ssl-ca"),
		Password: connectapi.Password(u.take("trustCertificateKeyStorePassword", "trustStorePassword")),
	}
	u.ignoresAuthorities = authorities.Path != "" && s.mode < tlsVerifyAuthority
	if strings.HasPrefix(authorities.Path, "-----BEGIN ") {
		authorities.Path, authorities.PEM = "", authorities.Path
	}

	// The content of a store decides its format.
	u.take("trustCertificateKeyStoreType", "trustStoreType", "clientCertificateKeyStoreType", "keyStoreType")
	return s, s.read(authorities, tlsconfig.Store{
		Path:        u.take("clientCertificateKeyStoreUrl", "keyStore"),
		Password:    connectapi.Password(u.take("clientCertificateKeyStorePassword", "keyStorePassword")),
		KeyPassword: connectapi.Password(u.take("keyPassword")),
	})
}

func sqlServerSecurity(u *jdbcURL) (*security, error) {
	s := &security{mode: tlsVerifyName}
	if u.takeBool("trustServerCertificate") || strings.EqualFold(u.take("encrypt"), "false") {
		s.mode = tlsRequired // the login is encrypted in any case
	}
	authorities := tlsconfig.Store{Path: u.take("trustStore"), Password: connectapi.Password(u.take("trustStorePassword"))}
	return s, s.read(authorities, tlsconfig.Store{})
}

// takeMode sets the mode that the property sslmode names, if there is one.
func (s *security) takeMode(u *jdbcURL) error {
	name := u.take("sslmode", "ssl-mode") // the URL of a source has the latter
	if name == "" {
		return nil
	}

	var ok bool
	if s.mode, ok = tlsModes[strings.ReplaceAll(strings.ToLower(name), "_", "-")]; !ok {
		return errors.New("sslmode must be disable, prefer, require, verify-ca or verify-full")
	}
	return nil
}

// read reads the stores, which may be empty. The mode must be set.
func (s *security) read(authorities, own tlsconfig.Store) (err error) {
	options := tlsconfig.Options{Authorities: []tlsconfig.Store{authorities}, Client: own}
	switch {
	case s.mode == tlsVerifyAuthority:
		options.Verify = tlsconfig.VerifyCA
	case s.mode < tlsVerifyAuthority:
		options.Verify = tlsconfig.VerifyNone
	}

	s.config, err = tlsconfig.New(options)
	return err
}

// configFor returns the settings for a connection to a host.
func (s *security) configFor(host string) *tls.Config {
	config := s.config.Clone()
	config.ServerName = host
	return config
}
