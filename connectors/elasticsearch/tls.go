package elasticsearch

import (
	"crypto/tls"

	"github.com/penstockio/penstock/connect-api/tlsconfig"
)

// sslPrefix goes before the names that Kafka's clients have for their TLS settings.
const sslPrefix = "elastic.https.ssl."

// tlsConfig returns whom the client trusts, and its own certificate.
func tlsConfig(set *settings) (*tls.Config, error) {
	trusted := tlsconfig.Store{
		Path:            set.TrustFile,
		Password:        set.TrustPassword,
		Setting:         sslPrefix + "truststore.location",
		PasswordSetting: sslPrefix + "truststore.password",
	}
	if set.TrustFile == "" {
		trusted.PEM, trusted.Setting = string(set.TrustPEM), sslPrefix+"truststore.certificates"
	}

	own := tlsconfig.Store{
		Path:               set.KeyFile,
		Password:           set.KeyStorePassword,
		KeyPassword:        set.KeyPassword,
		Setting:            sslPrefix + "keystore.location",
		PasswordSetting:    sslPrefix + "keystore.password",
		KeyPasswordSetting: sslPrefix + "key.password",
	}
	if set.KeyFile == "" && (set.KeyPEM != "" || set.ChainPEM != "") {
		own.PEM, own.Setting = string(set.KeyPEM)+"\n"+string(set.ChainPEM), sslPrefix+"keystore.key"
	}

	options := tlsconfig.Options{
		Authorities:        []tlsconfig.Store{trusted},
		Client:             own,
		Fingerprint:        set.Fingerprint,
		FingerprintSetting: sslPrefix + "ca.fingerprint",
	}
	if set.VerifyHost == "" {
		options.Verify = tlsconfig.VerifyCA
	}
	return tlsconfig.New(options)
}
