package kafka

import (
	"crypto/tls"
	"strings"

	"github.com/penstockio/penstock/internal/format/keystore"

	"github.com/penstockio/penstock/internal/kafkaclient"
)

const (
	// JAASKey is the setting with a client's login module.
	JAASKey = kafkaclient.JAASKey

	// TokenURLKey is the setting with the token endpoint for OAUTHBEARER.
	TokenURLKey = kafkaclient.TokenURLKey
)

// CheckLoginModule returns an error unless sasl.jaas.config has exactly one login module, of a class that is supported.
func CheckLoginModule(jaas string) error { return kafkaclient.CheckLoginModule(jaas) }

// TLSConfig returns the TLS configuration for the settings of a Kafka client that begin with ssl. Each error begins
// with the key that is wrong.
func TLSConfig(settings map[string]string) (*tls.Config, error) {
	return kafkaclient.TLSConfig(settings)
}

// withoutReplacedStores returns a copy of the worker's settings, without those of a store for which a role names its
// own. So a producer's certificates do not conflict with the worker's file, and its file does not get another's password.
func withoutReplacedStores(worker, role map[string]string) map[string]string {
	hasTruststore := role[keystore.TruststoreKey] != "" || role[keystore.AuthoritiesKey] != ""
	hasKeystore := role[keystore.KeystoreKey] != "" || role[keystore.PrivateKeyKey] != ""

	kept := map[string]string{}
	for key, value := range worker {
		isOfTruststore := strings.HasPrefix(key, "ssl.truststore.")
		isOfKeystore := strings.HasPrefix(key, "ssl.keystore.") || key == keystore.KeyPasswordKey
		if isReplaced := hasTruststore && isOfTruststore || hasKeystore && isOfKeystore; !isReplaced {
			kept[key] = value
		}
	}
	return kept
}
