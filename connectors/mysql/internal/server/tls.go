package server

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"os"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// tls gives the settings of the modes that need it; nil: plain.
func (c *Config) tls() (*tls.Config, error) {
	switch c.SSLMode {
	case "disabled", "disable", "preferred":
		// preferred means encrypted when the server offers it; on a loopback or a server without it, plain.
		if c.SSLMode != "preferred" || isLoopback(c.Host) {
			return nil, nil
		}
		return &tls.Config{InsecureSkipVerify: true}, nil // "preferred" verifies nothing, as MySQL defines it
	case "required", "trust":
		return &tls.Config{InsecureSkipVerify: true}, nil // as MySQL defines it
	}
	t := &tls.Config{ServerName: c.Host, MinVersion: tls.VersionTLS12}
	if c.CA != "" {
		pem, err := os.ReadFile(c.CA)
		if err != nil {
			return nil, connectapi.ConfigError("database.ssl.ca", fmt.Errorf("reading the authority's certificate: %w", err))
		}
		t.RootCAs = x509.NewCertPool()
		if !t.RootCAs.AppendCertsFromPEM(pem) {
			return nil, connectapi.ConfigError("database.ssl.ca", fmt.Errorf("%s holds no PEM certificate", c.CA))
		}
	}
	if c.SSLMode == "verify_ca" || c.SSLMode == "verify-ca" {
		roots := t.RootCAs
		t.InsecureSkipVerify = true // the chain is verified below, the name is not, as the mode says
		t.VerifyConnection = func(cs tls.ConnectionState) error {
			inter := x509.NewCertPool()
			for _, cert := range cs.PeerCertificates[1:] {
				inter.AddCert(cert)
			}
			_, err := cs.PeerCertificates[0].Verify(x509.VerifyOptions{Roots: roots, Intermediates: inter})
			return err
		}
	}
	return t, nil
}

func isLoopback(host string) bool {
	ip := net.ParseIP(host)
	return host == "localhost" || ip != nil && ip.IsLoopback()
}
