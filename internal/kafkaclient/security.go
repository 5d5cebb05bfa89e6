package kafkaclient

import (
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/penstockio/penstock/internal/format/keystore"
)

// SecurityKeys are the settings that decide who a client is, and who could read what it sends.
var SecurityKeys = []string{
	"security.protocol",
	"sasl.mechanism",
	JAASKey,
	TokenURLKey,
	ClientIDKey,
	ClientSecretKey,
	ScopeKey,
	HostCheckingKey,

	keystore.TruststoreKey,
	"ssl.truststore.type",
	"ssl.truststore.password",
	keystore.AuthoritiesKey,

	keystore.KeystoreKey,
	"ssl.keystore.type",
	"ssl.keystore.password",
	keystore.PrivateKeyKey,
	keystore.ChainKey,
	keystore.KeyPasswordKey,
}

// TLSSettings returns the TLS configuration that a client's settings describe, or nil for connections without TLS.
func TLSSettings(settings map[string]string) (*tls.Config, error) {
	switch protocol := strings.ToUpper(settings["security.protocol"]); protocol {
	case "", "PLAINTEXT", "SASL_PLAINTEXT":
		return nil, nil
	case "SSL", "SASL_SSL":
		return TLSConfig(settings)
	default:
		return nil, fmt.Errorf("invalid value %q for configuration security.protocol: "+
			"must be PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL", protocol)
	}
}

// NetworkDialer returns a function that connects with a dialer, and with TLS if it gets a configuration for that.
func NetworkDialer(
	settings map[string]string, tlsConfig *tls.Config, dialer *net.Dialer, log *slog.Logger,
) func(ctx context.Context, network, address string) (net.Conn, error) {
	if tlsConfig == nil {
		return dialer.DialContext
	}

	renewed := &renewedTLS{settings: settings, log: log, config: tlsConfig}
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		return (&tls.Dialer{NetDialer: dialer, Config: renewed.current()}).DialContext(ctx, network, address)
	}
}

// renewedTLS is a TLS configuration that is made again when one of its files has changed.
type renewedTLS struct {
	settings map[string]string
	log      *slog.Logger

	mu      sync.Mutex
	config  *tls.Config
	version string // of the files when they were last read; "": not known
}

// current returns the configuration for a new connection. While the files can't be read, that is the last good one.
func (r *renewedTLS) current() *tls.Config {
	version := ""
	for _, key := range []string{keystore.KeystoreKey, keystore.TruststoreKey} {
		if content, err := os.ReadFile(strings.TrimSpace(r.settings[key])); err == nil {
			version += fmt.Sprintf("%x", sha256.Sum256(content))
		}
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	if version == r.version {
		return r.config
	}

	r.version = version
	if config, err := TLSConfig(r.settings); err == nil {
		r.config = config
	} else {
		r.log.Warn("a changed file of certificates can't be used, so its earlier content is", "error", err)
	}
	return r.config
}

const HostCheckingKey = "ssl.endpoint.identification.algorithm"

// TLSConfig returns the TLS configuration for the settings of a Kafka client that begin with ssl. Each error begins
// with the key that is wrong.
func TLSConfig(settings map[string]string) (_ *tls.Config, err error) {
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if config.RootCAs, err = keystore.Authorities(settings); err != nil {
		return nil, err
	}
	certificate, err := keystore.Certificate(settings)
	if err != nil {
		return nil, err
	}
	if certificate != nil {
		config.Certificates = []tls.Certificate{*certificate}
	}

	algorithm, isSet := settings[HostCheckingKey]
	switch algorithm = strings.TrimSpace(algorithm); {
	case !isSet, strings.EqualFold(algorithm, "https"):
	case algorithm == "": // the certificate must still come from a trusted authority
		config.InsecureSkipVerify = true
		config.VerifyConnection = func(state tls.ConnectionState) error {
			return keystore.VerifyChain(state.PeerCertificates, config.RootCAs)
		}
	default:
		return nil, fmt.Errorf("%s must be https, or empty to accept any host name, and not %q", HostCheckingKey, algorithm)
	}
	return config, nil
}

// SASLOptions returns the options by which a client proves who it is.
func SASLOptions(settings map[string]string) ([]kgo.Opt, error) {
	protocol := strings.ToUpper(settings["security.protocol"])
	if protocol != "SASL_PLAINTEXT" && protocol != "SASL_SSL" {
		return nil, nil
	}

	if settings["sasl.mechanism"] == "OAUTHBEARER" {
		mechanism, err := newOAuthMechanism(settings)
		if err != nil {
			return nil, err
		}
		return []kgo.Opt{kgo.SASL(mechanism)}, nil
	}

	if cmp.Or(settings["sasl.mechanism"], "GSSAPI") == "GSSAPI" {
		return nil, errors.New("sasl.mechanism is GSSAPI, which is also Kafka's default, but Kerberos is not supported: " +
			"set it to PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER")
	}
	if settings[JAASKey] == "" {
		return nil, fmt.Errorf("%w A connector that overrides bootstrap.servers needs its own", errLoginModule)
	}
	user, password, err := readLoginModule(settings[JAASKey])
	if err != nil {
		return nil, err
	}
	switch mechanism := settings["sasl.mechanism"]; mechanism {
	case "PLAIN":
		return []kgo.Opt{kgo.SASL(plain.Auth{User: user, Pass: password}.AsMechanism())}, nil
	case "SCRAM-SHA-256":
		return []kgo.Opt{kgo.SASL(scram.Auth{User: user, Pass: password}.AsSha256Mechanism())}, nil
	case "SCRAM-SHA-512":
		return []kgo.Opt{kgo.SASL(scram.Auth{User: user, Pass: password}.AsSha512Mechanism())}, nil
	default:
		return nil, fmt.Errorf("invalid value %q for configuration sasl.mechanism: "+
			"PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 and OAUTHBEARER are supported", mechanism)
	}
}
