package tlsconfig

import (
	"bytes"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/keystore"
	"github.com/penstockio/penstock/internal/settingname"
)

// Verification is what a client checks of the server's certificate.
type Verification int

// The kinds of verification.
const (
	VerifyFull Verification = iota // a trusted authority has signed it, and it has the server's name
	VerifyCA                       // a trusted authority has signed it
	VerifyNone                     // nothing: the connection is encrypted, but the server may be anyone
)

// Options describe the TLS of a client. The zero value verifies the server with the authorities of the system.
type Options struct {
	Verify      Verification
	Authorities []Store // if all are empty, those of the system are trusted
	Client      Store   // the client's certificate and key, for mTLS; may be empty

	// Fingerprint is the SHA-256 of the server's certificate, or of one in its chain that has signed it, in hexadecimal
	// with or without colons. If it is set, it takes the place of Verify and Authorities.
	Fingerprint        string
	FingerprintSetting string // the name of the setting, for errors
}

// Store is a set of certificates, perhaps with a private key. It is empty without Path, PEM and CertificatePath.
type Store struct {
	Path string // of a PEM, JKS or PKCS12 file
	PEM  string // the content, if there is no Path

	// CertificatePath is a PEM file with the client's certificate. Path then has only the key, as PEM or DER.
	CertificatePath string

	Password    connectapi.Password
	KeyPassword connectapi.Password // of the private key, if it is not Password

	// These are the names of the connector's settings, under which errors are reported. One that is empty is replaced by
	// the one before it. Without any, an error is no configuration error.
	Setting, PasswordSetting, KeyPasswordSetting string
}

// ErrFingerprint is the error of a handshake with a server that does not have [Options.Fingerprint].
var ErrFingerprint = errors.New("no certificate of the server's has the configured fingerprint")

// New reads the stores, and returns a configuration for TLS 1.2 or later. The caller sets its ServerName, unless the
// client library does, as net/http does.
func New(o Options) (_ *tls.Config, err error) {
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if config.RootCAs, err = readAuthorities(o.Authorities); err != nil {
		return nil, err
	}
	if !o.Client.isEmpty() {
		certificate, err := o.Client.readCertificate()
		if err != nil {
			return nil, o.Client.explain("the client's certificate and key", err)
		}
		config.Certificates = []tls.Certificate{*certificate}
	}

	switch {
	case o.Fingerprint != "":
		fingerprint, err := hex.DecodeString(strings.ReplaceAll(o.Fingerprint, ":", ""))
		if err != nil || len(fingerprint) != sha256.Size {
			return nil, underSetting(o.FingerprintSetting, errors.New("a SHA-256 fingerprint has 64 hexadecimal digits"))
		}
		config.InsecureSkipVerify = true
		config.VerifyConnection = func(s tls.ConnectionState) error {
			return verifyFingerprint(s.PeerCertificates, fingerprint)
		}
	case o.Verify == VerifyCA:
		config.InsecureSkipVerify = true
		config.VerifyConnection = func(s tls.ConnectionState) error {
			return keystore.VerifyChain(s.PeerCertificates, config.RootCAs)
		}
	case o.Verify == VerifyNone:
		config.InsecureSkipVerify = true
	}
	return config, nil
}

// readAuthorities returns nil if all stores are empty.
func readAuthorities(stores []Store) (pool *x509.CertPool, err error) {
	for _, s := range stores {
		if s.isEmpty() {
			continue
		}

		if pool == nil {
			pool = x509.NewCertPool()
		}
		if err := s.file().AddAuthorities(pool); err != nil {
			return nil, s.explain("the trusted certificates", err)
		}
	}
	return pool, nil
}

func (s Store) isEmpty() bool {
	return s.Path == "" && s.PEM == "" && s.CertificatePath == ""
}

func (s Store) file() keystore.Store {
	return keystore.Store{Path: s.Path, PEM: s.PEM, Password: string(s.Password), KeyPassword: string(s.KeyPassword)}
}

func (s Store) readCertificate() (_ *tls.Certificate, err error) {
	file := s.file()
	if s.CertificatePath != "" {
		file.Path = ""
		if file.PEM, err = keystore.JoinAsPEM(s.CertificatePath, s.Path); err != nil {
			return nil, err
		}
	}
	return file.ReadCertificate()
}

// explain returns the error of reading a store, under the setting that is at fault.
func (s Store) explain(content string, err error) error {
	if s.Path != "" {
		content += " " + s.Path
	}
	err = fmt.Errorf("reading %s: %w", content, err)

	setting := s.Setting
	switch {
	case errors.Is(err, keystore.ErrKeyPassword) && s.KeyPasswordSetting != "":
		setting = s.KeyPasswordSetting
	case errors.Is(err, keystore.ErrPassword) && s.PasswordSetting != "":
		setting = s.PasswordSetting
	}
	if setting != "" {
		err = fmt.Errorf("%w; check %s", err, settingname.Of(setting))
	}
	return underSetting(setting, err)
}

func underSetting(setting string, err error) error {
	if setting == "" {
		return err
	}
	return connectapi.ConfigError(setting, err)
}

// verifyFingerprint accepts a chain if the certificate with the fingerprint is the server's, or has signed it.
func verifyFingerprint(chain []*x509.Certificate, fingerprint []byte) error {
	for i, certificate := range chain {
		if sum := sha256.Sum256(certificate.Raw); !bytes.Equal(sum[:], fingerprint) {
			continue
		}
		if i == 0 {
			return nil
		}

		authority := x509.NewCertPool()
		authority.AddCert(certificate)
		return keystore.VerifyChain(chain, authority)
	}
	return ErrFingerprint
}
