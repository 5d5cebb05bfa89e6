package testenv

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// Authority is a certificate authority for a test. Its files are PEM.
type Authority struct {
	File    string // its certificate
	CRLFile string // what it has revoked

	t       testing.TB
	dir     string
	own     tls.Certificate
	revoked []x509.RevocationListEntry
}

// Certificate is a certificate with its key. File has both.
type Certificate struct {
	tls.Certificate
	File string
}

// NewAuthority returns an authority that has revoked nothing.
func NewAuthority(t testing.TB) *Authority {
	t.Helper()
	dir := t.TempDir()
	a := &Authority{t: t, dir: dir, File: filepath.Join(dir, "ca.pem"), CRLFile: filepath.Join(dir, "crl.pem")}
	a.own = a.sign(&x509.Certificate{
		Subject:               pkix.Name{CommonName: "authority " + rand.Text()},
		NotAfter:              time.Now().AddDate(2, 0, 0),
		IsCA:                  true,
		BasicConstraintsValid: true,
		KeyUsage:              x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
	})

	a.write(a.File, &pem.Block{Type: "CERTIFICATE", Bytes: a.own.Leaf.Raw})
	a.Revoke()
	return a
}

// Issue returns a certificate for the name CN=name that is valid for a year, for clients and for servers on 127.0.0.1.
func (a *Authority) Issue(name string) Certificate {
	return a.IssueUntil(name, time.Now().AddDate(1, 0, 0))
}

// IssueUntil is Issue for a certificate that expires at a given time.
func (a *Authority) IssueUntil(name string, end time.Time) Certificate {
	a.t.Helper()
	c := Certificate{File: filepath.Join(a.dir, rand.Text()+".pem")}
	c.Certificate = a.sign(&x509.Certificate{
		Subject:     pkix.Name{CommonName: name},
		NotAfter:    end,
		KeyUsage:    x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
		DNSNames:    []string{"localhost", name + ".test"},
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
	})

	key, err := x509.MarshalPKCS8PrivateKey(c.PrivateKey)
	a.check(err)
	a.write(c.File, &pem.Block{Type: "PRIVATE KEY", Bytes: key}, &pem.Block{Type: "CERTIFICATE", Bytes: c.Leaf.Raw})
	return c
}

// Revoke adds certificates to CRLFile.
func (a *Authority) Revoke(certificates ...Certificate) {
	a.t.Helper()
	for _, c := range certificates {
		a.revoked = append(a.revoked, x509.RevocationListEntry{SerialNumber: c.Leaf.SerialNumber, RevocationTime: time.Now()})
	}

	list := &x509.RevocationList{
		Number:                    big.NewInt(int64(len(a.revoked) + 1)),
		ThisUpdate:                time.Now(),
		NextUpdate:                time.Now().AddDate(1, 0, 0),
		RevokedCertificateEntries: a.revoked,
	}
	encoded, err := x509.CreateRevocationList(rand.Reader, list, a.own.Leaf, a.own.PrivateKey.(*ecdsa.PrivateKey))
	a.check(err)
	a.write(a.CRLFile, &pem.Block{Type: "X509 CRL", Bytes: encoded})
}

// ClientConfig returns the configuration of a client that trusts the authority, and has one of the certificates or none.
func (a *Authority) ClientConfig(own ...Certificate) *tls.Config {
	config := &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: x509.NewCertPool(), ServerName: "127.0.0.1"}
	config.RootCAs.AddCert(a.own.Leaf)
	if len(own) > 0 { // it is sent even if the server names other authorities
		config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &own[0].Certificate, nil }
	}
	return config
}

// sign completes a template with a new key. The first one that it gets signs itself.
func (a *Authority) sign(template *x509.Certificate) tls.Certificate {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	a.check(err)
	template.NotBefore = time.Now().Add(-48 * time.Hour)

	parent, signer := a.own.Leaf, a.own.PrivateKey
	if parent == nil {
		parent, signer = template, key
	}
	encoded, err := x509.CreateCertificate(rand.Reader, template, parent, &key.PublicKey, signer)
	a.check(err)
	leaf, err := x509.ParseCertificate(encoded)
	a.check(err)
	return tls.Certificate{Certificate: [][]byte{encoded}, PrivateKey: key, Leaf: leaf}
}

// write replaces a file at once, so that a server never reads half of it.
func (a *Authority) write(path string, blocks ...*pem.Block) {
	var content []byte
	for _, block := range blocks {
		content = append(content, pem.EncodeToMemory(block)...)
	}
	a.check(os.WriteFile(path+".new", content, 0o600))
	a.check(os.Rename(path+".new", path))
}

func (a *Authority) check(err error) {
	a.t.Helper()
	if err != nil {
		a.t.Fatal(err)
	}
}
