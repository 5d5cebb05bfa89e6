package keystore

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Kafka's settings that say whom a client or a server trusts, and with which certificate it proves who it is. The errors of
// this file begin with the key that is wrong.
const (
	TruststoreKey  = "ssl.truststore.location"
	AuthoritiesKey = "ssl.truststore.certificates"
	KeystoreKey    = "ssl.keystore.location"
	PrivateKeyKey  = "ssl.keystore.key"
	ChainKey       = "ssl.keystore.certificate.chain"
	KeyPasswordKey = "ssl.key.password"
)

// Keys lists all settings that Authorities and Certificate read.
var Keys = []string{
	TruststoreKey, AuthoritiesKey, "ssl.truststore.type", "ssl.truststore.password",
	KeystoreKey, PrivateKeyKey, ChainKey, KeyPasswordKey, "ssl.keystore.type", "ssl.keystore.password",
}

// Authorities returns the configured authorities. Without any it returns nil, which means those of the system.
func Authorities(settings map[string]string) (*x509.CertPool, error) {
	store, err := storeOf(settings, "ssl.truststore", AuthoritiesKey)
	if store == nil {
		return nil, err
	}

	pool := x509.NewCertPool()
	if err := store.AddAuthorities(pool); err != nil {
		return nil, store.explain(err)
	}
	return pool, nil
}

// Certificate returns the configured certificate with its key, or nil if there is none.
func Certificate(settings map[string]string) (*tls.Certificate, error) {
	if (settings[PrivateKeyKey] == "") != (settings[ChainKey] == "") {
		return nil, fmt.Errorf("%s and %s must be set together", PrivateKeyKey, ChainKey)
	}
	store, err := storeOf(settings, "ssl.keystore", PrivateKeyKey)
	if store == nil {
		return nil, err
	}
	store.PEM += settings[ChainKey]
	store.KeyPassword = strings.TrimSpace(settings[KeyPasswordKey])

	certificate, err := store.ReadCertificate()
	if err != nil {
		return nil, store.explain(err)
	}
	return certificate, nil
}

// configuredStore is a trust store or a key store, with the keys that its errors name.
type configuredStore struct {
	Store
	source      string
	passwordKey string
}

// storeOf returns the store whose settings begin with a prefix, or nil if there is none. pemKey is the setting that
// can hold its content.
func storeOf(settings map[string]string, prefix, pemKey string) (*configuredStore, error) {
	kind := strings.ToUpper(strings.TrimSpace(settings[prefix+".type"]))
	if !slices.Contains([]string{"", "JKS", "PKCS12", "PEM"}, kind) {
		return nil, fmt.Errorf("%s.type must be JKS, PKCS12 or PEM, and not %q", prefix, kind)
	}

	store := &configuredStore{passwordKey: prefix + ".password"}
	store.Path, store.PEM = strings.TrimSpace(settings[prefix+".location"]), settings[pemKey]
	store.Password = strings.TrimSpace(settings[store.passwordKey])
	switch {
	case store.Path != "" && store.PEM != "":
		return nil, fmt.Errorf("%s.location and %s are both set: remove one of them", prefix, pemKey)
	case store.Path != "":
		store.source = prefix + ".location " + store.Path
	case store.PEM != "":
		store.source = pemKey
	default:
		return nil, nil
	}
	return store, nil
}

func (s *configuredStore) explain(err error) error {
	switch {
	case errors.Is(err, ErrKeyPassword):
		return fmt.Errorf("%s can't be read: %w; check %s", s.source, err, KeyPasswordKey)
	case errors.Is(err, ErrPassword):
		return fmt.Errorf("%s can't be read: %w; check %s", s.source, err, s.passwordKey)
	}
	return fmt.Errorf("%s can't be read: %w", s.source, err)
}
