package cluster

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tlsconfig"
	"github.com/penstockio/penstock/connectors/internal/awsiam"
	"github.com/penstockio/penstock/connectors/internal/dial"
	"github.com/penstockio/penstock/internal/settingname"
)

// statusError is the server's refusal of a request.
type statusError struct {
	status int
	kind   string // the type of Elasticsearch's exception
	text   string
}

func (e *statusError) Error() string { return e.text }

// HasStatus reports whether an error is a response with this status.
func HasStatus(err error, status int) bool {
	var refused *statusError
	return errors.As(err, &refused) && refused.status == status
}

// IsRefusal reports whether an error is a response that another attempt would get too, as for a missing privilege.
func IsRefusal(err error) bool {
	refused, isStatus := errors.AsType[*statusError](err)
	return isStatus && refused.status < http.StatusInternalServerError
}

// StatusText returns what a server has answered, for an error.
func (c *Client) StatusText(status int, reply []byte) string {
	if why := ErrorOf(reply); why.Type != "" || why.Reason != "" {
		return c.Redact(fmt.Sprintf("status %d, %s", status, &why))
	}
	return fmt.Sprintf("status %d", status)
}

// IsPermanent reports whether another attempt to connect cannot help, because the server is not trusted, or a
// request can't be signed.
func IsPermanent(err error) bool {
	var authority x509.UnknownAuthorityError
	var host x509.HostnameError
	var invalid x509.CertificateInvalidError
	if signing, isOfAWS := errors.AsType[*dial.Error](err); isOfAWS {
		return !signing.IsTransient
	}
	return speaksNoTLS(err) || errors.As(err, &authority) || errors.As(err, &host) || errors.As(err, &invalid) ||
		errors.Is(err, tlsconfig.ErrFingerprint)
}

// speaksNoTLS reports whether the server does not answer in TLS at all.
func speaksNoTLS(err error) bool {
	var record tls.RecordHeaderError
	return errors.As(err, &record) || strings.Contains(err.Error(), "server gave HTTP response to HTTPS client")
}

// ConnectionProblem returns the error for a server that cannot be reached, under the key that may be wrong.
func (c *Client) ConnectionProblem(err error) error {
	if signing, isOfAWS := errors.AsType[*dial.Error](err); isOfAWS {
		return signing.Blame(signing)
	}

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
	case IsPermanent(err):
		key, hint = "elastic.https.ssl.truststore.location", "name a trust store with the authority that signed the server's certificate"
	case strings.Contains(err.Error(), "malformed HTTP"), strings.Contains(err.Error(), "EOF"):
		hint = "if the server speaks TLS, write https://"
	}

	problem := fmt.Errorf("connecting to Elasticsearch at %s: %s: %s", c.Hosts(), c.Redact(err.Error()), hint)
	if connectapi.IsUnreachable(err) {
		problem = connectapi.NotConnectedError(problem)
	}
	return connectapi.ConfigError(key, problem)
}

// Refusal returns the error for a status that waiting does not change.
//
//nolint:staticcheck // the errors begin with a name
func (c *Client) Refusal(status int, why string) error {
	key := c.IdentityKey()
	if c.AWS.UsesIAM() && (status == http.StatusUnauthorized || status == http.StatusForbidden) {
		return connectapi.ConfigErrorf(key, "%s refuses the signed request: %s. %s", c.Hosts(), strings.TrimSuffix(why, "."), awsiam.SigningAdvice)
	}

	switch status {
	case http.StatusUnauthorized:
		hint := "check " + key
		if c.Username != "" {
			key, hint = "connection.password",
				"check "+settingname.Of("connection.username")+" and "+settingname.Of("connection.password")
		} else if key == "connection.username" {
			hint = "the server wants a user: set " + settingname.Of("connection.username") + " and " +
				settingname.Of("connection.password") + ", or connection.api.key"
		}
		return connectapi.ConfigError(key, fmt.Errorf("Elasticsearch at %s refuses the credentials: %s: %s", c.Hosts(), why, hint))

	case http.StatusForbidden:
		return connectapi.ConfigError(key, fmt.Errorf("Elasticsearch at %s does not allow it: %s: give the user or API key "+
			"of %s that privilege (monitor on the cluster; create_index, view_index_metadata and write on the indices)",
			c.Hosts(), why, settingname.Of(key)))

	case http.StatusProxyAuthRequired:
		return connectapi.ConfigError("proxy.username",
			fmt.Errorf("the proxy refuses the credentials (%s): check proxy.username and proxy.password", why))
	}
	return fmt.Errorf("Elasticsearch at %s refuses the request: %s", c.Hosts(), why)
}

// IdentityKey returns the configuration key that says who the connector is.
func (c *Client) IdentityKey() string {
	switch {
	case c.AWS.UsesIAM():
		return awsiam.Key
	case c.APIKey != "":
		return "connection.api.key"
	case c.BearerToken != "":
		return "connection.bearer.token"
	}
	return "connection.username"
}

// Redact takes secrets out of a text that came from elsewhere.
func (c *Client) Redact(text string) string {
	for _, secret := range []connectapi.Password{c.Password, c.APIKey, c.BearerToken, c.ProxyPassword} {
		if len(secret) > 3 {
			text = strings.ReplaceAll(text, string(secret), connectapi.Hidden)
		}
	}
	return text
}

// Hosts returns the servers for a message.
func (c *Client) Hosts() string {
	var hosts []string
	for _, u := range c.URLs {
		if !slices.Contains(hosts, u.Host) {
			hosts = append(hosts, u.Host)
		}
	}
	return strings.Join(hosts, ", ")
}

// FieldLimitSetting is the setting of an index that limits the number of its fields.
const FieldLimitSetting = "index.mapping.total_fields.limit"

// IsAboutFieldLimit reports whether the text of an error says that an index would get too many fields.
func IsAboutFieldLimit(text string) bool { return strings.Contains(text, "Limit of total fields") }

// FieldLimitAdvice returns what follows the text of an error if that is about too many fields, or "".
func FieldLimitAdvice(text string) string {
	if !IsAboutFieldLimit(text) {
		return ""
	}
	return "; raise the setting " + FieldLimitSetting + " of the index"
}
