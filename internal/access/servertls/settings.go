package servertls

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/penstockio/penstock/internal/format/keystore"
	"github.com/penstockio/penstock/internal/format/textfile"
)

const (
	clientAuthKey = "ssl.client.auth"
	protocolsKey  = "ssl.enabled.protocols"
	ciphersKey    = "ssl.cipher.suites"
	crlKey        = "ssl.crl.location" // not Kafka's
)

// Keys lists the settings that New reads.
var Keys = append([]string{clientAuthKey, protocolsKey, ciphersKey, crlKey}, keystore.Keys...)

// loaded is what the files said at one moment.
type loaded struct {
	config  *tls.Config
	revoked map[serial]bool
}

// serial identifies a certificate.
type serial struct{ issuer, number string }

func load(settings map[string]string) (l *loaded, err error) {
	l = &loaded{config: &tls.Config{MinVersion: tls.VersionTLS12}}
	if l.config.Certificates, err = readCertificates(settings); err != nil {
		return nil, err
	}
	if err := errors.Join(setProtocols(l.config, settings), setCiphers(l.config, settings)); err != nil {
		return nil, err
	}

	// crypto/tls only asks for the certificates. VerifyConnection, which is set below, verifies them.
	switch mode := strings.ToLower(strings.TrimSpace(settings[clientAuthKey])); mode {
	case "", "none":
		if settings[crlKey] != "" {
			return nil, fmt.Errorf("%s has no effect without %s", crlKey, clientAuthKey)
		}
		return l, nil
	case "requested":
		l.config.ClientAuth = tls.RequestClientCert
	case "required":
		l.config.ClientAuth = tls.RequireAnyClientCert
	default:
		return nil, fmt.Errorf("%s must be none, requested or required, not %q", clientAuthKey, mode)
	}

	if l.config.ClientCAs, err = keystore.Authorities(settings); err != nil {
		return nil, err
	}
	if l.config.ClientCAs == nil {
		return nil, fmt.Errorf("%s needs %s: otherwise each public authority could name users", clientAuthKey, keystore.TruststoreKey)
	}
	if l.revoked, err = readRevoked(strings.TrimSpace(settings[crlKey])); err != nil {
		return nil, fmt.Errorf("%s %s can't be read: %w", crlKey, settings[crlKey], err)
	}

	l.config.SessionTicketsDisabled = true // a resumed session would not be checked against new authorities
	l.config.VerifyConnection = func(state tls.ConnectionState) error { return l.verify(state.PeerCertificates) }
	return l, nil
}

// readCertificates returns the server's certificates. With several key stores, the name that a client asks for decides.
func readCertificates(settings map[string]string) (certificates []tls.Certificate, err error) {
	for path := range strings.SplitSeq(settings[keystore.KeystoreKey], ",") {
		one := maps.Clone(settings)
		one[keystore.KeystoreKey] = path
		certificate, err := keystore.Certificate(one)
		if err != nil {
			return nil, err
		}
		if certificate == nil {
			return nil, fmt.Errorf("TLS needs %s, a file with the server's certificate and its key", keystore.KeystoreKey)
		}

		if end := certificate.Leaf.NotAfter; time.Now().After(end) {
			return nil, fmt.Errorf("the certificate in %s has expired on %s",
				cmp.Or(path, "ssl.keystore.certificate.chain"), end.Format(time.DateOnly))
		}
		certificates = append(certificates, *certificate)
	}
	return certificates, nil
}

func splitList(list string) []string {
	return strings.FieldsFunc(list, func(r rune) bool { return r == ',' || r == ' ' })
}

func setProtocols(config *tls.Config, settings map[string]string) error {
	protocols := splitList(settings[protocolsKey])
	has12, has13 := slices.Contains(protocols, "TLSv1.2"), slices.Contains(protocols, "TLSv1.3")
	switch {
	case len(protocols) > 0 && !has12 && !has13:
		return fmt.Errorf("%s must have TLSv1.2 or TLSv1.3; older versions are never served", protocolsKey)
	case has13 && !has12:
		config.MinVersion = tls.VersionTLS13
	case has12 && !has13:
		config.MaxVersion = tls.VersionTLS12
	}
	return nil
}

// suitesOfTLS13 are all safe. Package tls can only serve all of them, or none.
var suitesOfTLS13 = []string{"TLS_AES_128_GCM_SHA256", "TLS_AES_256_GCM_SHA384", "TLS_CHACHA20_POLY1305_SHA256"}

// setCiphers limits the cipher suites. As in Java, a list without those of TLS 1.3 turns that version off.
func setCiphers(config *tls.Config, settings map[string]string) error {
	names, safe := splitList(settings[ciphersKey]), tls.CipherSuites()
	for _, name := range names {
		i := slices.IndexFunc(safe, func(suite *tls.CipherSuite) bool { return suite.Name == name })
		if i < 0 {
			return fmt.Errorf("%s: %s is not known, or not safe", ciphersKey, name)
		}
		config.CipherSuites = append(config.CipherSuites, safe[i].ID)
	}

	missing := slices.DeleteFunc(slices.Clone(suitesOfTLS13), func(name string) bool { return slices.Contains(names, name) })
	switch {
	case len(names) == 0 || len(missing) == 0 || config.MaxVersion == tls.VersionTLS12:
		return nil
	case len(missing) == len(suitesOfTLS13) && config.MinVersion < tls.VersionTLS13:
		config.MaxVersion = tls.VersionTLS12
		return nil
	}
	return fmt.Errorf("%s: the suites of TLS 1.3 can only be served all together. Add %s, or set %s=TLSv1.2",
		ciphersKey, strings.Join(missing, " and "), protocolsKey)
}

// readRevoked reads certificate revocation lists: one in DER, or several in PEM. Their signatures are not checked. The file is
// the operator's, and all that it can do is to refuse certificates.
func readRevoked(path string) (map[serial]bool, error) {
	if path == "" {
		return nil, nil
	}
	content, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}

	var lists [][]byte
	for block, rest := pem.Decode(textfile.Decode(content)); block != nil; block, rest = pem.Decode(rest) {
		lists = append(lists, block.Bytes)
	}
	if lists == nil {
		lists = [][]byte{content}
	}

	revoked := map[serial]bool{}
	for _, encoded := range lists {
		list, err := x509.ParseRevocationList(encoded)
		if err != nil {
			return nil, err
		}
		for _, entry := range list.RevokedCertificateEntries {
			revoked[serial{list.Issuer.String(), entry.SerialNumber.String()}] = true
		}
	}
	return revoked, nil
}

func (l *loaded) checkRevoked(chains [][]*x509.Certificate) error {
	for _, certificate := range slices.Concat(chains...) {
		if l.revoked[serial{certificate.Issuer.String(), certificate.SerialNumber.String()}] {
			return fmt.Errorf("the certificate of %s is revoked", certificate.Subject)
		}
	}
	return nil
}
