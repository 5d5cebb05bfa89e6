package server

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"maps"
	"regexp"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tlsconfig"
	"github.com/penstockio/penstock/connectors/internal/dbtls"
	"github.com/penstockio/penstock/connectors/internal/mysqltls"
	"github.com/penstockio/penstock/internal/settingname"
)

const (
	modeKey       = "database.ssl.mode"
	caKey         = "database.ssl.ca"
	truststoreKey = "database.ssl.truststore"
	keystoreKey   = "database.ssl.keystore"
)

func (c *Config) mode() dbtls.Mode {
	mode, _ := dbtls.ParseMode(c.SSLMode)
	return mode
}

func (c *Config) policy() dbtls.Policy {
	return dbtls.Policy{
		Mode:             c.mode(),
		IsModeNamed:      c.isModeNamed,
		HasAuthority:     c.CA != "" || c.Truststore != "",
		UsesToken:        c.UsesIAM(),
		Hosts:            []string{c.Host},
		AuthoritySetting: settingname.Of(caKey),
		ModeSetting:      settingname.Of(modeKey),
	}
}

// DriverTLSKeys matches the keys with which Java's drivers are asked for TLS.
var DriverTLSKeys = regexp.MustCompile(`^(database|driver)\.((?i)useSSL|requireSSL|sslMode|verifyServerCertificate)$`)

// ApplyDriverKeys raises SSLMode to what the DriverTLSKeys in a configuration ask for. It never lowers it. It also notes
// whether the user has named a mode.
func (c *Config) ApplyDriverKeys(raw map[string]string) error {
	c.isModeNamed = strings.TrimSpace(raw[modeKey]) != ""
	for _, key := range slices.Sorted(maps.Keys(raw)) {
		match := DriverTLSKeys.FindStringSubmatch(key)
		if match == nil {
			continue
		}

		name := modeOfDriverKey(strings.ToLower(match[2]), strings.ToLower(strings.TrimSpace(raw[key])))
		mode, isKnown := dbtls.ParseMode(name)
		c.isModeNamed = c.isModeNamed || strings.EqualFold(match[2], "sslMode") && mode > dbtls.Disabled
		switch {
		case !isKnown:
			return connectapi.ConfigErrorf(key, "%s=%s is not understood; use %s instead",
				key, raw[key], settingname.Of(modeKey))
		case mode > dbtls.Disabled && c.mode() == dbtls.Disabled:
			return connectapi.ConfigErrorf(key,
				"%s=%s contradicts %s%s; remove one of them", key, raw[key], settingname.Assignment(modeKey), c.SSLMode)
		case mode > c.mode():
			c.SSLMode = name
		}
	}
	return nil
}

// modeOfDriverKey returns the name of the mode that a key asks for. Both arguments are in lower case.
func modeOfDriverKey(key, value string) string {
	switch {
	case value == "false" || value == "no":
		return "disabled"
	case key == "sslmode":
		return value
	case value != "true" && value != "yes":
		return ""
	case key == "verifyservercertificate":
		return "verify_ca"
	}
	return "required"
}

// IsTLSDisabled reports whether connections are never encrypted.
func (c *Config) IsTLSDisabled() bool {
	return c.mode() == dbtls.Disabled
}

// newTLSConfig returns nil if TLS is disabled. Files are read each time, so a renewed certificate needs no restart.
func (c *Config) newTLSConfig(mode dbtls.Mode) (*tls.Config, error) {
	if mode == dbtls.Disabled {
		return nil, nil
	}

	options := tlsconfig.Options{Client: storeOf(keystoreKey, c.Keystore, c.KeystorePassword)}
	if mode == dbtls.VerifyCA {
		options.Verify = tlsconfig.VerifyCA
	}
	if mode < dbtls.VerifyCA {
		options.Verify = tlsconfig.VerifyNone
	} else {
		options.Authorities = []tlsconfig.Store{
			{Path: c.CA, Setting: caKey},
			storeOf(truststoreKey, c.Truststore, c.TruststorePassword),
		}
	}

	config, err := tlsconfig.New(options)
	if err != nil {
		return nil, err
	}
	mysqltls.AllowRSAKeyExchange(config)
	if mode == dbtls.Preferred {
		mysqltls.AllowOldVersions(config)
	}

	config.ServerName = c.Host
	if own := config.Certificates; len(own) > 0 { // it is sent even if the server asks for another authority
		config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &own[0], nil }
	}
	return config, nil
}

func storeOf(key, path string, password connectapi.Password) tlsconfig.Store {
	return tlsconfig.Store{Path: path, Password: password, Setting: key, PasswordSetting: key + ".password"}
}

// logInPreferringTLS logs in with TLS if the server offers it. Within one machine, where encryption only costs time,
// it first tries without.
func (c *Conn) logInPreferringTLS(ctx context.Context, config *tls.Config, attempt dbtls.Attempt) error {
	var refusal error
	if dbtls.IsLoopback(c.cfg.Host) && c.cfg.Keystore == "" {
		// An account that requires TLS is refused in the same way as a wrong password.
		if refusal = c.logIn(ctx, nil, attempt); !isLoginRefused(refusal) && Code(refusal) != codeTLSRequired {
			return refusal
		}
	}

	switch err := c.logIn(ctx, config, attempt); {
	case !dbtls.IsTLSNotOffered(err):
		return err
	case refusal != nil:
		return refusal
	}
	return c.logIn(ctx, nil, attempt)
}

// go-mysql keeps only the text of most errors of TLS. These patterns match it.
var (
	certificateAlert = regexp.MustCompile(`remote error: tls: .*(certificate|error decrypting message)`)
	negotiationError = regexp.MustCompile(`tls: .*(handshake failure|protocol version|security level|certificate)`)
)

// tlsAdvice returns the key to look at after an error of connecting, and what to do. Both are empty unless TLS has
// failed in a way that another attempt would not mend.
func (c *Config) tlsAdvice(err error) (key, advice string) {
	_, isWrongHost := errors.AsType[x509.HostnameError](err)
	_, isUntrusted := errors.AsType[*tls.CertificateVerificationError](err)
	trustKey := truststoreKey
	if c.CA != "" {
		trustKey = caKey
	}

	switch {
	case isWrongHost:
		return "database.hostname", "Use a name from the server's certificate, or set " +
			settingname.Assignment(modeKey) + "verify_ca"
	case isUntrusted:
		return trustKey, "The server's certificate must be valid, and signed by an authority in " +
			settingname.Of(trustKey)
	case dbtls.IsTLSNotOffered(err):
		return modeKey, "Set ssl-cert and ssl-key in the server's configuration, or change " + settingname.Of(modeKey)
	case Code(err) == codeTLSRequired:
		return modeKey, "Set " + settingname.Assignment(modeKey) + "required"
	case certificateAlert.MatchString(err.Error()):
		return keystoreKey, keystoreKey + " must have a valid certificate from an authority in the server's ssl-ca"
	case negotiationError.MatchString(err.Error()):
		return modeKey, "The server must offer TLS 1.3, or TLS 1.2 with AES and ECDHE or RSA key exchange. " +
			settingname.Assignment(modeKey) + "preferred also takes older versions of TLS, and disabled needs none"
	}
	return "", ""
}
