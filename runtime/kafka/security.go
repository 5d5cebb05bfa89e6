package kafka

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

// tlsSettings returns the TLS configuration that a client's settings describe, or nil for connections without TLS.
func tlsSettings(settings map[string]string) (*tls.Config, error) {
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

// maxStoreSize bounds a truststore or a keystore. That of a whole system has about 200 KB.
const maxStoreSize = 4 << 20

// readStore reads a file that a connector's configuration may name, so it must not be a device or a pipe.
func readStore(file string) ([]byte, error) {
	info, err := os.Stat(file)
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() || info.Size() == 0 || info.Size() > maxStoreSize {
		return nil, fmt.Errorf("%s is not a regular file of 1 byte to %d MB", file, maxStoreSize>>20)
	}
	return os.ReadFile(file)
}

// TLSConfig returns the TLS configuration for the keys ssl.truststore.location and ssl.keystore.location, which name
// PEM files.
func TLSConfig(settings map[string]string) (*tls.Config, error) {
	config := &tls.Config{MinVersion: tls.VersionTLS12}

	if file := settings["ssl.truststore.location"]; file != "" {
		pem, err := readStore(file)
		if err != nil {
			return nil, fmt.Errorf("ssl.truststore.location can't be read: %w", err)
		}
		config.RootCAs = x509.NewCertPool()
		if !config.RootCAs.AppendCertsFromPEM(pem) {
			return nil, fmt.Errorf("ssl.truststore.location %s holds no PEM certificate "+
				"(JKS stores are not read: convert it to PEM)", file)
		}
	}

	if file := settings["ssl.keystore.location"]; file != "" {
		pem, err := readStore(file)
		if err != nil {
			return nil, fmt.Errorf("ssl.keystore.location can't be read: %w", err)
		}
		certificate, err := tls.X509KeyPair(pem, pem)
		if err != nil {
			return nil, fmt.Errorf("ssl.keystore.location %s can't be read as PEM (certificate and key in one file): %w",
				file, err)
		}
		config.Certificates = []tls.Certificate{certificate}
	}
	return config, nil
}

// saslOptions returns the options by which a client proves who it is.
func saslOptions(settings map[string]string) ([]kgo.Opt, error) {
	protocol := strings.ToUpper(settings["security.protocol"])
	if protocol != "SASL_PLAINTEXT" && protocol != "SASL_SSL" {
		return nil, nil
	}

	user, password, err := readLoginModule(settings["sasl.jaas.config"])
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
			"PLAIN, SCRAM-SHA-256 and SCRAM-SHA-512 are supported", mechanism)
	}
}

var (
	jaasUser     = regexp.MustCompile(`username\s*=\s*"((?:[^"\\]|\\.)*)"`)
	jaasPassword = regexp.MustCompile(`password\s*=\s*"((?:[^"\\]|\\.)*)"`)
)

// readLoginModule returns user and password of sasl.jaas.config, which configures a Java login module. The error does
// not quote it (I2).
func readLoginModule(jaas string) (user, password string, err error) {
	userMatch, passwordMatch := jaasUser.FindStringSubmatch(jaas), jaasPassword.FindStringSubmatch(jaas)
	if userMatch == nil || passwordMatch == nil {
		return "", "", errors.New(`sasl.jaas.config needs username="…" and password="…" of a login module`)
	}
	return unescapeJAAS(userMatch[1]), unescapeJAAS(passwordMatch[1]), nil
}

// jaasEscape matches an escape in a quoted string of sasl.jaas.config: a backslash, and up to three octal digits or any
// other character.
var jaasEscape = regexp.MustCompile(`(?s)\\(?:[0-3][0-7]{2}|[0-7]{1,2}|.)`)

// unescapeJAAS undoes the escapes in a quoted string as Java's StreamTokenizer does, with which Kafka reads
// sasl.jaas.config.
func unescapeJAAS(quoted string) string {
	return jaasEscape.ReplaceAllStringFunc(quoted, func(escape string) string {
		escaped := escape[1:]
		if code, err := strconv.ParseUint(escaped, 8, 8); err == nil {
			return string(rune(code))
		}

		switch escaped {
		case "a":
			return "\a"
		case "b":
			return "\b"
		case "f":
			return "\f"
		case "n":
			return "\n"
		case "r":
			return "\r"
		case "t":
			return "\t"
		case "v":
			return "\v"
		}
		return escaped
	})
}
