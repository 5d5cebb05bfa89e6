package servertls

import (
	"crypto/x509"
	"fmt"
	"slices"
)

// maxClientCertificates limits the chain that a client sends, as in Java.
const maxClientCertificates = 10

// verify returns an error unless the certificates of a client are trusted. A client without any passes.
func (l *loaded) verify(certificates []*x509.Certificate) error {
	if len(certificates) == 0 {
		return nil
	}
	if len(certificates) > maxClientCertificates {
		return fmt.Errorf("the client sent %d certificates, and the limit is %d: send only those of its chain",
			len(certificates), maxClientCertificates)
	}

	chains, err := certificates[0].Verify(x509.VerifyOptions{
		Roots:         l.config.ClientCAs,
		Intermediates: l.trustedIntermediates(certificates[1:]),
		KeyUsages:     []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	})
	if err != nil {
		return fmt.Errorf("verifying the client's certificate: %w", err)
	}
	return l.checkRevoked(chains)
}

// trustedIntermediates returns those of a client's certificates that lead to an authority, whatever their order is.
//
// It works from the authorities downwards, so it never checks a signature with a key that the client has made up.
// Package x509 works upwards. With a few certificates that sign each other, anybody could make it check a hundred
// signatures of the slowest kind in each handshake.
func (l *loaded) trustedIntermediates(sent []*x509.Certificate) *x509.CertPool {
	options := x509.VerifyOptions{
		Roots:         l.config.ClientCAs,
		Intermediates: x509.NewCertPool(),
		KeyUsages:     []x509.ExtKeyUsage{x509.ExtKeyUsageAny},
	}

	for {
		var untrusted []*x509.Certificate
		for _, certificate := range slices.Backward(sent) { // usually each is signed by the next one
			if _, err := certificate.Verify(options); err == nil {
				options.Intermediates.AddCert(certificate)
			} else {
				untrusted = append(untrusted, certificate)
			}
		}

		if len(untrusted) == len(sent) {
			return options.Intermediates
		}
		sent = untrusted
	}
}
