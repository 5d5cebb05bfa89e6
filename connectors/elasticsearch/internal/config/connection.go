package config

import (
	"crypto/tls"
	"net/url"
	"time"

	"github.com/penstockio/penstock/connect-api/tlsconfig"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
)

// SSLPrefix goes before the names that Kafka's clients have for their TLS settings.
const SSLPrefix = "elastic.https.ssl."

// tlsConfig returns whom the client trusts, and its own certificate.
func tlsConfig(set *Settings) (*tls.Config, error) {
	trusted := tlsconfig.Store{
		Path:            set.TrustFile,
		Password:        set.TrustPassword,
		Setting:         SSLPrefix + "truststore.location",
		PasswordSetting: SSLPrefix + "truststore.password",
	}
	if set.TrustFile == "" {
		trusted.PEM, trusted.Setting = string(set.TrustPEM), SSLPrefix+"truststore.certificates"
	}

	own := tlsconfig.Store{
		Path:               set.KeyFile,
		Password:           set.KeyStorePassword,
		KeyPassword:        set.KeyPassword,
		Setting:            SSLPrefix + "keystore.location",
		PasswordSetting:    SSLPrefix + "keystore.password",
		KeyPasswordSetting: SSLPrefix + "key.password",
	}
	if set.KeyFile == "" && (set.KeyPEM != "" || set.ChainPEM != "") {
		own.PEM, own.Setting = string(set.KeyPEM)+"\n"+string(set.ChainPEM), SSLPrefix+"keystore.key"
	}

	options := tlsconfig.Options{
		Authorities:        []tlsconfig.Store{trusted},
		Client:             own,
		Fingerprint:        set.Fingerprint,
		FingerprintSetting: SSLPrefix + "ca.fingerprint",
	}
	if set.VerifyHost == "" {
		options.Verify = tlsconfig.VerifyCA
	}
	return tlsconfig.New(options)
}

// NewClient returns a client for some of the servers.
func (s *Settings) NewClient(urls ...*url.URL) (*cluster.Client, error) {
	config, err := tlsConfig(s)
	if err != nil {
		return nil, err
	}

	return cluster.NewClient(cluster.Options{
		URLs:          urls,
		Proxy:         s.proxy,
		TLS:           config,
		UserAgent:     "penstock-elasticsearch/" + Version,
		Compression:   s.Compression,
		Connections:   int(s.InFlight) + 1,
		Username:      s.Username,
		Password:      s.Password,
		APIKey:        s.APIKey,
		BearerToken:   s.BearerToken,
		ProxyPassword: s.ProxyPassword,
		AWS:           s.AuthConfig,
		DialTimeout:   s.DialTimeout,
		ReadTimeout:   s.ReadTimeout,
		IdleTime:      s.IdleTime,
		MaxRetries:    s.MaxRetries,
		Backoff:       s.Backoff,
		LongBackoff:   time.Second,
	})
}
