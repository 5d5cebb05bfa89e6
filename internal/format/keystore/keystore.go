package keystore

import (
	"bytes"
	"cmp"
	"crypto/sha1"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"math/big"
	"os"
	"slices"
	"strings"
	"syscall"

	jks "github.com/pavlo-v-chernykh/keystore-go/v4"
	"software.sslmate.com/src/go-pkcs12"

	"github.com/penstockio/penstock/internal/format/textfile"
)

// maxStoreBytes limits a file of certificates. All public authorities together take about 200 KB.
const maxStoreBytes = 4 << 20

const (
	jksMagic        = "\xfe\xed\xfe\xed"
	jksDigestPrefix = "Mighty Aphrodite" // the digest covers the password, this text and the entries
)

// ErrPassword is the error for a store that its password does not open.
var ErrPassword = errors.New("the password is wrong")

// ErrKeyPassword is the error for a private key that its password does not decrypt. It is also an [ErrPassword].
var ErrKeyPassword = fmt.Errorf("%w for the private key", ErrPassword)

var errDamagedStore = errors.New("the file is damaged; export it again")

// Store is a file of certificates, perhaps with a private key, in the format JKS, PKCS12 or PEM.
type Store struct {
	Path string // may begin with file:
	PEM  string // the content, for a store that is no file

	Password    string
	KeyPassword string // of the private key in JKS or PEM, if it is not Password
}

func (s Store) keyPassword() string { return cmp.Or(s.KeyPassword, s.Password) }

// purpose is what a store is read for. A JKS file can have both authorities and keys.
type purpose int

const (
	forAuthorities purpose = iota
	forKey
)

// AddAuthorities adds the certificates of a trust store to a pool.
func (s Store) AddAuthorities(pool *x509.CertPool) error {
	content, err := s.readAsPEM(forAuthorities)
	if err != nil {
		return err
	}

	if !pool.AppendCertsFromPEM(content) {
		return errors.New("it contains no certificate as JKS, PKCS12 or PEM")
	}
	return nil
}

// ReadCertificate returns the first private key of a key store, with its chain of certificates.
func (s Store) ReadCertificate() (*tls.Certificate, error) {
	content, err := s.readAsPEM(forKey)
	if err != nil {
		return nil, err
	}

	certificate, err := tls.X509KeyPair(content, content)
	if err != nil {
		return nil, fmt.Errorf("it needs a certificate and its key: %w", err)
	}
	return &certificate, nil
}

func (s Store) readAsPEM(p purpose) ([]byte, error) {
	if s.Path == "" {
		return s.convertPEM([]byte(s.PEM), p)
	}

	content, err := ReadFile(strings.TrimPrefix(s.Path, "file:"))
	switch {
	case err != nil:
		return nil, err
	case bytes.HasPrefix(content, []byte(jksMagic)):
		return s.convertJKS(content, p)
	case bytes.Contains(content, []byte("-----BEGIN ")):
		return s.convertPEM(content, p)
	}
	return s.convertPKCS12(content)
}

// ReadFile returns the content of a small regular file. Use it for files that a configuration names. Text is
// decoded by [textfile.Decode].
func ReadFile(path string) ([]byte, error) {
	file, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0) // opening a named pipe must not wait
	if err != nil {
		return nil, err
	}
	defer file.Close()

	if info, err := file.Stat(); err != nil || !info.Mode().IsRegular() {
		return nil, errors.New("it is not a regular file")
	}

	content, err := io.ReadAll(io.LimitReader(file, maxStoreBytes+1))
	if len(content) > maxStoreBytes {
		return nil, fmt.Errorf("it is larger than %d bytes", maxStoreBytes)
	}
	return textfile.Decode(content), err
}

