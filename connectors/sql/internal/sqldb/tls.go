package sqldb

import (
	"crypto/tls"
	"errors"
	"net"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tlsconfig"
	"github.com/penstockio/penstock/connectors/internal/dbtls"
)

// security is what a URL says about TLS.
type security struct {
	dbtls.Policy
	mode   dbtls.Mode  // the effective one, after applyPolicy
	config *tls.Config // without the name of the server
}

// newSecurity returns the default for the servers of a URL. authority and mode are the names of its properties.
func newSecurity(u *jdbcURL, as login, authority, mode string) *security {
	s := &security{mode: dbtls.Preferred}
	s.UsesToken, s.AuthoritySetting, s.ModeSetting = as.UsesIAM(), "the URL's "+authority, "the URL's "+mode
	for _, address := range u.hosts {
		host, _, _ := net.SplitHostPort(address)
		s.Hosts = append(s.Hosts, host)
	}
	return s
}

func postgreSQLSecurity(u *jdbcURL, as login) (*security, error) {
	s := newSecurity(u, as, "sslrootcert", "sslmode")
	if u.takeBool("ssl") {
		s.mode = dbtls.VerifyName
	}
	if err := s.takeMode(u); err != nil {
		return nil, err
	}
	if strings.HasSuffix(u.take("sslfactory"), ".NonValidatingFactory") {
		s.mode, s.IsModeNamed = min(s.mode, dbtls.Required), true
	}

	own := tlsconfig.Store{Path: u.take("sslkey"), Password: connectapi.Password(u.take("sslpassword"))}
	if certificate := u.take("sslcert"); !strings.HasSuffix(own.Path, ".p12") {
		own.CertificatePath = certificate
	}

	root := u.take("sslrootcert")
	if root == "system" { // as in libpq, it also asks for the server's name
		root, s.mode = "", dbtls.VerifyName
	}
	s.applyPolicy(tlsconfig.Store{Path: root})
	return s, s.read(tlsconfig.Store{Path: root}, own)
}

func mySQLSecurity(u *jdbcURL, as login) (*security, error) {
	useSSL := strings.ToLower(u.take("useSSL"))
	isRequired, isVerified := u.takeBool("requireSSL"), u.takeBool("verifyServerCertificate")
	isTrusted := u.takeBool("trustServerCertificate")

	s := newSecurity(u, as, "ssl-ca", "ssl-mode")
	s.IsModeNamed = isTrusted
	switch {
	case useSSL == "false":
		s.mode = dbtls.Disabled
	case u.dialect == MariaDB && useSSL == "true" && !isTrusted:
		s.mode = dbtls.VerifyName
	case isVerified:
		s.mode = dbtls.VerifyCA
	case isRequired || u.dialect == MariaDB && useSSL == "true":
		s.mode = dbtls.Required
	}
	if err := s.takeMode(u); err != nil {
		return nil, err
	}

	authorities := tlsconfig.Store{
		Path:     u.take("trustCertificateKeyStoreUrl", "trustStore", "serverSslCert", "ssl-ca"),
		Password: connectapi.Password(u.take("trustCertificateKeyStorePassword", "trustStorePassword")),
	}
	s.applyPolicy(authorities)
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
	s := &security{mode: dbtls.VerifyName}
	if u.takeBool("trustServerCertificate") || strings.EqualFold(u.take("encrypt"), "false") {
		s.mode = dbtls.Required // the login is encrypted in any case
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

	s.mode, s.IsModeNamed = dbtls.ParseMode(name)
	if !s.IsModeNamed {
		return errors.New("sslmode must be disable, prefer, require, verify-ca or verify-full")
	}
	return nil
}

// applyPolicy raises the mode to what the authorities and the login need.
func (s *security) applyPolicy(authorities tlsconfig.Store) {
	s.Mode, s.HasAuthority = s.mode, authorities.Path != ""
	s.mode = s.EffectiveMode()
}

// read reads the stores, which may be empty. The mode must be set.
func (s *security) read(authorities, own tlsconfig.Store) (err error) {
	options := tlsconfig.Options{Authorities: []tlsconfig.Store{authorities}, Client: own}
	switch {
	case s.mode == dbtls.VerifyCA:
		options.Verify = tlsconfig.VerifyCA
	case s.mode < dbtls.VerifyCA:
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
