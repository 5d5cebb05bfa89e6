package mysqltls

import "crypto/tls"

// AllowRSAKeyExchange adds cipher suites with RSA key exchange. Go offers them after those with ECDHE.
func AllowRSAKeyExchange(config *tls.Config) {
	for _, suite := range tls.CipherSuites() {
		config.CipherSuites = append(config.CipherSuites, suite.ID)
	}
	config.CipherSuites = append(config.CipherSuites,
		tls.TLS_RSA_WITH_AES_128_GCM_SHA256, tls.TLS_RSA_WITH_AES_256_GCM_SHA384,
		tls.TLS_RSA_WITH_AES_128_CBC_SHA, tls.TLS_RSA_WITH_AES_256_CBC_SHA)
}

// AllowOldVersions adds TLS 1.0 and 1.1. It is only for the mode that also accepts a server without any TLS.
func AllowOldVersions(config *tls.Config) {
	config.MinVersion = tls.VersionTLS10
}