// convertJKS returns as PEM the first key of a key store with its chain, or the certificates of a trust store.
func (s Store) convertJKS(content []byte, p purpose) ([]byte, error) {
	signed, isComplete := signedPartOfJKS(content)
	if !isComplete {
		return nil, fmt.Errorf("decoding JKS: %w", errDamagedStore)
	}
	if s.Password == "" { // Java then skips the check of the digest, which keystore-go can't. So the digest is made to fit.
		digest := sha1.Sum(slices.Concat([]byte(jksDigestPrefix), signed))
		content = slices.Concat(signed, digest[:])
	}

	file := jks.New(jks.WithOrderedAliases(), jks.WithCaseExactAliases())
	if err := file.Load(bytes.NewReader(content), []byte(s.Password)); err != nil {
		if isWrongPassword(err) {
			return nil, ErrPassword
		}
		return nil, fmt.Errorf("decoding JKS: %w", err)
	}

	var out []byte
	for _, alias := range file.Aliases() {
		if p == forKey && file.IsPrivateKeyEntry(alias) {
			return s.convertJKSKey(file, alias)
		}
		if entry, err := file.GetTrustedCertificateEntry(alias); err == nil {
			out = appendPEM(out, "CERTIFICATE", entry.Certificate.Content)
		}
	}
	return out, nil
}

// isWrongPassword reads an error of keystore-go, which has no value for that cause.
func isWrongPassword(err error) bool {
	return err != nil && strings.Contains(err.Error(), "invalid digest")
}

// signedPartOfJKS returns what comes before a file's digest. It also reports whether the file contains as much as its lengths
// and counts say.
func signedPartOfJKS(content []byte) (_ []byte, isComplete bool) {
	const privateKeyTag, timeBytes = 1, 8

	rest, isComplete := content[len(jksMagic):], true
	take := func(size uint64) (taken []byte) {
		if isComplete = isComplete && size <= uint64(len(rest)); isComplete {
			taken, rest = rest[:size], rest[size:]
		}
		return taken
	}
	number := func(size uint64) uint64 { return new(big.Int).SetBytes(take(size)).Uint64() }

	version := number(4)
	for entries := number(4); entries > 0 && isComplete; entries-- {
		tag, certificates := number(4), uint64(1)
		take(number(2) + timeBytes) // the alias comes first
		if tag == privateKeyTag {
			take(number(4))
			certificates = number(4)
		}

		for ; certificates > 0 && isComplete; certificates-- {
			if version > 1 {
				take(number(2)) // the type
			}
			take(number(4))
		}
	}
	return content[:len(content)-len(rest)], isComplete && len(rest) >= sha1.Size
}

func (s Store) convertJKSKey(file jks.KeyStore, alias string) ([]byte, error) {
	entry, err := file.GetPrivateKeyEntry(alias, []byte(s.keyPassword()))
	switch {
	case isWrongPassword(err):
		return nil, fmt.Errorf("%w (%s): %w", ErrKeyPassword, alias, err)
	case err != nil:
		return nil, fmt.Errorf("decoding the key %s: %w: %w", alias, err, errDamagedStore)
	}

	out := appendPEM(nil, "PRIVATE KEY", entry.PrivateKey)
	for _, certificate := range entry.CertificateChain {
		out = appendPEM(out, "CERTIFICATE", certificate.Content)
	}
	return out, nil
}

// convertPKCS12 returns the content of a key store or of a trust store as PEM.
func (s Store) convertPKCS12(content []byte) ([]byte, error) {
	if trusted, err := pkcs12.DecodeTrustStore(content, s.Password); err == nil {
		return appendCertificates(nil, trusted...), nil
	}

	key, own, chain, err := pkcs12.DecodeChain(content, s.Password)
	if errors.Is(err, pkcs12.ErrIncorrectPassword) {
		return nil, ErrPassword
	}
	if err != nil {
		return nil, fmt.Errorf("it must be PEM, JKS, or PKCS12 with one key or from Java's keytool: %w", err)
	}

	encodedKey, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, err
	}
	out := appendCertificates(appendPEM(nil, "PRIVATE KEY", encodedKey), own)
	return appendCertificates(out, chain...), nil
}

func appendCertificates(out []byte, certificates ...*x509.Certificate) []byte {
	for _, certificate := range certificates {
		out = appendPEM(out, "CERTIFICATE", certificate.Raw)
	}
	return out
}

func appendPEM(out []byte, kind string, content []byte) []byte {
	return append(out, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: content})...)
}
