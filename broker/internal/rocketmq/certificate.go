package rocketmq

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"time"
)

// SelfSigned returns the certificate for a listener that was given none. The clients for Go and Java use TLS by default, and
// accept any certificate. It is kept in a folder, so that other clients can be told to trust it.
func SelfSigned(dir string, log *slog.Logger) (tls.Certificate, error) {
	certificateFile, keyFile := filepath.Join(dir, "rocketmq.crt"), filepath.Join(dir, "rocketmq.key")
	if stored, err := tls.LoadX509KeyPair(certificateFile, keyFile); err == nil && !hasPassed(stored.Leaf.NotAfter) {
		return stored, nil
	}

	certificate, key, err := newCertificate()
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("making a certificate for RocketMQ clients: %w", err)
	}

	err = os.MkdirAll(dir, 0o700)
	if err == nil {
		err = os.WriteFile(keyFile, key, 0o600)
	}
	if err == nil {
		err = os.WriteFile(certificateFile, certificate, 0o644)
	}
	if err != nil { // the broker must also start on a full disk
		log.Warn("the certificate for RocketMQ clients was not saved, so the next start makes another", "error", err)
	}
	return tls.X509KeyPair(certificate, key)
}

// newCertificate returns a certificate for this machine and its key, both as PEM.
func newCertificate() (certificate, key []byte, err error) {
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	if key, err = x509.MarshalPKCS8PrivateKey(private); err != nil {
		return nil, nil, err
	}

	// With a KeyUsage that does not allow signing certificates, Python's gRPC could not be told to trust it.
	template := &x509.Certificate{
		Subject:     pkix.Name{CommonName: brokerName},
		NotBefore:   time.Now().AddDate(0, 0, -1),
		NotAfter:    time.Now().AddDate(10, 0, 0),
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
		DNSNames:    []string{"localhost"},
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1), net.IPv6loopback},
	}
	if certificate, err = x509.CreateCertificate(rand.Reader, template, template, private.Public(), private); err != nil {
		return nil, nil, err
	}

	certificate = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate})
	return certificate, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}), nil
}
