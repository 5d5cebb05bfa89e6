package elasticsearch

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tlsconfig"
)

// permanent reports whether another attempt to connect cannot help, because the server is not trusted.
func permanent(err error) bool {
	var authority x509.UnknownAuthorityError
	var host x509.HostnameError
	var invalid x509.CertificateInvalidError
	return speaksNoTLS(err) || errors.As(err, &authority) || errors.As(err, &host) || errors.As(err, &invalid) ||
		errors.Is(err, tlsconfig.ErrFingerprint)
}

// speaksNoTLS reports whether the server does not answer in TLS at all.
func speaksNoTLS(err error) bool {
	var record tls.RecordHeaderError
	return errors.As(err, &record) || strings.Contains(err.Error(), "server gave HTTP response to HTTPS client")
}

// connectionProblem returns the error for a server that cannot be reached, under the key that may be wrong.
func connectionProblem(set *settings, err error) error {
	key, hint := "connection.url", "check the host and port, and that the server runs"
	var host x509.HostnameError
	switch {
	case errors.Is(err, tlsconfig.ErrFingerprint):
		key, hint = "elastic.https.ssl.ca.fingerprint", "compare it with what Elasticsearch printed at its first start"
	case strings.Contains(err.Error(), "proxyconnect"):
		key, hint = "proxy.host", "check proxy.host and proxy.port"
	case strings.Contains(err.Error(), http.StatusText(http.StatusProxyAuthRequired)):
		key, hint = "proxy.username", "check proxy.username and proxy.password"
	case errors.As(err, &host):
		hint = "use the host name of the server's certificate, or set elastic.https.ssl.endpoint.identification.algorithm to nothing"
	case speaksNoTLS(err):
		hint = "the server speaks no TLS: write http://"
	case permanent(err):
		key, hint = "elastic.https.ssl.truststore.location", "name a trust store with the authority that signed the server's certificate"
	case strings.Contains(err.Error(), "malformed HTTP"), strings.Contains(err.Error(), "EOF"):
		hint = "if the server speaks TLS, write https://"
	}

	problem := fmt.Errorf("connecting to Elasticsearch at %s: %s: %s", set.hosts(), set.redact(err.Error()), hint)
	if connectapi.IsUnreachable(err) {
		problem = connectapi.NotConnectedError(problem)
	}
	return connectapi.ConfigError(key, problem)
}

// refusal returns the error for a status that waiting does not change.
//
//nolint:staticcheck // the errors begin with a name
func refusal(set *settings, status int, why string) error {
	key := set.identityKey()
	switch status {
	case http.StatusUnauthorized:
		hint := "check " + key
		if set.Username != "" {
			key, hint = "connection.password", "check connection.username and connection.password"
		} else if key == "connection.username" {
			hint = "the server wants a user: set connection.username and connection.password, or connection.api.key"
		}
		return connectapi.ConfigError(key, fmt.Errorf("Elasticsearch at %s refuses the credentials: %s: %s", set.hosts(), why, hint))

	case http.StatusForbidden:
		return connectapi.ConfigError(key, fmt.Errorf("Elasticsearch at %s does not allow it: %s: give the user or API key "+
			"of %s that privilege (monitor on the cluster; create_index, view_index_metadata and write on the indices)",
			set.hosts(), why, key))

	case http.StatusProxyAuthRequired:
		return connectapi.ConfigError("proxy.username",
			fmt.Errorf("the proxy refuses the credentials (%s): check proxy.username and proxy.password", why))
	}
	return fmt.Errorf("Elasticsearch at %s refuses the request: %s", set.hosts(), why)
}

// itemRefusal is the error of a task one of whose documents cannot be written, for a reason that is not the document's.
func itemRefusal(set *settings, it *item, r *itemReply) error {
	why := set.redact(itemText(r))
	if r.Status == http.StatusUnauthorized || r.Status == http.StatusForbidden {
		return refusal(set, r.Status, why)
	}
	if r.Error != nil && r.Error.Type == typeNoIndex {
		why += ": create the index, or allow it with the server's setting action.auto_create_index"
	}
	o := it.origin
	return fmt.Errorf("writing record %s-%d@%d (%s of document %.100q of index %s): %s", o.Topic, o.Partition, o.Offset, it.op, it.id, it.index, why)
}
